#!/usr/bin/env bash
# Applications that are killed at every step place and repeat orders during a rolling upgrade, a failover of the receipts,
# failovers of PostgreSQL and MariaDB, and a restore. All their answers are then compared with the tables.
# After the upgrade, another application sends groups, and repeats their members when the receipts are lost.
#
#     [ORDERS=N] [SEED=N] test_disasters.sh BUILD_DIR
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../disasters.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/../members.sh"
. "$(dirname "$0")/../released/builds.sh"

# One of the applications uses the released package.
load_start() {
    local package
    rm -f "$WORK/stop"
    loads=()
    for package in clients/python clients/python "$RELEASED/clients/python"; do
        LEDGER=$LEDGER WORK=$WORK PYTHONPATH=$package "$PYTHON" -B "$(dirname "$0")/order_load.py" "$gateway_url" \
            "${SEED:-$SAMPLE}.${#loads[@]}" 2>>"$WORK/load.err" &
        loads+=($!) children+=($!)
    done
}
load_stop() {
    touch "$WORK/stop"
    wait "${loads[@]}"
    members_stop
    ok 'nothing stays prepared' eventually nothing_prepared
}
told() { awk -v answer="$1" '$2 == answer { print $1 }' "$WORK/answers" | sort -u; }
has_commits() { [ "$(told committed | wc -l)" -ge "$1" ]; }
continues() { ok "new orders commit $1" eventually has_commits $(($(told committed | wc -l) + ${2:-${ORDERS:-25}})); }

ok 'the release builds' build_release || finish
old=$RELEASED/build/release
servers_make
for db in ledger shop; do $db 'CREATE TABLE item (number serial PRIMARY KEY, id varchar(40))'; done
members_make
export CHOSEN_IDS=1
standbys_make
ASSENT=$old/assent databases_cluster first
receipts_get_follower
BUILD=$old ok 'the released cluster starts' start_all || finish
address=127.0.0.1:$((base_port + 31))
BUILD=$old gateway_start --listen "$address"
: >"$WORK/answers"
load_start
continues 'on the release' 5
for node in ledger dc1-c dc1-p gateway dc2-c dc3-c dc2-p dc3-p shop; do
    if [ $node = gateway ]; then gateway_restart; else stop $node && start $node; fi
    continues "after the upgrade of $node" 3
done
ok 'a backup is taken' eventually "$ASSENT" backup "$WORK/backups"

receipts_lag
gateway_restart
members_start statements own
ok 'groups commit while the follower lags' members_combine
continues 'while the follower lags'
lost=$(told committed)
lost_member=$(jq -r 'select(.group > 1).id' "$WORK/members" | head -n 1)
receipts_fail_over
continues 'after the failover of the receipts'
ok 'the failover has lost receipts' grep -qvxFf <("$ASSENT" scan _txn/ | grep -oP '(?<=_txn/)\S+') <<<"$lost"
is "it has lost a member's receipt" "$(value_of "_txn/$lost_member")" -
ok 'the members of groups are still known as committed' members repeat
for db in ledger shop; do
    standby_promote $db
    continues "after the failover of $db"
    kill9 $db && start $db
    gateway_restart
    continues 'after its participant and the gateway were killed' 5
done
load_stop
is 'no database is said to need a repair' "$(warns '.*assent mended')" ''

for node in "${nodes[@]}"; do kill9 "$node"; done
databases_cluster second --datacenters 1
ok 'a new cluster starts' start_all || finish
ok 'the backup is restored' "$ASSENT" restore "$WORK/backups"
gateway_restart
ok 'the members of groups are known as committed after the restore' members repeat restored
load_start
members_start statements own
ok 'groups commit after the restore' members_combine
continues 'after the restore'
load_stop

echo "# $(cut -d ' ' -f 2 "$WORK/answers" | sort | uniq -c | xargs)"
ledger 'SELECT id FROM item' | sort >"$WORK/applied"
is 'the applications got no other error' "$(cat "$WORK/load.err")" ''
ok 'some were killed' test -n "$(told killed)"
is 'both databases have the same orders' "$(shop 'SELECT id FROM item' | sort | diff - "$WORK/applied")" ''
is 'no id is applied twice' "$(uniq -d "$WORK/applied")" ''
is 'each id that was reported as committed is applied' "$(told committed | comm -23 - "$WORK/applied")" ''
is 'no id that was reported as aborted is applied' "$(told aborted | comm -12 - "$WORK/applied")" ''
is 'no id was reported as mixed' "$(told mixed)" ''
members_summary
ok 'each member is applied once or not at all, as it was told' members verify
gateway_stop
ok 'all stop cleanly' stop_all
finish
