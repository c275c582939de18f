#!/usr/bin/env bash
# The latest release can run without leases, and then numbers its only map with the epoch. A rolling upgrade gives such
# a cluster leases, and fails no transaction of an old or a new program.
# shellcheck disable=SC1091,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/builds.sh"
. "$(dirname "$0")/rolling.sh"

ok 'the release builds' build_release || finish
old=$RELEASED/build/release
ASSENT=$old/assent cluster_make local
receipts_unplace
sed -i '/^  lease: /d; s/epoch: 1$/epoch: 3/' "$ASSENT_CLUSTER"
BUILD=$old ok 'the released cluster starts' start_all || finish
# shellcheck disable=SC2034 # rolling.sh uses it.
declare -A loads=()
load_begin old "$old"
load_begin new "$NEW"
for node in dc1-c dc2-c dc3-c dc1-p dc2-p; do
    ok "$node is upgraded" replace $node "$NEW"
    [ $node != dc1-c ] || sleep 3 # The other nodes would now count as silent.
    ok '... and the cluster is ready for the next step' "$ASSENT" wait --timeout "${DEADLINE}s" || finish
done
like 'status names the participant that remains' "$("$ASSENT" status)" 'until dc3-p has asked for a lease once: start or upgrade it'
sed 's/retention: .*/retention: 2h/' "$ASSENT_CLUSTER" >"$cluster/next.yaml"
fails 'the cluster cannot change while a participant has no lease' 78 'upgrade dc3-p first' "$ASSENT" apply --yes "$cluster/next.yaml"
ok 'dc3-p is upgraded' replace dc3-p "$NEW"
for hours in 2 3 4 5; do # The map's number passes the epoch.
    sed -i "s/retention: .*/retention: ${hours}h/" "$cluster/next.yaml"
    ok 'the cluster changes online' eventually "$ASSENT" apply --yes "$cluster/next.yaml"
    ok '... and the load continues' load_moves
done
load_end
kill9 dc3-p
ok 'a lost replica is dropped' eventually "$ASSENT" put shared 1
start dc3-p
ok '... and catches up' eventually "$ASSENT" wait
ok 'nobody is in doubt' settled
ok 'every node stops' stop_all
ok 'no transaction has two outcomes on any disk, and none is open' atomic
finish
