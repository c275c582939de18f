# shellcheck shell=bash
# What the tests of the operations guides share: machines as network namespaces, a bank load, and an operator who types a
# guide. Source it first, in place of lib.sh. The test's own namespace is the admin's machine.
if [ -z "${ASSENT_TEST_NAMESPACE-}" ]; then
    as_root=()
    [ "$(id -u)" = 0 ] || as_root=(--map-root-user)
    ASSENT_TEST_NAMESPACE=1 exec unshare "${as_root[@]}" --net bash "$0" "$@"
fi
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../lib.sh"

ip link set lo up && ip link add switch type bridge && ip address add 10.0.0.1/8 dev switch && ip link set switch up
report $? 'the network is made' || finish
build_program bank tests/integration/operations/bank.c
PATH=$BUILD:$PATH
cd "$WORK" || exit 1

declare -A holder=() joiner=() join_line=()
cables=0

# ---- machines ----

has_own_network() { [ "$(readlink "/proc/$1/ns/net")" != "$(readlink /proc/self/ns/net)" ]; }

# machine HOST: creates the machine with this IP address, unless it exists. Its disk is the directory HOST.
machine() {
    [ -z "${holder[$1]-}" ] || return 0
    unshare --net sleep infinity 3>&- &
    holder[$1]=$!
    children+=($!)
    cables=$((cables + 1))
    mkdir -p "$WORK/$1"
    eventually has_own_network "${holder[$1]}" &&
        ip link add "link$cables" type veth peer name eth0 netns "${holder[$1]}" &&
        ip link set "link$cables" master switch up &&
        on "$1" sh -c "ip link set lo up && ip address add $1/8 dev eth0 && ip link set eth0 up" &&
        ip neighbour flush all
}

# become HOST COMMAND...: replaces this shell with the command on that machine, which has no credentials.
become() {
    cd "$WORK/$1" || exit 1
    exec env -u ASSENT_CREDENTIALS nsenter --net="/proc/${holder[$1]}/ns/net" "${@:2}"
}

# on HOST COMMAND...
on() { (become "$@"); }

# join_at ADDRESS LINE: types the line on the machine of ADDRESS (HOST:PORT), and leaves it running. Its output is in
# ADDRESS.log. If join_steps is set, the command is first killed at each of those steps.
join_at() {
    local host=${1%:*}
    machine "$host"
    join_line[$1]=$2
    visit "$host" "$2" >>"$WORK/$1.log" 2>&1 </dev/null 3>&- &
    joiner[$1]=$!
    children+=($!)
}

visit() {
    local step
    for step in ${join_steps-}; do
        ASSENT_CRASH_AT=task:$step on "$1" timeout --foreground "$DEADLINE" bash -c "exec $2"
        if [ $? = 137 ]; then echo "killed at $step"; else echo "not killed at $step"; fi
    done
    become "$1" bash -c "exec $2"
}

# halt ADDRESS [SIGNAL]: stops the nodes that joined there. With KILL, they get no chance to finish anything.
halt() {
    local p=${joiner[$1]} nodes_there
    nodes_there=$(pgrep -P "$p")
    # shellcheck disable=SC2086
    if [ "${2-}" = KILL ]; then kill -KILL "$p" $nodes_there; else kill "$p"; fi
    wait "$p"
    for p in $nodes_there; do eventually is_gone "$p"; done
    unset "joiner[$1]"
}
is_gone() { [ ! -e "/proc/$1/fd/0" ]; }

# destroy HOST: the machine loses its power and its disk.
destroy() {
    local address
    for address in "${!joiner[@]}"; do [ "${address%:*}" != "$1" ] || halt "$address" KILL; done
    rm -rf "${WORK:?}/$1"/*
}

# ---- the operator ----

# Types the guide's line for each `assent join` that the admin's command has printed, once for each token.
join_as_told() {
    local address token line
    while read -r address token; do
        [[ ${join_line[$address]-} != *"$token"* ]] || continue
        line=$(grep -m 1 "^assent join $address TOKEN" <<<"$join_lines") ||
            { echo "the guide does not show: assent join $address TOKEN" && return 1; }
        join_at "$address" "${line/TOKEN/$token}"
    done < <(sed -nE 's/^  assent join ([0-9.:]+) (join\.[-_0-9A-Za-z]{38})\r?$/\1 \2/p' "$WORK/typed")
}

# type_line LINE: runs it at a terminal, answers yes, and visits the machines that it names. Returns its status.
type_line() {
    local typist
    : >"$WORK/typed"
    at_terminal "exec timeout --foreground $((2 * DEADLINE)) $1" '[y/N]' 'y\n' >"$WORK/typed" 3>&- &
    typist=$!
    while kill -0 $typist 2>/dev/null; do
        join_as_told || pkill -P $typist
        sleep 0.05
    done
    join_as_told
    awk 1 "$WORK/typed" >>"$WORK/said" # This also ends the progress line of a killed command.
    wait $typist
}

is_task() { [[ $1 =~ ^assent\ (cluster|datacenter|node|prefix|client)\  && $1 != 'assent client refresh'* ]]; }

# follow GUIDE HEADING [STEP...]: types the section's commands word for word; their output is in the file `said`. Each task
# command must first die at each STEP in turn (task_step), and must change nothing when it is repeated at the end.
follow() {
    local line step lines join_lines
    lines=$(commands_of "$1" "$2" | sed 's/  *# .*//')
    join_lines=$(grep '^assent join ' <<<"$lines")
    : >"$WORK/said"
    [ -n "$lines" ] || { echo "$1.md has no commands under \"$2\"" && return 1; }
    while read -r line <&4; do
        case $line in
        'assent join '*) continue ;;
        'assent-gateway '*) join_at "$(commands_of "$1" "$2" | grep -F "$line" | sed 's/.*# on //'):7080" "$line" && continue ;;
        export\ * | cd\ *) eval "$line" && continue ;;
        esac
        ! is_task "$line" || for step in "${@:3}"; do
            ASSENT_CRASH_AT=task:$step type_line "$line"
            [[ $? =~ ^(137|247)$ ]] || { echo "$line: was not killed at $step:" && cat "$WORK/said" && return 1; }
        done
        # On a busy machine, the doctor reports a slow disk or link for a moment.
        type_line "$line" || { [ "$line" = 'assent doctor' ] && eventually type_line "$line"; } ||
            { echo "$line:" && cat "$WORK/said" && return 1; }
        is_task "$line" || continue
        if ! timeout "$DEADLINE" bash -c "exec $line" </dev/null >"$WORK/repeated" 2>&1 ||
            ! grep -q '^nothing to change' "$WORK/repeated"; then
            echo "$line, repeated:" && cat "$WORK/repeated" && return 1
        fi
    done 4<<<"$lines"
}

# run_task LINE: a command that no guide shows, with an `assent join` on each machine that it names.
run_task() {
    local join_lines
    join_lines=$(for port in 7100 7101 7102 7103; do printf "assent join 10.%s:$port TOKEN\n" {1..9}.0.{5..7}; done)
    : >"$WORK/said"
    type_line "$1" || { cat "$WORK/said" && return 1; }
}

# Creates the cluster of docs/guides/deploy.md: ams, fra and lhr at 10.1.0.5, 10.2.0.5 and 10.3.0.5.
# The command is first killed at the steps in town_steps.
town() {
    # shellcheck disable=SC2086 # one word for each step
    ok 'the cluster is created' follow deploy 'Deploy on three machines' ${town_steps-} || finish
}

shows() { "${@:2}" 2>&1 | grep -E -- "$1" >/dev/null; } # REGEX COMMAND...

# ---- the bank ----

transfers() { assent get bank-transfers --timeout 2s 2>/dev/null || echo 0; }
exceeds() { [ "$(transfers)" -gt "$1" ]; }
# Waits until another transfer has committed.
bank_runs() { eventually exceeds $(($(transfers) + 2)); }

# bank_start PREFIX...
bank_start() {
    "$WORK/bank" "$@" >"$WORK/bank.out" 2>&1 3>&- &
    bank=$!
    children+=($!)
    ok 'the bank opens' bank_runs
}

bank_stop() {
    ok 'the bank still commits' bank_runs
    kill "$bank"
    wait "$bank"
    report $? 'its total was always right, and no transfer was lost' "$(cat "$WORK/bank.out")"
}
