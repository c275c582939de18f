#!/usr/bin/env bash
# The address of a verified standby comes to lead to a writable copy of its database. The owner does not hand over to it,
# and if the owner is lost first, nothing commits in the copy.
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and functions are called by name.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"

servers_make
databases_cluster c --datacenters 1 --standbys 1
ln -s ledger "$WORK/address"
sed -i "/name: \"ledger-2\"/,/database:/ s|$WORK/ledger|$WORK/address|" "$ASSENT_CLUSTER"
ok 'the cluster starts' start_all || finish
ok 'the standby is verified' eventually stands_by ledger-2

pays() { txn --once sql ledger "UPDATE account SET balance = balance + 1 WHERE name = 'alice'" && [ "$answer" = committed ]; }
ok 'a transaction commits' eventually pays

mkdir "$WORK/ledgerb"
ok 'the database is copied' "$PG_BIN/pg_basebackup" -h "$WORK/ledger" -U root -D "$WORK/ledgerb/data" -c fast -N
chown -R --reference="$WORK/ledger/data" "$WORK/ledgerb"
ledgerb_root() { "$PG_BIN/psql" -XqAt -h "$WORK/ledgerb" -U root bank <<<"$1"; }
server_start ledgerb
stop ledger-2
ln -sfn ledgerb "$WORK/address"
start ledger-2
ok 'the standby notices the copy' eventually node_says ledger-2 standby_obstacle '.*another server'
stop ledger
may_time_out 4 owns ledger-2
is 'it does not take over from an owner that stops' $? 1

lead_to() { stop ledger-2 && ln -sfn "$1" "$WORK/address" && start ledger-2; }
start ledger
lead_to ledger
ok 'the standby is verified again' eventually stands_by ledger-2
ok 'the owner commits' eventually pays
is_witnessed() { stop ledger && eventually owns ledger-2 && start ledger && eventually stands_by ledger; }
ok 'the standby takes over, and inherits that commit' is_witnessed
stop ledger
lead_to ledgerb
ok 'at the copy, it reports the missing commit' eventually warns 'ledger-2: it refuses transactions'
is_refused() { pays || [[ $said = *'old primary'* ]]; }
eventually is_refused
is '... and commits nothing' "$reason $(ledgerb_root "SELECT balance FROM account WHERE name = 'alice'")" 'UNREACHABLE 1001'
lead_to ledger
ok 'at the right server, it commits again' eventually pays
mends() { "$ASSENT" mended ledger-2 "$("$ASSENT" status | sed -n 's/.*then run: assent mended ledger-2 //p')"; }
ok 'the operator ends the warning' mends
lead_to ledgerb
ok 'the copy is refused again' eventually warns 'ledger-2: it refuses transactions'
ok 'the operator accepts the loss' mends
ok '... and the copy then takes transactions' eventually pays
finish
