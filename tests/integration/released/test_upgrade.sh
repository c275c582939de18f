#!/usr/bin/env bash
# A cluster of the latest release is upgraded node by node under the load of an old and a new program. Two nodes are
# downgraded on the way. No transaction may fail. As the upgrade guide advises, participants restart only while all
# coordinators are upgraded. test_disasters.sh checks that another order is safe.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/builds.sh"
. "$(dirname "$0")/rolling.sh"

ok 'the release builds' build_release || finish
old=$RELEASED/build/release
ASSENT=$old/assent cluster_make local
BUILD=$old ok 'the released cluster starts' start_all || finish
declare -A loads=()
load_begin old "$old"
load_begin new "$NEW"
for node in dc1-c dc2-c dc3-c dc2-p dc3-p; do ok "$node is upgraded" replace $node "$NEW"; done
for node in dc2-p dc1-c; do ok "$node is downgraded" replace $node "$old"; done
for node in dc1-c dc2-p dc1-p; do ok "$node is upgraded" replace $node "$NEW"; done
load_end
ok 'nobody is in doubt' settled
ok 'every node stops' stop_all
ok 'no transaction has two outcomes on any disk, and none is open' atomic
finish
