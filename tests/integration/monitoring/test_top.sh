#!/usr/bin/env bash
# Conflicts and their rights, `assent top` in terminals, the live page's timeline and the slow log.
# Needs: tmux, Chromium
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and call these functions.
. "$(dirname "$0")/../lib.sh"
. tests/integration/gateway.sh
. tests/integration/services/scripted.sh
. tests/integration/monitoring/lib.sh
. tests/integration/monitoring/explain.sh

browser_start
services_cluster c --datacenters 2
sed -i 's/in-doubt-timeout: .*/in-doubt-timeout: 1m/; s/call-timeout: .*/call-timeout: 60s/' "$ASSENT_CLUSTER"
for client in writer:write 'reader:read, write'; do
    sed -i "/^clients:/a\\  - {name: ${client%:*}, keys: [new], grants: [{prefix: dc1/, rights: [${client#*:}]}]}" "$ASSENT_CLUSTER"
    ok "the ${client%:*} has a key" "$ASSENT" client init "${client%:*}" || finish
done
export ASSENT_CLIENT=app
service_start seats
service_start rooms
ok 'the cluster starts' start_all || finish
as() { "$ASSENT" "$2" --client "$1" "${T[@]}" "${@:3}" 2>&1; }
gateway_start --timeout 60s
page 'the page opens' open "$gateway_url/"

fails 'a label cannot control a terminal' 64 'without control characters' "$ASSENT" txn --label $'\e[2J' put a 1
fails 'or be too long' 64 'at most 64 bytes' "$ASSENT" txn --label "$(printf 'x%.0s' {1..65})" put a 1
fails 'an unknown txid has no explanation' 1 'no node that answered has a record' "$ASSENT" explain "${T[@]}" 01900000-0000-7000-8000-000000000000
fails 'nor has an unknown id' 1 'no gateway receipt' "$ASSENT" explain "${T[@]}" nothing
fails 'the threshold is a duration' 64 'must be off, or a duration' "$BUILD/assent-coordinator" --data "$WORK" --slow-log soon

# ---- a lock that is held ----

LABEL='<b>注文 №7' KEY=$'dc1/<i>\e[2J' LONG=dc1/$(printf 'k%.0s' {1..200})
# A wait lasts less than a minute, so each group of checks has a new one. Only an older transaction waits for a lock, so
# the refund begins first, and is held back by a conflict on another key.
round=0
# queue_refund ARGUMENT...
queue_refund() {
    local gate=dc1/gate$((++round))
    misbehave rooms prepare hang
    misbehave seats prepare hang
    send gate put "$gate" 1 , call rooms 1
    eventually waits gate service
    send refund put "$gate" 2 , "$@"
    eventually top_has "any(.keys[]; .blocker.key == \"$gate\")"
    send "$LABEL" put "$KEY" 1 , put "$LONG" 1 , call seats 1
    eventually waits "$LABEL" service
    holder=$(jq -r --arg name "$LABEL" '.waiting[] | select(.label == $name).txid' "$WORK/top")
    rm "$WORK/rooms/prepare"
    receive gate
}
contend() {
    queue_refund put "$KEY" 2 , put dc1/refund 2
    eventually waits refund lock 1
    victim=$(jq -r '.waiting[] | select(.label == "refund").txid' "$WORK/top")
}
release() {
    rm "$WORK/seats/prepare"
    receive "$LABEL"
    receive refund
}

contend
ok "the holder's age includes the wait" top_has 'any(.waiting[]; .blocker.age_ms >= 1000)' "${T[@]}"
is 'top shows for whom a transaction waits' "$(jq -r '.waiting[] | select(.label == "refund").blocker | "\(.key) \(.txid) \(.label)"' "$WORK/top")" "$KEY $holder $LABEL"

conflicts() { said=$(as "$1" txn --once --timeout 2s put "$2" 3); [[ $said == *CONFLICT* ]]; }
eventually conflicts reader dc1/refund
like 'a conflict names the older party' "$said" "blocked by transaction $victim \(client app, [0-9]+ ms old, label 'refund'\)"
eventually conflicts writer "$KEY"
is 'but not to a client that may not read the key' "$(grep -cE "$holder|注文|blocked by" <<<"$said")" 0
like 'the reader sees the key in top' "$(as reader top)" "key 'dc1/<i>\\\\x1b\[2J' at dc1-p"
hidden=$(as writer top -o json && as writer explain -o json "$victim")
like 'the writer sees the wait' "$hidden" '"waiting".*"kind":"hidden"' '"cause".*"kind":"hidden"'
is 'but no key and no label' "$(grep -cE 'dc1/|refund|<b>' <<<"$hidden")" 0
release
like 'the slow log names the holder' "$(eventually logged dc1-p "$victim" && log_of dc1-p)" "txn.slow.*$victim.*\"blocked_by\":\"$holder\""

# On a busy machine, the deadline can pass before the refund waits. It then gets more time.
for seconds in 3 9 27; do
    queue_refund put "$LONG" 2 --timeout "${seconds}s"
    receive refund
    refusal=$said
    release
    [[ $refusal != *" on key "* ]] || break
done
like 'a wait that reaches its deadline names the holder' "$refusal" "blocked by transaction $holder .* on key 'dc1/k{92}'\.\.\."

contend
terminal() { tmux -u -f /dev/null -S "$WORK/tmux.$columns" "$@"; }
is_drawn() { terminal capture-pane -p -J >"$SHOTS/top-$columns.txt" && grep -q '^Slowest' "$SHOTS/top-$columns.txt"; }
mkdir -p "$SHOTS"
for columns in 48 160; do
    terminal new-session -d -x "$columns" -y 30 "timeout --foreground $DEADLINE '$ASSENT' top ${T[*]}"
    eventually is_drawn
    terminal send-keys C-c
    like "top shows everything in $columns columns" "$(cat "$SHOTS/top-$columns.txt")" Ctrl-C "$victim" '<b>注文' 'x1b\[2J' '^Contended keys'
    ok 'and no line is wider' test "$(LC_ALL=C.UTF-8 wc -L <"$SHOTS/top-$columns.txt")" -le "$columns"
done
release

contend
page 'the page shows the wait' shows '#waiting' "refund key 'dc1/<i>.* $holder .*$LABEL"
page 'and the key' shows '#contended' 'dc1/<i>'
page 'a txid is a button' click "#waiting [value='$victim']"
page 'that draws its timeline' explains "$victim" 'dc1-p lock' 'The transaction'
page 'labels and keys stay text' count '#figures b, #figures i' 0
page 'the page is legible' looks waiting
release
explain "$victim"
is 'the record keeps the holder' "$(explained '"\(.timeline[] | select(.kind == "lock").waits_for)"' | grep -c "$holder")" 1
is 'no log has the key' "$(cat "$cluster"/*.log | grep -c 'dc1/<i>')" 0
ok 'top has the slow participant' top_has '.participants[0] | (.node | test("seats|dc1-p")) and .max_us > 1e6' "${T[@]}"

# ---- ids of the gateway ----

put() { fetch "/v1/txn/$1" -X PUT --json "{\"ops\": [$2]}" "${@:3}"; }
txid=$(put order-1 '{"op": "put", "key": "a", "value": "1"}' -H 'Assent-Label: 100%25 new' | jq -r .txid)
explain order-1
is 'explain takes the id of a commit' "$(explained '"\(.txid) \(.label)"')" "$txid 100% new"
put order-2 '{"op": "check", "key": "a", "exists": false}' >/dev/null
explain order-2
is 'and of an abort' "$(explained '"\(.reason) \(.cause.kind)"')" 'CHECK_FAILED refused'
like 'the gateway refuses a bad label' "$(put order-3 '{"op": "delete", "key": "a"}' -H 'Prefer: assent-label=%1b')" 'without control characters'
misbehave seats prepare hang
put order-4 '{"op": "delete", "key": "a"}, {"op": "call", "service": "seats", "payload": 1}' -H 'Assent-Label: stuck' >/dev/null &
request=$!
eventually waits stuck service
ok 'explain finds an id that has no receipt yet' eventually explain order-4 --timeout 1s
is 'by its latest attempt' "$(explained .label)" stuck
rm "$WORK/seats/prepare"
wait "$request"
page 'the page takes an id' enter '#explained' order-4
page 'and explains it' explains 'committed.*label stuck' 'dc2-p link'
page 'legibly' looks timeline
page 'without errors' console_is_empty
page 'the page closes' leave
gateway_stop

# ---- a flood of aborts ----

build_program aborts
stop dc1-c && start dc1-c ASSENT_SLOW_LOG=1ms
stop dc1-p && start dc1-p ASSENT_SLOW_LOG=off
connected
began=$SECONDS
ok '3,000 transactions with labels abort' "$WORK/aborts" 3000
lines=$(log_of dc1-c | grep -c txn.slow)
ok 'the slow log has at most five lines in ten seconds' test "$lines" -ge 1 -a "$lines" -le $((5 * ((SECONDS - began + 1) / 10 + 1)))
is 'and can be turned off' "$(log_of dc1-p | grep -c txn.slow)" 0
ok 'all stop cleanly' stop_all
finish
