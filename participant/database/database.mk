# The participants for PostgreSQL, MariaDB and MySQL. Only they need the databases' client libraries, so
# `make` leaves them out if those are missing.
DATABASE_PACKAGES := libpq-dev libmariadb-dev
SERVER_PACKAGES   := postgresql mariadb-server-core mariadb-client-core
DATABASE_DRIVERS  := $(wildcard participant/database/postgresql/*.c participant/database/mariadb/*.c)
DATABASE_PROGRAMS := $(BUILD)/assent-postgresql $(BUILD)/assent-mariadb
LIBRARY_postgresql := libpq
LIBRARY_mariadb    := libmariadb

$(call library,participant/database,,$(filter-out $(DATABASE_DRIVERS),$(call files,participant/database,*.c)))

.PHONY: databases deps-databases has-libpq has-libmariadb
databases: all $(DATABASE_PROGRAMS) ## build: like all, but fails without the libraries of assent-postgresql and assent-mariadb

deps-databases: ## setup: install the libraries that `make databases` needs
	@$(call install-missing,--optional $(DATABASE_PACKAGES))

has-libpq has-libmariadb: has-%:
	@$(call require,--optional $*-dev,deps-databases)

$(call objects,$(DATABASE_DRIVERS)): ALL_CFLAGS += $(call pkg-cflags,$(LIBRARY_$(notdir $(@D))))
$(call objects,$(wildcard participant/database/postgresql/*.c)): | has-libpq
$(call objects,$(wildcard participant/database/mariadb/*.c)): | has-libmariadb

$(BUILD)/assent-postgresql: $(call objects,$(wildcard participant/database/postgresql/*.c))
$(BUILD)/assent-mariadb: $(call objects,$(wildcard participant/database/mariadb/*.c))
$(DATABASE_PROGRAMS): LIBS = $(MALLOC_$(VARIANT)) $(call pkg,$(LIBRARY_$*))
$(DATABASE_PROGRAMS): $(BUILD)/assent-%: $(call archives,participant/database $(PARTICIPANT_LAYERS) $(DAEMON_LAYERS))
	$(LINK)

.PHONY: with-servers try-databases test-databases chaos-databases
with-servers:
	@$(call install-missing,--optional $(PACKAGES) $(SERVER_PACKAGES) jq sqlite3 procps python3)
	@+$(BUILD_NOW) databases

try-databases: with-servers ## try: start PostgreSQL, MariaDB and a cluster over them, and open a prompt
	@examples/databases $(BUILD)

test-databases: with-servers ## long: kill participant, coordinator and database between every two steps of a commit
	@$(call install-missing,python3-psycopg2 python3-pymysql curl $(call unless-there,node,nodejs))
	$(RUN_TESTS) $(BUILD) databases

chaos-databases: with-servers ## long: run a bank over PostgreSQL, MariaDB, MySQL and keys under every fault, and orders through failovers and a restore; SEED=n
	@$(call install-missing,git curl jq python3-psycopg2 python3-pymysql)
	@rm -rf chaos-runs/databases chaos-runs/takeovers chaos-runs/points && mkdir -p chaos-runs
	set -e; for each in databases takeovers points; do tests/chaos/run $(BUILD) $$each chaos-runs/$$each; done
	ORDERS=200 bash tests/integration/database/test_disasters.sh $(BUILD)
