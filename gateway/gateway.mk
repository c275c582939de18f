# assent-gateway: every file of gateway/. Only it is linked with an HTTP library.
PACKAGES += libmicrohttpd-dev
TEST_PACKAGES += curl
PROGRAMS += $(BUILD)/assent-gateway
GATEWAY_OBJECTS := $(patsubst %.c,$(BUILD)/%.o,$(wildcard gateway/*.c))

all: $(BUILD)/assent-gateway

$(BUILD)/assent-gateway: $(GATEWAY_OBJECTS) $(ARCHIVE)
	@echo "  LINK  $@"
	$(Q)$(CC) $(LDFLAGS) $^ $(MALLOC_$(VARIANT)) $(LDLIBS) -lmicrohttpd -o $@

-include $(GATEWAY_OBJECTS:.o=.d)
