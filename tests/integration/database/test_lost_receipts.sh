#!/usr/bin/env bash
# What callers and operators are told after receipts, a whole cluster or a server's commits were lost.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../disasters.sh"
. "$(dirname "$0")/../frameworks/mixed.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/../services/scripted.sh"
export no_proxy=127.0.0.1

# request METHOD ID [OPERATIONS [curl's options]]: prints the status and the reason. It repeats after temporary failures.
request() {
    eventually is_answered "$@"
    jq -r '[.status, .reason // empty] | join(" ")' "$WORK/answer"
}
is_answered() {
    [[ $(curl -sS -o "$WORK/answer" -w '%{http_code}' -X "$1" "$gateway_url/v1/txn/$2" ${3:+--json "{\"ops\": [$3]}"} "${@:4}") != 50[34] ]] ||
        grep -q FORGOTTEN "$WORK/answer"
}
generated_id() { printf '%012x%024x' "$(date +%s%3N)" "$RANDOM"; }
insert() { jq -nc --arg at "$1" --arg sql "INSERT INTO item VALUES ('$2')" '{op: "sql", database: $at, statement: $sql}'; }
add() { echo "{\"op\": \"add\", \"key\": \"$1\", \"by\": 1, \"max\": ${2:-9}}"; }
# branch DATABASE ID MEMBER: prepares a branch with the statements in that member, and prints its operation.
branch() {
    local named
    named=$(curl -sS -X POST "$gateway_url/v1/branches/$1?within=1h")
    $1 "$(jq -r --arg sql "INSERT INTO item VALUES ('$2')" ".begin + [\$sql] + (.$3 // .prepare) | join(\"; \")" <<<"$named" |
        sed "s/{id}/$(printf %s "$2" | od -An -tx1 | tr -d ' \n')/")"
    jq -c '{op: "branch", name: .branch}' <<<"$named"
}
id_rows() { $1 "SELECT count(*) FROM assent_journal WHERE entry LIKE 'assent-id-%'"; }
items() { $1 'SELECT id FROM item ORDER BY id LIMIT 99' | xargs; }
CALL='{"op": "call", "service": "seats", "payload": 1}'

with_mysql
servers_make
options=(--datacenters 2 --coordinators 1)
for db in "${databases[@]}"; do
    $db 'CREATE TABLE item (id varchar(40))'
    url=${db^^}
    options+=(--database "$db=${!url}")
done
shop_root 'SET GLOBAL sql_select_limit = 1' # It must not hide any evidence.
services_cluster first "${options[@]}"
receipts_get_follower
service_start seats
ok 'the cluster starts' start_all || finish
gateway_start --timeout "${DEADLINE}s"
"$ASSENT" put dc2/before 1 >/dev/null
ok 'a backup is taken' "$ASSENT" backup "$WORK/backups"
sleep 1.1 # A participant has no proof about the first second after its first start.

# ---- a failover of the receipts ----

receipts_lag
declare -A body=([call]=$CALL)
for db in "${databases[@]}"; do
    body[$db-1]=$(insert "$db" "$db-1")
    body[$db-2]=$(branch "$db" "$db-2" prepare)
    body[$db-3]=$(branch "$db" "$db-3" prepare_with_id)
done
for id in "${!body[@]}"; do is "$id commits" "$(request PUT "$id" "${body[$id]}")" committed; done
for db in "${databases[@]}"; do is "$db has one row for each id" "$(id_rows "$db")" 3; done
for db in "${databases[@]}"; do
    is "$db: a later attempt commits" "$(request PUT "$db-4~attempt-2" "$(branch "$db" "$db-4~attempt-2" prepare_with_id)")" committed
done
keys=$(generated_id) cancelled=$(generated_id)
is 'keys commit' "$(request PUT "$keys" "$(add dc1/a)"), $(request PUT chosen "$(add dc1/b 1)")" 'committed, committed'
is 'a row commits with a key' "$(request PUT both "$(insert ledger both), $(add dc1/c 1)")" committed
txid=$(jq -r .txid "$WORK/answer")
is 'an id is cancelled' "$(request DELETE "$cancelled")" 'aborted ROLLED_BACK'
settled
stop ledger
start ledger ASSENT_CRASH_AT=before-database:COMMIT ASSENT_CRASH_PAUSES=1
request PUT undone "$(insert ledger undone), $(add dc1/d)" >"$WORK/undone" &
eventually has_paused ledger
ledger "ROLLBACK PREPARED '$(ledger 'SELECT gid FROM pg_prepared_xacts')'"
kill -CONT "${pid[ledger]}"
wait $!
is 'a part is rolled back by hand' "$(cat "$WORK/undone")" 'mixed MIXED'
stop ledger && start ledger
receipts_fail_over
is 'the first request after it is not applied again' "$(request PUT "$keys" "$(add dc1/a)")" 'unknown FORGOTTEN'
start dc1-p
kill9 seats && start seats
connected

is 'its key is unchanged' "$(value_of dc1/a)" 1
like 'the history has the loss' "$("$ASSENT" map --history)" "discards the commits since 20.*Z to '_txn/'"
causes() { curl -sS "$gateway_url/v1/losses?key=$1" | jq -c '[.losses[].cause]'; }
is 'the gateway lists it for the keys that it concerns' "$(causes _txn/a) $(causes dc1/a)" '["failover"] []'
for id in "${!body[@]}"; do
    is "$id has no receipt, but is known to have committed" \
        "$(value_of "_txn/$id") $(request PUT "$id" "${body[$id]}") $(request GET "$id") $(request DELETE "$id")" '- committed committed committed'
done
for db in "${databases[@]}"; do
    is "$db refuses a new branch under such an id" "$(request PUT "$db-3" "$(branch "$db" "$db-3" prepare_with_id)")" 'refused ID_REUSED'
done
for db in "${databases[@]}"; do
    is "$db has evidence of a later attempt under the id itself" "$(request GET "$db-4") $(jq -c .committed_in "$WORK/answer")" "committed [\"$db\"]"
    is '... and refuses the first attempt' "$(request PUT "$db-4" "$(branch "$db" "$db-4" prepare_with_id)")" 'refused ID_REUSED'
done
is 'the service refuses another payload' "$(request PUT call "${CALL/1/2}")" 'refused ID_REUSED'
is 'the service has confirmed one reservation' "$(reservations seats 'count(*)' "state = 'confirmed'")" 1
is 'a failing check does not hide the commit' "$(request PUT both "$(insert ledger both), $(add dc1/c 1)") $(jq -r .txid "$WORK/answer")" "committed $txid"
is 'a mixed outcome stays mixed' "$(request PUT undone "$(insert ledger undone), $(add dc1/d)") $(value_of dc1/d)" 'mixed MIXED 1'
is 'keys are not written again if the caller gives the age' "$(request PUT chosen "$(add dc1/b)" -H 'Idempotency-Age: 3600000') $(value_of dc1/b)" 'unknown FORGOTTEN 1'
is 'and they are not reported as aborted' "$(request PUT chosen "$(add dc1/b 1)"), $(request DELETE chosen)" 'unknown FORGOTTEN, unknown FORGOTTEN'
is 'a late copy of a cancelled request does not commit' "$(request PUT "$cancelled" "$(insert shop cancelled)")" 'aborted RECOVERED'
is 'without proof, an old request is not aborted' "$(request PUT old "$(insert ledger old)" -H 'Idempotency-Age: 3600000')" 'unknown FORGOTTEN'
is 'new ids work' "$(request PUT new-1 "$(add dc2/a)"), $(request PUT new-2 "$(insert ledger new), $(add dc2/a 1)"), $(request DELETE "$(generated_id)")" \
    'committed, aborted OUT_OF_BOUNDS, aborted ROLLED_BACK'
stop shop
like 'a database that is away leaves the outcome open' "$(curl -sS -w ' %{http_code}' -X DELETE "$gateway_url/v1/txn/shop-1?timeout=1s")" '"unknown"' ' 503$'
start shop
ok 'nothing stays prepared' eventually nothing_prepared

# ---- restores ----

is 'another row commits with a key' "$(request PUT late "$(insert ledger late), $(add dc2/late)")" committed
like 'a restore says what it discards' "$("$ASSENT" restore --replace "$WORK/backups" 2>&1)" 'The cluster has recorded this'
like 'it keeps the receipts of rows' "$(value_of _txn/late) $(value_of _txn/new-1)" '^receipt .* -$'
is 'a commit that has lost its key is mixed' "$(request PUT late "$(insert ledger late), $(add dc2/late)")" 'mixed MIXED'
like 'its outcome has a warning' "$(request GET late) $(jq -r .warning "$WORK/answer")" '^committed a restore at '
is 'keys that were lost with their receipt can be written again' "$(request PUT new-1 "$(add dc2/a)") $(value_of dc2/a)" 'committed 1'
half='{"op": "sql", "database": "ledger", "statement": "SELECT 1"}, {"op": "sql", "database": "shop", "statement": "SELECT 1"}'
request PUT half "$half" >/dev/null
ledger "DELETE FROM assent_journal WHERE name LIKE '%$(jq -r .txid "$WORK/answer" | tr -d -)%'" # It is as an older backup has it.
gateway_stop
ok 'the first cluster stops cleanly' stop_all

databases_cluster second --datacenters 1
ok 'a new cluster starts' start_all || finish
ok 'the backup is restored' "$ASSENT" restore "$WORK/backups"
gateway_start --timeout "${DEADLINE}s"
like 'a new gateway knows of the restore, and the Python package passes on its warning' "$(PYTHONPATH=clients/python python3 -B -c \
    "import assent; print(assent.Client('$gateway_url').outcome('late').warning)" 2>&1)" '^a restore at '
is 'a commit that only one of its databases can show is not reported as whole' "$(request PUT half "$half")" 'unknown FORGOTTEN'
for db in "${databases[@]}"; do
    is "$db still knows its ids" "$(request PUT "$db-1" "${body[$db-1]}") $(request DELETE "$db-2") $(request DELETE "$db-3")" 'committed committed committed'
    like "$db has applied each once" "$(items "$db")" "^(both late )?$db-1 $db-2 $db-3 $db-4~attempt-2\$"
done
fails 'a txid of the old cluster is not reported as aborted' 2 'before the cluster was restored' "$ASSENT" outcome "$txid"

# ---- a MariaDB server that loses commits; test_outcomes.sh has PostgreSQL ----

request PUT shop-kept "$(insert shop kept)" >/dev/null
server_copy shop earlier
server_start shop
is 'a crash raises no alarm' "$(request PUT shop-lost "$(insert shop lost)") $(warns 'shop: .*failed over')" 'committed '
server_return shop earlier
is 'an earlier copy of the server commits' "$(request PUT shop-new "$(insert shop new)")" committed
warning=$(eventually warns 'shop: .*failed over.* from 20.* up to 20')
is 'only the lost commit is in question' "$(request GET shop-kept), $(request GET shop-lost)" 'committed, unknown FORGOTTEN'
"$ASSENT" mended shop "${warning##* }"
is 'the operator ends the warning' "$(warns 'shop: .*failed over')" ''

# ---- a journal that cannot be written ----

ledger 'ALTER TABLE assent_journal ADD CONSTRAINT closed CHECK (false) NOT VALID'
is 'a branch commits without its rows' "$(request PUT alone "$(branch ledger alone prepare)") $(items ledger | grep -o alone)" \
    'committed alone'
ledger 'ALTER TABLE assent_journal DROP CONSTRAINT closed'

# ---- expiry ----

gateway_stop
gateway_start --timeout "${DEADLINE}s" --keep-ids 1s
for db in "${databases[@]}"; do
    before=$(id_rows "$db")
    # Its rows are locked, and must not hold up the deletion of others.
    waiting=$(branch "$db" "$db-waiting" prepare_with_id)
    $db "INSERT INTO assent_journal VALUES $(seq -s, -f "('assent-id-%g', '0')" 600)"
    is "$db: a short-lived id commits" "$(request PUT "$db-brief" "$(insert "$db" brief)")" committed
    ok "$db: exactly the expired rows are deleted" eventually prints "^$before\$" id_rows "$db"
    request PUT "$db-waiting" "$waiting" >/dev/null
done
gateway_stop
ok 'all stop cleanly' stop_all
finish
