#!/usr/bin/env bash
# What Assent costs a server: connections and statements while a database is idle, and the rows of generated ids.
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and functions are called by name.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
export no_proxy=127.0.0.1

# request METHOD ID [OPERATIONS [curl's options]]: prints the status and the reason. It repeats after temporary failures.
request() {
    eventually is_answered "$@"
    jq -r '[.status, .reason // empty] | join(" ")' "$WORK/answer"
}
is_answered() {
    [[ $(curl -sS -o "$WORK/answer" -w '%{http_code}' -X "$1" "$gateway_url/v1/txn/$2" ${3:+--json "{\"ops\": [$3]}"} "${@:4}") != 50[34] ]] ||
        grep -q FORGOTTEN "$WORK/answer"
}
generated_id() { printf '%012x%024x' "$(date +%s%3N)" "$RANDOM"; }
hash_of() { printf %s "_txn/$1" | sha256sum | cut -c 1-32; }
# rows_of ID: prints the number of its rows in all journals.
rows_of() {
    local db
    for db in "${databases[@]}"; do
        $db "SELECT 1 FROM assent_journal WHERE entry LIKE 'assent-id-$(hash_of "$1")%'"
    done | wc -l
}

with_mysql
servers_make
ledger_root "ALTER SYSTEM SET log_statement = 'all'; SELECT pg_reload_conf()" >/dev/null
databases_cluster first --datacenters 1 --standbys 1
ok 'the cluster starts' start_all || finish
gateway_start --timeout "${DEADLINE}s"
work=$(printf '%s\n' "${databases[@]}" | jq -Rc '{op: "sql", database: ., statement: "SELECT 1"}' | paste -s -d ,)

# ---- the rows of ids ----

# A new map keeps the rows of the minute before it, so the test waits for any id that loses its rows.
unused=$(generated_id) generated=() expired=
is 'a chosen id commits' "$(request PUT order-1 "$work")" committed
lookalikes=()
one_has_expired() {
    local id
    id=order-$(generated_id)
    [ "$(request PUT "$id" "$work")" != committed ] || lookalikes+=("$id")
    id=$(generated_id)
    [ "$(request PUT "$id" "$work" -H 'Prefer: assent-generated-id')" != committed ] || generated+=("$id")
    sleep 4
    for expired in "${generated[@]}"; do
        [ $((0x${expired:0:12} / 1000 + 60)) -lt "$EPOCHSECONDS" ] || return 1
        [ "$(rows_of "$expired")" != 0 ] || return 0
    done
    return 1
}
ok 'a generated id loses its rows while later ones commit' may_time_out $((2 * DEADLINE + 60)) one_has_expired
is 'a chosen id keeps them' "$(rows_of order-1)" ${#databases[@]}
is 'so does each one that is spelled like a generated id' \
    "$(for id in "${lookalikes[@]}"; do rows_of "$id"; done | sort -u)" ${#databases[@]}
is 'the generated id is still known' "$(request PUT "$expired" "$work"), $(request DELETE "$expired")" 'committed, committed'
is 'an old id that was never used is aborted' "$(request DELETE "$unused")" 'aborted ROLLED_BACK'
like "the journal's size is a metric" "$(curl -sS "$gateway_url/metrics")" '^assent_database_journal_bytes\{.*"shop".* [1-9]'

for db in "${databases[@]}"; do stop "$db" && start "$db"; done
is_confirmed() { [ "$(request GET "$expired") $(jq -c .databases "$WORK/answer")" = 'committed null' ]; }
ok 'new owners confirm it' eventually is_confirmed

# ---- an idle database ----

sessions() {
    if [ "$1" = ledger ]; then
        ledger_root "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'"
    else
        "$1_root" "SELECT count(*) FROM information_schema.processlist WHERE user = 'app'"
    fi
}
statements() {
    if [ "$1" = ledger ]; then
        grep -cE 'LOG:  (statement|execute)' "$WORK/ledger.log"
    else
        "$1_root" "SHOW GLOBAL STATUS LIKE 'Questions'" | cut -f 2
    fi
}
# On a busy machine, an owner may change by itself, which ends the rest for some seconds.
all_rest() {
    local db began=$EPOCHSECONDS
    local -A before
    for db in "${databases[@]}"; do before[$db]=$(statements "$db"); done
    sleep 15
    for db in "${databases[@]}"; do
        [ $(($(statements "$db") - before[$db])) -le $((3 * (EPOCHSECONDS - began) + 2)) ] || return 1
        [ "$(sessions "$db")" = 2 ] || return 1
    done
}
ok 'an idle database has two connections, and gets at most three statements a second' may_time_out $((2 * DEADLINE)) all_rest
is 'it commits after that' "$(request PUT "$(generated_id)" "$work")" committed

# ---- a server that is too small ----

shop_root 'SET GLOBAL max_connections = 10'
is_counted() { [[ $(status_lines) = *'"server_connections":10,'* ]]; }
eventually is_counted
like 'adding databases to a small server gives the number to set' \
    "$("$ASSENT" node add t{1..4}=127.0.0.1 --datacenter dc1 --database "$SHOP" --dry-run 2>&1)" \
    'too few connections.* Raise max_connections to at least 2[0-9]'
shop_root 'SET GLOBAL max_connections = 100'
ledger_root 'ALTER ROLE app CONNECTION LIMIT 4'
for tool in status doctor; do
    says_so() { "$ASSENT" "$tool" 2>&1 | grep -q "too few connections.* Raise the role's CONNECTION LIMIT to at least"; }
    ok "$tool gives the number too" eventually says_so
done
is 'such a database still commits' "$(request PUT "$(generated_id)" "$work")" committed
ledger_root 'ALTER ROLE app CONNECTION LIMIT -1'

# ---- a new cluster on the same databases ----

gateway_stop
ok 'the first cluster stops cleanly' stop_all
databases_cluster second --datacenters 1
ok 'a new cluster starts' start_all || finish
gateway_start --timeout "${DEADLINE}s"
is 'it neither aborts nor repeats an id whose rows have expired' \
    "$(request DELETE "$expired"), $(request PUT "$expired" "$work")" 'unknown FORGOTTEN, unknown FORGOTTEN'
is 'it finds a chosen id' "$(request DELETE order-1)" committed
gateway_stop
ok 'all stop cleanly' stop_all
finish
