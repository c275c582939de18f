# The programs that are built on libassent, and their libraries.
$(call library,tools/common,$(call pkg,jansson))
$(call library,tools/status)
$(call library,tools/feed)
$(call library,tools/import,-lcsv $(call pkg,jansson))
$(call library,tools/backup,$(call pkg,libzstd))

PROGRAMS += $(BUILD)/assent $(BUILD)/assent-gateway

$(BUILD)/assent: LIBS = $(call pkg,libedit) $(QUICK_START_$(VARIANT))
# The CLI links both roles because it creates their data directories.
$(BUILD)/assent: $(call objects,$(call files,tools/cli,*.c)) \
                 $(call archives,tools/backup tools/import tools/feed tools/status tools/common clients/c lib/service \
                                 $(COORDINATOR_LAYERS) $(PARTICIPANT_LAYERS) $(DAEMON_LAYERS))
	$(LINK)

GATEWAY_OBJECTS := $(call objects,$(call files,tools/gateway,*.c))
GATEWAY_LAYERS  := tools/feed tools/status tools/common $(CLIENT_LAYERS)
# Without libcurl, the gateway exports no spans.
GATEWAY_CURL    := $(call if-installed,'libcurl >= 7.87',libcurl)
GATEWAY_LIBS    := $(call pkg,libmicrohttpd gnutls $(GATEWAY_CURL))
$(BUILD)/tools/gateway/tracing/collector.o: ALL_CFLAGS += $(if $(GATEWAY_CURL),-DASSENT_HAS_LIBCURL $(call pkg-cflags,libcurl))

$(BUILD)/tools/gateway/routes.o: tools/gateway/openapi.json
$(BUILD)/tools/gateway/monitor/page.o: $(wildcard tools/gateway/monitor/page/*)
$(BUILD)/assent-gateway: LIBS = $(MALLOC_$(VARIANT)) $(GATEWAY_LIBS)
$(BUILD)/assent-gateway: $(GATEWAY_OBJECTS) $(call archives,$(GATEWAY_LAYERS))
	$(LINK)

# `make` alone does not build the sinks, because only they need librdkafka and hiredis.
SINK_PACKAGES := librdkafka-dev libhiredis-dev
SINK_LAYERS   := tools/feed tools/status tools/common $(CLIENT_LAYERS)
SINK_SHARED   := $(call objects,$(filter-out tools/sinks/kafka% tools/sinks/redis%,$(wildcard tools/sinks/*.c)))
REDIS_PARTS   := $(call objects,$(wildcard tools/sinks/redis_*.c))
SINK_CFLAGS    = $(call pkg-cflags,rdkafka) $(call pkg-cflags,hiredis)

.PHONY: sinks deps-sinks has-librdkafka has-libhiredis
sinks: $(BUILD)/assent-kafka $(BUILD)/assent-redis ## build: assent-kafka and assent-redis (run make deps-sinks first)

deps-sinks: ## setup: install the libraries that `make sinks` needs
	@$(call install-missing,$(SINK_PACKAGES))

has-librdkafka has-libhiredis: has-%:
	@$(call require,$*-dev,deps-sinks)

$(BUILD)/tools/sinks/%.o: ALL_CFLAGS += $(SINK_CFLAGS)
$(call objects,tools/sinks/kafka.c tools/sinks/kafka_errors.c): | has-librdkafka
$(BUILD)/tools/sinks/redis_cache.o: | has-libhiredis
$(BUILD)/assent-kafka: LIBS = $(call pkg,rdkafka)
$(BUILD)/assent-kafka: $(call objects,$(wildcard tools/sinks/kafka*.c)) $(SINK_SHARED) $(call archives,$(SINK_LAYERS))
	$(LINK)

$(BUILD)/tools/sinks/redis_scripts.o: $(wildcard tools/sinks/*.lua)
$(BUILD)/assent-redis: LIBS = $(call pkg,hiredis liburiparser)
$(BUILD)/assent-redis: $(BUILD)/tools/sinks/redis.o $(REDIS_PARTS) $(SINK_SHARED) $(call archives,$(SINK_LAYERS))
	$(LINK)

# tests/kafka/broker fetches a Kafka broker from Maven Central once: 45 MB, into ~/.cache/assent.
KAFKA_PACKAGES = $(call unless-there,mvn,maven) $(call unless-there,java,default-jre-headless) kcat jq
.PHONY: with-kafka routes
with-kafka:
	@$(call install-missing,$(PACKAGES) $(SINK_PACKAGES) $(KAFKA_PACKAGES) redis-server)
	@+$(BUILD_NOW) all sinks
	@tests/kafka/broker fetch

routes: with-kafka ## try: run an example traffic manager with Kafka and Redis caches under faults (1 minute)
	@bash examples/routes/run $(BUILD)
