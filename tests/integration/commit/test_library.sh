#!/usr/bin/env bash
# What happens to programs while they commit: they are stopped, and interrupted.
#
#     tests/integration/commit/test_library.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"

build_program library

cluster_make local
start_all
report $? 'a cluster starts'

mkfifo "$WORK/end"
"$WORK/library" "$ASSENT_CLUSTER" <"$WORK/end" >"$WORK/library.out" 2>&1 &
program=$!
children+=($program)
exec 8>"$WORK/end"
eventually grep -q ready "$WORK/library.out"
report $? 'a program commits all the time'
for _ in 1 2 3 4 5 6; do
    sleep 0.0$((RANDOM % 10))
    kill -STOP $program
    sleep 1.5 # its timeout is a second
    kill -CONT $program
done
exec 8>&-
wait $program
report $? 'stopped for longer than its timeout, it is told of every commit' "$(cat "$WORK/library.out")"
is 'and no other call has committed' "$(value_of dc1/n) commits" "$(tail -n 1 "$WORK/library.out")"

# interrupted SIGNAL WORDS...: while a participant is silent, `assent WORDS` commits and gets the signal.
interrupted() {
    local signal=$1 status
    shift
    kill -STOP "${pid[dc2-p]}"
    # a subshell of its own, as a background job ignores SIGINT
    python3 -c 'import os, signal, sys; signal.signal(signal.SIGINT, signal.SIG_DFL); os.execv(sys.argv[1], sys.argv[1:])' \
        "$ASSENT" "$@" --client app --timeout 60s >"$WORK/cut.out" 2>&1 &
    children+=($!)
    eventually leads
    kill "-$signal" $!
    wait $!
    status=$?
    kill -CONT "${pid[dc2-p]}"
    is "$signal in mid-commit of '$1' is an unknown outcome" $status 2
    txid=$(grep -oE '[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f-]{21}' "$WORK/cut.out" | head -n 1)
    like 'which names the transaction, and how to ask' "$(cat "$WORK/cut.out")" "assent outcome $txid"
    eventually decided
    report $? 'and it can be asked for'
}

leads() {
    status_lines | grep -q '"leading":1'
}

decided() {
    [[ $(outcome_of "$txid") =~ ^(committed|aborted)$ ]]
}

interrupted INT txn add dc1/a 1 , add dc2/b 1
interrupted TERM put dc2/b 1
interrupted HUP add dc2/b 1

# limited OPTION VALUE...: the program is never ended by the library, whatever the limit is. What it
# says is in $WORK/limited. A start that the loader refuses is status 127.
limited() {
    local option=$1 value status
    shift
    : >"$WORK/limited"
    for value in "$@"; do
        (ulimit "$option" "$value" && exec "$WORK/library" "$names" once) >>"$WORK/limited" 2>&1
        status=$?
        [ $status = 0 ] || [ $status = 127 ] || { echo "ulimit $option $value: status $status"; return 1; }
    done
    grep -q '^OK' "$WORK/limited" && grep -qE '^(SYSTEM|NO_MEMORY)' "$WORK/limited"
}

names=$cluster/names.yaml # looked up by libuv's threads
sed 's/127\.0\.0\.1:/localhost:/' "$ASSENT_CLUSTER" >"$names"
limited -n {4..24}
report $? 'with few descriptors there is a status, and then a commit' "$(cat "$WORK/limited")"
if ! nm -D "$BUILD/libassent.so" | grep -qE '__(a|t)san_'; then # they need terabytes
    limited -v $(seq 12000 8000 200000)
    report $? 'with little memory, too' "$(cat "$WORK/limited")"
fi

stop_all
report $? 'every node stops cleanly'
finish
