#!/usr/bin/env bash
# One owner creates a restore point and is lost. Its standby detects the restored servers, and finishes the restore.
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and functions are called by name.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/../members.sh"
. "$(dirname "$0")/../owners.sh"
. "$(dirname "$0")/restore_guide.sh"

commits() { "$ASSENT" txn sql "$1" 'UPDATE account SET balance = 5'; }
is_fenced() { commits "$1" 2>&1 | grep 'has been restored'; }
creates() { typed 'Create a point' && [ -e "$backup/assent/monday.point" ]; }

servers_make
members_make
mkdir -p "$backup/wal" && chmod 777 "$backup/wal"
for name in postgresql mariadb; do systemctl stop $name && systemctl start $name; done
databases_cluster c --standbys 1
ok 'the cluster starts' start_all || finish
ok 'the standbys are ready' eventually standbys_ready 1 || finish
gateway_start
export CHOSEN_IDS=1 MEMBER_KEYS=members/ MEMBER_TIMEOUT=5s
members_start statements branches
ok 'the base backups are taken' typed 'Take base backups' || finish
ok 'the load runs' members_commit statements branches

# This transaction is prepared at the point, and commits after it.
branch_prepare "UPDATE account SET balance = balance - 30 WHERE name = 'alice'" ledger --within 10m
ok 'the point is created' eventually creates || finish
ok 'the prepared transaction commits' "$ASSENT" txn --timeout "${DEADLINE}s" branch "$branch" , \
    sql shop "UPDATE account SET balance = balance + 30 WHERE name = 'bob'"
destroy "${databases[@]}"
ok 'the standbys take over' members_commit statements branches || finish
for at in "${databases[@]}"; do ok "$at is replaced" replace "$at"; done
eventually standbys_ready 1
members_stop

ok 'PostgreSQL is restored' typed 'Restore to a point' 1
ok 'MariaDB is restored' typed 'Restore to a point' 2
for at in "${databases[@]}"; do
    ok "the new owner of $at detects that" eventually warns "$at(-2)?: .*has been restored.*assent point restore"
    ok '... and refuses transactions' eventually is_fenced "$at"
done
rm "$cluster/shop/database.id" # database-setup.md demands this if the backup is older than the participant.
for at in "${databases[@]}"; do
    eventually stands_by "$at"
    stop "$at-2"
    ok "so does an owner of $at that joined after the point" eventually is_fenced "$at"
    start "$at-2"
done
like 'the transaction is still prepared' "$(prepared)" "$branch"

ok 'the restore is finished' eventually typed 'Restore to a point' 3
is 'the transaction is in neither database' "$(balance ledger alice) $(balance shop bob) $(prepared)" '1000 1000 '
ok 'rows, keys and receipts agree' points restored "$(jq -r .timestamp "$backup/assent/monday.point")"
for at in "${databases[@]}"; do ok "$at commits again" eventually commits "$at"; done
eventually stands_by shop-2
destroy shop
ok 'the next owner is not fenced' eventually commits shop
is 'no warning remains' "$(warns '.*assent mended')" ''
finish
