#!/usr/bin/env bash
# What the CLI and the gateway report while a prefix becomes a majority prefix, changes its primary, loses its standbys
# and is converted back.
. "$(dirname "$0")/../lib.sh"
. tests/integration/gateway.sh
. tests/integration/monitoring/lib.sh

# apply_entry FIELDS: applies the original cluster file with these fields for the prefix m/.
apply_entry() {
    { cat "$WORK/base.yaml" && echo "  - {prefix: 'm/', $1}"; } >"$WORK/next.yaml"
    timeout "$DEADLINE" "$ASSENT" apply --yes "$WORK/next.yaml" 2>&1
}

status_has() {
    "$ASSENT" status >"$WORK/status" && grep -qE -- "$1" "$WORK/status"
}

# shows SENTENCE REGEX: waits until `assent status` prints a matching line.
shows() {
    eventually status_has "$2"
    report $? "$1" "$(cat "$WORK/status")"
}

cluster_make majority
receipts_unplace
cp "$cluster/cluster.yaml" "$WORK/base.yaml"
echo "  - {prefix: 'm/', participants: [dc1-p, dc2-p, dc3-p]}" >>"$cluster/cluster.yaml"
start_all && eventually all_leased

kill9 dc3-p
shows 'a lost replica is dropped before the conversion' "^WARNING: 'm/' is held by 2 of 3"
sed 's/dc3-p/dc3-q/; s/id: 6$/id: 7/' "$ASSENT_CLUSTER" >"$cluster/edited.yaml"
fails 'apply refuses a first file in which a replica was replaced in place' 64 'make your changes in a copy' \
    "$ASSENT" apply --dry-run -c "$cluster/edited.yaml" "$cluster/edited.yaml"
apply_entry 'participants: [dc1-p, dc2-p, dc3-p], writes: majority' >"$WORK/apply" &
applying=$!
children+=("$applying")
ok 'apply says what the conversion waits for' eventually grep -q "^waiting: 'm/': dc3-p is silent" "$WORK/apply"
start dc3-p
wait $applying
like 'it has announced the conversion' "$(cat "$WORK/apply")" \
    'written at a majority, with dc1-p as the preferred primary' "'m/' pauses briefly while dc1-p becomes" '^done: '
like 'and returns when it is complete' "$("$ASSENT" map)" \
    "^'m/'  dc1-p primary, dc2-p standby, dc3-p standby; writes: majority$"

shows 'status shows the roles, the lag and the best primary' \
    "^'m/': .* primary dc1-p; standbys dc2-p \([0-9.]+ s behind\), dc3-p \([0-9.]+ s behind\); best primary .*: dc.-p$"
is 'and does not warn about the prefix' "$(grep -cE "WARNING.*'m/'| follows " "$WORK/status")" 0
is 'its JSON says the same' \
    "$("$ASSENT" status -o json | jq -c '[(.away[] | select(.prefix == "m/")), (.majority[] | .prefix, .primary, .health)]')" \
    '["m/","dc1-p","healthy"]'
is 'doctor finds no problem with it' "$("$ASSENT" doctor | grep -c "^PROBLEM.*'m/'")" 0
# shellcheck disable=SC2119 # The gateway needs no options here.
gateway_start
metric 'the metrics count it as healthy' 'majority_prefixes.health="healthy"' 'x == 1'

like 'apply announces a change of the primary' "$(apply_entry 'participants: [dc2-p, dc1-p, dc3-p], writes: majority')" \
    'dc1-p hands over to dc2-p' '^done: '
is 'and returns after the handover' "$("$ASSENT" map -o json | jq -r '.prefixes[].majority.primary // empty')" dc2-p
metric 'which the metrics count' 'takeovers_total.node="dc2-p"' 'x >= 1'

kill9 dc3-p
shows 'status warns of a lost standby' "^WARNING: 'm/': dc3-p is silent, .* Writes stop if another one fails"
fails 'so does doctor' 1 "^PROBLEM  replicas: 'm/': dc3-p is silent" "$ASSENT" doctor
metric 'and so do the metrics' 'majority_prefixes.health="no_spare"' 'x == 1'

kill9 dc1-p
shows 'status says what to do when the majority is lost' "^WARNING: 'm/': writes have stopped, .* with 'writes: all'"
metric 'the metrics report that' 'majority_prefixes.health="no_majority"' 'x == 1'
is 'and so does the overview' "$(fetch /overview.json | jq -c '.prefixes[] | select(.prefix == "m/") |
    [.majority.health, .replicas[].role]')" '["no_majority","standby","primary","standby"]'

like 'the advice can be followed' "$(apply_entry 'participants: [dc2-p], writes: all')" '^done: '
like 'and apply returns when the mode has ended' "$("$ASSENT" map)" "^'m/'  dc2-p full$"
ok 'writes resume' "$ASSENT" put m/key 1
gateway_stop
finish
