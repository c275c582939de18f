#!/usr/bin/env bash
# `assent feed` against real daemons: whole transactions in the order of their commits, each change once and none
# missing, over kills of participants and of the feed, which goes on from its last position; also what was committed
# before it began, and what a replica missed. What it prints is compared with what the writers were told.
#
#     tests/integration/data/test_feed.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"

cluster_make feed
# One who may keep a position, but not remove events.
grants='[{prefix: "dc3/", rights: [read]}, {prefix: "feeds/", rights: [read, write]}]'
sed -i "/^clients:/a\\  - {name: reader, keys: [new], grants: $grants}" "$cluster/cluster.yaml"
ok 'a second client gets a key' "$ASSENT" client init reader
start_all
report $? 'a cluster of six nodes connects'

run() {
    "$ASSENT" "$@" --client app -o json
}

# The timestamp of a commit's answer; jq would round it.
stamp() {
    grep -oE '"timestamp": ?[0-9]+' | grep -oE '[0-9]+$'
}

# It would wait for ever for a change that is missing.
feed() {
    timeout "$DEADLINE" "$ASSENT" feed --client app "$@"
}

# Of each line of the feed, without timestamps and txids.
brief() {
    jq -r 'select(.key) | "\(.n)/\(.of) \(.key)\(if .deleted then "" else "=\(.value)" end)"' | paste -sd' '
}

# ---- what it tells ----

since=$(run put dc1/start x | stamp)
run put dc1/a 1 >/dev/null
run txn put dc1/a 2 , put all/b 2 , put dc2/c 2 >/dev/null
run txn absent dc1/a , put dc1/a never >/dev/null
run del dc1/a >/dev/null
run add dc2/n 5 >/dev/null
run put last last >/dev/null
everything='1/1 dc1/a=1 1/3 all/b=2 2/3 dc1/a=2 3/3 dc2/c=2 1/1 dc1/a 1/1 dc2/n=5 1/1 last=last'
is 'every change since a timestamp, whole transactions, and nothing that was aborted' \
    "$(feed --since "$since" --count 7 | brief)" "$everything"
is 'a prefix has its part of them' "$(feed dc1/ --since "$since" --count 3 | brief)" \
    '1/1 dc1/a=1 1/1 dc1/a=2 1/1 dc1/a'
is 'two prefixes are one feed' "$(feed dc2/ dc1/a --since "$since" --count 5 | brief)" \
    '1/1 dc1/a=1 1/2 dc1/a=2 2/2 dc2/c=2 1/1 dc1/a 1/1 dc2/n=5'
is 'a range, over several placements' "$(feed --from dc1/a --to dc2/n --since "$since" --until "$(run put x x | stamp)" | brief)" \
    '1/1 dc1/a=1 1/2 dc1/a=2 2/2 dc2/c=2 1/1 dc1/a'
is 'single keys' "$(feed --exact dc2/ dc2/n last last --since "$since" --count 2 | brief)" '1/1 dc2/n=5 1/1 last=last'
fails 'where there can be no keys it does not wait' 64 'range is empty' feed dc1/ --from dc2/
is 'it ends after the transaction with the last that is wanted' \
    "$(feed --since "$since" --count 2 | brief)" '1/1 dc1/a=1 1/3 all/b=2 2/3 dc1/a=2 3/3 dc2/c=2'
is 'and what was there before' \
    "$(feed dc1/ dc2/n --since "$since" --count 4 --old | jq -c '[.key, .value, .old]' | paste -sd' ')" \
    '["dc1/a","1",null] ["dc1/a","2","1"] ["dc1/a",null,"2"] ["dc2/n","5",null]'
kill9 dc1-p
start dc1-p
is 'a restarted participant tells the same' "$(feed --since "$since" --count 7 | brief)" "$everything"
fails 'a timestamp from the time before the cluster is behind or answered, never skipped' 64 'whole number' \
    feed --since 0
ms=$((since >> 16))
for zone in UTC0 EAST-5:30 WEST8; do
    date=$(TZ=$zone date -d "@${ms%???}.${ms: -3}" +%FT%T.%N%:z | sed 's/+00:00/Z/')
    is "a date in the zone $zone is a position" "$(feed --positions --since "$date" --until "$date" | jq -r .position)" \
        $(((ms << 16) - 1))
done
is 'a feed since a date has the commits of that moment' "$(feed --since "$date" --count 1 | brief)" '1/1 dc1/start=x'
for date in 2026-01-31 2026-01-31T10:00:00 2026-02-30T10:00:00Z 2026-01-31T10:00:00Zx {1969,9999}-01-01T00:00:00Z; do
    fails "$date is refused" 64 'not a valid date' feed --since "$date"
done
fails 'one from the future is refused' 1 'ahead' feed --since 9000000000000000000

# ---- one after the other ----

# In the background, its lines in $WORK/kept.N: keeping N
keeping() {
    "$ASSENT" feed --client app dc2/ --keep feeds/dc2 >"$WORK/kept.$1" 2>"$WORK/kept.$1.err" &
    keeper[$1]=$!
    children+=("$!")
}

has() {
    grep -q -- "$2" "$WORK/kept.$1"
}

run put feeds/dc2 "$since" >/dev/null
keeping 1
ok 'a feed goes on from the position that is kept' eventually has 1 dc2/n
keeping 2
waits() {
    grep -q 'waits for its end' "$WORK/kept.2.err"
}
ok 'another one waits' eventually waits
kill -STOP "${keeper[1]}"
run put dc2/silent stopped >/dev/null
ok 'and takes over from one that falls silent' eventually has 2 dc2/silent
kill -CONT "${keeper[1]}"
wait "${keeper[1]}"
is 'that one ends when it wakes up' $? 1
ok 'and does not print what the other one has' test "$(grep -c dc2/silent "$WORK/kept.1")" = 0

# ---- events of programs ----

run txn event dc2/orders 7 created 'a "payload"' , put dc2/order7 new >/dev/null
run txn event dc2/orders 8 created never , exists dc2/nowhere >/dev/null
run put dc2/after x >/dev/null
ok 'the feed goes on' eventually has 2 dc2/after
is 'an event is published if its transaction commits' \
    "$(jq -r 'select(.topic) | "\(.n)/\(.of) \(.topic) \(.key) \(.type) \(.payload)"' "$WORK/kept.2")" \
    '1/2 dc2/orders 7 created a "payload"'
nothing_left() {
    [ -z "$("$ASSENT" scan --client app dc2/orders)" ]
}
ok 'and then removed' eventually nothing_left
is 'which no feed tells' "$(grep -c 'orders.*deleted' "$WORK/kept.2")" 0
is 'others are told of it all the same' \
    "$(feed dc2/ --since "$since" --until "$(run put dc1/now x | stamp)" | grep -c '"topic":"dc2/orders"')" 1
is 'and its removal is not counted among the changes of a transaction' \
    "$(feed --since "$since" --until "$(run put dc1/now x | stamp)" | jq -r 'select(.key == "feeds/dc2") | .of' | sort -u)" 1
kill "${keeper[2]}"

# Committed when nobody had ever followed: the first feed that keeps a position begins with them.
run txn event dc3/early 1 created first , put dc3/plain x >/dev/null
# shellcheck disable=SC2046
run txn $(printf 'event dc3/early 2 step %s , ' {1..8}) put dc3/plain x >/dev/null
fails 'who may not remove events is told that' 1 'cannot write the position at feeds/reader, or remove' \
    timeout "$DEADLINE" "$ASSENT" feed --client reader dc3/ --keep feeds/reader
keep_dc3() {
    "$ASSENT" feed --client app dc3/ --keep feeds/dc3 >"$WORK/early" 2>/dev/null &
    early=$!
    children+=("$early")
}
tells() {
    grep -q "$1" "$WORK/early"
}
none_waits() {
    [ -z "$("$ASSENT" scan --client app dc3/early)" ]
}
keep_dc3
ok 'an event from before the first feed is published' eventually tells '"key":"1"'
is 'and nothing else from then' "$(grep -c plain "$WORK/early")" 0
ok 'then it is removed' eventually none_waits
is 'such events come in the order in which they were made' \
    "$(jq -r 'select(.key == "2") | .payload' "$WORK/early" | paste -sd' ')" "$(echo {1..8})"
kill "$early"
wait "$early"
keep_dc3
run put dc3/later x >/dev/null
ok 'the next feed goes on' eventually tells dc3/later
is 'and tells it no more' "$(grep -c '"key":"1"' "$WORK/early")" 0
kill "$early"

run put feeds/kept "$since" >/dev/null
ok 'a feed up to what is behind its position has nothing to do' feed dc2/ --keep feeds/kept --until 5
is 'and does not take the position back' "$("$ASSENT" get feeds/kept --client app)" "$since"
is 'nor does it print an earlier position' "$(feed dc2/ --positions --since "$since" --until 5 | jq -r .position)" "$since"

# ---- over kills ----

# Four writers, until the file `stop` is there; each notes timestamp, key and value of what was acknowledged.
writer() {
    local i=0 answer
    while [ ! -e "$WORK/stop" ]; do
        i=$((i + 1))
        answer=$(run txn put "dc1/w$1" "$i" , put "dc2/w$1" "$i" , put "all/w$1" "$i" 2>/dev/null) || continue
        echo "$(stamp <<<"$answer") w$1=$i"
    done >"$WORK/written.$1"
}

for w in 1 2 3; do
    writer $w &
    children+=($!)
    writers[w]=$!
done
written() {
    cat "$WORK"/written.? | wc -l
}
# So many commits more: more N
more() {
    local wanted=$(($(written) + $1))
    enough() {
        [ "$(written)" -ge "$wanted" ]
    }
    eventually enough
}
at=$since
: >"$WORK/fed"
for round in 1 2 3 4; do
    "$ASSENT" feed --client app --since "$at" --positions >"$WORK/round" &
    feeder=$!
    children+=("$feeder")
    ok "writers commit, round $round" more 4
    case $round in
    2) kill9 dc1-p && start dc1-p ;;
    3) kill9 dc2-c && start dc2-c ;;
    esac
    ok 'and after it' more 4
    kill -9 $feeder # perhaps within a line
    wait $feeder 2>/dev/null
    # What counts is what stands before the last position that is whole.
    sed '$!b;/}$/!d' "$WORK/round" | tac | sed -n '/"position"/,$p' | tac >"$WORK/whole"
    grep -v position "$WORK/whole" >>"$WORK/fed"
    last=$(jq -r 'select(.position) | .position' "$WORK/whole" | tail -1)
    at=${last:-$at}
done
touch "$WORK/stop"
wait "${writers[@]}"
end=$(run put dc1/end x | stamp)
feed --since "$at" --until "$end" >>"$WORK/fed"
jq -r 'select(.key | startswith("dc1/w")) | "\(.ts) \(.key[4:])=\(.value)"' "$WORK/fed" >"$WORK/told"
is 'nothing that was acknowledged is missing' "$(sort "$WORK"/written.? | comm -23 - <(sort "$WORK/told"))" ''
is 'nothing comes twice to who goes on from a position' "$(sort "$WORK/fed" | uniq -d)" ''
jq -r .ts "$WORK/fed" >"$WORK/order"
ok 'all is in the order of the commits' sort -n -c "$WORK/order"
is 'all transactions are whole' \
    "$(jq -r 'select(.key | test("/w")) | "\(.txid) \(.of)"' "$WORK/fed" | sort | uniq -c | awk '$1 != 3 || $3 != 3')" ''

# ---- while a participant is away ----

head -c 1000000 /dev/zero | tr '\0' x >"$WORK/large"
since=$end
for i in {1..24}; do end=$(run put "dc1/large$i" --file "$WORK/large" --timeout 1m | stamp); done
kill9 dc2-p
"$ASSENT" feed --client app dc1/large dc2/none --since "$since" --until "$end" >"$WORK/held" 2>"$WORK/held.err" &
held=$!
children+=("$held")
ok 'it says whom it waits for' eventually grep -q 'waits for the participants of keys from dc2/' "$WORK/held.err"
ok 'and fetches only so much from the others' test "$(awk '/^rchar/ { print $2 }' "/proc/$held/io")" -lt 16000000
start dc2-p
all_came() {
    [ "$(wc -l <"$WORK/held")" = 24 ]
}
ok 'which all comes when that one is back' eventually all_came

# shellcheck disable=SC2046
run txn $(printf 'del dc1/large%s , ' {1..7}) del dc1/large8 --timeout 1m >/dev/null
is 'a transaction that is more than that comes whole' \
    "$(feed dc1/large --since "$end" --count 1 --old | jq -r '"\(.of) \(.old | length)"' | uniq -c | xargs)" '8 8 1000000'

finish
