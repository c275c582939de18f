#!/usr/bin/env bash
# The only coordinator: away, and back with the opposite of what was forced; then lost for
# good, while a participant is away. And what the doctor finds on real nodes.
#
#     tests/integration/commit/test_force.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/night.sh"

cluster_make local --coordinators 1
# The transactions stay in doubt only while no map drops a replica that is away.
receipts_unplace
sed -i 's/^  - prefix: ""$/&\n    min-replicas: 3/' local/cluster.yaml
sed -i 's/in-doubt-timeout: .*/in-doubt-timeout: 10m/' local/cluster.yaml
fails 'with no node there nothing is said to be well' 69 'no node answers' assent indoubt
start_all

# ---- the coordinator is there, and waits for a vote
stop dc2-p
start dc2-p ASSENT_CRASH_AT=before-store:PREPARED
connected
assent txn --timeout 60s put dc1/w 1 , put dc2/w 1 >/dev/null 2>&1 &
client=$!
children+=("$client")
reap dc2-p
kill -9 $client
ok 'a transaction is in doubt' eventually in_doubt 1
fails 'it is not forced while the coordinator answers' 1 'refused: a majority' assent force "$id" abort --confirm "$id"
kill9 dc1-c
# This stands for a node that is too old: it answers each preface with version 1 of the wire format.
python3 -c 'import socket, sys
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while True:
    with server.accept()[0] as peer:
        peer.recv(4096)
        peer.send(bytes([3, 1]))' "$(address_of dc2-p | cut -d : -f 2)" &
old_node=$!
children+=("$old_node")
ok 'status names the release that an old node needs' eventually says '^dc2-p .*upgrade .* to release 0\.6\.0' assent status
fails 'nor past a node that cannot be asked' 69 'dc2-p runs and may know.*upgrade' assent force "$id" abort --confirm "$id"
kill $old_node
wait $old_node
start dc2-p
eventually logged dc2-p daemon.listening
fails 'nor to commit where one has not prepared' 1 'refused: dc2-p has not prepared' assent force "$id" commit --confirm "$id"
start dc1-c
connected
fails 'the protocol decides it' 0 "^$id  aborted" step 'assent resolve'
fails 'an id that nobody knows is not resolved' 2 'check the id' assent resolve "${id%-*}-000000000000"
settled

# ---- forced, and contradicted
lose_deciding dc1-c put dc1/m 1 , put dc2/m 1
eventually in_doubt 1
mixed=$id
stop dc2-p
stop dc1-p
start dc1-p ASSENT_CRASH_AT=after-store:FORCED
eventually logged dc1-p daemon.listening
fails 'a participant dies while it is forced' 2 'stopped at dc1-p' assent force "$id" abort --confirm "$id"
reap dc1-p
for node in dc1-c dc2-p; do start $node; done
ok 'the other participant commits' eventually has dc2/m 1
stop dc1-c
start dc1-p
ok 'the mixed outcome is listed without a coordinator' eventually says "^$id  MIXED" step 'assent indoubt --mixed'
start dc1-c
ok 'the participant learns the decision' eventually says 'the coordinators say committed' step 'assent indoubt --mixed'
ok 'the coordinator had committed: it is mixed' eventually says "^$id  MIXED" step 'assent indoubt --mixed'
ok 'no node stops, and all settles' settled
is 'nothing is undone' "$(value_of dc1/m) $(value_of dc2/m)" '- 1'
stop_all
start_all
like 'it is reported after a restart' "$(step 'assent indoubt --mixed'; assent status; assent doctor)" \
    'dc1-p: aborted, forced by app at .*; the coordinators say committed' 'dc2-p: committed' \
    'WARNING: dc1-p has 1 mixed' 'advice   transactions: dc1-p has 1 mixed'

# ---- lost for good. dc3-p is away, in doubt about one that nobody else has open.
stop dc3-p
start dc3-p ASSENT_CRASH_AT=before-store:COMMITTED
connected
eventually commits put shared 1
reap dc3-p
eventually has shared 1 dc1-p
eventually has shared 1 dc2-p
stop dc1-c
step cp
mark_lost dc1-c
assent node init --cluster local/next.yaml dc1-c >/dev/null
stop_all
sed -i 's/in-doubt-timeout: .*/in-doubt-timeout: 200ms/' local/cluster.yaml local/next.yaml
start dc1-p
start dc2-p
daemon_file=local/next.yaml start dc1-c
ok 'no coordinator need be left for a rescue' eventually says 'done: ' assent rescue local/next.yaml --confirm local
ok 'the two that are there commit' eventually commits --cluster local/next.yaml put dc1/n 1 , put dc2/n 1
start dc3-p
eventually logged dc3-p daemon.listening
ok 'the third comes back, and is given the rescue' step 'assent rescue'
step mv
has_asked() {
    assent status -o json | jq -e '.nodes[] | select(.name == "dc3-p") | .counters.inquiries >= 3'
}
ok 'it asks the new coordinator' eventually has_asked
ok 'and stays in doubt' in_doubt 1
fails 'which is explained' 69 'older than the rescue' step 'assent resolve'
ok 'it is forced to what the others have' step 'assent indoubt --limit'
ok 'and has it' eventually has shared 1 dc3-p
is 'what was mixed still is, and nothing else' "$(assent indoubt --mixed -o json | jq -r '.transactions[].txid')" "$mixed"

# ---- the doctor
stop dc2-p
python3 -c 'import struct, sys; sys.stdout.buffer.write(struct.pack("q", -20_000_000))' >clock
ulimit -n 600
start dc2-p ASSENT_TEST_CLOCK="$WORK/clock"
chmod 644 local/dc1-p/node.key
chmod 666 local/cluster.yaml
for finding in 'PROBLEM  clocks: the clock of dc2-p is (19|20)\.. s behind' 'advice   limits: dc2-p may open' \
    'PROBLEM  keys: node.key of dc1-p has mode 0644' 'PROBLEM  keys: anybody can write' 'layout: .*only coordinator'; do
    ok "the doctor finds: $finding" eventually says "$finding" assent doctor
done
assent debug report.json >/dev/null
like 'nodes tell their file system' "$(cat report.json)" "\"file_system $((16#$(stat -f -c %t local)))\""
ok 'every node stops cleanly' stop_all
finish
