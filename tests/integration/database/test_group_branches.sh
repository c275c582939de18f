#!/usr/bin/env bash
# Groups of branches, on real servers: each member has an outcome of its own.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/../members.sh"

with_mysql
servers_make
members_make
databases_cluster c --datacenters 1 --coordinators 1
ok 'the cluster starts' start_all || finish
gateway_start --listen "127.0.0.1:$((base_port + 31))"
members burst statements

restart() { kill9 "$1" && start "$@" && connected; }
is_conclusive() {
    if [ "$1" = mixed_branches ]; then
        settled && restart "$at" ASSENT_CRASH_AT=before-database:COMMIT ASSENT_CRASH_PAUSES=1
        set -- "$1" "${pid[$at]}"
    fi
    gateway_restart 2>/dev/null
    (only="$at $other" members_exec group_branches.py "$@")
    result=$?
    [ "$result" != 75 ]
}
passes() { eventually is_conclusive "$@" && [ "$result" = 0 ]; }
mend() { warns '.*: transaction' | grep -o 'mended .*' | xargs -r -L 1 "$ASSENT"; }

other=${databases[-1]}
for at in "${databases[@]}"; do
    restart "$other" # It then reads its log for each PREPARE, which an abort can overtake.
    ok "$at: a missing branch, a cancelled id and a repeated id harm no other member" passes failing branches
    ok "$at: the participant commits the branches although the caller offers to" passes offered
    is "$at: no database has diverged" "$(warns '.*: transaction')" ''
    ok "$at: a rollback by hand makes one member mixed" passes mixed_branches
    ok 'the log names its branch' eventually logged "$at" "branch_diverged.*'assent-.*$(jq -r .txid "$WORK/damaged")"
    restart "$at"
    ok 'only that member is mixed after a restart' passes still_mixed
    like 'the status reports the group' "$(warns "$at")" "$(jq -r .txid "$WORK/damaged") .*It is a group"
    mend
    other=$at
done

ok 'nothing stays prepared' eventually nothing_prepared
gateway_stop
ok 'all stop cleanly' stop_all
finish
