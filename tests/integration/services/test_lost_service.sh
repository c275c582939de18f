#!/usr/bin/env bash
# A service participant with unconfirmed calls is removed only with consent, and the guide's procedure finishes the
# reservations of one whose disk is lost.
# shellcheck disable=SC1091,SC2154,SC2317 # The sourced files set variables, and functions are called by name.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/scripted.sh"

services_cluster c --datacenters 1
sed -i 's/call-timeout: .*/call-timeout: 5m/' "$cluster/cluster.yaml"
service_start seats
service_start rooms
ok 'the cluster starts' start_all
T=(--timeout 60s)

mkfifo "$WORK/typed"
script -qec "$ASSENT node remove rooms" /dev/null <"$WORK/typed" >"$WORK/asked" 3>&- &
children+=($!) && asking=$!
exec 7>"$WORK/typed"
eventually grep -q y/N "$WORK/asked"
misbehave rooms commit hang
txn "${T[@]}" call rooms 1 , nowait
listed="$txid  rooms has not confirmed the commit"
echo y >&7
wait "$asking"
like 'a call that began during the question stops the removal' "$? $(tr -d '\n' <"$WORK/asked")" "^64 .*$listed"
fails 'a removal is refused while a commit call hangs' 64 "$listed" "$ASSENT" node remove rooms --yes "${T[@]}"
perl -0pe 's/  - id: \d+\n    name: "rooms"\n(    .*\n)+//' "$ASSENT_CLUSTER" >"$cluster/next.yaml"
fails '... also by apply' 64 'give --abandon-calls' "$ASSENT" apply --yes "$cluster/next.yaml" "${T[@]}"
fails 'with consent, it lists the call and proceeds' 0 "$listed" "$ASSENT" node remove rooms --yes --abandon-calls "${T[@]}"
kill -STOP "${pid[rooms]}"
ok 'a client with the old file does not wait for the removed node' timeout "$DEADLINE" "$ASSENT" node remove seats --dry-run --timeout 5m
kill9 rooms

# ---- a lost disk ----

for step in commit abort; do misbehave seats $step unavailable; done
txn "${T[@]}" call seats '{"price": 19.90}' , add dc1/trips 1 , nowait
committed=$txid
txn "${T[@]}" call seats '{"prepare": "422"}' , add dc1/trips 1
aborted=$txid
lists_abort() { "$ASSENT" node remove seats --dry-run 2>&1 | grep "$aborted  seats has not confirmed the abort"; }
ok 'the abort of a failed prepare is listed too' eventually lists_abort
kill9 seats
rm -r "${cluster:?}/seats"
replace=("$ASSENT" node replace seats --yes --token-dir "$WORK/tokens" "${T[@]}")
fails 'a replacement lists what the coordinators know' 64 "$committed  seats has not confirmed the commit" "${replace[@]}"

finish_reservations() {
    PATH=$BUILD:$PATH PYTHONPATH=clients/python python3 -B examples/finish_reservations.py seats \
        "http://127.0.0.1:${service_port[seats]}/assent" "$WORK/seats/secret" <"$WORK/reservations"
}
sed -E 's/.*"id":"([^"]*)".*"payload":(.*)\}$/\1 \2/' "$WORK/seats/calls" >"$WORK/reservations"
fails 'the script reports calls that fail' 1 'stays open: .* 503' finish_reservations
is '... which leave their reservations open' "$(reservations seats state true | xargs)" 'reserved reserved'
rm "$WORK/seats/commit" "$WORK/seats/abort"
ok 'it succeeds when the service works' finish_reservations
is '... and each reservation has its outcome' "$(state_of seats "$committed") $(state_of seats "$aborted")" 'confirmed released'
is '... from a call that matches its prepare' "$(jq -c 'del(.step)' "$WORK/seats/calls" | sort -u | wc -l)" 2
echo "0190${aborted:4}-3 null" >"$WORK/reservations"
fails 'it does not guess an outcome that has expired' 1 'the outcome is not known' finish_reservations

"${replace[@]}" --abandon-calls >"$WORK/replace.log" 2>&1 &
replacing=$!
children+=("$replacing")
eventually grep -q 'assent join 127' "$WORK/replace.log"
ASSENT_TOKEN_FILE=$WORK/tokens/seats.token ASSENT_DATA=$WORK/joined \
    "$ASSENT" join "$(grep -m 1 -oP 'assent join \K127\S+' "$WORK/replace.log")" >"$WORK/join.log" 2>&1 &
joined=$!
children+=("$joined")
wait "$replacing"
report $? 'with consent, the participant is replaced' "$(cat "$WORK/replace.log")"
cp "$WORK/joined/seats/service.secret" "$WORK/seats/secret"
txn "${T[@]}" call seats 1
is '... and the new one commits' "$answer $(state_of seats "$txid")" 'committed confirmed'
kill "$joined"
wait "$joined"
stop_all

# ---- a lost majority ----

services_cluster lost
start dc3-c
start dc3-p
plans_recovery() {
    "$ASSENT" cluster recover dc1 dc2 --accept-data-loss --dry-run >"$WORK/recover.log" 2>&1
}
ok 'a recovery needs no consent to abandon calls' eventually plans_recovery
like '... but warns of them' "$(cat "$WORK/recover.log")" 'seats may have unconfirmed calls'
finish
