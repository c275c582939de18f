#!/usr/bin/env bash
# A rescue passes on more outcomes than a node lists in one answer.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/night.sh"

unsettled() {
    assent status -o json | jq '.nodes[] | select(.name == "dc1-c").counters.unsettled'
}

# A stopped participant acknowledges no abort, so its transactions stay unfinished.
leave_many_unfinished() {
    start dc2-p
    connected
    kill -STOP "${pid[dc2-p]}"
    assent bench --dc dc1 --clients 6000 --keys 1000000 --timeout 3s --seconds 1 >bench.log 2>&1
    kill9 dc2-p
    [ "$(unsettled)" -gt 4096 ]
}

export ASSENT_TEST_PLACES=10000 # A coordinator admits so many if its participants are 140 ms away.
leases=1 cluster_make local
sed -i 's/^  lease: .*/  lease: 5s/' local/cluster.yaml # The participant must not count as failed too early.
start_all
eventually commits put shared 1
stop dc2-p
ok 'more than 4,096 transactions are unfinished' eventually leave_many_unfinished
eventually in_doubt 0
kill9 dc2-c
kill9 dc3-c
open=$(unsettled)

cp local/cluster.yaml local/next.yaml
mark_lost dc2-c dc3-c
ok 'new coordinators are made' step 'assent node init'
for node in dc2-c dc3-c; do daemon_file=local/next.yaml start $node; done
assent rescue local/next.yaml --confirm local >rescue.log 2>&1
report $? 'the cluster is rescued' "$(cat rescue.log)"
listed=$(sed -n 's/.*outcomes passed to the new coordinators: //p' rescue.log)
ok "all $open outcomes are passed on" [ "$listed" -ge "$open" ]
is 'there is no warning' "$(grep warning rescue.log)" ''
start dc2-p
ok 'the participant returns and commits' eventually commits put dc1/a 1 , put dc2/a 1
ok 'all transactions finish' settled
finish
