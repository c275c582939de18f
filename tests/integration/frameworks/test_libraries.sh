#!/usr/bin/env bash
# Tests the libraries that take a pool or a database: their examples, the conformance suite and their migration tools.
# LIBRARIES selects from prisma, drizzle, kysely, gorm, sqlx and ent. Without it, SAMPLE chooses one for each language,
# and the test runs without MySQL, without plugins, and with only a part of the checks.
# OLDEST=1 selects the oldest supported Kysely.
# Needs: the database servers, Node.js, Go 1.27, the npm registry and the Go module proxy.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/lock_waits.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/conformance/conformance.sh"
. "$(dirname "$0")/guides.sh"
. "$(dirname "$0")/libraries.sh"

if [ -n "${LIBRARIES-}" ]; then
    with_mysql
    WITH_PLUGINS=1
else
    in_nodejs=(prisma drizzle kysely) in_go=(gorm sqlx ent)
    export LIBRARIES="${in_nodejs[SAMPLE % 3]} ${in_go[SAMPLE % 3]}" SCENARIO=${SCENARIO-snapshot: the block}
    export PROGRAMS=${PROGRAMS:-10}
    attached_in=${databases[SAMPLE / 3 % 2]}
fi
IN_NODEJS='prisma|drizzle|kysely' IN_GO='gorm|sqlx|ent'
! uses "$IN_NODEJS" || ok 'the libraries for Node.js are installed' install_nodejs_libraries || finish
! uses "$IN_GO" || ok 'the libraries for Go are installed' install_go_libraries || finish

servers_make
show_lock_waits
for db in "${databases[@]}"; do $db 'CREATE TABLE item (id varchar(60) PRIMARY KEY)'; done
# The migration tools see only the schema public.
ledger 'CREATE TABLE assent_journal (entry text COLLATE "C" PRIMARY KEY, name text NOT NULL)'
databases_cluster c --datacenters 1
ok 'the cluster starts' start_all || finish
gateway_start
export GATEWAY=$gateway_url ASSENT_URL=$gateway_url WORK DEADLINE LEDGER DATABASES="${databases[*]}"
export LEDGER_URL="postgresql://app:sesame@${WORK//\//%2F}%2Fledger/bank"
export SHOP_URL="mysql://app:sesame@localhost/bank?socketPath=$WORK/shop/socket"

run() { env -C "$WORK/app" timeout $((6 * DEADLINE)) node "$@"; }

go_tests() {
    local name
    for name in $("$WORK/go/suite/suite" -test.list "$1"); do
        ok "${name//_/ }" "$WORK/go/suite/suite" -test.timeout $((2 * DEADLINE))s -test.run "^$name\$"
    done
    ok "there are Go tests that match $1" test -n "${name-}"
}

moved=0
for library in $LIBRARIES; do
    example=(run "$library.js")
    [[ $library =~ $IN_NODEJS ]] || example=(env SHOP="app:sesame@unix($WORK/shop/socket)/bank" "$WORK/go/$library/example")
    ok "the example for $library runs" "${example[@]}"
    moved=$((moved + 30))
    is 'it has moved the money' "$(balance ledger alice) $(balance shop bob)" "$((1000 - moved)) $((1000 + moved))"
done
! uses prisma || prisma_guide "$WORK/app"
if uses gorm; then
    ok "the guide's program for GORM builds" with_go build_go_guide libraries 'GORM, sqlx and ent' "$WORK/go"
    go_guide libraries 'GORM, sqlx and ent' "$WORK/go"
fi

if uses "$IN_NODEJS"; then
    DATABASES=${attached_in-$DATABASES} report_node attached.mjs run
    report_node attached-differential.mjs run
    KINDS=$(grep -oE "$IN_NODEJS" <<<"$LIBRARIES" | xargs) report_node distant.mjs run
    KINDS=$(grep -oE "$IN_NODEJS" <<<"$LIBRARIES" | xargs) report_node locks.mjs run
    KINDS=$(grep -oE "$IN_NODEJS" <<<"$LIBRARIES" | xargs) report_node rolled-back.mjs run
    [ -z "${WITH_PLUGINS-}" ] || ! uses prisma || report_node prisma-plugins.mjs run
    [ -z "${WITH_PLUGINS-}" ] || ! uses 'prisma|drizzle' || report_node nestjs.mjs run
    conforms nodejs node "$WORK/app/adapter.mjs"
fi
if uses "$IN_GO"; then
    go_tests ^TestLibrary_
    conforms go "$WORK/go/suite/suite" adapter
fi
ok 'nothing stays prepared' eventually nothing_prepared

# The participant would replace a dropped journal, but not its comment.
ledger "COMMENT ON TABLE assent_journal IS 'original'"
for db in "${databases[@]:1}"; do $db "ALTER TABLE assent_journal COMMENT 'original'"; done
! uses 'gorm|ent' || go_tests ^TestMigration_
shop 'DROP TABLE account' # Drizzle Kit cannot read a CHECK constraint in MariaDB.
for library in $LIBRARIES; do
    for db in "${databases[@]}"; do
        [[ $library$db =~ drizzle|kysely|prismaledger ]] || continue
        ok "$library migrates $db" run --experimental-wasm-modules migrate.mjs "$library" "$db"
        ok 'the new table exists' "$db" "SELECT * FROM made_by_$library"
    done
done
is 'the migrations have left the journal in ledger' "$(ledger "SELECT obj_description('assent_journal'::regclass)")" original
for db in "${databases[@]:1}"; do
    like "the migrations have left the journal in $db" "$($db 'SHOW CREATE TABLE assent_journal')" "COMMENT='original'"
done
is 'no database has diverged' "$(warns '.*: transaction')" ''
gateway_stop
ok 'all nodes stop cleanly' stop_all
finish
