# assent-gateway: every file of gateway/. Only it is linked with an HTTP library.
PACKAGES += libmicrohttpd-dev libgnutls28-dev
TEST_PACKAGES += curl openssl python3 python3-jsonschema
PROGRAMS += $(BUILD)/assent-gateway
GATEWAY_OBJECTS := $(patsubst %.c,$(BUILD)/%.o,$(wildcard gateway/*.c))

all: $(BUILD)/assent-gateway

$(BUILD)/gateway/routes.o: gateway/openapi.json
$(BUILD)/assent-gateway: $(GATEWAY_OBJECTS) $(COMMAND_PARTS) $(ARCHIVE)
	@echo "  LINK  $@"
	$(Q)$(CC) $(LDFLAGS) $^ $(MALLOC_$(VARIANT)) $(LDLIBS) $$(pkg-config --libs $(COMMAND_PKGS) libmicrohttpd gnutls) -o $@

-include $(GATEWAY_OBJECTS:.o=.d)
