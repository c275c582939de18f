#!/usr/bin/env bash
# A rolling upgrade of the latest release with standbys, under the load of its Python package. Databases pass between
# owners of both versions, in both directions, by handovers and after kills.
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and functions are called by name.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/../members.sh"
. "$(dirname "$0")/../owners.sh"
. "$(dirname "$0")/builds.sh"

all_commit() { members_commit "${ways[@]}"; }
upgrades() { stop "$1" && start "$1" && connected && all_commit; }
add_standby() { enlist add "$1-2" "127.0.0.1:$(free_ports 1)" --datacenter dc3 --standby-of "$1"; }

# passes stop|kill9 SUFFIX BUILD: ends both owners, whose names have the suffix, and starts them again from that build.
passes() {
    local at
    eventually standbys_ready 1 || return
    for at in "${databases[@]}"; do owns "$at$2" && "$1" "$at$2" || return; done
    all_commit || return
    for at in "${databases[@]}"; do BUILD=$3 start "$at$2" || return; done
}

ok 'the release builds' build_release || finish
old=$RELEASED/build/release
servers_make
members_make
accounts_make
ASSENT=$old/assent databases_cluster c
BUILD=$old ok 'the released cluster starts' start_all || finish
for at in "${databases[@]}"; do BUILD=$old ASSENT=$old/assent ok "$at gets a standby" add_standby "$at" || finish; done
export MEMBER_TIMEOUT=5s PYTHONPATH=$RELEASED/clients/python
ways=(blocks-old-gateway blocks-new-gateway branches)
BUILD=$old gateway_start
members_start blocks-old-gateway
gateway_start
members_start blocks-new-gateway branches
ok 'the load runs' all_commit || finish

ok 'old owners hand over to old standbys' passes stop '' "$BUILD" || finish
ok 'old owners hand over to new standbys' passes stop -2 "$old" || finish
ok 'dc1-c is upgraded' upgrades dc1-c || finish
ok 'new owners hand over to old standbys' passes stop '' "$BUILD" || finish
ok 'dc2-c is upgraded' upgrades dc2-c || finish
ok 'new standbys take over from killed old owners' passes kill9 -2 "$old" || finish
ok 'old standbys take over from killed new owners' passes kill9 '' "$BUILD" || finish
ok 'the last old owners hand over' passes stop -2 "$BUILD" || finish
ok 'new owners hand over while one coordinator is old' passes stop '' "$BUILD" || finish
for node in dc3-c dc1-p dc2-p dc3-p; do ok "$node is upgraded" upgrades $node || finish; done
ok 'new standbys take over in the upgraded cluster' passes kill9 -2 "$BUILD" || finish
check_transfers
is 'no node has received a message that it does not know' "$(cat "$cluster"/*.log | grep -c peer.misbehaved)" 0
finish
