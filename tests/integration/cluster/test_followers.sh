#!/usr/bin/env bash
# Followers: participants that copy behind the commit, never delay it, and answer reads that may be a little old.
#
#     tests/integration/cluster/test_followers.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"

cluster_make follows
# "dc1/" is held by dc1-p, and followed by dc2-p.
follow() { # FILE
    sed -i "/^  - prefix: 'dc1\/'/,/dc1-p/s/^      - \"dc1-p\"/&\n    followers:\n      - \"dc2-p\"/" "$1"
}
follow "$cluster/cluster.yaml"

state_is() { # PARTICIPANT STATE
    "$ASSENT" map --client app | grep -qE "^'dc1/' .*$1 $2(,|$)"
}
# What dc2-p says as of its own time; "-" if there is no such key.
followed() {
    "$ASSENT" get --client app --at dc2-p --level eventual "$1" 2>/dev/null || echo -
}
followed_is() {
    [ "$(followed "$1")" = "$2" ]
}
behind_ms() {
    local said
    said=$("$ASSENT" status --client app -o json)
    [[ $said =~ \"behind_ms\":([0-9]+) ]] && echo "${BASH_REMATCH[1]}"
}

start_all
report $? 'a cluster with a follower starts'
ok 'there is a key' "$ASSENT" put --client app dc1/a 1
ok 'the follower has copied all there is' eventually state_is dc2-p following
ok 'and answers' eventually followed_is dc1/a 1

# ---- it never delays a commit, and is soon there ----

kill -STOP "${pid[dc2-p]}"
ok 'a commit does not wait for a follower that is paused' "$ASSENT" put --client app --timeout 2s dc1/a 2
sleep 2
ok 'nor when that one counts as lost' "$ASSENT" put --client app --timeout 2s dc1/a 3
is 'it stays a follower' "$(state_is dc2-p following && echo yes)" yes
kill -CONT "${pid[dc2-p]}"
ok 'it wakes, and has what it missed' eventually followed_is dc1/a 3
sleep 1
behind=$(behind_ms)
ok "it is less than a second behind ($behind ms)" test "${behind:-9999}" -lt 1000
like 'assent status says so' "$("$ASSENT" status --client app)" \
    '^dc2-p follows 1 prefix, complete to 20[^ ]*Z, 0\.[0-9] s behind$'

# ---- what it answers ----

fails 'not strong reads, as is said at once' 64 'dc2-p only follows these keys.*level eventual' \
    timeout 10 "$ASSENT" get --client app --at dc2 --timeout 1m dc1/a
ts=$("$ASSENT" put --client app -o json dc1/a 4 | grep -oE '"timestamp":[0-9]+' | cut -d: -f2)
is 'a snapshot has what was committed by then, when that has come' \
    "$("$ASSENT" get --client app --at dc2-p --level "snapshot=$ts" dc1/a 2>/dev/null)" 4
is 'and nothing later' "$("$ASSENT" get --client app --at dc2-p --level "snapshot=$((ts - 1))" dc1/a 2>/dev/null)" 3
"$ASSENT" put --client app dc1/a 5 >/dev/null
token=$("$ASSENT" get --client app --at dc1-p --level session -o json dc1/a | sed -E 's/.*"token":"([^"]*)".*/\1/')
is 'a session goes on there with what it has seen' \
    "$("$ASSENT" get --client app --at dc2-p --token "$token" dc1/a 2>/dev/null)" 5
is 'and a bounded read' "$("$ASSENT" get --client app --at dc2-p --level bounded=5000 dc1/a 2>/dev/null)" 5

# ---- restarts ----

kill9 dc2-p
ok 'it is killed; keys are written and deleted' "$ASSENT" txn --client app put dc1/b 1 , del dc1/a
start dc2-p
connected
ok 'it goes on where it was' eventually followed_is dc1/b 1
is 'with what was deleted' "$(followed dc1/a)" -
ok 'and says again how old it is' eventually behind_ms
kill9 dc1-p
ok 'without the master it answers' followed_is dc1/b 1
before=$(behind_ms)
sleep 1
ok 'and says that it grows older' test "$(behind_ms)" -gt "${before:-99999}"
start dc1-p
connected
ok 'the master is back' eventually "$ASSENT" put --client app dc1/b 2
ok 'and followed' eventually followed_is dc1/b 2

# ---- a planned switch loses nothing ----

"$ASSENT" map --client app --save "$cluster/next.yaml"
awk -v prefix="'dc1/'" '/^  - prefix:/ { on = $3 == prefix } on && /"dc1-p"/ { sub("dc1-p", "dc2-p"); print; next }
    on && /"dc2-p"/ { sub("dc2-p", "dc1-p") } { print }' "$cluster/next.yaml" >"$cluster/switched.yaml"
like 'participant and follower change places' "$("$ASSENT" apply --client app --yes "$cluster/switched.yaml")" \
    "^  'dc1/' at dc2-p instead of dc1-p; followed by dc1-p instead of dc2-p"
is 'apply has waited until the follower could take over' "$("$ASSENT" status --client app | grep -c 'not complete')" 0
ok 'one is full, the other follows' eventually state_is dc1-p following
ok 'and so it stays' state_is dc2-p full
is 'what was there is there' "$(value_of dc1/b dc2-p)" 2
ok 'what comes is written there' "$ASSENT" put --client app dc1/b 3
followed() {
    "$ASSENT" get --client app --at dc1-p --level eventual "$1" 2>/dev/null || echo -
}
ok 'and followed here' eventually followed_is dc1/b 3

# ---- a switch when the participant is lost: the follower can still take over ----

kill9 dc2-p
"$ASSENT" apply --client app --yes "$cluster/next.yaml" >"$WORK/apply" 2>&1 3>&- &
applying=$!
children+=("$applying")
advised() { "$ASSENT" status --client app | grep -q "only dc2-p has all.*'assent failover dc1'"; }
ok 'the follower is still named as the way out' eventually advised
take_over() { "$ASSENT" failover --client app --yes dc1 dc1/; }
ok 'it takes over' eventually take_over
is 'with all that it had' "$(value_of dc1/b dc1-p)" 3
start dc2-p
ok 'and the change is done' eventually state_is dc2-p following
ok 'as apply says' wait "$applying"
children=()

# ---- files that cannot be ----

sed "/^    followers:/,\$s/dc1-p/dc2-p/" "$cluster/switched.yaml" >"$cluster/bad.yaml"
fails 'a participant does not follow itself' 78 'it names participant "dc2-p" twice' \
    "$ASSENT" apply --client app --yes "$cluster/bad.yaml"

settled
for node in dc1-c dc2-c dc3-c; do stop $node; done
blames_lease() { "$ASSENT" get --client app --at dc1-p --level bounded=100 --timeout 1s shared 2>&1 | grep 'no current lease'; }
ok 'a bounded read says that the lease has expired' eventually blames_lease
awaits_lease() { "$ASSENT" get --client app --at dc1-p --level snapshot --timeout 3s shared 2>&1 | grep 'waited for a lease'; }
ok 'so does a snapshot read that times out' eventually awaits_lease
stop_all
report $? 'every node stops cleanly'
ok 'no transaction has two outcomes on any disk, none is open' atomic
finish
