#!/usr/bin/env bash
# A rolling upgrade of the latest release, in the order of the upgrade guide, fails none of the blocks that its Python
# package sends meanwhile. The chosen ids in its journals stay used.
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and functions are called by name.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/../members.sh"
. "$(dirname "$0")/../owners.sh"
. "$(dirname "$0")/builds.sh"

ok 'the release builds' build_release || finish
old=$RELEASED/build/release
servers_make
members_make
accounts_make
ASSENT=$old/assent databases_cluster c --standbys 1
BUILD=$old ok 'the released cluster starts' start_all || finish
ok 'the standbys are ready' eventually standbys_ready 1 || finish
gateways=() urls=()
for dc in dc1 dc2; do
    BUILD=$old gateway_start --dc $dc
    gateways+=("$gateway_pid") urls+=("$gateway_url")
done
export GATEWAYS="${urls[*]}" MEMBER_TIMEOUT=${DEADLINE}s PYTHONPATH=$RELEASED/clients/python
for db in "${databases[@]}"; do $db 'CREATE TABLE payment (id varchar(60))'; done

# pays DATABASE: the released package runs a block whose id is the database's name.
pays() {
    PYTHONPATH=$PYTHONPATH:tests/integration/database GATEWAY=${urls[0]} DATABASES=$1 DEADLINE=$DEADLINE WORK=$WORK "$PYTHON" -B -c '
import assent, members, sys
name, db = sys.argv[1], assent.Client(members.GATEWAY, timeout=members.DEADLINE)
connection = members.connect(name)
with db.atomic({name: connection}, id=name, within=members.DEADLINE):
    connection.cursor().execute("INSERT INTO payment VALUES (%s)", [name])' "$1"
}

# Without its receipt, only the journal keeps an id from committing again.
ids_stay_used() {
    local db
    for db in "${databases[@]}"; do
        "$ASSENT" del --timeout "${DEADLINE}s" "_txn/$db" >/dev/null
        fails "$1, the journal of $db refuses the id" 1 '^assent.errors.(Refused: ID_REUSED|Aborted: ROLLED_BACK)' pays "$db"
        is '... which has paid once' "$($db 'SELECT count(*) FROM payment')" 1
    done
}

for db in "${databases[@]}"; do ok "a chosen id commits in $db" pays "$db"; done
members_start blocks
members_start blocks
ok 'the load runs' members_commit blocks || finish

upgrades() { stop "$1" && start "$1" && "$ASSENT" wait --timeout "${DEADLINE}s" && eventually standbys_ready 1 && members_commit blocks; }
for node in "${nodes[@]}"; do
    ok "$node is upgraded" upgrades "$node" || finish
    [[ " ${databases[*]} " != *" $node "* ]] || ids_stay_used "after the upgrade of $node"
done
for i in 0 1; do
    gateway_pid=${gateways[i]}
    gateway_stop
    gateway_start --dc dc$((i + 1)) --listen "${urls[i]#*//}"
    ok "the gateway in dc$((i + 1)) is upgraded" members_commit blocks
done
ids_stay_used "after the upgrade"
check_transfers
is 'no block has failed' "$(jq -r 'select(.status != "committed").message' "$WORK/members" | sort | uniq -c)" ''
finish
