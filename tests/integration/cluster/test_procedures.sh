#!/usr/bin/env bash
# Procedures of the guides in docs/guides, typed as they stand there: tables, a datacenter more, a prefix that moves, a lost
# disk, other times, another key, a failover.
#
#     tests/integration/cluster/test_procedures.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"

PATH=$BUILD:$PATH
cd "$WORK" || exit 1

# type_lines [SED-SCRIPT...]: the commands on standard input, with a script for each `vi`, and yes to each question.
# What they print is in the file `said`.
type_lines() {
    local line typed=0
    : >said
    while read -r line; do
        case $line in
        vi\ *) sed -i "$1" local/next.yaml && shift ;;
        *\&)
            bash -c "exec ${line%&}" </dev/null >>new.log 2>&1 3>&- &
            children+=($!)
            ;;
        # The shell outlives the line, because mv closes the terminal before it exits and would get SIGHUP.
        *) at_terminal "timeout --foreground $DEADLINE $line; exit" '[y/N]' 'y\n' >>said ;;
        esac || { echo "$line:" && cat said && return 1; }
        typed=$((typed + 1))
    done
    [ $typed -gt 0 ]
}
# follow GUIDE HEADING [SED-SCRIPT...]
follow() { type_lines "${@:3}" < <(commands_of "$1" "$2"); }
# add_participant NAME SED-SCRIPT: applies a change, and creates and starts this participant after the edit.
add_participant() {
    commands_of reconfigure 'Add a participant' | sed "s/dc2-p2/$1/g; /^assent-participant/s/\$/ \\&/" >new-node
    type_lines "$2" < <(commands_of reconfigure 'Apply a change' | sed '/^vi /r new-node')
}
shows() { "${@:2}" 2>&1 | grep -qE -- "$1"; } # REGEX COMMAND...
entry() {                                     # ID NAME
    echo "  - {id: $1, name: $2, role: participant, datacenter: dc4, address: \"127.0.0.1:$((base_port + $1))\", keys: [new]}"
}

cluster_make local
start_all
report $? 'a cluster starts'
ok 'it has keys' eventually assent txn put everywhere 1 , put dc1/orders/7 seven

blocks_of import-export Prerequisites csv >customers.csv
ok 'import a file' follow import-export 'Import a file'
for n in 1 2; do as_shown import-export 'Import a file' $n "$(cat said)"; done
ok 'export keys' follow import-export 'Export keys'
like 'the row is under the other prefix' "$(value_of dc2/customers/1)" Bern

ok 'add a datacenter' add_participant dc4-p "s/^datacenters:/&\\n  - dc4/; s/^nodes:/&\\n$(entry 7 dc4-p)/
    /prefix: \"\"/{n; s/\$/\\n      - dc4-p/}"
like 'it is said what that takes' "$(cat said)" 'dc4-p copies 1 prefix from the others, out of [0-9.]+ MiB on disk'
as_shown reconfigure 'Add a datacenter' 1 "$(cat said)"
ok 'the keys are read there' eventually shows '^1$' assent get everywhere --at dc4

ok 'move a prefix' follow reconfigure 'Apply a change' "\$a\\$(blocks_of reconfigure 'Move a prefix' yaml)"
is 'its keys are at the other participant' "$(value_of dc1/orders/7 dc2-p)" seven

kill -9 "${children[0]}"
wait "${children[0]}"
rm -r local/dc4-p
ok 'lose a disk' add_participant dc4-p2 \
    "s/^  - {id: 7.*/$(entry 8 dc4-p2)/; s/- dc4-p\$/- dc4-p2/"
as_shown reconfigure 'Replace a participant' 1 "$(cat said)"
ok 'the new participant has the keys' eventually shows '^1$' assent get everywhere --at dc4-p2

mkdir old && cp -p local/app.key local/cluster.yaml old
old=$(sed -n '/^clients:/,$p' local/cluster.yaml | grep -oE '[0-9a-f]{64}')
"$ASSENT" map --save local/next.yaml
sed -i "/$old/s/\$/\\n      - new/" local/next.yaml
"$ASSENT" client init --cluster local/next.yaml app new.key >/dev/null
timeout "$DEADLINE" bash -c "$(commands_of clients 'Rotate a key in the cluster file' | grep mv.-b)" >/dev/null 2>&1
ok 'a new key that was never applied does not replace the old one' cmp local/app.key old/app.key
rm new.key
ok 'change a key' follow clients 'Rotate a key in the cluster file' "/$old/s/\$/\\n      - new/" "/$old/d"
is 'the new one counts' "$(value_of dc1/orders/7)" seven
ok 'the old one does not' eventually shows 'refused: the key' assent get dc1/orders/7 --cluster old/cluster.yaml --timeout 1s

# The floor is as old as the retention, and comes nearer at twice the speed of time.
floor() { status_field "$(status_lines | grep '"dc1-p"')" floor_ms; }
gains() { [ $(($(floor) / 1000 + 3600)) -gt "$(date +%s)" ]; }
ok 'change retention and lease' follow reconfigure 'Apply a change' \
    's/retention: 1h/retention: 2m/; s/txid-skew: 5m/txid-skew: 30s/; s/lease: 1200ms/lease: 2s/'
ok 'less is kept from then on' eventually gains
kill "${children[1]}"
ok 'the new participant stops cleanly' wait "${children[1]}"
ok 'and the others' stop_all

# ---- followers ----

starts=()
cluster_make town --datacenters=ams,fra,lhr
blocks_of failover 'Set up a follower' yaml >>town/cluster.yaml
start_all
ok 'a prefix with a follower is written' eventually assent put catalogue/1 one
ok 'and followed' eventually shows '^one$' assent get catalogue/1 --level eventual --at fra-p
ok 'for long enough to take over' eventually shows 'fra-p follows 1 prefix, complete to' assent status
ok 'check the follower' follow failover 'Set up a follower'
as_shown failover 'Set up a follower' 1 "$(cat said)"
like 'it serves the value' "$(cat said)" '^one'
kill9 ams-c
kill9 ams-p
ok 'its datacenter is missed' eventually shows "'assent failover fra" assent status
# A failover is refused if the map changes between its question and the answer.
ok 'lose a datacenter with followers' eventually follow failover 'Fail over'
for n in 1 2; do as_shown failover 'Fail over' $n "$(cat said)"; done
ok 'the status reports the promotion' eventually shows 'which has taken over' assent status
as_shown failover 'Fail over' 3 "$(assent status)"
as_shown troubleshooting 'A participant is down' 1 "$(assent status | sed 's/ams-p/dc3-p/')"
is 'the follower has taken over' "$(value_of catalogue/1)" one
start ams-c
start ams-p
connected
ok 'leftovers' follow failover 'Review divergent writes'
stop_all

finish
