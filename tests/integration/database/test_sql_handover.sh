#!/usr/bin/env bash
# Programs hand over a branch in every server, while they, the nodes and the servers are killed in turn.
# HANDOVERS is the number of committed transactions; `make test-databases` asks for 2,000.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"

with_mysql
servers_make
for db in "${databases[@]}"; do $db 'CREATE TABLE item (id varchar(40) PRIMARY KEY)'; done
databases_cluster c --datacenters 1
ok 'the cluster starts' start_all || finish
gateway_start
: >"$WORK/acknowledged"

programs=()
program_start() {
    LEDGER=$LEDGER WORK=$WORK PYTHONPATH=clients/python "$PYTHON" -B "$(dirname "$0")/hand_over.py" "$gateway_url" \
        "${databases[@]}" >>"$WORK/acknowledged" 2>>"$WORK/program.err" &
    programs[$1]=$!
    children+=($!)
}
has_committed() { [ "$(wc -l <"$WORK/acknowledged")" -ge "$1" ]; }

for i in 0 1 2 3; do program_start $i; done
victims=("${databases[@]/#/node }" "${databases[@]/#/server }" 'node dc1-c')
wanted=${HANDOVERS:-350}
rounds=$((${#victims[@]} * (1 + wanted / 2500)))
for ((round = 1; round <= rounds; round++)); do
    DEADLINE=$((DEADLINE + wanted / 20)) eventually has_committed $((wanted * round / rounds)) || break
    read -r kind name <<<"${victims[round % ${#victims[@]}]}"
    kill -9 "${programs[round % 4]}"
    if [ "$kind" = node ]; then kill9 "$name" && start "$name"; else server_kill "$name" && server_start "$name"; fi
    program_start $((round % 4))
done
kill -9 "${programs[@]}"
ok "the programs have committed $wanted transactions through $rounds rounds of kills" has_committed "$wanted"
is 'no program was told of a mixed outcome' "$(cat "$WORK/program.err")" ''
gateway_stop
ok 'all settles' settled
ok 'nothing stays prepared' eventually nothing_prepared
"$ASSENT" scan dc1/item/ | sed 's|^dc1/item/||; s/[[:space:]].*//' | LC_ALL=C sort >"$WORK/keys"
is 'every acknowledged commit has its key' "$(LC_ALL=C sort "$WORK/acknowledged" | LC_ALL=C comm -23 - "$WORK/keys")" ''
for db in "${databases[@]}"; do
    is "$db has exactly these $(wc -l <"$WORK/keys") rows, and none is locked" \
        "$($db 'SELECT id FROM item FOR UPDATE NOWAIT' 2>&1 | LC_ALL=C sort | diff - "$WORK/keys" | head)" ''
done
is 'no database has diverged' "$(warns '.*: transaction')" ''
ok 'all stop cleanly' stop_all
finish
