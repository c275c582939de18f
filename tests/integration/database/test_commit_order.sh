#!/usr/bin/env bash
# The databases of a block commit in the reverse order of their branches, after those of its statements. Only an
# operator ends that wait.
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and functions are called by name.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"

servers_make
databases_cluster c
ok 'the cluster starts' start_all || finish
gateway_start

# prepare_both ACCOUNT: sets the operations in ledger_op and shop_op.
prepare_both() {
    branch_prepare "UPDATE account SET balance = balance - 1 WHERE name = '$1'" ledger --within 5m
    ledger_op="{\"op\": \"branch\", \"name\": \"$branch\"}"
    branch_prepare "UPDATE account SET balance = balance + 1 WHERE name = '$1'" shop --within 5m
    shop_op="{\"op\": \"branch\", \"name\": \"$branch\"}"
}
commit() { curl -s -X PUT "$gateway_url/v1/txn/$1?timeout=${DEADLINE}s" --json "{\"ops\": [$2, $3]}"; }
has_balance() { [ "$(balance "$1" "$2")" = "$3" ]; }

prepare_both alice
like 'a block commits' "$(commit first "$ledger_op" "$shop_op")" '"databases": ?"committed"'
prepare_both alice
like '... also in the other order' "$(commit second "$shop_op" "$ledger_op")" '"databases": ?"committed"'
branch_prepare 'SELECT 1' ledger
fails 'a guard beside a branch is refused' 64 'a guard cannot protect a branch' \
    "$ASSENT" txn guard g , branch "$branch" , sql shop 'SELECT 1'
ledger "ROLLBACK PREPARED '$branch'"

prepare_both alice
shop_first=("$shop_op" "$ledger_op")
prepare_both bob
fourth=("$ledger_op" "$shop_op")
for db in ledger shop; do $db "INSERT INTO account VALUES ('carol', 1000)"; done
shop_root "BACKUP STAGE START; BACKUP STAGE BLOCK_COMMIT; DO GET_LOCK('blocked', 0), SLEEP(1000)" 2>/dev/null &
blocks_commits() { blocker=$(shop_root "SELECT IS_USED_LOCK('blocked')") && [ "$blocker" != NULL ]; }
ok 'the shop stops committing' eventually blocks_commits || finish

commit third "${shop_first[@]}" >/dev/null &
ok 'the inner database commits' eventually has_balance ledger alice 997
commit fourth "${fourth[@]}" >/dev/null &
ok 'the status reports that the outer database waits' eventually warns 'ledger: committed .* until shop has committed'
is '... and it still has its locks' "$(balance ledger bob)" 1000
shop_root "KILL $blocker"
ok 'the shop catches up' eventually nothing_prepared
is 'both blocks are whole' "$(balance ledger bob) $(balance shop alice) $(balance shop bob)" '999 1003 1001'

# The shop's participant crashes before it commits a statement.
stop shop
start shop ASSENT_CRASH_AT=before-database:COMMIT
eventually curl -sf -X POST "$gateway_url/v1/branches/shop" >/dev/null
branch_prepare "UPDATE account SET balance = balance - 1 WHERE name = 'carol'" ledger --within 5m
txn nowait , sql shop "UPDATE account SET balance = balance + 1 WHERE name = 'carol'" , branch "$branch"
is 'a branch and a statement commit' "$answer" committed
ok 'the branch waits for the statement' eventually warns "ledger: committed .*$txid.* until shop has committed"
is '... with its locks' "$(balance ledger carol) $(balance shop carol)" '1000 1000'
fails 'an operator can end the wait' 0 'ledger: commits without waiting' "$ASSENT" force "$txid" commit --confirm "$txid"
ok '... which frees the rows' eventually has_balance ledger carol 999
start shop
ok 'the statement commits later' eventually has_balance shop carol 1001
gateway_stop
finish
