#!/usr/bin/env bash
# The guide for replacing nodes, typed word for word under a bank load and killed at each step; tokens that must admit nobody;
# and nodes that come back with an empty disk.
#
#     tests/integration/operations/test_replace.sh BUILD_DIR
#
# Needs: network namespaces
# shellcheck source=tests/integration/operations/machines.sh
. "$(dirname "$0")/machines.sh"

admission=(TOKENS KEYS_RECEIVED KEYS_SAVED INSTALLED RUNNING ACTIVATED)
members() { assent status -o json | jq -r '[.nodes[] | .name + if .reachable then "" else "?" end] | sort | join(" ")'; }
daemon_of() { pgrep -P "${joiner[$1]}" -f -- "--node $2 "; } # ADDRESS NODE

town
bank_start account/

# ---- a lost disk ----

used=${join_line[10.2.0.5:7100]}
lost=$(daemon_of 10.2.0.5:7100 fra-p)
kill -KILL "$lost"
eventually is_gone "$lost"
data=assent-data/fra-p
rm 10.2.0.5/$data/node.db*
fails 'a node without its database says how to replace it' 78 "assent node replace fra-p'" \
    on 10.2.0.5 assent-participant --data $data
rm 10.2.0.5/$data/*
fails 'and so does one with an empty disk' 78 "assent node replace NAME'" on 10.2.0.5 assent-participant --data $data
ok 'replace a participant' follow replace-a-node 'Replace a node' "${admission[@]}"
as_shown replace-a-node 'Replace a node' 1 "$(cat said)"
ok 'its successor has the keys' assent get account/0 --at fra-p2

destroy 10.3.0.5
ok 'replace a datacenter' follow replace-a-node 'Replace a datacenter' "${admission[@]}" ACTIVATED
is 'its nodes are new' "$(members)" 'ams-c ams-p fra-c fra-p2 lhr-c lhr-p2'
ok 'the bank runs' bank_runs

ok 'move a running coordinator' follow replace-a-node 'Move a node' "${admission[@]}" COMPLETED
kill "$(daemon_of 10.1.0.5:7100 ams-c)"
ok 'the bank runs without the old one' bank_runs

# ---- the only copy, and a coordinator that is lost for the second time ----

assent map --save next.yaml && echo '  - {prefix: "lhr/", participants: [lhr-p2]}' >>next.yaml
ok 'a prefix has one copy' assent apply --yes next.yaml
ok 'it is backed up' eval 'assent put lhr/key kept && assent backup backups'
destroy 10.3.0.6
fails 'its loss must be accepted' 1 "only copy of 'lhr/'.*--accept-data-loss" assent node replace lhr-p2 --yes
ok 'replace the coordinator again' run_task 'assent node replace lhr-c'
ok 'recover the prefix' follow replace-a-node 'Recover a prefix that has no other replica' ACTIVATED EMPTIED
is 'it has its keys again' "$(assent get lhr/key)" kept

# ---- tokens ----

before=$(members)
# waiting OPTION...: starts a command that waits for the machine 10.9.0.5. Its token is in $token.
waiting() {
    rm -rf tokens
    assent node add new=10.9.0.5 --datacenter ams --yes --token-dir tokens "$@" >waiting.out 2>&1 3>&- &
    admin=$!
    children+=($!)
    eventually test -s tokens/new.token
    token=$(cat tokens/new.token)
}
has_no_keys() { [ -z "$(find 10.9.0.5 -name node.key)" ]; }
machine 10.9.0.5

waiting
fails 'a mistyped token is refused at once' 64 'incomplete or mistyped' on 10.9.0.5 assent join 10.9.0.5 "${token%?????}AAAAA"
join_at 10.9.0.5:7100 "assent join 10.9.0.5 ${used##* }"
ok 'the token of another machine is refused by the admin' eventually grep -q 'runs there with another token' waiting.out
ok 'and by the machine' eventually grep -q 'has another token' 10.9.0.5:7100.log
ok 'which says what to do about a lost disk' eventually grep -q 'assent node replace' 10.9.0.5:7100.log
halt 10.9.0.5:7100
ok 'it has created no key' has_no_keys
kill $admin
wait $admin
is 'an interrupted command exits with 130' $? 130

revoked=$token
waiting --restart --token-ttl 1s
wait $admin
is 'the command ends when its token expires' $? 77
fails 'an expired token is refused' 77 'token expired' on 10.9.0.5 assent join 10.9.0.5 "$token"
expired=$token
ASSENT_CRASH_AT=task:KEYS_SAVED waiting
ok 'the next run issues a new token' test "$token" != "$expired" -a "$token" != "$revoked"
join_at 10.9.0.5:7100 "assent join 10.9.0.5 $revoked"
ok 'a revoked token is refused' eventually grep -q 'runs there with another token' waiting.out
halt 10.9.0.5:7100
join_at 10.9.0.5:7100 "assent join 10.9.0.5 $token"
wait $admin
destroy 10.9.0.5
waiting
fails 'a second machine cannot use the token' 77 'already been used' on 10.9.0.5 assent join 10.9.0.5 "$token"
wait $admin
is 'and the command reports that' $? 77
ok 'the second machine has no key' has_no_keys
is 'nobody was admitted' "$(members)" "$before"

waiting --restart
join_at 10.9.0.5:7100 "env ASSENT_ADDRESS=10.9.0.5 ASSENT_TOKEN_FILE=$WORK/tokens/new.token ASSENT_DATA=volume assent join"
wait $admin
is 'a machine joins with its settings in the environment' $? 0
halt 10.9.0.5:7100
join_at 10.9.0.5:7100 "env ASSENT_TOKEN_FILE=$WORK/tokens/new.token ASSENT_DATA=volume assent join"
ok 'and starts again after its token is gone' eventually on 10.9.0.5 assent health volume
halt 10.9.0.5:7100
join_at 10.9.0.5:7100 'assent-participant --cluster /nonexistent/cluster.yaml --node new --data volume/new'
ok 'also with the options of the systemd unit' eventually on 10.9.0.5 assent health volume
bank_stop
finish
