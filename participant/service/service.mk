# The participant for HTTP services. `make` alone does not build it, because only it needs libcurl.
SERVICE_PACKAGES := libcurl4-openssl-dev
SERVICE_PROGRAMS := $(BUILD)/assent-service
SERVICE_REQUEST  := $(BUILD)/lib/service/request.o
SERVICE_OBJECTS  := $(call objects,$(wildcard participant/service/*.c)) $(SERVICE_REQUEST)

.PHONY: services deps-services has-libcurl
services: all $(SERVICE_PROGRAMS) ## build: assent-service and its checker (run make deps-services first)

deps-services: ## setup: install the library that `make services` needs
	@$(call install-missing,$(SERVICE_PACKAGES))

has-libcurl:
	@pkg-config --exists libcurl || { echo 'make: libcurl is missing. Install it with: make deps-services' >&2; exit 1; }

$(SERVICE_OBJECTS): | has-libcurl
$(BUILD)/assent-service: LIBS = $(MALLOC_$(VARIANT)) $(call pkg,libcurl)
$(BUILD)/assent-service: $(SERVICE_OBJECTS) \
                         $(call archives,participant/database lib/service $(PARTICIPANT_LAYERS) $(DAEMON_LAYERS))
	$(LINK)
