#!/usr/bin/env bash
# The databases of a block commit in the reverse order of their branches, and one waits for another only up to a limit.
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
timeouts() { curl -s "$gateway_url/metrics" | awk '/^assent_database_order_timeouts_total/ { n += $2 } END { print n }'; }
has_timeouts() { [ "$(timeouts)" = "$1" ]; }

prepare_both alice
like 'a block commits' "$(commit first "$ledger_op" "$shop_op")" '"databases": ?"committed"'
prepare_both alice
like '... also in the other order' "$(commit second "$shop_op" "$ledger_op")" '"databases": ?"committed"'
ok 'neither has waited in vain' eventually has_timeouts 0

prepare_both alice
shop_first=("$shop_op" "$ledger_op")
prepare_both bob
shop_root "BACKUP STAGE START; BACKUP STAGE BLOCK_COMMIT; DO GET_LOCK('blocked', 0), SLEEP(1000)" 2>/dev/null &
blocks_commits() { blocker=$(shop_root "SELECT IS_USED_LOCK('blocked')") && [ "$blocker" != NULL ]; }
ok 'the shop stops committing' eventually blocks_commits || finish

commit third "${shop_first[@]}" >/dev/null &
ok 'the inner database commits' eventually has_balance ledger alice 997
ok '... without a wait' has_timeouts 0

commit fourth "$ledger_op" "$shop_op" >/dev/null &
ok 'the outer database commits too' eventually has_balance ledger bob 999
ok '... but only after it has reported the end of its wait' \
    logged ledger 'database.order_timeout.*shop has not confirmed transaction .* within 10 s'
ok '... which a metric counts' eventually has_timeouts 1

shop_root "KILL $blocker"
ok 'the shop catches up' eventually nothing_prepared
like 'both blocks are whole' "$(balance shop alice) $(balance shop bob)" '^1003 1001$'
gateway_stop
finish
