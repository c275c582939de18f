#!/usr/bin/env bash
# What receipts and messages reveal to other clients, and what a repeated request gets after a restore.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../gateway.sh"
export no_proxy=127.0.0.1 ASSENT_CLIENT=app

cluster_make first
grants='{prefix: dc1/, rights: [write]}, {prefix: dc1/open/, rights: [read]}, {prefix: _txn/, rights: [read, write]}'
sed -i "/^clients:/a\\  - {name: dropbox, keys: [new], grants: [$grants]}" "$ASSENT_CLUSTER"
echo '  - {prefix: _txn/far, participants: [dc1-p]}' >>"$ASSENT_CLUSTER"
ok 'a client that may only write gets a key' "$ASSENT" client init dropbox
ok 'the cluster starts' start_all || finish
python_tests test_privacy

# order ID: the outcome and the results of a request that reads in all three ways.
order() {
    curl -sS -X PUT "$gateway_url/v1/txn/$1" --json '{"ops": [{"op": "get", "key": "dc1/shop/price"},
        {"op": "scan", "prefix": "dc1/shop/p"}, {"op": "add", "key": "dc1/shop/invoice", "by": 1, "returns": true}]}' |
        jq -r '[.status, (.results[] | if .lost then "lost" else (.entries[0] // .).value end)] | join(" ")'
}

# A stored receipt may lack its tag. This transaction commits the id with such a receipt.
order_untagged() {
    "$ASSENT" txn add dc1/shop/invoice 1 , put "_txn/$1" "$(value_of _txn/order-1 | cut -d ' ' -f 1-4)" >/dev/null
}

gateway_start --timeout "${DEADLINE}s"
"$ASSENT" put dc1/shop/price 20 >/dev/null
is 'a request has results' "$(order order-1)" 'committed 20 20 1'
order_untagged old-1
order_untagged zz-last
"$ASSENT" put dc1/shop/price 25 >/dev/null
is 'a repeat has the same' "$(order order-1)" 'committed 20 20 1'
is 'also with a receipt that has no tag' "$(order old-1), $(order zz-last)" 'committed 20 20 2, committed 20 20 3'
"$ASSENT" put _txn/copy "$(value_of _txn/order-1)" >/dev/null
is 'a receipt that was copied has no results' "$(order copy)" 'committed lost lost lost'
# The receipt of this id is in another datacenter than the keys.
read_far() { curl -sS -w ' %{http_code}' -X PUT "$gateway_url/v1/txn/far?timeout=$1s" --json '{"ops": [{"op": "get", "key": "dc2/k"}]}'; }
first=$(read_far "$DEADLINE")
stop dc2-p
is_postponed() { [[ $(read_far 1) == *'has committed, but its results cannot be read now'*503 ]]; }
ok 'results that cannot be read for now are not called lost' eventually is_postponed
start dc2-p
connected
is 'a later repeat returns them' "$(read_far "$DEADLINE")" "$first"
ok 'a backup is taken' "$ASSENT" backup "$WORK/backups"
gateway_stop
stop_all

cluster_make second
ok 'a new cluster starts' start_all || finish
ok 'the backup is restored' "$ASSENT" restore "$WORK/backups"
gateway_start --timeout "${DEADLINE}s"
for id in order-1 old-1 zz-last; do
    is "after the restore, $id is committed and its results are lost" "$(order $id)" 'committed lost lost lost'
done
is 'nothing was applied again, and new ids have results' "$(order order-2), $(order order-2)" \
    'committed 25 25 4, committed 25 25 4'
gateway_stop
finish
