# The chaos harness, and the demonstrations that run on it.
$(call library,chaos,-lcsv $(call pkg,jansson libmicrohttpd liburiparser),$(filter-out chaos/main.c chaos/preload/%,$(call files,chaos,*.c)))

# The harness links the participant's tables because it checks the data of stopped nodes.
CHAOS_LAYERS := chaos tools/status tools/common clients/c participant/kv participant/core $(DAEMON_LAYERS)
PROGRAMS += $(BUILD)/assent-chaos

$(BUILD)/chaos/report/page.o: chaos/report/page.html chaos/compare/page.html
# The daemons preload this library, so it is built without a sanitizer. assent-chaos embeds it.
SLOW_DISK := $(BUILD)/chaos/preload/slow_disk.so
$(SLOW_DISK): chaos/preload/slow_disk.c | can-build
	$(call update,CC    $<,$(CC) $(STD) -O2 $(WARN) -D_GNU_SOURCE -I. -fPIC -shared -MD -MF $@.d $< -o $@)
$(BUILD)/chaos/cluster/disks.o: ALL_CFLAGS += -Wa,-I$(dir $(SLOW_DISK))
$(BUILD)/chaos/cluster/disks.o: $(SLOW_DISK)

$(BUILD)/assent-chaos: $(BUILD)/chaos/main.o $(call archives,$(CHAOS_LAYERS))
	$(LINK)

.PHONY: with-programs demo techniques chaos chaos-partial chaos-long chaos-services chaos-application latency loss
with-programs:
	@$(call install-missing,$(PACKAGES))
	@+$(BUILD_NOW) all

demo: with-programs ## try: run three datacenters on this machine, kill one and replace it; KEEP=1 leaves them running
	@rm -rf demo-cluster
	$(BUILD)/assent-chaos demo --dir demo-cluster $(if $(KEEP),--keep)

techniques: all ## try: compare replication techniques during the loss of a datacenter; DATACENTERS=a,b,c RTT=FILE
	@rm -rf chaos-runs/techniques && mkdir -p chaos-runs
	$(BUILD)/assent-chaos compare --techniques --dir chaos-runs/techniques \
	  $(if $(DATACENTERS),--datacenters $(DATACENTERS)) $(if $(RTT),--rtt-matrix $(RTT))

chaos: with-programs ## long: inject a random mix of faults into real processes (8 minutes); SEED=n
	@rm -rf chaos-runs/mix chaos-runs/lost-leader && mkdir -p chaos-runs
	$(BUILD)/assent-chaos run mix --dir chaos-runs/mix $(if $(SEED),--seed $(SEED))
	$(BUILD)/assent-chaos run lost-leader --dir chaos-runs/lost-leader $(if $(SEED),--seed $(SEED))

chaos-partial: all ## long: inject each partial failure in turn and demand progress (5 minutes); SEED=n
	@rm -rf chaos-runs/partial && mkdir -p chaos-runs
	$(BUILD)/assent-chaos run partial --dir chaos-runs/partial $(if $(SEED),--seed $(SEED))

chaos-services: deps deps-services ## long: run transactions over two failing services and keys under every fault; SEED=n
	@+$(BUILD_NOW) services
	@rm -rf chaos-runs/services && mkdir -p chaos-runs
	$(BUILD)/assent-chaos run services --dir chaos-runs/services $(if $(SEED),--seed $(SEED))

BANK_PACKAGES_nodejs = $(call unless-there,node,nodejs) $(call unless-there,npm,npm)
BANK_PACKAGES_java   = $(call unless-there,javac,default-jdk-headless) $(call unless-there,mvn,maven)
chaos-application: with-servers ## long: run a bank application over PostgreSQL and MariaDB under each fault of its path (5 minutes); SEED=n BANK=python, nodejs, go or java
	@$(call install-missing,$(BANK_PACKAGES_$(or $(BANK),python)))
	@rm -rf chaos-runs/application && mkdir -p chaos-runs
	$(if $(filter go,$(BANK)),go_bin=$$(packaging/current-go) && PATH=$$go_bin:$$PATH) \
	  $(BUILD)/assent-chaos run application --dir chaos-runs/application $(if $(SEED),--seed $(SEED))

chaos-long: all ## long: inject faults for half an hour; SEED=n
	@rm -rf chaos-runs/long && mkdir -p chaos-runs
	$(BUILD)/assent-chaos run long --dir chaos-runs/long $(if $(SEED),--seed $(SEED))

# Majority prefixes are measured only with three coordinators.
latency: $(if $(filter 1,$(COORDINATORS)),all,with-namespaces) ## bench: commit latency between datacenters, compared with the round trip and with etcd; COORDINATORS=1 or 3, ETCD
	@rm -rf demo-cluster
	$(BUILD)/assent-chaos latency --dir demo-cluster $(if $(COORDINATORS),--coordinators $(COORDINATORS))
	@$(if $(filter 1,$(COORDINATORS)),,$(call majority,latency))

loss: all ## bench: how long writes pause when a datacenter fails
	@rm -rf demo-cluster
	$(BUILD)/assent-chaos loss --dir demo-cluster
