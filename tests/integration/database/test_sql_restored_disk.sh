#!/usr/bin/env bash
# Database and service participants lose their votes for a commit, because their disks return to snapshots.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../services/scripted.sh"
. "$(dirname "$0")/../snapshots.sh"

servers_make
ledger 'CREATE TABLE item (id int)'
leases=1 services_cluster c --datacenters 1 --database "ledger=$LEDGER"
service_start seats
service_start rooms
ok 'the cluster starts' start_all || finish
for node in ledger seats; do
    kill9 $node
    start $node ASSENT_CRASH_AT=before-database:COMMIT
done
connected
snapshot ledger seats
txn --timeout 5s sql ledger 'INSERT INTO item VALUES (1)' , call seats 1 , put dc1/k 1
lost=$txid
eventually dead ledger && eventually dead seats
is 'the transaction has committed' "$(value_of dc1/k)" 1
roll_back ledger seats
ok 'the participant refuses transactions' eventually says 'restored to an earlier state' txn --once sql ledger 'INSERT INTO item VALUES (2)'
accept_loss ledger
accept_loss seats
ok 'status lists the part that is still prepared' eventually says 'stays prepared.*disk was restored' status
is 'the database has not rolled it back' "$(ledger 'SELECT count(*) FROM pg_prepared_xacts')" 1
is 'the service gets no abort' "$(steps_of seats "$lost")" prepare
ok 'the operator can look up the outcome' says committed outcome "$lost"
ledger "COMMIT PREPARED '$(ledger 'SELECT gid FROM pg_prepared_xacts')'"
ok 'both commit again' eventually "$ASSENT" txn sql ledger 'INSERT INTO item VALUES (3)' , call seats 1
is 'the table has both commits' "$(ledger 'SELECT id FROM item ORDER BY id' | xargs)" '1 3'
finish
