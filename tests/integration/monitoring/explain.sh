# shellcheck shell=bash disable=SC2034,SC2154
# What the tests of `assent explain` and `assent top` share. It is sourced after lib.sh.

T=(--timeout 60s)
declare -A sender=()

# send NAME ARGUMENT...: runs `assent txn` in the background. receive NAME waits for it, and sets what txn() sets.
send() {
    "$ASSENT" txn --client app -o json "${T[@]}" --label "$1" "${@:2}" >"$WORK/sent.$1" 2>&1 &
    sender[$1]=$!
    children+=("$!")
}

receive() {
    wait "${sender[$1]}"
    said=$(cat "$WORK/sent.$1")
    txn_read "$(grep '^{' <<<"$said")"
}

# top_has FILTER [OPTION...]: the filter is true of the report, which stays in $WORK/top.
top_has() { "$ASSENT" top --client app -o json "${@:2}" >"$WORK/top" && jq -e "$1" "$WORK/top" >/dev/null; }

# waits LABEL REGEX [SECONDS]: the transaction is in such a stage, and at least that old.
waits() { top_has "any(.waiting[]; .label == \"$1\" and (.kind | test(\"^($2)$\")) and .age_us >= ${3-0}e6)"; }

# explain ID [OPTION...] keeps the explanation, and explained FILTER reads it.
explain() { "$ASSENT" explain --client app -o json "${T[@]}" "$@" >"$WORK/explained" 2>&1; }
explained() { jq -r "$1" "$WORK/explained"; }

# names_cause SENTENCE 'KIND NODE' COMMAND...: the command gets a number of seconds, delays a transaction by that time,
# and sets txid. On a busy machine, another wait can really be the longest, or another coordinator can lead. The
# command is then repeated with a longer delay.
names_cause() {
    local seconds named
    for seconds in 1 2 4 6 9; do
        "${@:3}" "$seconds"
        explain "$txid"
        named=$(explained '"\(.cause.kind) \(.cause.node)"')
        [[ ! $named =~ ^$2$ ]] || break
    done
    echo "# $(explained .cause.sentence)"
    like "$1" "$named" "^$2$" || cat "$WORK/explained"
}

# start_stallable NODE [VARIABLE=VALUE...]: its disk hangs while the file $WORK/stall.NODE exists.
start_stallable() {
    [ -e "$WORK/stalled_disk.so" ] || gcc -shared -fPIC -D_GNU_SOURCE tests/integration/stalled_disk.c -ldl -o "$WORK/stalled_disk.so"
    start "$@" LD_PRELOAD="$WORK/stalled_disk.so" STALLED="$WORK/stall.$1" ASAN_OPTIONS="verify_asan_link_order=0:${ASAN_OPTIONS-}"
}
