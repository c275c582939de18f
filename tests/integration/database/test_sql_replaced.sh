#!/usr/bin/env bash
# Database participants are lost with their disks after their votes. Their successors finish what is prepared.
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and functions are called by name.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"

servers_make
databases_cluster c --datacenters 1
for at in "${databases[@]}"; do "$at" 'CREATE TABLE item (id int PRIMARY KEY)'; done
ok 'the cluster starts' start_all || finish
gateway_start
name_status() { curl -s -o "$WORK/answer" -w '%{http_code}' -X POST "$gateway_url/v1/branches/$1"; }
name_gets() { [ "$(name_status "$1")" = "$2" ]; }
ok 'the gateway gives out names' eventually name_gets ledger 200

declare -A committed=() abandoned=()
kill9 shop
start shop ASSENT_CRASH_AT=before-database:COMMIT
connected
for at in "${databases[@]}"; do
    branch_prepare 'INSERT INTO item VALUES (1)' "$at" --within 5m
    committed[$at]=$branch
    branch_prepare 'INSERT INTO item VALUES (2)' "$at" --within 5m
    abandoned[$at]=$branch
done
txn --timeout "${DEADLINE}s" branch "${committed[ledger]}" , branch "${committed[shop]}" , put dc1/k 1 , nowait
transfer=$txid
eventually dead shop
kill9 ledger # It commits after shop, so it is still waiting.
is 'the transaction has committed, and four branches are prepared' "$(value_of dc1/k) $(prepared | wc -l)" '1 4'
ok 'the gateway refuses names while the participant is down' eventually name_gets ledger 424
like '... and says why' "$(cat "$WORK/answer")" UNREACHABLE
fails 'the name of a branch has an outcome' 0 committed "$ASSENT" outcome "${committed[shop]}"
fails '... and an explanation' 0 "$transfer" "$ASSENT" explain "${committed[ledger]}"
like 'a branch without a transaction has no outcome yet' "$("$ASSENT" outcome "${abandoned[shop]}" 2>&1)" 'may still submit it'

# The coordinator must answer from its disk.
stop dc1-c
start dc1-c
ok 'the coordinator returns' eventually "$ASSENT" txn put dc1/k 2
replace_lost "${databases[@]}"
ok 'nothing stays prepared' eventually nothing_prepared
for at in "${databases[@]}"; do
    is "$at has only the committed row" "$("$at" 'SELECT id FROM item')" 1
    ok "$at commits again" eventually "$ASSENT" txn sql "$at" 'INSERT INTO item VALUES (2)'
done
like 'an abandoned branch now has an outcome' "$("$ASSENT" outcome "${abandoned[shop]}" 2>&1)" 'none can'
ok 'the gateway gives out names again' eventually name_gets ledger 200
like 'a name of the old participant aborts its transaction' "$(curl -s -X PUT "$gateway_url/v1/txn/late" \
    --json "{\"ops\": [{\"op\": \"branch\", \"name\": \"${abandoned[ledger]}\"}]}")" '"aborted".*MAP_CHANGED'
finish
