#!/usr/bin/env bash
# The guide for recovering from the loss of two datacenters out of three, typed word for word under a bank load and killed
# at each step. One of the bank's prefixes commits at a majority, which is lost too.
#
#     tests/integration/operations/test_recover.sh BUILD_DIR
#
# Needs: network namespaces
# shellcheck source=tests/integration/operations/machines.sh
. "$(dirname "$0")/machines.sh"

members() { assent status -o json | jq -r '[.nodes[] | .name + if .reachable then "" else "?" end] | sort | join(" ")'; }
in_doubt() { assent indoubt -o json | jq -e '.transactions | length > 0' >/dev/null; }
signal_coordinator() { pkill "-$1" -P "${joiner[$2:7100]}" -f assent-coordinator; }

town
cp town.credentials stale.credentials
assent map --save next.yaml && echo '  - {prefix: "fast/", participants: [ams-p, fra-p, lhr-p], writes: majority}' >>next.yaml
ok 'a prefix commits at a majority' assent apply --yes next.yaml
rm next.yaml
bank_start account/ fast/
fails 'there is no recovery to pass on' 64 'name the FILE' assent rescue
fails 'a cluster with a quorum needs no recovery' 0 '^nothing to change' assent cluster recover fra lhr

# Stopped coordinators keep their connections, so the next transactions are prepared and never decided.
signal_coordinator STOP 10.2.0.5
signal_coordinator STOP 10.3.0.5
assent put in-doubt 1 --dc ams --timeout 2s >/dev/null 2>&1
ok 'a transaction is in doubt' eventually in_doubt
destroy 10.2.0.5
destroy 10.3.0.5

fails 'a replacement names the recovery' 69 'assent cluster recover' assent datacenter replace fra --yes
fails 'every lost coordinator must be named' 64 'lhr-c does not answer either' assent cluster recover fra --yes
fails 'a dry run shows the forced outcomes' 0 'forces [0-9]+ in-doubt' assent cluster recover fra lhr --dry-run
ok 'recover' follow disaster-recovery 'Recover from the loss of a quorum' \
    TOKENS KEYS_RECEIVED KEYS_SAVED INSTALLED RUNNING FORCED RESCUE_BEGUN ACTIVATED COMPLETED
like 'the output has the keys of the forced transactions' "$(cat said)" 'by force' '    writes '
is 'the lost nodes have been replaced' "$(members)" 'ams-c ams-p fra-c fra-p2 lhr-c lhr-p2'
like 'the majority prefix has its mode again' "$(assent map)" "^'fast/' .*fra-p2 standby.*; writes: majority$"
ok 'old credentials still find the cluster' assent get account/0 --cluster stale.credentials
bank_stop

# ---- all coordinators are lost ----

ok 'a participant without keys is added' run_task 'assent node add late=10.1.0.7 --datacenter ams'
halt 10.1.0.7:7100
assent map --save old.yaml >/dev/null
for host in 10.1.0.5 10.2.0.7 10.3.0.7; do
    signal_coordinator KILL $host
    rm -r $host/assent-data/*-c
done
ok 'recover without any coordinator' \
    run_task 'assent cluster recover ams-c=10.1.0.6 fra-c=10.2.0.6 lhr-c=10.3.0.6 --cluster old.yaml'
like 'the command says that its cluster file is outdated' "$(cat said)" 'old.yaml names none of the present'
ok 'the cluster commits' assent txn add account/0 -1 , add fast/0 1
join_at 10.1.0.7:7100 'assent up assent-data'
ok 'status knows that a returning participant has missed the recovery' eventually shows "late runs.*'assent rescue'" assent status
ok 'that command needs no file' assent rescue
ok 'and the doctor finds no problem' eventually assent doctor

# ---- the majority returns while the command waits for the machines ----

halt 10.2.0.6:7100
halt 10.3.0.6:7100
assent cluster recover fra-c=10.2.0.8 lhr-c=10.3.0.8 --yes --token-dir tokens >waiting.out 2>&1 3>&- &
admin=$!
children+=($!)
eventually test -s tokens/lhr-c.token
join_at 10.2.0.6:7100 'assent up assent-data'
eventually on 10.2.0.6 assent health >/dev/null
join_at 10.2.0.8:7100 "assent join 10.2.0.8 $(cat tokens/fra-c.token)"
join_at 10.3.0.8:7100 "assent join 10.3.0.8 $(cat tokens/lhr-c.token)"
wait $admin
like 'the recovery stops before it forces anything' "$? $(tail -n 1 waiting.out)" '^1 .*nothing to recover'

# ---- coordinators that only pause ----

assent node add patient=10.4.0.5 --datacenter ams --yes --no-wait --token-dir tokens >paused.out 2>&1 3>&- &
admin=$!
children+=($!)
eventually test -s tokens/patient.token
for host in 10.1.0.6 10.2.0.6; do signal_coordinator STOP $host; done
join_at 10.4.0.5:7100 "assent join 10.4.0.5 $(cat tokens/patient.token)"
eventually grep -q 'no coordinator' paused.out
for host in 10.1.0.6 10.2.0.6; do signal_coordinator CONT $host; done
wait $admin
report $? 'a task outlasts a pause of all coordinators' "$(<paused.out)"
finish
