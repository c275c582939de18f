#!/usr/bin/env bash
# Nodes return to disk snapshots. They never serve the older data unless an operator accepts the loss.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. tests/integration/snapshots.sh

reads() { [ "$("$ASSENT" get --timeout 1s "${@:2}")" = "$1" ]; }
write() { eventually "$ASSENT" txn "$@" >/dev/null; }
in_sync() { "$ASSENT" map >"$WORK/map" && ! grep -qE ' (out|copying|joining|leaving)' "$WORK/map"; }
# The marks file has the time at which the log was complete: see docs/internals/disk-format.md.
log_is_dated() { od -An -tu8 -j $((128 * 32 + 16)) -N 8 "$cluster/$1/node.db.marks" | grep -q '[1-9]'; }
# A restored participant learns this map from the answers to its report.
has_reported() {
    "$ASSENT" status -o json | jq -e --arg node "$1" '.nodes[] | select(.name == $node).counters.rolled_back_map > 0' >/dev/null
}

cluster_make modes
cat >"$WORK/prefixes" <<'END'
  - {prefix: "q/", participants: [dc3-p, dc1-p, dc2-p], writes: majority}
  - {prefix: "m/", participants: [dc1-p, dc2-p, dc3-p], merge: last-write}
  - {prefix: "dc3/x/", participants: [dc1-p, dc3-p]}
  - {prefix: "f/", participants: [dc1-p], followers: [dc3-p]}
END
sed -i "/^placement:/r $WORK/prefixes" "$cluster/cluster.yaml"
start_all
eventually says "^'q/'.*primary" map
write put k 1 , put q/k 1 , put f/k 1 , put dc3/k 1 , put gone 1
eventually log_is_dated dc3-p
snapshot dc3-p
write put k 2 , put q/k 2 , put f/k 2 , put dc3/k 2 , del gone
write --dc dc3 put m/k 2
txn put dc3/alone 1
eventually reads 2 m/k --at dc1-p --level eventual

# The peers' memory survives their restart, and the node's own restarts do not hide the rollback.
stop_all
put_back dc3-p
for _ in 1 2; do
    kill9 dc3-p
    start dc3-p
    ok 'without coordinators, the node says why it waits' eventually says 'dc3-p serves only eventual reads' status
done
ok 'it refuses strong reads meanwhile' eventually says 'has not reached a majority' get --timeout 1s dc3/k
for node in dc{1,2,3}-c dc{1,2}-p; do start "$node"; done
ok 'it notices the rollback when they return' eventually logged dc3-p daemon.rolled_back
for key in k q/k f/k m/k; do
    ok "it copies $key again" eventually reads 2 $key --at dc3-p --level eventual
done
ok 'its replicas are in sync again' eventually in_sync
is 'the deleted key stays deleted' "$(value_of gone dc3-p)" -
write --dc dc3 put m/k 3
ok 'the other masters take its new writes' eventually reads 3 m/k --at dc2-p --level eventual
kill9 dc3-p
start dc3-p
ok 'even after a restart, it refuses the prefix that it alone holds' eventually says 'restored to an earlier state' get --timeout 1s dc3/k
is 'a lost commit is not reported as aborted' "$(outcome_of "$txid")" expired
ok 'doctor says what is missing' eventually says "dc3-p was restored.*missing records from 20" doctor
eventually "$ASSENT" prefix set dc3/x/ --participants dc3-p --yes >/dev/null
fails 'a merge with a fresh copy cannot hide the loss' 78 'restored disk of dc3-p' "$ASSENT" prefix remove dc3/x/ --yes
fails 'the command needs a confirmation' 64 'confirm dc3-p' "$ASSENT" accept-loss dc3-p
fails 'it needs a node' 64 'no node' "$ASSENT" accept-loss dc9-p
ok 'it leaves an intact node alone' says '^nothing to accept' accept-loss dc1-p
accept_loss dc3-p
ok 'the node serves the older value now' eventually reads 1 dc3/k
ok 'the history records the loss' says "some commits since.*'dc3/'" map --history
ok 'the replicas agree' eventually "$ASSENT" verify

# The follower has more than the participant whose loss is accepted.
write put f/kept 1
snapshot dc1-p
write put f/k 3
eventually reads 3 f/k --at dc3-p --level eventual
roll_back dc1-p
connected
eventually has_reported dc1-p
ok 'status suggests a failover' eventually says "refuses.*'f/'.*assent failover" status
is 'it does not call the node silent' "$(grep -cE 'silent|is cut' "$WORK/said")" 0
accept_loss dc1-p
ok 'the follower returns to the accepted state' eventually reads 2 f/k --at dc3-p --level eventual
ok 'it lists the lost write' eventually says 'f/k = 3' failover leftovers
is '... and no write that survived' "$(grep -cE 'f/k = [12]|f/kept' "$WORK/said")" 0

# The snapshot is older than the replica, and a dropped replica has more.
write put dc1/old 1
snapshot dc2-p
eventually "$ASSENT" prefix set dc1/ --participants dc1-p,dc2-p --yes >/dev/null
kill9 dc1-p
write put dc1/new 1
roll_back dc2-p
start dc1-p
connected
ok 'status warns that older commits may be missing' eventually says "refuses.*'dc1/'.*even all keys" status
accept_loss dc2-p
ok 'the dropped replica supplies the keys' eventually reads 1 dc1/old --at dc2-p
stop_all

cluster_make coordinators
start_all
snapshot dc{1,2}-c
write put k 1
kill9 dc2-c
start dc2-c
connected
roll_back dc2-c
ok 'one coordinator returns automatically' eventually has_recovered dc2-c
kill9 dc3-c
ok 'it counts toward a quorum again' write put k 2
kill9 dc1-p
start dc1-p
ok 'a participant restarts while a coordinator is down' write put dc1/k 1
is 'that raises no alarm' "$(log_of dc1-p | grep -c daemon.rolled_back)" 0
start dc3-c
ok 'the cluster file changes' eventually "$ASSENT" prefix set n/ --participants dc1-p --yes
settled
kill9 dc2-p
start dc2-p ASSENT_CRASH_AT=before-store:COMMITTED
connected
write put dc1/doubt 1 , put dc2/doubt 1
reap dc2-p
kill9 dc3-c
roll_back dc{1,2}-c
start dc2-p
connected
eventually says '"txid"' indoubt -o json
txid=$(jq -r '.transactions[0].txid' "$WORK/said")
ok 'a transaction in doubt can be forced' eventually "$ASSENT" force "$txid" commit --confirm "$txid"
start dc3-c
connected
accept_loss dc1-c
ok 'that readmits the whole majority' eventually has_recovered dc2-c
ok 'the cluster commits again' write put k 3 , put n/k 3
ok 'it has kept the newer cluster file' says "^'n/'" map
stop_all

cluster_make single --coordinators 1
start_all
write put dc2/k 1
snapshot dc1-c dc2-p
txn put dc1/k 2 , put dc2/k 2
settled
roll_back dc2-p
accept_loss dc2-p
ok 'with one coordinator, a participant continues' eventually reads 1 dc2/k
roll_back dc1-c
accept_loss dc1-c
is 'the only coordinator does not call the lost commit aborted' "$(outcome_of "$txid")" pending
ok 'it commits again' write put dc1/k 3 , put dc2/k 3
finish
