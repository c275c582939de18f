#!/usr/bin/env bash
# A database with unconfirmed parts is removed only with consent, and the printed statements finish those parts.
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and functions are called by name.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"

servers_make
databases_cluster c --datacenters 2 --coordinators 1 --standbys 1
# Only shop is in dc2, and no prefix needs that datacenter.
sed -i '/name: "ledger-2"/,/datacenter:/s/"dc2"/"dc1"/; /^  - prefix: .dc2\/.$/,+2d' "$ASSENT_CLUSTER"
for at in "${databases[@]}"; do "$at" 'CREATE TABLE item (id int PRIMARY KEY)'; done
ledger 'CREATE TABLE gate (); CREATE FUNCTION await_gate() RETURNS void LANGUAGE plpgsql AS
    $$ BEGIN WHILE NOT EXISTS (TABLE gate) LOOP PERFORM pg_sleep(0.05); END LOOP; END $$'
ok 'the cluster starts' start_all || finish
for node in ledger-2 shop-2 shop; do stop "$node"; done
start shop ASSENT_CRASH_AT=before-database:COMMIT
for at in "${databases[@]}"; do eventually node_says "$at" database_own_prepared 0; done
T=(--timeout "${DEADLINE}s")

# run ARGUMENT...: runs the command, and sets `said` to its exit status and its output.
run() {
    said=$("$ASSENT" "$@" "${T[@]}" 2>&1)
    said="status $?"$'\n'$said
}
statements() { sed -n 's/^  \(COMMIT\|ROLLBACK\|XA\) /\1 /p' <<<"$said"; }
without() { perl -0pe 's/  - id: \d+\n    name: "'"$1"'(-2)?"\n(    .*\n)+//g' "$ASSENT_CLUSTER"; }
is_prepared() { prepared | grep -q -- "$1"; }
lists() { run "${@:2}" && grep -qE "$1" <<<"$said"; }

run node remove ledger ledger-2 --dry-run
like 'an idle database can be removed' "$said" '^status 0'
is '... without a warning' "$(grep -E 'warning|confirmed' <<<"$said")" ''

# ---- a running owner ----

branch_prepare 'INSERT INTO item VALUES (0)' ledger --within 10m
eventually node_says ledger database_own_prepared 1
run node remove ledger ledger-2 --yes
like 'a branch that was not submitted stops the removal' "$said" '^status 64' 'ledger may have unconfirmed parts' \
    "begin with ${branch%-*}-.*pg_prepared_xacts"
ledger "ROLLBACK PREPARED '$branch'"

# This transaction prepares in shop, waits for the gate in ledger, and then fails there.
"$ASSENT" txn --once --timeout 10m sql shop 'INSERT INTO item VALUES (2)' , \
    sql ledger 'SELECT await_gate()' rows=2 >"$WORK/aborted" 2>&1 &
children+=($!)
ok 'an undecided part is listed with its name' \
    eventually lists 'shop has not confirmed the outcome, which is not decided yet: assent-' node remove shop shop-2 --dry-run
aborted=$(grep -m 1 -oP 'decided yet: \K\S+' <<<"$said")
ok '... which is that of its prepared transaction' is_prepared "^$aborted$"
run node remove shop shop-2 --dry-run --abandon-calls
like '... and its statements are a comment' "$said" "^  -- .*assent outcome $aborted.*XA COMMIT '$aborted'; or XA ROLLBACK"

# ---- participants that are down ----

branch_prepare 'INSERT INTO item VALUES (1)' shop --within 10m
committed=$branch
txn "${T[@]}" branch "$committed" , put dc1/k 1 , nowait
ok 'shop dies before it commits' eventually dead shop
reap shop
commit_in_shop="^$txid  shop has not confirmed the commit: $committed$"
ledger 'INSERT INTO gate DEFAULT VALUES'
ok 'the other transaction aborts' eventually lists "shop has not confirmed the abort: $aborted" node remove shop shop-2 --dry-run

run node remove shop shop-2 --yes
like 'node remove refuses' "$said" '^status 64' "$commit_in_shop" 'give --abandon-calls' 'XA RECOVER'
is '... and prints no statements' "$(statements)" ''
without shop >"$cluster/next.yaml"
run apply --yes "$cluster/next.yaml"
like 'so does apply' "$said" '^status 64' "$commit_in_shop"
run apply --yes "$cluster/next.yaml" --cluster "$cluster/next.yaml"
like '... also if the edited file is its only one' "$said" '^status 64' "has not confirmed the commit: $committed"

run node replace shop shop-2 --dry-run
like 'a replacement lists the parts, and needs no consent' "$said" '^status 0' "$commit_in_shop" 'new participant of shop will finish'
perl -0pe 's/id: \d+(\n    name: "shop"\n(    .*\n)+?      - ")\w+/id: 50$1${\("5a" x 32)}/' "$ASSENT_CLUSTER" |
    perl -0pe 's/  - id: \d+\n    name: "shop-2"\n(    .*\n)+//' >"$cluster/successor.yaml"
sed '/mariadb:/s|/bank|/other|' "$cluster/successor.yaml" >"$cluster/next.yaml"
run apply --yes "$cluster/next.yaml"
like '... unless its successor has another database' "$said" '^status 64' "$commit_in_shop"

run node remove shop-2 --yes
like 'a standby can be removed' "$said" '^status 0' 'shop-2 may be switched off'
run datacenter remove dc2 --yes
like 'the datacenter of the last participant cannot' "$said" '^status 64' "$commit_in_shop"
run apply --yes --no-wait "$cluster/successor.yaml"
like 'a successor that never starts replaces that participant' "$said" '^status 0'
run datacenter remove dc2 --yes
like '... and inherits the refusal' "$said" '^status 64' "$commit_in_shop"

run datacenter remove dc2 --yes --abandon-calls
like 'with consent, the datacenter is removed' "$said" '^status 0' 'shop may be switched off'
is '... and each part has its statement' "$(statements | sort)" "XA COMMIT '$committed';"$'\n'"XA ROLLBACK '$aborted';"
ok 'the statements run' shop "$(statements)"
is '... and leave only the committed row' "$(shop 'SELECT id FROM item; XA RECOVER')" 1
kill9 dc2-p
ok 'the coordinator forgets those transactions' settled

# ---- a branch that a standby has adopted ----

start ledger-2 ASSENT_CRASH_AT=before-database:COMMIT
eventually stands_by ledger-2
branch_prepare 'INSERT INTO item VALUES (1)' ledger --within 10m
stop ledger
eventually owns ledger-2
ok 'a branch commits after a takeover' "$ASSENT" txn "${T[@]}" branch "$branch" , put dc1/k 2 , nowait
ok 'the new owner dies before it commits' eventually dead ledger-2
run node remove ledger ledger-2 --yes --abandon-calls -o json
is 'the statement has the name that the old owner gave' "$(statements | grep COMMIT)" "COMMIT PREPARED '$branch';"
ok '... and runs' ledger "$(statements | grep COMMIT)"
is '... which finishes the transaction' "$(ledger 'SELECT id FROM item')$(prepared)" 1
fails 'the name keeps its outcome' 0 committed "$ASSENT" outcome "$branch"
finish
