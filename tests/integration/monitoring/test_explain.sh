#!/usr/bin/env bash
# Injects each cause of a slow or aborted transaction, and checks that `assent explain` names it.
# Needs: PostgreSQL, MariaDB, MySQL
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and call these functions.
. "$(dirname "$0")/../lib.sh"
. tests/integration/databases.sh
. tests/integration/services/scripted.sh
. tests/integration/monitoring/explain.sh

with_mysql
servers_make
ledger_root "ALTER ROLE app SET lock_timeout = '50s'"
shop_root 'GRANT PROCESS ON *.* TO app@localhost'
if [ -n "${MYSQL_BIN-}" ]; then
    depot_root 'GRANT PROCESS ON *.* TO app@localhost; GRANT SELECT ON performance_schema.data_lock_waits TO app@localhost'
    server_kill depot
    server_start depot --performance-schema=1
fi
services_cluster c --database "ledger=$LEDGER" --database "shop=$SHOP" ${MYSQL_BIN:+--database "depot=$DEPOT"}
sed -i 's/in-doubt-timeout: .*/in-doubt-timeout: 1m/; s/call-timeout: .*/call-timeout: 60s/' "$ASSENT_CLUSTER"
link=127.0.0.1:$((base_port + 30))
mkfifo "$WORK/link"
"$BUILD/assent-chaos" links --listen "$link" --to "$(address_of dc3-p)" <"$WORK/link" >"$WORK/link.out" 2>&1 &
children+=("$!")
exec 9>"$WORK/link"
sed -i "s/^    address: \"$(address_of dc3-p)\"/&\n    elsewhere: [{from: dc1, address: \"$link\"}]/" "$ASSENT_CLUSTER"
T+=(--dc dc1)
service_start seats
for node in "${nodes[@]}"; do start_stallable "$node"; done
ok 'the cluster starts' connected || finish

# ---- locks ----

# hold OPERATION...: a transaction takes its locks, and keeps them until release().
hold() {
    misbehave seats prepare hang
    send holder "$@" , call seats 1
    eventually waits holder service
    holder=$(jq -r '.waiting[] | select(.label == "holder").txid' "$WORK/top")
}
release() { rm "$WORK/seats/prepare" && receive holder; }

held_lock() {
    hold put "dc1/hot$1" 1
    send victim put "dc1/hot$1" 2
    eventually top_has "any(.keys[]; .blocker.key == \"dc1/hot$1\")"
    sleep "$1"
    release
    receive victim
}
names_cause 'a held lock' 'lock dc1-p' held_lock
is 'with its holder, although the last attempt met none' "$(explained '.cause.blocker | "\(.txid) \(.client) \(.label)"')" "$holder app holder"

hold guard stock , sql ledger 'SELECT 1'
txn "${T[@]}" --once guard stock , sql ledger 'SELECT 1'
like 'a conflict names a guard and its holder' "$said" "guard 'stock'.* transaction $holder \(client app, [0-9]+ ms old, label 'holder'\)"
explain "$holder"
is 'a transaction in progress has no outcome' "$(explained .status)" pending
release

# ---- disks and links ----

# slow_disk NODE SECONDS
slow_disk() {
    touch "$WORK/stall.$1"
    send victim put dc1/a 1 , put dc2/a 1
    eventually waits victim 'disk|acceptors' "$2"
    rm "$WORK"/stall.*
    receive victim
}
names_cause 'a slow disk' 'disk dc2-p' slow_disk dc2-p
ok 'the slow log has it' eventually logged dc2-p "txn.slow.*$txid.*\"label\":\"victim\",\"stage\":\"disk\""
like 'the text has a timeline' "$("$ASSENT" explain "${T[@]}" "$txid" | tee "$WORK/text")" '^dc2-p +disk .* #{5}' '^dc1-p +disk .* -+$' '^dc2-p +link '
as_shown troubleshooting 'Explain a transaction' 1 "$(tail -n 1 "$WORK/text")"
stop dc3-c
names_cause "the leader's disk" 'disk dc1-c' slow_disk dc1-c
names_cause "an acceptor's disk" 'disk dc2-c' slow_disk dc2-c
start dc3-c && connected

slow_link() {
    echo "delay 1 $((200 + $1 * 200))ms" >&9
    txn "${T[@]}" put dc1/a 1 , put dc3/a 1
    echo 'delay 1 0ms' >&9
}
names_cause 'a slow link' 'link dc3-p' slow_link

# ---- databases and services ----

slow_statement() { txn "${T[@]}" sql "$1" "SELECT $2($3), 'top secret'" , put dc1/a 'top secret'; }
names_cause 'a slow statement in PostgreSQL' 'statement ledger' slow_statement ledger pg_sleep
names_cause 'a slow statement in MariaDB' 'statement shop' slow_statement shop sleep
is 'neither the explanation nor a log has its values' "$(cat "$WORK/explained" "$cluster"/*.log | grep -c 'top secret')" 0

UPDATE="UPDATE account SET balance = balance + 1 WHERE name = 'alice'"
# lock_row DATABASE FUNCTION: a session outside Assent locks the row until unlock_row(). Its number is in $session.
lock_row() {
    rm -f "$WORK/locked" "$WORK/unlock"
    "$1" "SELECT $2(); BEGIN; $UPDATE;
\\! touch $WORK/locked && timeout $DEADLINE sh $WORK/await
ROLLBACK;" >"$WORK/session" &
    locker=$!
    eventually test -e "$WORK/locked"
}
unlock_row() { touch "$WORK/unlock" && wait "$locker" && session=$(cat "$WORK/session"); }
echo "until [ -e $WORK/unlock ]; do sleep 0.1; done" >"$WORK/await"

row_lock() {
    lock_row ledger pg_backend_pid
    send victim sql ledger "$UPDATE"
    eventually waits victim row_lock "$1"
    unlock_row
    receive victim
}
names_cause 'a row lock in PostgreSQL' 'row_lock ledger' row_lock
like 'with the blocking session' "$(explained .cause.sentence)" "session $session \(user app, application 'psql', idle in transaction\)"

ledger "BEGIN; $UPDATE; PREPARE TRANSACTION 'forgotten'"
send victim sql ledger "$UPDATE"
ok 'top names a blocking prepared transaction' eventually top_has "any(.waiting[]; .blocker.session == \"prepared transaction 'forgotten'\")"
ledger "ROLLBACK PREPARED 'forgotten'"
receive victim
hold sql ledger "$UPDATE"
send victim sql ledger "$UPDATE"
ok "and the label of Assent's own" eventually top_has 'any(.waiting[].blocker; .label == "holder" and .session != null)'
release
receive victim

# These servers end a lock wait after a second, which on a busy machine can come before the participant's query.
conflicts() { txn "${T[@]}" --once sql "$1" "$UPDATE" && [[ $reason == CONFLICT && $said =~ $2 ]]; }
# row_conflict DATABASE REGEX
row_conflict() {
    lock_row "$1" connection_id
    eventually conflicts "$@"
    unlock_row
    explain "$txid"
}
for db in "${databases[@]:1}"; do
    row_conflict "$db" 'blocked by session'
    is "a row lock in $db" "$(explained '"\(.cause.kind) \(.cause.node)"')" "row_lock $db"
    like 'the error names the blocking session' "$said" "blocked by session $session \(user app"
done
if [ -n "${MYSQL_BIN-}" ]; then
    depot_root 'REVOKE SELECT ON performance_schema.data_lock_waits FROM app@localhost'
    row_conflict depot 'blocked by an unknown holder'
    is 'MySQL reveals only the wait without that table' "$(explained '"\(.cause.kind) \(.cause.blocker.session)"')" 'row_lock null'
fi
shop_root 'REVOKE PROCESS ON *.* FROM app@localhost'
end_sessions shop
row_conflict shop 'Lock wait'
like 'without the privilege, explain does not guess' "$(explained .cause.sentence)" 'conflict at shop, whose other party is not known'

slow_service() { txn "${T[@]}" call seats "{\"seconds\": $1}" , put dc1/a 1; }
names_cause 'a slow service' 'service seats' slow_service
slow_commit() {
    misbehave seats commit hang
    send victim call seats 1
    eventually waits victim commit "$1"
    rm "$WORK/seats/commit"
    receive victim
}
names_cause 'a slow commit call' 'commit seats' slow_commit

# ---- lost nodes ----

# The paused client stands for one that takes time to notice the loss.
dead_coordinator() {
    alive dc1-c || { start_stallable dc1-c && connected; }
    touch "$WORK"/stall.dc{1,2}-c
    send victim --once put dc1/a 1 , put dc2/a 1
    eventually top_has 'any(.waiting[]; .label == "victim" and (.node | endswith("-c")) and .kind != "votes")'
    kill -STOP "${sender[victim]}"
    kill9 dc1-c
    rm "$WORK"/stall.*
    sleep "$1"
    kill -CONT "${sender[victim]}"
    receive victim
    settled but_records
}
names_cause 'a dead coordinator' 'coordinator dc1-c' dead_coordinator
is 'with the outcome that the client got' "$(explained '"\(.status) \(.silent[0].node)"')" "$answer dc1-c"
ok 'all stop cleanly' stop_all

cluster_make majority
echo "  - {prefix: 'm/', participants: [dc1-p, dc2-p, dc3-p], writes: majority}" >>"$ASSENT_CLUSTER"
start_all
is_primary() { "$ASSENT" map | grep -q 'dc1-p primary, dc2-p standby, dc3-p standby'; }
# The standbys pause, so that the takeover does not end before the client has started.
takeover() {
    alive dc1-p || start dc1-p
    eventually is_primary
    kill -STOP "${pid[dc2-p]}" "${pid[dc3-p]}"
    kill9 dc1-p
    send victim put m/a 1
    sleep "$1"
    kill -CONT "${pid[dc2-p]}" "${pid[dc3-p]}"
    receive victim
}
names_cause 'a takeover' 'takeover .*' takeover
txn "${T[@]}" put m/a 2
explain "$txid"
is 'a later client with an old map does not blame it' "$(explained '[.timeline[] | select(.kind == "takeover" and .node == null)] | length')" 0
ok 'all stop cleanly' stop_all
finish
