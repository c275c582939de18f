#!/usr/bin/env bash
# The service participant with services that answer in every way, from the CLI, the gateway and C.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/scripted.sh"

services_cluster c --datacenters 1
ok 'init writes a secret that only its owner can read' test "$(stat -c %a "$cluster/seats/service.secret")" = 600
sed -i 's/call-timeout: .*/call-timeout: 60s/' "$cluster/cluster.yaml"
service_start seats
service_start rooms
# A proxy in the environment must not receive calls.
http_proxy=http://127.0.0.1:$((base_port + 30)) ok 'the cluster starts' start_all
T=(--timeout 60s)

# ---- commits and refusals ----

payload='{"body": "{\"seat\": \"12A\"}", "price": 19.990, "big": 123456789012345678901234567890, "who": "Zoë"}'
output=$("$ASSENT" txn -o json "${T[@]}" call seats "$payload" , call rooms null , add dc1/trips 1)
txn_read "$output"
is 'two services and a key commit together, and the commit waits for the services' \
    "$answer $(state_of seats "$txid") $(state_of rooms "$txid") $(value_of dc1/trips)" 'committed confirmed confirmed 1'
is 'the results come back' "$(jq -c .services <<<"$output")" '{"seats":"{\"seat\": \"12A\"}","rooms":""}'
is 'both calls carry the payload unchanged' "$(grep -cF "\"payload\":$payload}" "$WORK/seats/calls")" 2
like 'the table shows a result' "$("$ASSENT" txn "${T[@]}" call seats '{"body": "12B"}')" '^seats: 12B$'

txn "${T[@]}" call seats '{"prepare": "409", "body": "sold\r\n\tout \u001b[2J\u00ff\n"}' , call rooms 1 , add dc1/trips 1
eventually all_finished
is 'a refusal aborts, and its reason is one printable line' "$answer $reason $(grep -o 'seats: .*' <<<"$said")" 'aborted SERVICE_REFUSED seats: sold out ?[2J?'
is '... and both services get an abort' "$(steps_of seats "$txid") $(state_of rooms "$txid" | grep -v released)$(value_of dc1/trips)" 'prepare abort 1'
txn "${T[@]}" call seats 1 , absent dc1/trips
eventually all_finished
is 'a failed check releases the reservation' "$answer $(reservations seats 'count(*)' "state = 'reserved'")" 'aborted 0'
txn "${T[@]}" call seats '{"body": "FAILURE ONGOING \u00ff"}'
is 'only the status code decides' "$answer" committed

for how in 202 302 307 400 404 422 500 close garbage 'short headers' 'short body' 'bad chunks' 'huge body' \
    'huge headers' 'only interim'; do
    "$ASSENT" txn "${T[@]}" call seats 1 >/dev/null # A success keeps the circuit breaker closed.
    txn "${T[@]}" call seats "{\"prepare\": \"$how\"}" , add dc1/trips 1
    eventually all_finished
    is "a prepare answered with $how is unknown, and is aborted" "$answer $reason $(steps_of seats "$txid")" 'aborted SERVICE_FAILED prepare abort'
done
ok 'no redirect was followed' test ! -e "$WORK/seats/wrong path"
for how in 201 'huge body' 'short body'; do
    txn "${T[@]}" call seats "{\"commit\": \"$how\"}"
    is "a commit answered with $how is confirmed by its status" "$answer $(grep -ac "commit.*$txid" "$WORK/seats/calls")" 'committed 1'
done

"$ASSENT" txn -o json --once --timeout 5s call seats '{"prepare": "hang"}' >"$WORK/out" 2>&1
txn_read "$(cat "$WORK/out")"
eventually all_finished
is 'a prepare that hangs is aborted' "$(outcome_of "$txid") $(state_of seats "$txid" | grep -v released)" 'aborted '

# ---- bad input ----

for bad in '' '{' '1,"step":"commit"' '1}' "$(printf '"\377"')" 'NaN'; do
    fails "the payload '${bad//[^ -~]/?}' is refused" 1 'not valid JSON' "$ASSENT" txn "${T[@]}" call seats "$bad"
done
largest=\"$(printf '%65534s' '')\"
ok 'a payload of 64 KiB commits' "$ASSENT" txn "${T[@]}" call seats "$largest"
fails 'a larger one is refused' 1 'at most 65536' "$ASSENT" txn "${T[@]}" call seats "$largest "
fails 'a service is called once' 64 'already calls seats' "$ASSENT" txn call seats 1 , call seats 2
fails 'a participant for keys is no service' 64 'no participant "dc1-p" with a service' "$ASSENT" txn call dc1-p 1
fails 'a service is no database' 64 'no participant "seats" with a database' "$ASSENT" txn sql seats 'SELECT 1'

# ---- the gateway and C ----

gateway_start --receipts _txn/
put() { curl -s -X PUT "$gateway_url/v1/txn/$1?timeout=60s" --json "{\"ops\": [$2]}"; }
call='{"op": "call", "service": "seats", "payload": {"body": "7C", "price": 19.99}}'
is 'the gateway returns the result' "$(put one "$call" | jq -c '[.status, .databases, .results]')" \
    '["committed","committed",[{"service":"seats","result":"7C"}]]'
is 'a repeated request calls nothing' "$(put one "$call" | jq -c '[.status, (.results[0] | keys)]') $(grep -ac '"price":19.99}' "$WORK/seats/calls")" \
    '["committed",["lost"]] 2'
refused='{"op": "call", "service": "seats", "payload": {"prepare": "409", "body": "full"}}'
is 'the gateway remembers a refusal' "$(put two "$refused" >/dev/null; curl -s "$gateway_url/v1/txn/two" | jq -c '[.status, .reason, .message[-11:]]')" \
    '["aborted","SERVICE_REFUSED","seats: full"]'
with_payload() { put "$1" "{\"payload\": $2, \"op\": \"c\\u0061ll\", \"service\": \"seats\"}" | jq -r '.reason // .status'; }
for exact in '[99.94999999999999,0.1234567890123456789,19.90,-0,1E+999,123456789012345678901234567890]' '{"a":1.0,"a":"\u0000","\u0000":2}'; do
    is "the gateway delivers $exact unchanged" \
        "$(with_payload "exact-${#exact}" "${exact//,/ , }") $(grep -acF "\"payload\":$exact}" "$WORK/seats/calls")" 'committed 2'
done
is 'a repeated request can reorder a payload, but cannot change a digit' "$(with_payload three '{"a": 0.1234567890123456789, "b": 1}'
    with_payload three '{"b":1,"a":0.1234567890123456789}'; with_payload three '{"a": 0.1234567890123456788, "b": 1}')" $'committed\ncommitted\nID_REUSED'
is 'the gateway refuses a payload that is too large' "$(with_payload large "[$largest, 1]")" TOO_LARGE
like 'a call needs a payload' "$(put four '{"op": "call", "service": "seats"}')" 'needs a ..payload'
build_program call
is 'a C program gets the result and the reason' "$("$WORK/call" "$ASSENT_CLUSTER" "$cluster/app.key")" $'NOT_FOUND OK NOT_FOUND\nSERVICE_REFUSED seats: full\n9D'

# ---- a service that does not confirm ----

unconfirmed() { "$ASSENT" indoubt -o json | jq -r '.unconfirmed[] | "\(.service) \(.txid) \(.step)"' | sort; }
is_unconfirmed() { [ "$(unconfirmed)" = "$1" ]; }
has_metric() { curl -s "$gateway_url/metrics" | grep -qE "^assent_service_$1\{[^}]*node=\"seats\"[^}]*\} $2\$"; }
eventually all_finished
misbehave seats commit 500
misbehave seats abort 409
txn "${T[@]}" call seats 1 , nowait
committed=$txid
txn "${T[@]}" call seats '{"prepare": "500"}'
aborted=$txid
both=$(printf 'seats %s\n' "$committed commit" "$aborted abort" | sort)
ok 'indoubt lists the calls that are repeated' eventually is_unconfirmed "$both"
like '... with their errors' "$("$ASSENT" indoubt)" "$committed  seats has not confirmed the commit .*HTTP status 500"
like 'status warns' "$("$ASSENT" status)" 'WARNING: seats: the service has not confirmed the outcome of 2 transactions'
like 'doctor warns' "$("$ASSENT" doctor)" 'seats: the service has not confirmed'
ok 'a metric counts them' eventually has_metric unconfirmed_transactions 2
txn "${T[@]}" call rooms 1 , add dc1/trips 1
is 'other transactions continue' "$answer" committed
fails 'a finished transaction cannot be abandoned' 1 'no call is being repeated' "$ASSENT" service abandon rooms "$txid"
kill9 seats
start seats
ok 'the repetition survives a restart' eventually is_unconfirmed "$both"
ok 'an operator ends it' "$ASSENT" service abandon "${T[@]}" seats "$committed" "$aborted"
kill9 seats && start seats && connected
ok '... and nothing is left, even after a crash' eventually all_finished
stop seats
start seats
connected
like 'the warning survives a restart' "$("$ASSENT" status)" "transaction $committed was to commit, but its call to this service was abandoned" \
    "transaction $aborted was to abort"
ok 'a metric counts the abandoned calls' eventually has_metric abandoned_transactions 2
ok '... and they are not repeated' is_unconfirmed ''
"$ASSENT" mended seats "$committed" && "$ASSENT" mended seats "$aborted"
kill9 seats && start seats && connected
is 'mended ends the warnings, even after a crash' "$("$ASSENT" status | grep -c abandoned)" 0
txn "${T[@]}" call seats 1 , nowait
eventually is_unconfirmed "seats $txid commit"
rm "$WORK/seats/commit" "$WORK/seats/abort"
ok 'a service that recovers gets its commit' eventually all_finished

# ---- grants ----

"$ASSENT" map --save "$cluster/next.yaml" >/dev/null
sed -i 's|^clients:$|&\n  - {name: clerk, keys: [new], grants: [{prefix: "service:rooms/", rights: [write]}]}|' "$cluster/next.yaml"
"$ASSENT" client init -c "$cluster/next.yaml" clerk >/dev/null
ok 'a client gets a grant for one service' "$ASSENT" apply "${T[@]}" --yes "$cluster/next.yaml"
clerk() { "$ASSENT" "$@" -c "$cluster/next.yaml" --client clerk "${T[@]}"; }
ok '... and can call it' clerk txn call rooms 1
fails '... but no other' 1 'service:seats/' clerk txn call seats 1
fails '... gets the reason of a refusal' 1 'rooms: full' clerk txn call rooms '{"prepare": "409", "body": "full"}'
fails '... and cannot abandon calls' 1 'admin' clerk service abandon rooms "$txid"
export ASSENT_CLIENT=app
grant() {
    sed -i "s|grants: \[{prefix.*|grants: [$1]}|" "$cluster/next.yaml"
    "$ASSENT" apply "${T[@]}" --yes "$cluster/next.yaml"
}
only_seats='{prefix: "", rights: [read, write, no-call]}, {prefix: "service:seats/", rights: [call]}'
fails 'a right that contradicts another is refused' 78 'both call and no-call' grant '{prefix: "", rights: [call, no-call]}'
fails 'so is one that matches no service' 78 'matches no service' grant '{prefix: "seats", rights: [no-call]}'
fails 'calls are withheld from a client' 0 "clerk gets 'no-call'" grant "$only_seats"
fails '... which can no longer call' 1 'clerk may not call this service' clerk txn call rooms 1
ok '... except where a longer prefix allows it, and can write keys' clerk txn call seats 1 , put dc1/note 1
"$ASSENT" client revoke clerk --no-call '' --call service:seats/ --yes "${T[@]}" >/dev/null
fails 'revoking the right to call overrides the right to write' 1 'may not call' clerk txn call seats 1
"$ASSENT" client grant clerk --call service:seats/ --yes "${T[@]}" >/dev/null
ok '... until it is granted again' clerk txn call seats 1 , call rooms 1

# ---- secrets, TLS and an absent service ----

gateway_stop
stop seats
check() { (daemon seats --check-config); }
ok '--check-config accepts a working service' check
new=whsec_$(head -c 32 /dev/urandom | base64)
echo "$new" >"$WORK/seats/secret"
fails '... and explains a wrong secret' 78 "401; check that the service has this participant's secret" check
printf '\357\273\277%s\r\n\r\n%s' "$(cat "$cluster/seats/service.secret")" "$new" >"$WORK/secrets"
echo "${new#whsec_}" >"$cluster/seats/service.secret"
fails 'a participant does not start with a malformed secret' 78 'each line must be whsec_' bash -c "$(declare -f daemon; declare -p role BUILD cluster); daemon seats"
is '... and gives no advice that would overwrite it' "$(check 2>&1 | grep -c 'To create')" 0
base64 <<<"$new" >"$cluster/seats/service.secret"
fails 'a secret that is still encoded is recognized' 78 'still encoded in base64' check
"$ASSENT" client refresh --save "$WORK/app.credentials" >/dev/null
fails 'so are such credentials' 78 'still encoded in base64' "$ASSENT" status -c <(base64 "$WORK/app.credentials")
fails '... and credentials with a name' 78 'other text around' "$ASSENT" status -c <(sed 's/^/NAME=/' "$WORK/app.credentials")
cp "$WORK/secrets" "$cluster/seats/service.secret"
ok 'during a rotation either secret is enough' check

service_kill seats
start seats
connected
for _ in 1 2 3; do txn --once "${T[@]}" call seats 1; done
like 'an absent service is unreachable' "$answer $reason $(grep -o 'seats: .*' <<<"$said")" '^aborted UNREACHABLE seats: the service cannot be reached'
ok '... and is owed no abort' eventually all_finished
like '... and status warns' "$("$ASSENT" status)" 'seats: the last 3 calls to the service have failed'

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=seats -addext subjectAltName=IP:127.0.0.1 \
    -keyout "$WORK/key.pem" -out "$WORK/certificate.pem" 2>/dev/null
cat "$WORK/certificate.pem" >>"$WORK/key.pem"
service_start seats "$WORK/key.pem"
sed -i "s|http://127.0.0.1:${service_port[seats]}|https://127.0.0.1:${service_port[seats]}|" "$cluster/next.yaml"
like 'a new URL is applied' "$("$ASSENT" apply "${T[@]}" --yes "$cluster/next.yaml" 2>&1)" 'seats uses the service at https://.* after its next restart'
stop seats
fails 'an unknown certificate is refused' 78 'certificate' check
cp "$WORK/certificate.pem" "$cluster/seats/service-ca.pem"
start seats
connected
txn "${T[@]}" call seats 1
is 'a commit works over TLS' "$answer $(state_of seats "$txid")" 'committed confirmed'

ok 'every call has the form that the OpenAPI file gives' "$PYTHON" -c '
import json, sys, jsonschema
schema = json.load(open("participant/service/openapi.json"))["components"]["schemas"]["Call"]
sys.exit(not [jsonschema.validate(json.loads(line), schema) for line in open(sys.argv[1])])' "$WORK/seats/calls"
is 'no service has seen a call that the contract excludes' "$(reservations seats id "state = 'VIOLATED'" && reservations rooms id "state = 'VIOLATED'")" ''
for node in seats rooms; do ok "$node stops cleanly" stop "$node"; done
finish
