#!/usr/bin/env bash
# Who was away for longer than changes are kept is told so, and then everything that there is, once: `assent feed`, and
# the sinks. Afterwards a consumer has what Assent has, also of keys that were deleted in the gap.
#
#     tests/integration/data/test_gap.sh BUILD_DIR
#
# Needs: Redis and librdkafka, for the sinks.
. "$(dirname "$0")/../lib.sh"

cluster_make gap
sed -i 's/retention: .*/retention: 2s/; s/txid-skew: .*/txid-skew: 500ms/' "$cluster/cluster.yaml"
start_all
report $? 'a cluster that keeps changes for two seconds connects'

put() {
    "$ASSENT" put --client app "$@" >/dev/null
}
feed() {
    "$ASSENT" feed --client app "$@"
}

# ---- the programs that will be away, each at the position where it stops ----

declare -A away=()
background() { # NAME COMMAND...: its output in $WORK/NAME
    local name=$1
    shift
    "$@" >>"$WORK/$name" 2>>"$WORK/$name.err" &
    away[$name]=$!
    children+=("$!")
}
told() { # NAME TEXT
    grep -qF -- "$2" "$WORK/$1"
}
start_feed() {
    background feed "$ASSENT" feed --client app dc1/ dc2/ --keep feeds/out
}
start_kafka() {
    background kafka "$BUILD/assent-kafka" --client app --brokers "$brokers" --topic changes --keep feeds/kafka \
        --source here dc1/
}
start_redis() { # --invalidate|--refresh
    background "redis$1" "$BUILD/assent-redis" --client app --redis "127.0.0.1:$port" --prefix "c$1:" "$1"
}
cached() { # --invalidate|--refresh KEY VALUE
    [ "$(redis-cli -p "$port" get "c$1:$2")" = "$3" ]
}

put dc1/changed old
put dc1/deleted old
put dc2/same old
since=$("$ASSENT" put --client app -o json dc1/before x | grep -oE '"timestamp": ?[0-9]+' | grep -oE '[0-9]+$')
start_feed
has_kafka=
if has_sink kafka; then
    has_kafka=yes
    mkfifo "$WORK/faults"
    "$BUILD/tests/integration/sinks/kafka_mock" changes <>"$WORK/faults" >"$WORK/topic" 2>"$WORK/mock.err" &
    children+=("$!")
    listens() {
        brokers=$(sed -n 's/^brokers //p' "$WORK/topic")
        [ -n "$brokers" ]
    }
    ok 'the brokers listen' eventually listens
    start_kafka
fi
has_redis=
if has_sink redis; then
    has_redis=yes
    port=$(free_ports 1)
    redis-server --port "$port" --bind 127.0.0.1 --dir "$WORK" --save '' >"$WORK/redis.log" 2>&1 &
    children+=("$!")
    answers() {
        [ "$(redis-cli -p "$port" ping 2>/dev/null)" = PONG ]
    }
    ok 'a Redis answers' eventually answers
    start_redis --refresh
    start_redis --invalidate
    ok 'it has what there is' eventually cached --refresh dc1/deleted old
fi
n=0
seen() {
    put dc1/seen "$((n += 1))"
    told feed '"dc1/seen"' && { [ -z "$has_kafka" ] || told topic 'dc1/seen='; } &&
        { [ -z "$has_redis" ] || redis-cli -p "$port" hget 'c--invalidate:' position | grep -q '[1-9]'; }
}
ok 'all of them follow' eventually seen
put dc1/deleted old
ok 'a key is there that will be deleted' eventually told feed '"dc1/deleted"'
if [ -n "$has_redis" ]; then
    "$BUILD/assent-redis" --script >"$WORK/fill.lua"
    now=$("$ASSENT" get --client app -o json --level snapshot dc1/deleted | sed -E 's/.*"timestamp": ?([0-9]+).*/\1/')
    is 'a program fills a cache' "$(redis-cli -p "$port" --eval "$WORK/fill.lua" c--invalidate: \
        c--invalidate:dc1/deleted , "$now" old 1000)" 1
fi
for name in "${!away[@]}"; do kill -9 "${away[$name]}"; done
put dc1/changed new
put dc1/ "the key of a gap notice"
"$ASSENT" del --client app dc1/deleted >/dev/null
"$ASSENT" txn --client app event dc1/orders 7 created 'in the gap' >/dev/null
sleep 5 # more than twice as long as the retention time
put dc1/prunes x
sleep 1

# ---- back ----

fails 'without --repair a feed ends' 3 BEHIND feed --since "$since"
is 'with it all that there is is told' \
    "$(feed dc1/c dc1/d --since "$since" --repair --count 1 2>/dev/null |
        jq -c '[.prefix, .key, .value, .repaired, .n]' | paste -sd' ')" \
    '["dc1/c",null,null,null,null] ["dc1/d",null,null,null,null] [null,"dc1/changed","new",true,null]'
is 'of a range only what is in it' \
    "$(feed --from dc1/c --to dc1/d --since "$since" --repair --count 1 2>/dev/null |
        jq -c '[.from, .to, .key]' | paste -sd' ')" '["dc1/c","dc1/d",null] [null,null,"dc1/changed"]'
start_feed
goes_on() {
    put dc1/after x
    told feed '"dc1/after"'
}
ok 'a feed that keeps its position repairs by itself' eventually goes_on
like 'and says what it does not know' "$(cat "$WORK/feed.err")" 'GAP: changes from 20.* to 20'
# What a consumer has who does as the page of events says.
state=$(jq -rn 'reduce inputs as $l ({};
    if $l.gap then with_entries(select(.key | startswith($l.prefix) | not))
    elif $l.topic then . elif $l.deleted then del(.[$l.key]) else .[$l.key] = $l.value end)
    | "\(."dc1/changed") \(."dc1/deleted") \(."dc2/same")"' "$WORK/feed")
is 'its consumer then has what there is' "$state" 'new null old'
ok 'an event from the gap is published' told feed '"payload":"in the gap"'

if [ -n "$has_kafka" ]; then
    start_kafka
    ok 'Kafka is told what there is' eventually told topic 'dc1/changed=new'
    # The second four are the copies for the key dc1/. The mock does not print their suffix.
    all_kept() {
        [ "$(grep '^dc1/={"prefix":"dc1/","from":[0-9]*,"to":[0-9]*} .* type=assent.gap' "$WORK/topic" | sort -u | wc -l)" = 8 ]
    }
    ok 'each partition has a notice with an id of its own' eventually all_kept
    is 'every notice has a value, so that compaction keeps it' "$(grep 'type=assent.gap' "$WORK/topic" | grep -v '={"prefix"')" ''
fi
if [ -n "$has_redis" ]; then
    start_redis --refresh
    start_redis --invalidate
    for how in --refresh --invalidate; do
        ok "what was deleted in the gap is gone, $how" eventually cached $how dc1/deleted ''
    done
    ok 'what was changed is there' eventually cached --refresh dc1/changed new
    ok 'and what was not' eventually cached --refresh dc2/same old
fi
finish
