#!/usr/bin/env bash
# The service, its participant or the coordinator is killed between any two steps of a commit and of an abort.
# Every reservation must end as the outcome says. It runs a sample of the cases, and `make test-crashes` runs all.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/scripted.sh"

services_cluster c --datacenters 1
service_start seats
service_start rooms
ok 'the cluster starts' start_all
txn --timeout 60s put dc1/trips 0
trips=0 aborts=0

pid_of() { echo "${pid[$1]-${service_pid[seats]}}"; }
is_paused() { grep -q '^State:.*T' "/proc/$(pid_of "$1")/status"; }

restart() {
    if [ "$1" = seats-service ]; then
        service_kill seats && service_start seats
    else
        kill9 "$1" && start "$@"
    fi
}

# crash VICTIMS PROCESS STEP [OPERATION...]: the victims are killed while the process stands still at the step.
crash() {
    local victim client
    in_sample 4 || return 0
    if [ "$2" = seats-service ]; then
        echo "$3" >"$WORK/seats/pause"
    else
        restart "$2" ASSENT_CRASH_AT="$3" ASSENT_CRASH_PAUSES=1
    fi
    connected
    "$ASSENT" txn -o json --once --timeout 60s call seats 1 , call rooms 2 , add dc1/trips 1 "${@:4}" >"$WORK/client" 2>&1 &
    client=$!
    eventually is_paused "$2" || report 1 "$2 comes to $3" "$(cat "$WORK/client")"
    for victim in $1; do restart "$victim"; done
    kill -CONT "$(pid_of "$2")"
    wait $client
    txn_read "$(cat "$WORK/client")"
    eventually all_finished
    if [ "$answer" = committed ]; then trips=$((trips + 1)); else aborts=$((aborts + 1)); fi
    is "$2 at $3, $1 killed: $answer everywhere" \
        "$(outcome_of "$txid") $(value_of dc1/trips) $(for name in seats rooms; do
            reservations $name "group_concat(state)" "state NOT IN ('confirmed', 'released')"
            reservations $name 'count(*)' "state = 'confirmed'"
        done | xargs)" "$answer $trips $trips $trips"
}

for step in {before,after}-store:DATABASE {before,after}-database:RUN {before,after}-store:PREPARED before-send:VOTE \
    {before,after}-database:COMMIT {before,after}-store:COMMITTED; do
    crash seats seats "$step"
done
for step in {before,after}-database:ROLLBACK {before,after}-store:ABORTED; do
    crash seats seats "$step" , absent dc1/trips
done
for victims in seats-service seats 'seats-service seats dc1-c'; do
    for step in {'before ','after '}{prepare,commit}; do crash "$victims" seats-service "$step"; done
    for step in {'before ','after '}abort; do crash "$victims" seats-service "$step" , absent dc1/trips; done
done
for step in before-send:PREPARE:{1,3} {before,after}-store:ACCEPT before-send:DECIDE:{1,3} before-store:FINISHED; do
    crash dc1-c dc1-c "$step"
done
ok 'some have committed, and some have not' test $trips -gt 1 -a $aborts -gt 1
finish
