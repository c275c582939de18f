# The checker for services. Like the participant, it needs libcurl.
SERVICE_CHECK_OBJECTS := $(call objects,$(wildcard tools/service_check/*.c))

$(SERVICE_CHECK_OBJECTS): ALL_CFLAGS += $(call pkg-cflags,libcurl)
$(SERVICE_CHECK_OBJECTS): | has-libcurl
$(BUILD)/assent-service-check: LIBS = $(call pkg,libcurl)
$(BUILD)/assent-service-check: $(SERVICE_CHECK_OBJECTS) $(SERVICE_REQUEST) \
                               $(call archives,tools/common lib/service $(CLIENT_LAYERS))
	$(LINK)
