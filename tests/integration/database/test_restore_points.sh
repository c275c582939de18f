#!/usr/bin/env bash
# Types docs/guides/database-maintenance.md against servers whose point was taken under load.
# shellcheck disable=SC1091,SC2016,SC2119,SC2154,SC2317 # The sourced files set variables and call functions.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/../members.sh"
. "$(dirname "$0")/restore_guide.sh"

contents() { ledger 'SELECT count(*) FROM joined' && shop 'SELECT count(*) FROM joined' && prepared | sort; }
commits() { "$ASSENT" txn "$@" sql ledger 'UPDATE account SET balance = 5' , sql shop 'UPDATE account SET balance = 5'; }
agree() { points restored "$(jq -r .timestamp "$backup/assent/monday.point")"; }
restore_servers() { rm -rf "$WORK"/{ledger,shop}/data.old && typed 'Restore to a point' 1 && typed 'Restore to a point' 2; }

servers_make
members_make
mkdir -p "$backup/wal" && chmod 777 "$backup/wal"
for name in postgresql mariadb; do systemctl stop $name && systemctl start $name; done
databases_cluster c
ok 'the cluster starts' start_all || finish
gateway_start
export CHOSEN_IDS=1 MEMBER_KEYS=members/
members_start statements
members_start bare branches
ok 'the load runs' members_combine
ok 'the base backups are taken' typed 'Take base backups'
ok 'an earlier point is created' eventually "$ASSENT" point create sunday "$backup/assent"
ok 'the load continues' members_combine

# This transaction is prepared in only one database at the point, and commits later.
branch_prepare "UPDATE account SET balance = balance - 30 WHERE name = 'alice'" ledger --within 10m
creates() { typed 'Create a point' >"$WORK/listed" && [ -e "$backup/assent/monday.point" ]; }
ok 'the point is created' eventually creates
like 'the points are listed' "$(cat "$WORK/listed")" '^sunday ' '^monday ' 'ledger +lsn +[0-9A-F]+/' 'shop +gtid +0-1-'
txn --timeout "${DEADLINE}s" branch "$branch" , sql shop "UPDATE account SET balance = balance + 30 WHERE name = 'bob'"
is 'the prepared transaction commits after it' "$answer" committed
ok 'so do others' members_combine
members_stop
fails 'a name is not used twice' 73 exists "$ASSENT" point create monday "$backup/assent"
ok 'the last step is refused before the others' eventually refuses monday 'ledger: .*later state'

ok 'PostgreSQL is restored' typed 'Restore to a point' 1
ok 'its participant says how to continue' eventually warns 'ledger: .*has been restored.*assent point restore'
is_fenced() { commits --timeout 1s 2>&1 | grep 'has been restored'; }
ok 'it refuses transactions' eventually is_fenced
ok 'the last step is refused before MariaDB is restored' eventually refuses monday 'shop: .*later state'
ok 'MariaDB is restored' typed 'Restore to a point' 2
before=$(contents)
for name in ledger shop; do
    kill9 $name && start $name
    ok "$name still waits after a restart" eventually logged $name database.restored
done
ok 'another point is refused' eventually refuses sunday 'later state'
is 'the participants have changed nothing' "$(contents)" "$before"
like 'the transaction is still prepared' "$before" "$branch"

ok 'the restore is finished' eventually typed 'Restore to a point' 3
ok 'that can be repeated' eventually typed 'Restore to a point' 3
is 'the transaction is in neither database' "$(balance ledger alice) $(balance shop bob) $(prepared)" '1000 1000 '
has_expired() { [ "$(outcome_of "$txid")" = expired ]; }
ok 'it is no longer reported as committed' eventually has_expired
ok 'rows, keys and receipts agree' agree
ok 'transactions commit again' eventually commits
is 'no warning remains' "$(warns '.*assent mended')" ''

ok 'the servers are restored again' restore_servers
eventually warns 'shop: .*has been restored' >"$WORK/warning"
read -r -a command < <(grep -o 'assent mended shop .*' "$WORK/warning")
ok 'the other command in the warning accepts such a state' "${command[@]}"
ok 'that database then commits' eventually "$ASSENT" txn sql shop 'UPDATE account SET balance = 6'
gateway_stop
ok 'all stop cleanly' stop_all

ok 'the servers are restored for a new cluster' restore_servers
databases_cluster new
ok 'it starts' start_all || finish
gateway_start
ok 'it finishes the restore' eventually typed 'Restore to a point' 3
is 'nothing of the old cluster stays prepared' "$(prepared)" ''
ok 'rows, keys and receipts agree there too' agree
gateway_stop
ok 'it stops cleanly' stop_all

# After a recorded restore, only its database can confirm a later commit.
databases_cluster recorded --datacenters 1
ok 'a cluster with leases starts' start_all || finish
ok 'its keys are backed up' eventually "$ASSENT" backup "$WORK/keys"
with_key=$(eventually commits -o json put later 1 , 2>/dev/null | jq -rs '.[-1].txid')
txid=$(eventually commits -o json 2>/dev/null | jq -rs '.[-1].txid')
ok 'and restored' eventually "$ASSENT" restore --replace "$WORK/keys"
is_committed() { [ "$(outcome_of "$txid")" = committed ]; }
ok 'the databases confirm the commit' eventually is_committed
txid=$with_key ok 'but not one whose key was discarded' eventually has_expired
kill9 ledger && kill9 shop
ok 'without them, its outcome is unknown' eventually has_expired
shell_agrees() { "$ASSENT" shell <<<"outcome $txid" | grep EXPIRED; }
ok 'the shell says the same' eventually shell_agrees
finish
