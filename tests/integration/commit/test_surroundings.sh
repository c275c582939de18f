#!/usr/bin/env bash
# What surrounds a node does not stop it: a log that nobody reads, signals, a terminal that closes,
# standard descriptors that are closed, a disk that does not answer, few file descriptors, a host name
# that leads to a loopback address.
#
#     tests/integration/commit/test_surroundings.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"

serves() { # NODE: a key that lives there can be written and read
    "$ASSENT" put --client app --timeout 5s "${1%%-*}/x" "$RANDOM" >/dev/null && [[ $(value_of "${1%%-*}/x") =~ ^[0-9]+$ ]]
}
gone() {
    ! kill -0 "$1" 2>/dev/null
}

cluster_make around --datacenters 1 --coordinators 1
start dc1-c

# ---- a log that nobody reads ----

mkfifo "$WORK/log"
sleep 1000 <>"$WORK/log" & # holds it open, and never reads
children+=($!)
reader=$!
dd if=/dev/zero of="$WORK/log" oflag=nonblock bs=4096 count=1000 2>/dev/null # not a byte more fits
(daemon dc1-p --log-level debug) </dev/null >/dev/null 2>"$WORK/log" &
pid[dc1-p]=$!
ok 'a node serves whose log nobody reads' eventually serves dc1-p
stop dc1-p
is 'and it stops when it is told to' $? 0
(daemon dc1-p) </dev/null >/dev/null 2>"$WORK/log" &
pid[dc1-p]=$!
ok 'it starts, too' eventually serves dc1-p
cat "$WORK/log" >"$WORK/read" &
children+=($!)
ok 'its lines appear as soon as somebody reads them' eventually grep -aq daemon.listening "$WORK/read"
stop dc1-p
kill $reader
ok 'the last one, too' eventually grep -aq daemon.stopped "$WORK/read"

# ---- signals ----

start dc1-p
ok 'a node starts' eventually logged dc1-p daemon.listening
for signal in HUP USR1 USR2 PIPE XFSZ TTOU; do kill -$signal "${pid[dc1-p]}"; done
ok 'SIGHUP has the cluster file read' eventually logged dc1-p daemon.reloaded
for number in 10 12; do
    ok "signal $number is logged" eventually logged dc1-p "daemon.signal_ignored.*\"signal\":$number\b"
done
ok 'and the node goes on' serves dc1-p
stop dc1-p
is 'until SIGTERM' $? 0

if command -v script >/dev/null; then
    # `script` runs its command on a terminal of its own, which closes with it
    node_log=$WORK/terminal.log
    command_line="exec '$BUILD/assent-participant' --cluster '$ASSENT_CLUSTER' --node dc1-p --data '$cluster/dc1-p' 2>'$node_log'"
    script -qc "echo \$\$ >'$WORK/pid'; $command_line" /dev/null </dev/null >/dev/null 2>&1 &
    terminal=$!
    children+=($terminal)
    ok 'a node starts on a terminal' eventually grep -sq daemon.listening "$node_log"
    kill -9 $terminal
    ok 'when the terminal closes it ends' eventually gone "$(cat "$WORK/pid")"
    ok 'as on SIGTERM' grep -q daemon.stopped "$node_log"
else
    skip 'the checks on a terminal: the program script is not installed'
fi

# ---- closed descriptors ----

for closed in '2>&-' '<&- >&- 2>&-'; do
    eval "{ daemon dc1-p; } </dev/null >/dev/null $closed &"
    pid[dc1-p]=$!
    ok "a node serves that was started with $closed" eventually serves dc1-p
    is 'and has no file of its own where log lines go' "$(readlink "/proc/${pid[dc1-p]}/fd/2")" /dev/null
    stop dc1-p
    is 'and stops cleanly' $? 0
done
start dc1-p
ok 'its files are what they were' eventually serves dc1-p
stop dc1-p

# ---- a disk that does not answer ----

ok 'a disk that can stall' gcc -std=c11 -D_GNU_SOURCE -Wall -Wextra -Werror -shared -fPIC \
    tests/integration/stalled_disk.c -ldl -o "$WORK/stalled_disk.so"
start dc1-p LD_PRELOAD="$WORK/stalled_disk.so" STALLED="$WORK/stalled" \
    ASAN_OPTIONS="verify_asan_link_order=0:${ASAN_OPTIONS-}"
ok 'a node starts on it' eventually serves dc1-p
touch "$WORK/stalled"
"$ASSENT" put --client app --timeout 500ms dc1/x 1 >/dev/null 2>&1
kill "${pid[dc1-p]}"
ok 'it is told to stop while it waits for the disk' eventually logged dc1-p daemon.stopping
sleep 0.3 # a node that closes its loop too early has done so by now
ok 'and still waits' alive dc1-p
rm "$WORK/stalled"
ok 'then the disk answers' eventually dead dc1-p
reap dc1-p
is 'and it stops cleanly' $? 0
stop dc1-c

# ---- few descriptors ----

cluster_make few --coordinators 3
few() { # LIMIT NODE
    ulimit -n "$1"
    daemon "$2"
}
(few 30 dc1-p) </dev/null >"$WORK/few.out" 2>&1 &
pid[dc1-p]=$!
ok 'with too few file descriptors a node ends' eventually dead dc1-p
reap dc1-p
is 'with the status of a start that may be tried again' $? 69
like 'and says what to do' "$(cat "$WORK/few.out")" 'raise the limit'
for node in "${nodes[@]}"; do
    starts[$node]=1
    (few 64 "$node") </dev/null >"$cluster/$node.1.log" 2>&1 &
    pid[$node]=$!
done
ok 'nodes connect that may open 64 files' connected
ok 'each knows how many clients that leaves room for' logged dc1-p '"clients_max":1[0-9]\b'
build_program crowd
"$WORK/crowd" 60 >"$WORK/crowd.out" &
crowd=$!
children+=($crowd)
ok 'more clients come than there is room for' eventually grep -q served "$WORK/crowd.out"
like 'as many as there is room for are served' "$(cat "$WORK/crowd.out")" '^1[0-9] served'
ok 'the others are refused, which is logged' logged dc1-p 'peer.over_bound.*limit of open files'
stop dc2-c
starts[dc2-c]=2
(few 64 dc2-c) </dev/null >"$cluster/dc2-c.2.log" 2>&1 &
pid[dc2-c]=$!
all_up() { [ "$(grep -c '"event":"peer.up".*"role":"[cp]' "$cluster/dc2-c.2.log")" -ge 5 ]; }
ok 'a node that starts again finds all others nevertheless' eventually all_up
kill $crowd
ok 'when the clients have gone there is room again' eventually serves dc1-p
ok 'all nodes stop cleanly' stop_all
(ulimit -Sn 64; daemon dc1-p) </dev/null >"$cluster/dc1-p.2.log" 2>&1 &
pid[dc1-p]=$!
starts[dc1-p]=2
ok 'a soft limit is raised' eventually logged dc1-p '"clients_max":2048\b'
stop dc1-p

# ---- a host name that leads nowhere else ----

# listens HOSTS-LINE...: the start of a participant with this /etc/hosts, up to its being ready. It dials
# nobody, and is on a network of its own, where this machine is 198.51.100.1, too.
listens() {
    printf '%s\n' "$@" >"$WORK/hosts"
    starts[dc1-p]=$((starts[dc1-p] + 1))
    HOSTS=$WORK/hosts unshare -mn --propagation private bash -c 'mount --bind "$HOSTS" /etc/hosts &&
        ip link set lo up && ip addr add 198.51.100.1/32 dev lo && exec "$@"' - \
        "$BUILD/assent-participant" --cluster "$WORK/names.yaml" --node dc1-p --data "$cluster/dc1-p" \
        </dev/null >"$cluster/dc1-p.${starts[dc1-p]}.log" 2>&1 &
    pid[dc1-p]=$!
    eventually logged dc1-p daemon.listening
    stop dc1-p
}
if unshare -mn ip link set lo up 2>/dev/null; then
    sed -E "s/address: \"127.0.0.1:($(address_of dc1-p | cut -d: -f2))\"/address: \"here:\\1\"/; s/address: \"127.0.0.1:/address: \"there:/" \
        "$ASSENT_CLUSTER" >"$WORK/names.yaml"
    ok 'a node starts under a name that is 127.0.1.1' listens '127.0.1.1 here' '192.0.2.1 there'
    ok 'and says that others cannot reach it there' logged dc1-p '"warn".*daemon.cut_off.*127.0.1.1'
    ok 'a whole cluster on one machine starts' listens '127.0.1.1 here' '127.0.0.2 there'
    is 'without a warning' "$(log_of dc1-p | grep -c cut_off)" 0
    ok 'a name with an address for others, too, is enough' listens '127.0.1.1 here' '198.51.100.1 here' '192.0.2.1 there'
    is 'to listen there' "$(log_of dc1-p | grep -c cut_off)" 0
else
    skip 'the checks of host names: this user may not create a network namespace'
fi
finish
