# What the integration tests share: checks that count, clusters of real daemons, and the atomicity
# check over what is left on their disks. Sourced by tests/integration/*/test_*.sh as
#
#     . "$(dirname "$0")/../lib.sh"
#
# with the build directory in $1 and the repository root as the current directory. What a test
# starts it starts with start(), or adds to `children`, so that it is stopped however the test ends.
set -u

BUILD=$(cd "${1:?usage: bash $0 BUILD_DIR}" && pwd) || exit 64
ROOT=$(pwd)
ASSENT=$BUILD/assent
# shellcheck disable=SC2034 # The tests use it.
PYTHON=$ROOT/tests/python
# shellcheck source=tests/integration/ports.sh
. "$ROOT/tests/integration/ports.sh"
# The tests poll the status thousands of times and discard the command's errors, which include the reports of a
# sanitizer. A sanitizer run can therefore name a faster build of the command for this purpose.
STATUS_PROGRAM=${STATUS_PROGRAM:-$ASSENT}
# Seconds after which waiting is given up. Not a measure of speed: a slow machine under a sanitizer
# must reach it only when something hangs.
DEADLINE=${DEADLINE:-90}
# The number from which a test chooses its seeds and crash cases.
SAMPLE=${SAMPLE:-$("$ROOT/tests/sample")} || exit 1
export SAMPLE
[[ ${STRIDE:-1} =~ ^[1-9][0-9]*$ ]] || { echo "STRIDE must be a positive number, not '$STRIDE'" && exit 64; }
WORK=$(mktemp -d "${TMPDIR:-/tmp}/assent-test.XXXXXX") || exit 1
# The shell's own remarks, most of them about processes that were killed; cleanup() shows the others.
exec 3>&1 2>"$WORK/shell.err"
export ASSENT_LOG=json
# With DISTANT=1, the client packages treat every database as distant, and with 0 as nearby, however busy the machine is.
# The sample makes two of the four language suites distant.
# With STRIDE=1 all are nearby, because each failed prepare in a distant database takes over a second.
case ${STRIDE-}:${0##*/} in
:test_python.sh | :test_go.sh) export DISTANT=${DISTANT:-$((SAMPLE % 2))} ;;
:test_nodejs.sh | :test_java.sh) export DISTANT=${DISTANT:-$((1 - SAMPLE % 2))} ;;
esac
export ASSENT_TEST_OVERLAP_MS=$((${DISTANT:-0} ? 0 : 3600000))
export XDG_STATE_HOME=$WORK/state
unset ASSENT_CRASH_AT ASSENT_CLUSTER ASSENT_CREDENTIALS ASSENT_DATA "${!OTEL_@}"
children=()
mounts=() # what cleanup() unmounts
declare -A pid=() starts=() role=() has_joined=()
nodes=()
passed=0
failed=0

# ---- checks ----

# Counts a check: report STATUS SENTENCE [DETAIL]
report() {
    if [ "$1" = 0 ]; then
        passed=$((passed + 1))
        echo "ok $((passed + failed)) - $2"
    else
        failed=$((failed + 1))
        echo "not ok $((passed + failed)) - $2"
        [ -z "${3-}" ] || printf '%s\n' "$3" | sed 's/^/    # /'
    fi
    return "$1"
}

# skip SENTENCE: records checks that cannot run here, with the reason. The release tests allow none.
skip() { echo "$1" >>"$WORK/skipped"; }

# in_sample STRIDE: succeeds for every STRIDE-th call, starting at one that SAMPLE chooses. STRIDE=1 selects all cases.
cases_seen=0 cases_chosen=0
in_sample() { (((cases_seen++ + SAMPLE) % ${STRIDE:-$1} == 0 && ++cases_chosen)); }

# ok SENTENCE COMMAND...: the command succeeds.
ok() {
    local sentence=$1 status
    shift
    "$@" >"$WORK/ok.out" 2>&1 # not in a subshell: the command may wait for children
    status=$?
    report $((status != 0)) "$sentence" "$* -> status $status"$'\n'"$(cat "$WORK/ok.out")"
}

# is SENTENCE GOT WANTED. In the form `is SENTENCE "$(COMMANDS)" ''`, the commands must also succeed, including each
# member of a pipeline. Only grep may find nothing.
is() {
    local status=$? differs=1
    if [ -n "$expects_success" ]; then set +o pipefail && unset -f grep; else status=0; fi
    expects_success=
    [ "$2" = "$3" ] && [ $status = 0 ] && differs=0
    report $differs "$1" "got:    $2"$'\n'"wanted: $3"$'\n'"status: $status"
}

# The shell runs those commands before it calls `is`, so only the DEBUG trap can prepare for them.
expect_success() {
    expects_success=1
    set -o pipefail
    # shellcheck disable=SC2317
    grep() { command grep "$@" || [[ $? = 1 && $1 != -q* ]]; }
}
expects_success=
set -o functrace
NO_OUTPUT_CHECK="is *\$(* ['\"]['\"]"
trap '[[ $BASH_COMMAND != $NO_OUTPUT_CHECK ]] || expect_success' DEBUG

# like SENTENCE GOT EXTENDED-REGEX...: the text matches each.
like() {
    local sentence=$1 text=$2 regex
    shift 2
    for regex in "$@"; do
        if ! grep -qE -- "$regex" <<<"$text"; then
            report 1 "$sentence" "got: $text"$'\n'"nothing in it matches: $regex"
            return 1
        fi
    done
    report 0 "$sentence"
}

# fails SENTENCE STATUS REGEX COMMAND...: the command ends with this status and says this.
fails() {
    local sentence=$1 wanted=$2 regex=$3 output status
    shift 3
    output=$("$@" 2>&1)
    status=$?
    if [ $status != "$wanted" ]; then
        report 1 "$sentence" "$* -> status $status, wanted $wanted"$'\n'"$output"
    else
        like "$sentence" "$output" "$regex"
    fi
}

# may_time_out SECONDS COMMAND...: repeats the command until it succeeds, or returns 1 after that time. Use it only where
# the test expects the timeout. The pause grows from 50 ms to 300 ms, which leaves the processor to the other tests.
may_time_out() {
    local end=$((SECONDS + $1)) pause_cs=5
    shift
    until "$@"; do
        [ $SECONDS -lt $end ] || return 1
        sleep "${pause_cs}e-2"
        pause_cs=$((pause_cs < 30 ? pause_cs + 5 : 30))
    done
}

# eventually COMMAND...: repeats the command until it succeeds. After DEADLINE seconds it returns 1 and fails the test,
# even if the caller ignores the status or runs in a subshell. A test that has failed in this way waits less afterwards.
eventually() {
    local wait_seconds=$DEADLINE
    [ ! -e "$WORK/timeouts" ] || wait_seconds=$((DEADLINE / 9 + 1))
    may_time_out "$wait_seconds" "$@" && return
    local frame places='' command=$*
    for ((frame = 1; frame < ${#BASH_SOURCE[@]}; frame++)); do places+=" ${BASH_SOURCE[frame]##*/}:${BASH_LINENO[frame - 1]}"; done
    echo "timed out after $wait_seconds s at$places: ${command//$'\n'/ }" >>"$WORK/timeouts"
    return 1
}

# Counts each wait that has timed out as a failed check. Returns 1 if there was any.
report_timeouts() {
    local line
    [ -e "$WORK/timeouts" ] || return 0
    while IFS= read -r line; do report 1 "$line"; done <"$WORK/timeouts"
    rm "$WORK/timeouts"
    return 1
}

# mount_small SIZE DIRECTORY [OPTIONS]: mounts a file system that the test can fill, or skips the checks that need it.
mount_small() {
    mount -t tmpfs -o "size=$1,${3:-mode=0700}" tmpfs "$2" 2>/dev/null && mounts+=("$(realpath "$2")") && return
    skip 'the checks with a small disk: this user may not mount a file system'
    return 1
}

# has_sink kafka|redis: succeeds if the sink was built, and otherwise skips its checks.
has_sink() { [ -x "$BUILD/assent-$1" ] || ! skip "the checks of assent-$1, which is not built: run make deps-sinks sinks"; }

# report_tap TEXT: counts the passed and the skipped tests in the output of Node.js's test runner.
report_tap() {
    local line
    while read -r line; do
        if [[ $line =~ \ #\ (SKIP|TODO) ]]; then skip "$line"; else report 0 "$line"; fi
    done < <(sed -nE 's/^ok [0-9]+ - //p; s/^ +ok [0-9]+ - (.* # (SKIP|TODO))/\1/p' <<<"$1")
}

# report_node FILE COMMAND...: runs the file's tests with Node.js, and reports each result and each nested failure.
report_node() {
    local file=$1 said status
    shift
    said=$("$@" --test-reporter=tap "$file" 2>&1)
    status=$?
    report_tap "$said"
    report $status "all tests in ${file##*/} pass" "$(sed -n '/^ *not ok/,/^ *\.\.\.$/p' <<<"$said" | grep . || echo "$said")"
}

# A program against the public headers and the library that was built: build_program NAME [SOURCE...], by
# default from the folder of the test
build_program() {
    local name=$1 sanitize='' symbols
    shift
    [ $# -gt 0 ] || set -- "$(dirname "$0")/$name.c"
    symbols=$(nm -D "$BUILD/libassent.so")
    ! grep -q __tsan_ <<<"$symbols" || sanitize="-fsanitize=thread tests/lib/tsan/redirect.c"
    ! grep -q __ubsan_ <<<"$symbols" || sanitize=-fsanitize=undefined
    ! grep -q __asan_ <<<"$symbols" || sanitize='-fsanitize=address,undefined'
    # shellcheck disable=SC2086
    ok "the program $name.c builds" gcc -std=c11 -D_GNU_SOURCE -Wall -Wextra -Werror $sanitize -Iinclude \
        "$@" -L"$BUILD" -lassent -Wl,-rpath,"$BUILD" -luv -lpthread -o "$WORK/$name"
}

# Ends a test: the line that tests/run reads, and the status.
finish() {
    local skipped=()
    report_timeouts
    ((cases_seen == 0 || cases_chosen > 0)) || report 1 "the sample has none of the $cases_seen cases: lower the stride"
    [ ! -e "$WORK/skipped" ] || { mapfile -t skipped <"$WORK/skipped" && printf '\n# SKIP %s' "${skipped[@]}" && echo; }
    echo "$passed passed, $failed failed${skipped[0]:+, ${#skipped[@]} skipped}"
    [ "$failed" = 0 ] && [ $((passed + ${#skipped[@]})) -gt 0 ]
    exit
}

cleanup() {
    local status=$? p node running
    report_timeouts || status=1
    # The number of one that has ended may be that of somebody else's process by now.
    running=" $(jobs -pr | tr '\n' ' ')"
    for p in "${children[@]}"; do [[ $running != *" $p "* ]] || kill "$p"; done
    for p in "${pid[@]}"; do [[ $running != *" $p "* ]] || kill -9 "$p"; done
    wait
    for p in "${mounts[@]}"; do umount "$p"; done
    grep -vE ' Killed | Terminated ' "$WORK/shell.err" | sed 's/^/# /'
    if [ "$failed" != 0 ] && [ -n "${cluster-}" ]; then
        for node in "${!starts[@]}"; do
            log_of "$node" | grep -v '"level":"info"' | tail -n 5 | cut -c 1-300 | sed "s/^/    # $node: /"
        done
    fi
    if [ "$status" != 0 ] && [ -n "${TEST_EVIDENCE-}" ]; then # tests/run names this directory.
        mv "$WORK" "$TEST_EVIDENCE"
    elif [ "$failed" != 0 ]; then
        echo "    # The test's files are in $WORK."
    else
        rm -rf "$WORK"
    fi
    exit $status
}
trap cleanup EXIT
trap 'exit 130' INT TERM

# at_terminal COMMAND [SEEN TYPED]...: where this text is seen that is typed
at_terminal() {
    python3 -c '
import os, pty, signal, sys
signal.signal(signal.SIGINT, signal.SIG_DFL) # whoever runs this in the background has it ignored
shown, keys = b"", [s.encode().decode("unicode_escape").encode() for s in sys.argv[2:]]
def read(fd):
    global shown
    data = os.read(fd, 4096)
    shown += data
    if keys and keys[0] in shown:
        os.write(fd, keys[1])
        del keys[:2]
        shown = b""
    return data
sys.exit(os.waitstatus_to_exitcode(pty.spawn(["bash", "-c", sys.argv[1]], read)))' "$@" </dev/null 2>&1
}

# ---- pages ----

# blocks_of GUIDE HEADING LANGUAGE [N]: the code blocks in this language under a heading of docs/guides/GUIDE.md, or only
# the Nth of them, without the indentation of their list item.
blocks_of() {
    awk -v heading="## $2" -v language="$3" -v only="${4-0}" '
        /^ *```/ { inside = !inside; indent = index($0, "`"); wanted = inside && on && $1 == "```" language; n += wanted; next }
        !inside && /^#/ { on = $0 == heading }
        wanted && (only == 0 || only == n) { print substr($0, indent) }' "$ROOT/docs/guides/$1.md"
}

# commands_of GUIDE HEADING: the shell commands in that section.
commands_of() {
    blocks_of "$1" "$2" sh
}

# Masks what differs between runs: transaction ids and leaders, times, measurements, map numbers, versions, column
# widths, and progress lines that a terminal overwrites.
masked() {
    sed -E 's/\r//g; s/.*\x1b\[K//
        s/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/TXID/g; s/20[0-9-]{6,8}T[0-9:.]+Z/TIME/g
        s/\b[0-9.]+ (us|ms|s|min)\b/DURATION/g; s/\b[0-9.]+ (MiB|rows|keys|were|retries)\b/N \1/g; s/\bmap [0-9]+/map N/g
        s/by [a-z0-9]+-c\b/by COORDINATOR/; s|\[y/N\].*|[y/N]|; s/[[:space:]]+/ /g; s/ $//
        s/ [0-9]+\.[0-9]+\.[0-9]+(\+dev[.a-z0-9]+)?$/ VERSION/'
}

# as_shown GUIDE HEADING N OUTPUT: a check that the output has the lines of the section's Nth text block, in that order.
as_shown() {
    local shown
    shown=$(blocks_of "$1" "$2" text "$3" | masked)
    [ -n "$shown" ] && awk 'NR == FNR { line[n++] = $0; next } seen < n && $0 == line[seen + 0] { seen++ } END { exit seen < n }' \
        <(echo "$shown") <(masked <<<"$4")
    report $? "$1.md, \"$2\": output $3 is as shown" "got:"$'\n'"$4"$'\n'"shown:"$'\n'"$shown"
}

# browse PAGE [chromium's options]: what chromium prints; its console in $WORK/console.
browse() {
    local page=$1
    shift
    # root may not use its sandbox; no name resolves, so that a page that fetches something complains
    timeout "$DEADLINE" chromium --headless --no-sandbox --disable-gpu --hide-scrollbars --no-first-run \
        --user-data-dir="$WORK/profile" --host-resolver-rules='MAP * ~NOTFOUND' --virtual-time-budget=5000 \
        --enable-logging=stderr "$@" "file://$page" 2>"$WORK/chromium.err"
    local status=$?
    grep -a 'CONSOLE' "$WORK/chromium.err" >"$WORK/console"
    return $status
}

# framed PAGE WIDTH,HEIGHT [chromium's options]: as browse, in a frame of that size; a window is never narrower than 500.
# What the page says of itself is in data-said.
framed() {
    local page=$1 size=$2
    shift 2
    echo "<body style='margin:0'><script>onmessage = e => { document.body.dataset.said = e.data; }</script>
        <iframe src='file://$page' style='border:0; width:${size%,*}px; height:${size#*,}px'></iframe>" >"$WORK/frame.html"
    browse "$WORK/frame.html" --window-size="$size" "$@"
}

# ---- clusters ----

# cluster_make NAME [assent init's options]: a new cluster in $cluster; its nodes in nodes, role.
# It is the cluster that users get, except that doubt ends sooner, because the tests wait for it.
cluster_make() {
    local name=$1
    shift
    cluster=$WORK/$name
    base_port=$(free_ports 32)
    "$ASSENT" init "$cluster" --base-port "$base_port" "$@" >"$WORK/init.out" 2>&1 || {
        echo "Bail out! assent init: $(cat "$WORK/init.out")"
        failed=$((failed + 1))
        finish
    }
    sed -i 's/in-doubt-timeout: .*/in-doubt-timeout: 200ms/' "$cluster/cluster.yaml"
    cluster_nodes
}

# Removes the receipts' majority prefix from the file of a cluster that has not started yet.
receipts_unplace() { sed -i '/^  - prefix: ._txn\/.$/,/writes: majority/d' "$cluster/cluster.yaml"; }

# The nodes of the cluster file in $cluster, which commands use from then on.
cluster_nodes() {
    export ASSENT_CLUSTER=$cluster/cluster.yaml
    nodes=()
    while read -r node what; do
        nodes+=("$node")
        role[$node]=$what
    done < <(sed -nE 's/^    name: "(.*)"/\1/p; s/^    role: (.*)/\1/p' "$cluster/cluster.yaml" | paste - -)
}

# Every node is reached from the others of dc1 to dc3 over a link of its own, with a round trip of 100 ms, or of
# twice $one_way. More than eight nodes need two ports each from $far_port on.
cluster_far() {
    local port addresses links dc address routes other
    port=${far_port:-$((base_port + 16))}
    addresses=$(awk '$1 == "datacenter:" { dc = $2 } $1 == "address:" { print dc, $2 }' "$cluster/cluster.yaml" | tr -d '"')
    links=()
    while read -r dc address; do
        routes='    elsewhere:'
        for other in dc1 dc2 dc3; do
            [ $other != "$dc" ] || continue
            routes+="\\n      - {from: $other, address: \"127.0.0.1:$port\"}"
            links+=(--listen $port --to "$address" --delay "${one_way:-50ms}")
            port=$((port + 1))
        done
        sed -i "s/^    address: \"$address\"\$/&\\n$routes/" "$cluster/cluster.yaml"
    done <<<"$addresses"
    [ -p "$WORK/hold" ] || mkfifo "$WORK/hold"
    "$BUILD/assent-chaos" links "${links[@]}" <"$WORK/hold" >"$WORK/links.out" 2>&1 &
    children+=("$!")
    exec 9>"$WORK/hold"
}

# cut_links FROM TO: cuts the links of cluster_far from one datacenter to the nodes of another.
cut_links() {
    awk -v from="$1," -v to="$2" '$1 == "datacenter:" { dc = $2; gsub(/"/, "", dc) }
        $2 == "{from:" && ++n && $3 == from && dc == to { print "cut", n }' "$cluster/cluster.yaml" >&9
}

# The address of a node, HOST:PORT.
address_of() {
    awk -v want="\"$1\"" '$1 == "name:" { name = $2 } $1 == "address:" && name == want {
        gsub(/"/, "", $2); print $2 }' "$cluster/cluster.yaml"
}

# daemon NODE [OPTIONS...]: runs it here, to its end. daemon_file is the cluster file that it gets, unless it has
# joined and so has its own.
daemon() {
    local node=$1 file=(--cluster "${daemon_file:-$cluster/cluster.yaml}")
    shift
    [ -z "${has_joined[$node]-}" ] || file=()
    exec "$BUILD/assent-${role[$node]}" "${file[@]}" --node "$node" --data "$cluster/$node" "$@"
}

# start NODE [VARIABLE=VALUE...]
start() {
    local node=$1
    shift
    starts[$node]=$((${starts[$node]-0} + 1))
    {
        [ $# = 0 ] || export "$@"
        daemon "$node"
    } </dev/null >"$cluster/$node.${starts[$node]}.log" 2>&1 &
    pid[$node]=$!
}

# Until every participant has asked for a lease no replica is dropped.
all_leased() {
    ! status_lines | grep -q '"unleased\.'
}

# A new cluster pauses the receipts' prefix briefly while it converts it to a majority prefix.
receipts_converted() {
    ! grep -qs "^  - prefix: '_txn/'$" "$cluster/cluster.yaml" ||
        [[ $("$STATUS_PROGRAM" map --client app 2>/dev/null | grep "^'_txn/'") = *' standby'* ]]
}

start_all() {
    local node
    for node in "${nodes[@]}"; do start "$node"; done
    connected && eventually all_leased && eventually receipts_converted
}

coordinators() {
    printf '%s\n' "${role[@]}" | grep -c coordinator
}

# The log of a node's last start.
log_of() {
    cat "$cluster/$1.${starts[$1]}.log"
}

logged() {
    grep -sqE -- "$2" "$cluster/$1.${starts[$1]}.log"
}

alive() {
    [ -n "${pid[$1]-}" ] && kill -0 "${pid[$1]}" 2>/dev/null
}

dead() {
    ! alive "$1"
}

# Takes a node that ends, or has ended, off the list; its status. One that does not end is killed.
reap() {
    local status
    [ -n "${pid[$1]-}" ] || return 127
    eventually dead "$1" || kill -9 "${pid[$1]}" 2>/dev/null
    wait "${pid[$1]}" 2>/dev/null
    status=$?
    unset "pid[$1]"
    return $status
}

kill9() {
    [ -n "${pid[$1]-}" ] || return 0
    kill -9 "${pid[$1]}" 2>/dev/null
    reap "$1"
    return 0
}

# Stops a node as a supervisor does. Its exit status.
stop() {
    kill "${pid[$1]}" 2>/dev/null
    eventually dead "$1" || { echo "# $1 does not stop"; kill -9 "${pid[$1]}"; }
    reap "$1"
}

stop_all() {
    local node good=0
    for node in "${!pid[@]}"; do kill "${pid[$node]}" 2>/dev/null; done
    for node in "${!pid[@]}"; do
        eventually dead "$node" || { echo "# $node does not stop"; kill9 "$node"; good=1; continue; }
        reap "$node" || { echo "# $node ended with status $?"; good=1; }
    done
    return $good
}

# One line per node of the cluster file, as JSON.
status_lines() {
    "$STATUS_PROGRAM" status --client app -o json 2>/dev/null | sed 's/{"name":/\n&/g' | grep '"name"'
}

# status_field LINE NAME: the number, or nothing.
status_field() {
    [[ $1 =~ \"$2\":([0-9]+) ]] && echo "${BASH_REMATCH[1]}"
}

# Whether every node that runs has a connection to every other that it should have.
all_connected() {
    local line node coordinators=0 participants=0 seen=0 want have
    for node in "${!pid[@]}"; do
        if [ "${role[$node]}" = coordinator ]; then
            coordinators=$((coordinators + 1))
        else
            participants=$((participants + 1))
        fi
    done
    while read -r line; do
        [[ $line =~ \"name\":\"([^\"]*)\" ]] || continue
        node=${BASH_REMATCH[1]}
        [ -n "${pid[$node]-}" ] || continue
        have=$(status_field "$line" connections) || return 1
        want=$coordinators # for a coordinator without itself, but with the one who asks
        [ "${role[$node]}" = coordinator ] && want=$((want - 1 + participants))
        [ "$have" -gt "$want" ] || return 1
        seen=$((seen + 1))
    done < <(status_lines)
    [ $seen = ${#pid[@]} ]
}

connected() {
    eventually all_connected
}

# Whether nothing is under way on the nodes that run, nobody is in doubt, and no coordinator keeps a
# record that nobody needs any more: one that was down when the others forgot it has heard of it. With
# some coordinators down a record may have to stay until all can be asked: all_settled but_records.
all_settled() {
    local line seen=0 open='in_doubt|locking|preparing|deciding|leading|recovering'
    [ "${1-}" = but_records ] || open+='|undecided|unsettled'
    while read -r line; do
        [[ $line =~ \"reachable\":true ]] || continue
        seen=$((seen + 1))
        [[ $line =~ \"($open)\":[1-9] ]] && return 1
    done < <(status_lines)
    [ $seen = ${#pid[@]} ]
}

settled() {
    eventually all_settled "$@"
}

# ---- transactions ----

# txn ARGUMENTS...: `assent txn`, in `answer` (committed, aborted, unknown; none if it was not even
# sent), `reason`, `txid`, `said`.
txn() {
    said=$("$ASSENT" txn --client app -o json "$@" 2>&1)
    txn_read "$said"
}

txn_read() {
    answer=none reason= txid=
    [[ $1 =~ \"status\":\"([a-z]+)\" ]] && answer=${BASH_REMATCH[1]}
    [[ $1 =~ \"reason\":\"([A-Z_]+)\" ]] && reason=${BASH_REMATCH[1]}
    [[ $1 =~ \"txid\":\"([0-9a-f-]+)\" ]] && txid=${BASH_REMATCH[1]}
    return 0
}

# The outcome of a transaction, in one word.
outcome_of() {
    local said
    said=$("$ASSENT" outcome --client app -o json "$1" 2>&1)
    [[ $said =~ \"status\":\"([a-z]+)\" ]] && echo "${BASH_REMATCH[1]}" || echo "nothing: $said"
}

# The value of a key, strongly read; "-" if there is none. value_of KEY [NODE]
value_of() {
    local said
    said=$("$ASSENT" get --client app ${2:+--at "$2"} "$1" 2>&1)
    case $? in
    0) echo "$said" ;;
    1) echo - ;;
    *) echo "unreadable: $said" ;;
    esac
}

# ---- what is left on the disks ----

# outcomes_in DIR: "txid outcome" of a stopped node, txids without dashes.
outcomes_in() {
    sqlite3 -readonly -separator ' ' "$1/node.db" \
        "SELECT replace(txid, '-', ''), outcome FROM outcomes_all WHERE outcome <> 'forgotten'"
}

# atomic [FILE]: over all nodes, stopped: no transaction has two outcomes, nobody is in doubt, no
# coordinator has a record that is not finished. FILE has lines "txid answer" of what clients were
# told, which must agree too.
atomic() {
    local node view bad=0 double open
    : >"$WORK/outcomes"
    for node in "${nodes[@]}"; do
        outcomes_in "$cluster/$node" >>"$WORK/outcomes" || bad=1
        view=in_doubt
        [ "${role[$node]}" = coordinator ] && view=undecided
        open=$(sqlite3 -readonly "$cluster/$node/node.db" "SELECT txid FROM $view") || bad=1
        [ -z "$open" ] || { echo "open at $node:" $open; bad=1; }
    done
    [ -z "${1-}" ] || awk '$2 == "committed" || $2 == "aborted" { gsub(/-/, "", $1); print $1, $2 }' "$1" >>"$WORK/outcomes"
    double=$(sort -u "$WORK/outcomes" | cut -d' ' -f1 | uniq -d)
    [ -z "$double" ] || { echo "two outcomes:" $double; bad=1; }
    [ -s "$WORK/outcomes" ] || { echo 'no outcome found anywhere'; bad=1; }
    return $bad
}
