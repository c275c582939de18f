# Benchmarks. docs/performance.md has their results.
.PHONY: availability with-namespaces bench-majority bench-quick bench-peers bench-databases bench-managers bench-django bench-spring bench-levels bench-scaling bench-gateway bench-feed bench-backup fill

.PHONY: bench
bench: ## develop: list the benchmarks and their parameters
	@$(call list-targets,bench) | expand -t 20

# These benchmarks have limits, so `make test-release` runs them.
RELEASE_BENCHMARKS := availability latency bench-majority bench-overload bench-takeover bench-managers bench-locks \
                      bench-points bench-spring bench-levels

# $(call pass,NAME,--option) gives "--option VALUE" if the variable NAME is set.
pass = $(if $($(1)),$(2) "$($(1))")

$(BUILD)/bench/postgres_2pc.o: ALL_CFLAGS += $(call pkg-cflags,libpq)
$(BUILD)/bench/postgres_2pc: LIBS = $(call pkg,libpq)
$(BUILD)/bench/mariadb_2pc.o: ALL_CFLAGS += $(call pkg-cflags,libmariadb)
$(BUILD)/bench/mariadb_2pc: LIBS = $(call pkg,libmariadb)
$(BUILD)/bench/%_2pc: $(BUILD)/bench/%_2pc.o $(BUILD)/bench/two_phase.o $(BUILD)/bench/decision_log.o \
                      $(call archives,$(CLIENT_LAYERS))
	$(LINK)

$(BUILD)/bench-levels: $(BUILD)/bench/levels.o $(BUILD)/bench/closed_loop.o $(call archives,$(CHAOS_LAYERS))
	$(LINK)

$(BUILD)/bench/gateway_load: $(BUILD)/bench/gateway_load.o $(call archives,$(CLIENT_LAYERS))
	$(LINK)

$(BUILD)/bench/fill_writes: LIBS = -L$(BUILD) -lassent -Wl,-rpath,$(abspath $(BUILD))
$(BUILD)/bench/fill_writes: $(BUILD)/bench/fill_writes.o $(LIB)
	$(LINK)

$(BUILD)/bench/availability/client: $(BUILD)/bench/availability/client.o $(call archives,$(CHAOS_LAYERS))
	$(LINK)

$(BUILD)/bench/majority/writer: $(BUILD)/bench/majority/writer.o $(call archives,$(CHAOS_LAYERS))
	$(LINK)

$(BUILD)/bench/majority/load: $(BUILD)/bench/majority/load.o $(BUILD)/bench/closed_loop.o $(call archives,$(CLIENT_LAYERS))
	$(LINK)

AVAILABILITY_PACKAGES := etcd-server etcd-client iproute2 nftables python3
with-namespaces:
	@$(call install-missing,--optional $(PACKAGES) $(AVAILABILITY_PACKAGES))
	@+$(BUILD_NOW) all $(addprefix $(BUILD)/bench/,availability/client majority/writer majority/load)

# $(call majority,PARTS) measures prefixes with `writes: majority`.
majority = PYTHONPATH=bench/availability python3 -B bench/majority/majority.py $(BUILD) $(1) $(call pass,SECONDS,--seconds) \
  $(call pass,PARALLEL,--parallel) $(call pass,ETCD,--etcd) $(call pass,RUNS,--runs) $(call pass,ROUNDS,--rounds) \
  $(call pass,ONLY,--only) $(call pass,DOUBT,--doubt)

# The modes that `make availability` measures. FAULTS, DATACENTERS and DAEMONS apply only to `writes: all`.
WRITES ?= all $(if $(FAULTS)$(DATACENTERS)$(DAEMONS),,majority)
availability: with-namespaces ## bench: writes during partial failures, compared with etcd; WRITES FAULTS DATACENTERS SECONDS PARALLEL ETCD LOAD_SECONDS DAEMONS PARTS RUNS ONLY
	$(if $(filter-out all majority,$(WRITES)),$(error WRITES must be all or majority))
	@status=0; $(if $(filter all,$(WRITES)),python3 -B bench/availability $(BUILD) $(call pass,FAULTS,--faults) \
	  $(call pass,DATACENTERS,--datacenters) $(call pass,SECONDS,--seconds) $(call pass,PARALLEL,--parallel) \
	  $(call pass,ETCD,--etcd) $(call pass,LOAD_SECONDS,--load-seconds) $(call pass,DAEMONS,--daemons) || status=$$?;) \
	  $(if $(filter majority,$(WRITES)),$(call majority,$(or $(PARTS),standby primary losses)) || status=$$?;) \
	  exit $$status

bench-majority: with-namespaces ## bench: throughput of a majority prefix, also while a transaction is in doubt; PARTS ROUNDS DOUBT
	@$(call majority,$(or $(PARTS),loopback in-doubt))

bench-quick: ## bench: instructions per commit in a fixed simulated workload, compared with the stored figure
	@$(call install-missing,--optional $(PACKAGES) valgrind)
	@+$(BUILD_NOW) $(SIM)
	bench/quick $(BUILD)

bench-peers: all ## bench: transfers, compared with PostgreSQL and MariaDB; ROUNDS SECONDS CLIENTS PARTICIPANTS COORDINATORS IN RTT
	bench/peers $(BUILD) $(call pass,ROUNDS,--rounds) $(call pass,SECONDS,--seconds) $(call pass,CLIENTS,--clients) \
	  $(call pass,PARTICIPANTS,--participants) $(call pass,COORDINATORS,--coordinators) $(call pass,IN,--in) \
	  $(call pass,RTT,--rtt)

bench-databases: all ## bench: commits in PostgreSQL, MariaDB and MySQL, compared with a hand-written client; ROUNDS SECONDS IN
	bench/peers $(BUILD) --databases "$(or $(IN),postgres mariadb mysql)" --participants 2 --clients "$(or $(CLIENTS),1 64)" \
	  --seconds $(or $(SECONDS),3) $(call pass,ROUNDS,--rounds)

.PHONY: bench-overload
bench-overload: with-servers ## bench: commits and refusals at up to ten times the capacity, with a plot; SECONDS FACTORS ONLY
	@$(call install-missing,gnuplot-nox jq)
	bench/overload/run $(BUILD) '$(SECONDS)' '$(FACTORS)' '$(ONLY)'

.PHONY: bench-locks
bench-locks: with-servers ## bench: how long a deadlock between databases lasts, and whether long waits are cancelled; DEADLOCKS BLOCKS
	@$(call install-missing,python3-psycopg2 python3-pymysql)
	bench/locks/run $(BUILD) $(or $(DEADLOCKS),21) $(BLOCKS)

.PHONY: bench-points
bench-points: with-servers ## bench: the cost of one consistent point per second; ROUNDS SECONDS
	@$(call install-missing,python3-psycopg2)
	bench/points/run $(BUILD) '$(SECONDS)' '$(ROUNDS)'

.PHONY: bench-takeover
bench-takeover: with-servers ## bench: how fast a standby takes over a database, and what it costs; BASELINE STANDBYS_IN CLIENTS PARTS ROUNDS SECONDS
	@$(call install-missing,python3-psycopg2 python3-pymysql)
	BASELINE='$(BASELINE)' ROUNDS='$(ROUNDS)' ROUND_SECONDS='$(SECONDS)' bench/takeover/run $(BUILD) $(PARTS)

bench-managers: with-servers ## bench: blocks, compared with Narayana, Atomikos and bare two-phase commit; ROUNDS SECONDS PARTS IDS
	@$(call install-missing,$(call unless-there,javac,default-jdk-headless) $(call unless-there,mvn,maven) \
	  $(call unless-there,npm,npm) python3-psycopg2 python3-pymysql)
	bench/managers/run $(BUILD) $(call pass,IDS,--ids) $(call pass,SECONDS,--seconds) $(call pass,ROUNDS,--rounds) \
	  $(call pass,PORT,--base-port) $(PARTS)

.PHONY: bench-distance
bench-distance: with-servers ## bench: the round trips of a block with distant databases, in every package; LANGUAGES
	@$(call install-missing,$(call unless-there,javac,default-jdk-headless) $(call unless-there,mvn,maven) \
	  $(call unless-there,npm,npm))
	bench/distance/run $(BUILD) $(LANGUAGES)

bench-django: with-servers ## bench: Django's transactions in one database, with and without Assent; SECONDS
	bench/django/run "$(SECONDS)"

.PHONY: bench-libraries
bench-libraries: with-servers ## bench: queries outside a block in libraries for Node.js and Go; SECONDS, LIBRARIES
	bench/libraries/run $(BUILD) "$(SECONDS)"

bench-spring: with-servers ## bench: Spring's transactions in one database, with and without Assent; SECONDS
	@$(call install-missing,$(call unless-there,javac,default-jdk-headless) $(call unless-there,mvn,maven))
	bench/spring/run $(SECONDS)

bench-levels: all $(BUILD)/bench-levels ## bench: strong reads, contended counters and long version chains; SECONDS PARTS
	$(BUILD)/bench-levels $(call pass,SECONDS,--seconds) $(PARTS)

bench-scaling: all ## bench: throughput and latency as one parameter grows, with plots; PARTS SECONDS KEYS OUT
	bench/scaling $(BUILD) $(call pass,SECONDS,--seconds) $(call pass,KEYS,--keys) $(call pass,OUT,--out) $(PARTS)

bench-gateway: all $(BUILD)/bench/gateway_load ## bench: transfers over HTTP, compared with libassent; SECONDS ROUNDS WATCHERS
	@bench/gateway $(BUILD) $(call pass,SECONDS,--seconds) $(call pass,ROUNDS,--rounds) $(call pass,WATCHERS,--watchers)

bench-feed: with-kafka ## bench: throughput and delay of change feeds; CHANGES VALUE COMMITS
	@+$(BUILD_NOW) $(BUILD)/bench/fill_writes
	@bench/feed $(BUILD) $(call pass,CHANGES,--changes) $(call pass,VALUE,--value) $(call pass,COMMITS,--commits)

bench-backup: all $(BUILD)/bench/fill_writes ## bench: the speed of a backup and its effect on writes; MIB VALUE CLIENTS RTT
	bench/backup $(BUILD) $(call pass,RTT,--rtt) $(call pass,MIB,--mib) $(call pass,VALUE,--value) \
	  $(call pass,CLIENTS,--clients)

fill: all $(BUILD)/bench/fill_writes ## bench: how fast a replica catches up during writes; MIB VALUE CLIENTS RTT AWAY KILL
	bench/fill $(BUILD) $(call pass,RTT,--rtt) $(call pass,MIB,--mib) $(call pass,VALUE,--value) \
	  $(call pass,CLIENTS,--clients) $(call pass,AWAY,--away) $(if $(KILL),--kill 1)
