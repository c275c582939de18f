#!/usr/bin/env bash
# The simulator's model of a database server behaves like the real pool, drivers and servers in conformance.txt.
# shellcheck disable=SC1091,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"

with_mysql
servers_make
server_kill ledger
server_start ledger -c max_prepared_transactions=3
shop_root 'GRANT PROCESS ON *.* TO app@localhost'
if [ -n "${MYSQL_BIN-}" ]; then
    depot_root 'GRANT PROCESS ON *.* TO app@localhost; GRANT SELECT ON performance_schema.data_lock_waits TO app@localhost'
    server_kill depot
    server_start depot --performance-schema=1
fi
export PG_BIN LEDGER WORK
export -f ledger shop depot journal_path
for db in "${databases[@]}"; do
    $db 'CREATE TABLE note (n int); CREATE TABLE item (id int PRIMARY KEY, n int NOT NULL);
        INSERT INTO item VALUES (1, 0), (2, 0), (3, 0), (4, 0)'
done

# conforms DATABASE DRIVER FLAVOUR URL
conforms() {
    local dir=$WORK/$1-$3 status title results
    mkdir -p "$dir"/{1,2}
    echo 'touch locked; until [ -e unlock ] || [ ! -e locked.sh ]; do sleep 0.05; done' >"$dir/locked.sh"
    env -C "$dir" "$BUILD/tests/integration/database/conformance_$2" "$3" "$4" bash -c "$1 \"\$1\" >/dev/null" - \
        <"$ROOT/tests/integration/database/conformance.txt" >"$dir/cases" 2>"$dir.log" && [ -s "$dir/cases" ]
    report $? "$1, $3: the whole table runs" "$(tail -n 3 "$dir.log")"
    rm "$dir/locked.sh"
    while IFS='|' read -r status title results; do
        report "$status" "$1, $3: $title" "$results"
    done <"$dir/cases"
}

conforms ledger postgresql postgresql "$LEDGER"
conforms ledger postgresql no-journal "$LEDGER"
conforms shop mariadb mariadb "$SHOP"
[ -z "${MYSQL_BIN-}" ] || conforms depot mariadb mariadb "$DEPOT"
finish
