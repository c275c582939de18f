#!/usr/bin/env bash
# From `assent init` to three machines, with the commands of docs/guides/reconfigure.md. The
# machines are addresses of this one.
#
#     tests/integration/cluster/test_machines.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"

PATH=$BUILD:$PATH
cd "$WORK" || exit 1
section=(reconfigure 'Deploy on three machines')
commands=$(commands_of "${section[@]}")
# command TEXT: the one of the page that begins so
command() { grep "^$1" <<<"$commands"; }

ok 'the cluster is made' bash -c "$(command 'assent init')"
as_shown "${section[@]}" 1 "$(cat "$WORK/ok.out")"
port=$(free_ports 2)
number=0
for dc in ams fra lhr; do # what is typed into the editor
    number=$((number + 1))
    sed -i "/name: \"$dc-c\"/,/address:/ s/address: .*/address: \"127.0.0.$number:$port\"/
        /name: \"$dc-p\"/,/address:/ s/address: .*/address: \"127.0.0.$number:$((port + 1))\"/" town/cluster.yaml
done
ok 'its directories go to their machines' bash -c "$(command 'for dc in')"
is 'and nothing stays that could run twice' "$(ls town)" $'app.key\ncluster.yaml'

up=$(command 'assent up')
for dc in ams fra lhr; do
    bash -c "exec ${up/ams/$dc}" >$dc.log 2>&1 </dev/null &
    children+=($!)
done
ready() { grep -q 'ready: 2 nodes' "$1.log"; }
for dc in ams fra lhr; do
    ok "$dc: its two nodes run" eventually ready $dc
done
eval "$(command export)"
written() { "$ASSENT" put hello world >/dev/null; }
ok 'a client writes at all of them' eventually written
for dc in ams fra lhr; do
    is "and reads at $dc" "$("$ASSENT" get hello --dc $dc)" world
done
is 'the status lists all nodes' "$(bash -c "$(command 'assent status') --timeout ${DEADLINE}s" | grep -cE '^[a-z]{3}-[cp] .* [mu]?s ')" 6
for machine in "${children[@]}"; do
    kill "$machine"
    wait "$machine"
    is 'a machine that is shut down stops its nodes' $? 0
done
children=()
finish
