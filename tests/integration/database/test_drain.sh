#!/usr/bin/env bash
# Drains a database through a restart and a takeover, changes its URL, and shows it a reader and a copy's transactions.
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and functions are called by name.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"

database() { "$ASSENT" database "$1" --yes --timeout "${DEADLINE}s" "${@:2}"; }
commits() { "$ASSENT" txn --timeout "${DEADLINE}s" sql "$1" "UPDATE account SET balance = $2"; }
is_refused() { "$ASSENT" txn --once -o json sql "$1" 'SELECT 1' 2>&1 | grep "UNREACHABLE.*$2"; }

servers_make
old=assent-0123456789abcdef-001-01000000000070008000000000000000
ledger "BEGIN; PREPARE TRANSACTION '$old'"
shop "SET pseudo_slave_mode = 1; XA START '$old'; INSERT INTO account VALUES ('eve', 1); XA END '$old'; XA PREPARE '$old'"
databases_cluster c --datacenters 1 --standbys 1
like "the check names another cluster's transaction" "$(daemon ledger --check-config 2>&1)" "^warning: .*ROLLBACK PREPARED '$old'"
ok 'the cluster starts' start_all || finish
gateway_start
for db in ledger shop; do $db "$(eventually warns "$db: another cluster" | sed 's/.*run: //')"; done
is 'the commands in the status end such transactions' "$(prepared)" ''

fails 'only a database can be drained' 64 'no database' database drain dc1-p
eventually stands_by shop-2
eventually stands_by ledger-2
late=$("$ASSENT" branch ledger --within 1h)
branch_prepare 'UPDATE account SET balance = 1' ledger --within 1h
is 'a branch is prepared' "$(prepared)" "$branch"
ok 'the database is drained' database drain ledger
is 'an abandoned branch is gone' "$(prepared) $(balance ledger bob)" ' 1000'
for round in 1 2; do
    database resume ledger >/dev/null 2>&1
    branch_prepare "INSERT INTO account VALUES ('new-$round', 1)" ledger --within 1h
    database drain ledger >/dev/null 2>&1
    is "a drain right after a resume waits again ($round)" "$? $(prepared)" '0 '
done
ok 'the status shows the drain' warns 'ledger: the database is drained, .*resume'
like 'doctor does not call it a problem' "$("$ASSENT" doctor 2>&1 | tr -s ' \n' ' ')" 'advice databases: atomic blocks on ledger are refused: the database is drained'
ok 'statements are refused' is_refused ledger drained
ledger "BEGIN; UPDATE account SET balance = 2; PREPARE TRANSACTION '$late'"
txn branch "$late"
is 'so is a branch that was named before' "$answer $reason" 'aborted UNREACHABLE'
ok '... which is rolled back' eventually nothing_prepared
like 'the CLI gives out no name' "$("$ASSENT" branch ledger 2>&1)" drained
like 'nor does the gateway' "$(curl -s -X POST "$gateway_url/v1/branches/ledger")" 'UNREACHABLE.*drained'
ok 'another database commits' commits shop 3

stop ledger
ok 'the standby takes over' eventually owns ledger-2
ok '... and refuses too' eventually is_refused ledger drained
start ledger
kill9 ledger-2 && start ledger-2
ok 'a restart changes nothing' eventually is_refused ledger drained

ledger_root 'CREATE DATABASE moved OWNER app' postgres
"$PG_BIN/pg_dump" "$LEDGER" | "$PG_BIN/psql" -Xq "${LEDGER/bank/moved}" >/dev/null
fails 'a wrong URL is reported' 1 'cannot use the database|still refuses' database resume ledger --url "${LEDGER/bank/typo}" --timeout 2s
ok 'the database resumes at a new URL' database resume ledger --url "${LEDGER/bank/moved}"
ok 'it commits' commits ledger 4
is '... only there' "$(balance ledger bob) $(LEDGER=${LEDGER/bank/moved} balance ledger bob)" '1000 4'
has_left() { [ "$(ledger_root "SELECT count(*) FROM pg_stat_activity WHERE datname = 'bank'" postgres)" = 0 ]; }
ok 'both participants have left the old one' eventually has_left

kill -STOP "${server[shop]}"
database drain shop >"$WORK/drain.out" 2>&1 &
drainer=$!
eventually grep -q 'waiting for shop' "$WORK/drain.out" && database resume shop --no-wait >/dev/null 2>&1
kill -CONT "${server[shop]}"
wait "$drainer"
like 'a resume ends a waiting drain' "$? $(tail -n 1 "$WORK/drain.out")" '^1 .*has resumed shop'

kill "${server[shop]}" && wait "${server[shop]}"
server_start shop --innodb-read-only --skip-log-bin
ok 'a reader is not taken for the primary' eventually is_refused shop innodb_read_only
gateway_stop
ok 'all stop cleanly' stop_all
finish
