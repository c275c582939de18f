#!/usr/bin/env bash
# Kills a node, a server, its sessions or the gateway at each step of a group of statements, and of a group of branches that
# their application commits. It runs a sample of the cases. `make test-databases` runs all, and CASES=REGEX selects some.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/../members.sh"

export MEMBER_KEYS=dc1/joined/
with_mysql
servers_make
members_make
databases_cluster c --datacenters 1 --coordinators 1
ok 'the cluster starts' start_all || finish
address=127.0.0.1:$((base_port + 31))
gateway_start --listen "$address"
members burst statements

is_paused() { grep -q '^State:.*T' "/proc/${pid[$1]}/status"; }
restart() { kill9 "$1" && start "$@"; }
unsplit_alone() { curl -s "$gateway_url/metrics" | awk '/^assent_gateway_uncombined_total/ && !/split/ { n += $2 } END { print n + 0 }'; }

# pause_group NODE STEP WAY [failing]: fails if a member that never joined a group may have reached the step instead.
# The receipt of the failing member is always sent alone.
pause_group() {
    restart "$1" ASSENT_CRASH_AT="$2" ASSENT_CRASH_PAUSES=1
    connected
    gateway_restart
    members_exec members.py burst "${@:3}" >>"$WORK/client" 2>&1 &
    client=$!
    children+=("$client")
    may_time_out $((DEADLINE / 6)) is_paused "$1" && [ "$(unsplit_alone)" -le $(($# > 3)) ] && return
    echo "# $*: no group has paused there, so the case is repeated"
    restart "$1"
    burst_ends
    return 1
}

burst_ends() {
    wait "$client"
    settled
    nothing_prepared || { members release && eventually nothing_prepared; }
}

# crash VICTIM NODE STEP WAY [failing]
crash() {
    local victim=$1 node=$2 name="${*:4}, $2 at $3, $1 killed"
    [[ $name =~ ${CASES-} ]] || return 0
    [ -n "${CASES-}" ] || in_sample 23 || return 0
    : >"$WORK/client"
    eventually pause_group "${@:2}" || return
    case $victim in
    node) restart "$node" ;;
    server) server_kill "$node" && kill -CONT "${pid[$node]}" && server_start "$node" ;;
    sessions) end_sessions "$node" ;;
    gateway) gateway_restart ;;
    esac
    kill -CONT "${pid[$node]}"
    burst_ends
    is "$name: all places agree with the answers" "$(cat "$WORK/client"; members verify 2>&1; warns '.*assent mended')" ''
}

for at in "${databases[@]}"; do
    for case in {before,after}-database:{'RUN statements','ADOPT branches','ADOPT branches failing','COMMIT bare'} \
        {{before,after}-{store:PREPARED,database:COMMIT},after-store:COMMITTED}' '{statements,branches} \
        {before,after}-database:ROLLBACK' '{statements,branches}' failing'; do
        read -ra words <<<"$case"
        for victim in node server sessions gateway; do crash $victim "$at" "${words[@]}"; done
    done
done
for step in before-send:PREPARE {before,after}-store:ACCEPT before-send:DECIDE before-store:FINISHED; do
    for way in statements branches; do
        for victim in node gateway; do crash $victim dc1-c "$step" $way; done
    done
done

members_summary
is 'every member has an outcome' "$(members_count '.status == "unknown"')" 0
is 'no sound member with statements has aborted' "$(members_count '.way == "statements" and .status == "aborted" and (.fails | not)')" 0
gateway_stop
ok 'all settles' settled
ok 'all stop cleanly' stop_all
ok 'the logs of all nodes agree' atomic
finish
