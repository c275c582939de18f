# Tests, and checks of the sources. docs/internals/testing.md explains each kind.

# `make test` needs these packages in addition to the build's.
TEST_PACKAGES := libcmocka-dev curl git iproute2 jq procps python3 sqlite3 xz-utils
# `make test-all` needs these too.
EXTENDED_PACKAGES = spin $(SINK_PACKAGES) $(SERVER_PACKAGES) $(KAFKA_PACKAGES) $(LINT_PACKAGES) \
                    redis-server prometheus nginx-light haproxy chromium chromium-driver valgrind gnuplot-nox \
                    openssl pgbouncer python3-dev python3-pymysql zsh mandoc systemd node-typescript $(call unless-there,npm,npm) \
                    mariadb-backup mariadb-client tmux faketime \
                    python3-pip python3-psycopg2 \
                    $(call unless-there,javac,default-jdk-headless)
LINT_PACKAGES := clang-format-22 clang-tidy-22 shellcheck python3-venv
DEV_PACKAGES  := $(LINT_PACKAGES) clang-22 libclang-rt-22-dev gdb

.PHONY: deps-test deps-test-all deps-dev quick-programs tests test test-all test-release unit scenario integration sim sim-long model \
        model-small mutants planted coverage asan asan-programs ubsan tsan fuzz test-kafka test-page-large test-crashes test-shards check tidy lint format

deps-test: ## setup: install the packages that `make test` needs
	@$(call install-missing,$(PACKAGES) $(TEST_PACKAGES))

deps-test-all: ## setup: install the packages that `make test-all` needs (about 2 GB)
	@$(call install-missing,--optional $(PACKAGES) $(TEST_PACKAGES) $(EXTENDED_PACKAGES))

deps-dev: ## setup: install the formatter, the linters, the fuzzer and the debugger
	@$(call install-missing,$(DEV_PACKAGES))

# ---- test programs ----

$(call library,tests/lib,,$(wildcard tests/lib/*.c) tests/sim/disks.c tests/sim/disks_vfs.c tests/sim/databases/server.c)

# Every program links lib/base, and so gets this object.
ifeq ($(VARIANT),tsan)
NEEDS_$(BUILD)/lib/base.a += $(BUILD)/tests/lib/tsan/redirect.o
$(BUILD)/lib/base.a: | $(BUILD)/tests/lib/tsan/redirect.o
$(BUILD)/tests/integration/sinks/kafka_mock: $(BUILD)/tests/lib/tsan/redirect.o
endif

# A test may use any library. The linker takes only what the test refers to.
ALL_ARCHIVES := $(call archives,tests/lib chaos tools/backup tools/import tools/feed tools/status tools/common \
                  clients/c participant/database lib/service $(COORDINATOR_LAYERS) $(PARTICIPANT_LAYERS) $(DAEMON_LAYERS))

# A test defines fake_NAME for each of these functions.
fakes = $(foreach f,$1,-Xlinker --wrap=$f -Xlinker --defsym=__wrap_$f=fake_$f)
UNIT_TESTS := $(patsubst %.c,$(BUILD)/%,$(call files,tests/unit,test_*.c))
$(BUILD)/tests/unit/tools/test_kafka_attributes: $(BUILD)/tools/sinks/kafka_attributes.o
$(BUILD)/tests/unit/tools/test_redis_address: $(BUILD)/tools/sinks/redis_address.o
$(BUILD)/tests/unit/tools/test_command_parse: $(addprefix $(BUILD)/tools/cli/,data/ops.o data/words.o)
$(BUILD)/tests/unit/tools/test_command_shell: $(addprefix $(BUILD)/tools/cli/,data/ops.o data/words.o shell/line.o)
$(BUILD)/tests/unit/tools/test_command_zipf: $(BUILD)/tools/cli/bulk/zipf.o
$(BUILD)/tests/unit/tools/test_block_outage: $(addprefix $(BUILD)/planted/tools/gateway/,ids/machine.o blocks/decisions.o) \
  $(BUILD)/tools/gateway/ids/inquiry.o
$(BUILD)/tests/unit/tools/test_unfinished: $(BUILD)/planted/tools/status/unfinished.o
$(BUILD)/tests/unit/tools/test_unfinished: private LDFLAGS += $(call fakes,cluster_state_ask admin_doubts admin_ask)
$(BUILD)/tests/unit/lib/test_verdict: $(BUILD)/planted/lib/cluster/verdict.o
$(BUILD)/tests/unit/lib/test_relay: $(addprefix $(BUILD)/planted/,lib/wire/relay.o clients/c/request/bypass.o)
$(BUILD)/tests/unit/participant/test_pool_policy: $(BUILD)/planted/participant/database/policy.o
$(BUILD)/tests/unit/participant/test_ownership: $(addprefix $(BUILD)/planted/participant/database/adapter/state/,ownership.o transaction.o)
$(BUILD)/tests/unit/participant/test_ownership: private LDFLAGS += $(call fakes,participant_map point_lease_end_us)
$(BUILD)/tests/unit/participant/test_wait_graph: $(addprefix $(BUILD)/planted/participant/database/adapter/,protocol/wait_graph.o queues/lock_queue.o) \
  $(BUILD)/planted/lib/protocol/sql/deadlock.o
TESTBED_OBJECTS := $(patsubst %,$(BUILD)/tests/sim/%.o,sim rig config oracle chosen majority/standbys net trace machine client \
                     databases/memory_log databases/server databases/testbed) \
                   $(patsubst %.c,$(BUILD)/planted/%.o,$(call files,participant/database/adapter,*.c))
$(addprefix $(BUILD)/tests/unit/,participant/test_pauses participant/test_successor participant/test_busy_row \
  clients/test_hot_key): $(TESTBED_OBJECTS)
# cmocka 2 deprecates assertions whose replacements cmocka 1 does not have.
$(BUILD)/tests/%.o: ALL_CFLAGS += $(call pkg-cflags,cmocka) -Wno-deprecated-declarations
# Optimizing the code of the unit tests takes longer than it saves. Without optimization, GCC takes a sanitizer's own
# tests for null pointers as overlapping arguments.
$(BUILD)/tests/unit/%.o: ALL_CFLAGS += -O0 -U_FORTIFY_SOURCE $(if $(filter %san,$(VARIANT)),-Wno-restrict)
# Under the address sanitizer, the same holds for the programs that mostly wait. The two warnings need optimization.
ifeq ($(VARIANT),asan)
$(addprefix $(BUILD)/,chaos/%.o tools/%.o participant/database/%.o): \
  ALL_CFLAGS += -O0 -U_FORTIFY_SOURCE -Wno-restrict -Wno-maybe-uninitialized
endif
# gold links a unit test in a third of the usual linker's time.
$(UNIT_TESTS): LIBS = $(call pkg,cmocka) $(call if-links,-fuse-ld=gold)
$(UNIT_TESTS): %: %.o $(ALL_ARCHIVES)
	$(LINK)

SCENARIO  := $(BUILD)/tests/scenario/scenario
SCENARIOS := $(call files,tests/scenario,*.txt)
$(SCENARIO): %: %.o $(ALL_ARCHIVES)
	$(LINK)

GATEWAY_CORE   := $(addprefix tools/gateway/,ids/machine ids/inquiry blocks/decisions)
SIM            := $(BUILD)/tests/sim/sim
SIM_OBJECTS    := $(call objects,$(wildcard tests/sim/*.c tests/sim/rescue/*.c tests/sim/majority/*.c tests/sim/change/*.c \
                    tests/sim/databases/*.c) tests/lib/say.c $(GATEWAY_CORE:=.c))
SIM_ARCHIVES   := $(call archives,chaos clients/c $(COORDINATOR_LAYERS) participant/database $(PARTICIPANT_LAYERS) $(DAEMON_LAYERS))
SCALE_PROGRAMS := $(BUILD)/tests/sim/scale/counts $(BUILD)/tests/sim/scale/crowd
# The shared SQLite calls its own functions through a table, which would cost a seed a tenth of its time.
SIM_LIBS_release = $(MALLOC_release) $(call if-links,-l:libsqlite3.a)
$(SIM) $(SCALE_PROGRAMS): LIBS = $(SIM_LIBS_$(VARIANT))
$(SIM): $(SIM_OBJECTS) $(SIM_ARCHIVES)
	$(LINK)
$(SCALE_PROGRAMS): %: %.o $(BUILD)/tests/sim/scale/layout.o $(filter-out %/main.o,$(SIM_OBJECTS)) $(SIM_ARCHIVES)
	$(LINK)

PROGRESS_SIM := $(BUILD)/tests/sim/progress/progress
$(PROGRESS_SIM): LIBS = $(SIM_LIBS_$(VARIANT))
$(PROGRESS_SIM): $(call objects,$(wildcard tests/sim/progress/*.c)) $(filter-out %/main.o,$(SIM_OBJECTS)) $(SIM_ARCHIVES)
	$(LINK)

# This simulator has the mutants that the seeds with databases must find. Only their files are compiled again.
PLANTED_SIM := $(BUILD)/planted/sim
PLANTED     := $(patsubst %.c,$(BUILD)/planted/%.o,$(call files,participant/database/adapter,*.c) \
                 $(addprefix coordinator/core/,applied.c unconfirmed.c names.c acceptor.c recovery.c leader.c map/owners.c map/order.c map/wanted.c) \
                 $(addprefix clients/c/,group/combiner.c point/requester.c request/order.c) \
                 participant/core/point.c lib/cluster/verdict.c lib/protocol/sql/deadlock.c lib/base/mutant.c)
PLANTED_OWN := tests/sim/mutant_choice.o tests/sim/databases/points.o $(GATEWAY_CORE:=.o)
$(BUILD)/planted/%.o: ALL_CFLAGS += -DASSENT_MUTANTS
$(BUILD)/planted/%.o: %.c ALWAYS | can-build
	$(COMPILE)
$(PLANTED_SIM): LIBS = $(SIM_LIBS_$(VARIANT))
$(PLANTED_SIM): $(PLANTED) $(PLANTED_OWN:%=$(BUILD)/planted/%) $(filter-out $(PLANTED_OWN:%=$(BUILD)/%),$(SIM_OBJECTS)) $(SIM_ARCHIVES)
	$(LINK)

SINK_TESTS := $(BUILD)/tests/integration/sinks
$(SINK_TESTS)/%.o: ALL_CFLAGS += $(SINK_CFLAGS)
$(SINK_TESTS)/kafka_%: LIBS = $(call pkg,rdkafka)
$(SINK_TESTS)/kafka_%: $(SINK_TESTS)/kafka_%.o
	$(LINK)
$(SINK_TESTS)/redis_%: LIBS = $(call pkg,hiredis liburiparser)
$(SINK_TESTS)/redis_%: $(SINK_TESTS)/redis_%.o $(REDIS_PARTS) $(SINK_SHARED) $(call archives,$(SINK_LAYERS))
	$(LINK)

OVERLOAD_SIM := $(BUILD)/tests/sim/overload/overload
$(OVERLOAD_SIM): LIBS = $(SIM_LIBS_$(VARIANT))
$(OVERLOAD_SIM): $(patsubst %.c,$(BUILD)/planted/%.o,$(call files,lib/protocol/admission,*.c) \
                   lib/protocol/retry.c coordinator/core/admission.c $(wildcard tests/sim/overload/*.c)) \
                 $(TESTBED_OBJECTS) $(ALL_ARCHIVES)
	$(LINK)
tests: $(OVERLOAD_SIM)

CONFORMANCE := $(BUILD)/tests/integration/database/conformance
$(CONFORMANCE)_postgresql: $(call objects,$(wildcard participant/database/postgresql/*.c))
$(CONFORMANCE)_mariadb: $(call objects,$(wildcard participant/database/mariadb/*.c))
$(CONFORMANCE)_%: LIBS = $(call pkg,$(LIBRARY_$*))
$(CONFORMANCE)_postgresql $(CONFORMANCE)_mariadb: $(CONFORMANCE)_%: $(CONFORMANCE).o $(addprefix $(BUILD)/tests/sim/databases/,server.o row_queue.o) $(ALL_ARCHIVES)
	$(LINK)
tests: $(call if-installed,'libpq >= 14',$(CONFORMANCE)_postgresql) $(call if-installed,libmariadb,$(CONFORMANCE)_mariadb)

quick-programs: all $(UNIT_TESTS) $(SCENARIO) $(SIM)
# Programs that need an optional library are built if it is installed.
tests: quick-programs $(SCALE_PROGRAMS) $(PROGRESS_SIM) $(PLANTED_SIM) \
       $(call if-installed,rdkafka,$(BUILD)/assent-kafka $(SINK_TESTS)/kafka_mock) \
       $(call if-installed,hiredis,$(BUILD)/assent-redis $(SINK_TESTS)/redis_readers)

# ---- running tests ----

# tests/release adds --resume to this command.
RUN_TESTS := tests/run

test: deps-test ## test: unit tests, scenarios, a short simulation, and real clusters under faults (under 5 minutes on 2 cores)
	@+$(BUILD_NOW) quick-programs
	$(RUN_TESTS) $(BUILD) quick

test-all: deps-test-all ## test: all tests, including the models, browsers, brokers, databases and other languages
	@+$(BUILD_NOW) tests
	@tests/kafka/broker fetch
	$(RUN_TESTS) $(BUILD)

# Every target of the help's group "long" is a release target. The exceptions are a report and repetitions of other tests.
LONG_TARGETS    = $(shell sed -nE 's/^([a-z-]+):.*.. long: .*/\1/p' $(MAKEFILE_LIST))
RELEASE_TARGETS = tidy lint typecheck test-all $(filter-out test-release coverage ubsan test-kafka,$(LONG_TARGETS)) \
                  $(RELEASE_BENCHMARKS)
test-release: ## long: all that must pass before a release, which takes hours and can be resumed (as root); TARGETS="..." for some
	@LONG_SEEDS=$${LONG_SEEDS:-5000} tests/release $(or $(TARGETS),$(RELEASE_TARGETS))

unit: tests ## test: the unit tests; TEST=locks for those with "locks" in their names
	$(RUN_TESTS) $(BUILD) unit

integration: tests ## test: the tests with real daemons, including those of test-all; TEST=shell for one
	$(RUN_TESTS) $(BUILD) integration

scenario: $(SCENARIO) ## test: the protocol scenarios; TEST=commit_f1 for one; REWRITE=1 accepts their traces
	$< $(if $(filter 1,$(REWRITE)),--rewrite) $(if $(TEST),$(filter %$(TEST).txt,$(SCENARIOS)),$(SCENARIOS))

sim: $(SIM) ## test: the simulator; SEEDS=2000 runs that many seeds, SEED=7 runs one with its trace, DATABASES=1 has databases
	$(SIM) $(if $(DATABASES),--databases) $(if $(SEED),--seed $(SEED),--seeds $(or $(SEEDS),2000) --jobs $(JOBS)) --scale $(or $(SCALE),1)

test-crashes: deps-test-all ## long: kill nodes, services and applications at every step of a commit; the gate runs a sample
	@+$(BUILD_NOW) all
	STRIDE=1 TEST_PATIENCE=10800 TEST='^test_(crash|service_crash|python|nodejs|go|java|helper_libraries)$$' \
	  $(RUN_TESTS) $(BUILD) integration

test-shards: deps-test-all ## long: type the guide for shards with 40 databases, and catch a payment that is not atomic on ten seeds
	@+$(BUILD_NOW) databases
	SHARDS=40 SEEDS=10 TEST_PATIENCE=3600 TEST='^test_(shards|chaos_shards)$$' $(RUN_TESTS) $(BUILD) integration

model-small: ## test: the small protocol models and their injected faults, with spin
	BUILD=$(BUILD)/model tests/model/run small mutants

# Tests poll `assent status` while they wait, which is costly under a sanitizer.
FAST_STATUS = STATUS_PROGRAM=$(abspath $(BUILD))/assent

asan-programs: deps-test-all
	@+$(BUILD_NOW) VARIANT=asan tests
	@tests/kafka/broker fetch

asan: asan-programs ## long: the tests under the address and undefined-behaviour sanitizers
	@+$(BUILD_NOW) $(BUILD)/assent
	$(FAST_STATUS) $(RUN_TESTS) build/asan

ubsan: deps-test-all ## long: the tests under the undefined-behaviour sanitizer
	@+$(BUILD_NOW) VARIANT=ubsan tests
	$(RUN_TESTS) build/ubsan

tsan: deps-test-all ## long: every program that has threads, under the thread sanitizer
	@+$(BUILD_NOW) VARIANT=tsan tests
	@+$(BUILD_NOW) $(BUILD)/assent
	$(FAST_STATUS) TSAN_OPTIONS=halt_on_error=1 $(RUN_TESTS) build/tsan threads
	TSAN_OPTIONS=halt_on_error=1 $(MAKE) demo VARIANT=tsan

LONG_SEEDS ?= 50000
SAMPLE_NUMBER = $(or $(SAMPLE),$(call shell-once,tests/sample))
sim-long: $(SIM) ## long: the LONG_SEEDS=50000 simulator seeds after those of test-all, then long seeds, and seeds with databases
	$(SIM) --from $(SAMPLE_NUMBER)02001 --seeds $(LONG_SEEDS) --jobs $(JOBS)
	$(SIM) --from $(SAMPLE_NUMBER)90001 --seeds $$(($(LONG_SEEDS) / 25)) --scale 10 --jobs $(JOBS)
	$(SIM) --from $(SAMPLE_NUMBER)02001 --seeds $$(($(LONG_SEEDS) * 2 / 5)) --databases --jobs $(JOBS)

model: ## long: all protocol models, including the large ones
	BUILD=$(BUILD)/model tests/model/run small mutants large

mutants: ## long: inject protocol bugs one at a time and check that each is found; MUTANTS="NAME ..." for some
	tests/mutants/run --jobs $(JOBS) $(MUTANTS)

planted: $(SCENARIO) $(BUILD)/tests/unit/clients/test_rescue ## long: the same for bugs in heuristic decisions and quorum-loss recovery
	@tests/mutants/planted $(BUILD) '$(CC) $(STD) -w -D_GNU_SOURCE $(INC) $(ALL_LDFLAGS)' \
	  '$(ALL_ARCHIVES) $(foreach archive,$(ALL_ARCHIVES),$(NEEDS_$(archive))) -lcmocka -lm -lpthread'

test-kafka: with-kafka ## long: assent-kafka with a real broker, alone; KILLS=100 kills that many processes
	bash tests/integration/sinks/test_broker.sh $(BUILD)

test-page-large: all deps-test-all ## long: the live page and the metrics of 100 real nodes (2 GB of disk)
	bash tests/integration/monitoring/large.sh $(BUILD)

coverage: ## long: line and branch coverage of the cores and the storage
	@$(call install-missing,gcovr)
	@+$(BUILD_NOW) VARIANT=coverage tests
	SEEDS=$(or $(SEEDS),1000) $(RUN_TESTS) build/coverage unit scenario sim
	gcovr --root . --object-directory build/coverage --exclude-throw-branches \
	  --filter coordinator/ --filter participant/ --filter lib/storage/ --filter lib/daemon/driver \
	  --exclude '.*/main.c' --exclude-branches-by-pattern '.*(HASH_|RB_|TAILQ_).*' --branches --print-summary $(GCOVR)

# ---- fuzzing ----

$(BUILD)/tests/fuzz/fuzz_%: LIBS = -fsanitize=fuzzer $(GATEWAY_LIBS)
$(BUILD)/tests/fuzz/fuzz_gateway $(BUILD)/tests/fuzz/fuzz_census: $(filter-out %/main.o,$(GATEWAY_OBJECTS))
$(BUILD)/tests/fuzz/fuzz_credentials: $(BUILD)/tools/cli/join/token.o
$(BUILD)/tests/fuzz/fuzz_database_list: $(BUILD)/tools/cli/tasks/database_list.o
$(BUILD)/tests/fuzz/%: $(BUILD)/tests/fuzz/%.o $(ALL_ARCHIVES)
	$(LINK)

# The corpus stays in build/fuzz/found, where the next run starts from it.
fuzz: FUZZERS = $(or $(TEST),$(patsubst tests/fuzz/fuzz_%.c,%,$(wildcard tests/fuzz/fuzz_*.c)))
fuzz: ## long: fuzz each parser in tests/fuzz for 20 seconds; TEST=NAME for fuzz_NAME.c alone, for 60; SECONDS=n
	@$(call install-missing,$(PACKAGES) libcmocka-dev clang-22 libclang-rt-22-dev)
	@+$(BUILD_NOW) VARIANT=fuzz CC=clang-22 WARN= $(FUZZERS:%=build/fuzz/tests/fuzz/fuzz_%) build/fuzz/tests/fuzz/seeds_codec
	@mkdir -p $(addprefix build/fuzz/found/,$(FUZZERS) codec gateway)
	build/fuzz/tests/fuzz/seeds_codec build/fuzz/found/codec
	split -l 1 tests/fuzz/seeds_gateway.txt build/fuzz/found/gateway/seed
	set -e; for name in $(FUZZERS); do \
	  build/fuzz/tests/fuzz/fuzz_$$name -max_total_time=$(or $(SECONDS),$(if $(TEST),60,20)) build/fuzz/found/$$name; \
	done

# ---- the sources ----

SOURCE_FOLDERS := include lib coordinator participant clients/c tools chaos tests bench examples

check: ## develop: format, lint and type-check your uncommitted files, or those of the last commit; SINCE=COMMIT for more
	@+tests/tidy/check $(SINCE)

tidy: ## develop: check formatting, lengths, the layer rules, banned calls and the manual's links
	tests/tidy/tidy

lint: ## develop: run each language's linter on the files that tests/tidy/new-files lists; FILES="..." or SINCE=COMMIT for some
	tests/tidy/lint $(FILES)

format: ## develop: format the C sources and wrap the pages, in place
	@tests/tidy/format $(call files,$(SOURCE_FOLDERS),*.[ch]) $(wildcard *.md clients/*.md clients/*/*.md) \
	  $(call files,$(SOURCE_FOLDERS) docs packaging,*.md)
