#!/usr/bin/env bash
# MySQL crashes if a session finishes a prepared transaction during an XA RECOVER that began in the session's own
# transaction. Neither a package nor a participant may do that.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"

with_mysql || finish
servers_make
ledger 'CREATE TABLE pair (id int UNIQUE DEFERRABLE INITIALLY DEFERRED)'
depot 'CREATE TABLE counter (id int PRIMARY KEY, balance bigint);
    INSERT INTO counter WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 999) SELECT i, 0 FROM n'
cluster_make c --datacenters 1 --database "depot=$DEPOT" --database "ledger=$LEDGER"
ok 'the cluster starts' start_all || finish
for name in depot ledger; do ok "$name commits" eventually "$ASSENT" txn --timeout 2s sql "$name" 'SELECT 1'; done
total() { depot 'SELECT sum(balance) FROM counter'; }

# blocks_survive WHAT SECONDS
blocks_survive() {
    local committed rejected
    depot 'UPDATE counter SET balance = 0'
    read -r committed rejected < <(WORK=$WORK PYTHONPATH=clients/python "$PYTHON" -B \
        "$(dirname "$0")/failing_blocks.py" "$gateway_url" "$2")
    ok "MySQL survives rollbacks beside $1" server_answers depot || finish
    ok '... of which there were some' test "$rejected" -gt 0
    ok '... and nothing stays prepared' eventually nothing_prepared
    is '... and it has the other blocks' "$(total)" "$committed"
}

gateway_start
blocks_survive "the participant's XA RECOVER" 4

for _ in 1 2 3 4; do
    yes "$(printf 'XA RECOVER;%.0s' {1..100})//" |
        mariadb --no-defaults --skip-ssl -S "$WORK/depot/socket" -u root --delimiter=// >/dev/null 2>&1 &
    children+=($!)
done
blocks_survive "other programs' XA RECOVER" "${LOAD_SECONDS:-6}"
gateway_stop
depot 'UPDATE counter SET balance = 0'
committed=$("$ASSENT" bench --clients 32 --participants 1 --keys 1000 --seconds 8 -o json \
    --sql 'UPDATE counter SET balance = balance + 1 WHERE id = ?' | jq .committed)
ok "MySQL survives statements beside other programs' XA RECOVER" server_answers depot || finish
ok '... and nothing stays prepared' eventually nothing_prepared
ok '... and it has their commits' test "$(total)" -ge "$committed" -a "$committed" -gt 0
finish
