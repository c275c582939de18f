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
killed_at() { ! ASSENT_CRASH_AT=task:$1 run_task "$2" >/dev/null && ! grep -qE '^(done|assent:)' said; } # STEP LINE
repeat() { timeout --foreground "$DEADLINE" bash -c "exec $1 --yes"; } # LINE
daemon_of() { pgrep -P "${joiner[$1]}" -f -- "--node $2 "; } # ADDRESS NODE

town
bank_start account/
mkfifo idle
assent shell <idle >idle.out 2>&1 3>&- &
children+=($!)
exec 8>idle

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
ok 'replace a participant' follow nodes 'Replace a node' "${admission[@]}"
as_shown nodes 'Replace a node' 1 "$(cat said)"
ok 'its successor has the keys' assent get account/0 --at fra-p2

destroy 10.3.0.5
ok 'replace a datacenter' follow nodes 'Replace a datacenter' "${admission[@]}" ACTIVATED
is 'its nodes are new' "$(members)" 'ams-c ams-p fra-c fra-p2 lhr-c lhr-p2'
ok 'the bank runs' bank_runs

ok 'move a running coordinator' follow nodes 'Move a node' "${admission[@]}" COMPLETED
ok 'the old one learns of it' eventually test -e 10.1.0.5/assent-data/ams-c/removed
halt 10.1.0.5:7100
join_at 10.1.0.5:7100 'assent up assent-data'
ok 'its machine is healthy without it' eventually on 10.1.0.5 assent health
ok 'the bank runs without the old one' bank_runs

kill "$(daemon_of 10.2.0.5:7100 fra-c)"
echo 'put idle followed' >&8
ok 'a client that was idle commits at the new coordinators' eventually shows followed assent get idle
exec 8>&-
halt 10.2.0.5:7100
join_at 10.2.0.5:7100 'assent up assent-data --only fra-c'
ok 'the third coordinator returns' eventually shows 'fra-c .* [mu]?s ' assent status
ok 'a move is interrupted at its end' killed_at COMPLETED 'assent node replace ams-c=10.1.0.7'
ok 'the coordinator moves again' run_task 'assent node replace ams-c=10.4.0.5'
fails 'the interrupted command does not readmit the replaced one' 1 'has changed since.*--restart' \
    assent node replace ams-c=10.1.0.7 --yes

# ---- the only copy, and a coordinator that is lost for the second time ----

assent map --save next.yaml &&
    printf '  - {prefix: "%s/", participants: [%s-p2]}\n' fra fra lhr lhr >>next.yaml
ok 'a prefix has one copy' assent apply --yes next.yaml
ok 'it is backed up' eval 'assent put lhr/key kept && assent backup backups'
assent put fra/key kept >/dev/null
destroy 10.3.0.6
fails 'its loss must be accepted' 1 "only copy of 'lhr/'.*--accept-data-loss" assent node replace lhr-p2 --yes
ok 'replace the coordinator again' run_task 'assent node replace lhr-c'
halt 10.2.0.5:7101
ok 'another prefix is to leave a node that is only down' killed_at ACTIVATED 'assent prefix set fra/ --participants ams-p'
ok 'the loss is accepted' killed_at ACTIVATED 'assent node replace lhr-p2 --accept-data-loss'
# The cluster continues without the command, so the node may have left by now.
answer=$(assent node replace lhr-p2=10.3.0.7 --dry-run 2>&1)
[[ "$? $answer" =~ ^(64.*already\ handing\ its\ keys|0.*nothing\ to\ change) ]]
report $? 'a node that is leaving gets no second successor' "$answer"
ok 'a prefix is emptied' killed_at EMPTIED 'assent node replace lhr-p2 --accept-data-loss'
join_at 10.2.0.5:7101 "${join_line[10.2.0.5:7101]}"
ok 'recover the prefix' follow nodes 'Recover a prefix that has no other replica'
is 'the other prefix was not emptied' "$(assent get fra/key)" kept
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
fails 'an expired token is refused' 77 'token expired' on 10.9.0.5 timeout "$DEADLINE" assent join 10.9.0.5 "$token"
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
fails 'a second machine cannot use the token' 77 'already been used' on 10.9.0.5 timeout "$DEADLINE" assent join 10.9.0.5 "$token"
wait $admin
is 'and the command reports that' $? 77
ok 'the second machine has no key' has_no_keys
is 'nobody was admitted' "$(members)" "$before"

waiting --restart
ok 'another admin adds a node meanwhile' run_task 'assent node add other=10.8.0.5 --datacenter ams'
join_at 10.9.0.5:7100 "env ASSENT_ADDRESS=10.9.0.5 ASSENT_TOKEN_FILE=$WORK/tokens/new.token ASSENT_DATA=volume assent join"
wait $admin
is 'a machine joins with its settings in the environment' $? 0
halt 10.9.0.5:7100
join_at 10.9.0.5:7100 "env ASSENT_TOKEN_FILE=$WORK/tokens/new.token ASSENT_DATA=volume assent join"
ok 'and starts again after its token is gone' eventually on 10.9.0.5 assent health volume
halt 10.9.0.5:7100
join_at 10.9.0.5:7100 'assent-participant --cluster /nonexistent/cluster.yaml --node new --data volume/new'
ok 'also with the options of the systemd unit' eventually on 10.9.0.5 assent health volume
fails 'an existing name with other settings is no repetition' 64 'another role, datacenter or prefixes' \
    assent node add new=10.9.0.5 --datacenter ams --prefix lhr/ --yes

# ---- a new machine that fails after it was admitted ----

line='assent node add brief=10.7.0.5 --datacenter ams --prefix lhr/'
ok 'an addition is interrupted' killed_at ACTIVATED "$line"
destroy 10.7.0.5
$line --yes >waiting.out 2>&1 3>&- &
admin=$!
children+=($!)
ok 'the command says how to replace the node' eventually grep -q "run 'assent node replace brief'" waiting.out
kill $admin
wait $admin
ok 'the node is removed' assent node remove brief --yes
fails 'the interrupted command says how to begin again' 1 'has changed since.*--restart' repeat "$line"

# No transaction ever writes to a node without prefixes, so the map keeps no trace of its id.
line='assent node add bare=10.7.0.6 --datacenter ams'
ok 'the addition of a node without prefixes is interrupted' killed_at ACTIVATED "$line"
ok 'that node is removed too' assent node remove bare --yes
fails 'the interrupted command does not admit it again' 1 'has changed since.*--restart' repeat "$line"
destroy 10.7.0.6
ok 'with --restart, it admits a new node of that name' run_task "$line --restart"
bank_stop
finish
