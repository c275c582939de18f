#!/usr/bin/env bash
# Servers that are too old, grant too little, fail over or are restored. Part of `make test-databases`.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"

servers_make
databases_cluster c --datacenters 2 --coordinators 1
take="UPDATE account SET balance = balance - 1 WHERE name = 'alice'"
give="UPDATE account SET balance = balance + 1 WHERE name = 'bob'"
transfer=(--timeout 60s sql ledger "$take" , sql shop "$give")
places() { echo "$((1000 - $(balance ledger alice))) $(($(balance shop bob) - 1000))"; }
check_config() { (daemon "$1" --check-config); }
gives() { [ "$("${@:2}")" = "$1" ]; }

# ---- too old: a MariaDB that says so, and the greeting of a PostgreSQL 13 ----

server_kill shop
server_start shop --version=10.5.1-MariaDB
fails 'MariaDB 10.5.1 is refused' 78 'is 10.5.1-MariaDB: it must be MariaDB 10.5.2' check_config shop
server_kill ledger
rm "$WORK/ledger/.s.PGSQL.5432"
python3 -c '
import os, socket, struct, sys
listener = socket.socket(socket.AF_UNIX)
listener.bind(sys.argv[1] + ".new")
listener.listen()
os.rename(sys.argv[1] + ".new", sys.argv[1])
client, _ = listener.accept()
os.unlink(sys.argv[1])
def answer(*messages):
    client.recv(4096)
    client.sendall(b"".join(m[:1] + struct.pack("!I", len(m) + 3) + m[1:] for m in messages))
answer(b"R\0\0\0\0", b"Sserver_version\x0013.9\0", b"ZI")
answer(b"T\0\1in_recovery\0" + bytes(18), b"D\0\1\0\0\0\1f", b"CSELECT 1\0", b"ZI")
client.recv(4096)' "$WORK/ledger/.s.PGSQL.5432" &
children+=($!)
eventually test -S "$WORK/ledger/.s.PGSQL.5432"
fails 'so is PostgreSQL 13' 78 'is PostgreSQL 13: upgrade it to 14' check_config ledger
server_start ledger

# ---- settings and privileges: the commands that the check gives do mend them ----

port=$((base_port + 20))
primary=(--skip-networking=0 --bind-address=127.0.0.1 --port=$port --sync-binlog=0 --max-allowed-packet=1M)
durable=(--sync-binlog=1 --binlog-format=ROW)
server_kill shop
server_start shop "${primary[@]}"
shop_root 'REVOKE ALL ON bank.* FROM app@localhost; GRANT SELECT, UPDATE ON bank.account TO app@localhost'
ledger_root 'REASSIGN OWNED BY app TO root; GRANT SELECT, UPDATE ON account TO app'
as_root() { if [ "$1" = shop ]; then shop_root "USE bank; $2"; else ledger_root "$2"; fi; }
fails 'a binary log that is not fit for XA' 78 'sync_binlog = 1' check_config shop
for db in ledger shop; do
    fails "$db: the user may not make the journal" 78 'journal cannot be made' check_config $db
    as_root $db "$(check_config $db 2>&1 | sed -nE 's/.*: run "([^"]*)".*/\1;/p; s/.*: run (.*)/\1;/p')"
    ok "$db: mended as it was told" check_config $db
done
start_all
txn "${transfer[@]}"
is 'these privileges are enough' "$answer $(places)" 'committed 1 1'
declare -A app=([ledger]=app [shop]=app@localhost)
for db in ledger shop; do
    txn --timeout 60s sql $db "$take" , sql $db 'DELETE FROM account'
    like "$db: a statement that is not granted" "$reason $(places) $said" '^SQL_FAILED 1 1' 'statement 2: .*denied'
    as_root $db "REVOKE INSERT ON assent_journal FROM ${app[$db]}"
    txn --timeout 60s sql $db "$give"
    like "$db: the journal is taken away" "$reason $said" '^SQL_FAILED .*denied.*assent_journal'
done
for db in ledger shop; do
    ok "$db: status says so" eventually warns "$db: the journal cannot"
    as_root $db "GRANT INSERT ON assent_journal TO ${app[$db]}"
    first=$($db 'SELECT min(entry) FROM assent_journal')
    $db "INSERT INTO assent_journal VALUES ('${first%-*}-0000000000000001', 'old'), ('a', 'theirs')"
    txn --timeout 60s sql $db 'SELECT 1'
    ok "$db: its own old rows leave the journal" eventually gives theirs $db 'SELECT name FROM assent_journal WHERE length(name) < 9'
done

# ---- limits ----

printf "sql shop 'SELECT length(?)' text:%0600000d\n" 0 >"$WORK/large"
txn --timeout 60s --file "$WORK/large"
like 'more than the server takes at once' "$reason $said" '^TOO_LARGE .*max_allowed_packet'
ledger_root 'ALTER ROLE app CONNECTION LIMIT 8'
reaches_limit() {
    "$ASSENT" bench --sql 'SELECT $1, pg_sleep(0.02)' --participants 1 --among 1 --clients 24 --seconds "$((++seconds))" \
        --timeout 60s -o json | jq -c .not_committed >>"$WORK/not_committed"
    grep -q 'too many connections' "$WORK/ledger.log"
}
seconds=0
eventually reaches_limit
is 'a server with fewer connections than there are clients refuses no transaction' "$(sort -u "$WORK/not_committed")" '{}'
ledger_root 'ALTER ROLE app CONNECTION LIMIT -1'
ok 'idle connections are given back' eventually gives 1 ledger_root "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'"

# ---- MariaDB fails over ----

# A transfer is decided, and MariaDB's participant stands still before it says so.
transfer_begins() {
    settled
    kill9 shop
    start shop ASSENT_CRASH_AT=before-database:COMMIT ASSENT_CRASH_PAUSES=1
    connected
    "$ASSENT" txn -o json "${transfer[@]}" >"$WORK/client" 2>&1 &
    client=$!
    eventually grep -q '^State:.*T' "/proc/${pid[shop]}/status"
}
transfer_ends() {
    kill -CONT "${pid[shop]}"
    wait $client
    txn_read "$(cat "$WORK/client")"
}
replica_root() { mariadb --no-defaults -S "$WORK/replica/socket" -u root -BN <<<"$1"; }
# restore DIRECTORY [OPTION...]: the server at the participant's address is a copy of this one.
restore() {
    server_kill shop
    rm -r "$WORK/shop" && cp -a "$WORK/$1" "$WORK/shop"
    server_start shop "${@:2}"
}

settled
position=$(shop_root 'SELECT @@gtid_binlog_pos')
server_kill shop
cp -a "$WORK/shop" "$WORK/replica"
server_start shop "${primary[@]}" "${durable[@]}"
server_start replica --server-id=2 --read-only
replica_root "SET GLOBAL gtid_slave_pos = '$position';
    CHANGE MASTER TO master_host = '127.0.0.1', master_port = $port, master_user = 'root', master_use_gtid = slave_pos; START SLAVE"
catch_up() { replica_root "DO master_gtid_wait('$(shop_root 'SELECT @@gtid_binlog_pos')', $DEADLINE)"; }
txn "${transfer[@]}" , sql shop 'SELECT 1' rows=2
txn "${transfer[@]}"
settled
catch_up
is 'a replica follows commits and aborts' "$(replica_root "SELECT balance FROM bank.account WHERE name = 'bob'; XA RECOVER")" 1002

replica_root 'STOP SLAVE'
transfer_begins
server_kill shop
cp -a "$WORK/shop" "$WORK/backup"
server_start shop "${primary[@]}" "${durable[@]}"
mv "$WORK/shop/socket" "$WORK/socket" && ln -s "$WORK/replica/socket" "$WORK/shop/socket"
kill -CONT "${pid[shop]}"
ok 'a replica that is behind is not asked what became of a part' eventually warns 'shop: 1 decided transaction waits.*read_only'
replica_root 'START SLAVE'
has_prepared() { [ -n "$(replica_root 'XA RECOVER')" ]; }
eventually has_prepared
server_kill shop
server[shop]=${server[replica]}
replica_root 'STOP SLAVE; RESET SLAVE ALL; SET GLOBAL read_only = 0'
transfer_ends
is 'promoted, it commits what its primary had prepared' "$(jq .finished "$WORK/client") $(places) $(prepared)" 'true 3 3 '
shop_root 'SET GLOBAL read_only = 1'
txn --once "${transfer[@]}"
is 'a server that is demoted under its connections is away' "$reason" UNREACHABLE
settled

# ---- MariaDB is restored ----

restore backup "${primary[@]}" "${durable[@]}"
ok 'what a backup brings back prepared is finished as the log says' eventually logged shop 'committed again'
is 'and all places agree' "$(places) $(prepared)" '3 3 '
ancient=${first%-*}-01000000000070008000000000000000
shop "XA START '$ancient'; $take; XA END '$ancient'; XA PREPARE '$ancient'"
ok 'from beyond the retention time it is listed' eventually warns "shop: '$ancient' stays prepared.*not known"
is 'and not guessed' "$(prepared)" "$ancient"
transfer_begins
restore replica
transfer_ends
ok 'a server that never got the prepare is reported' eventually warns "shop: transaction $txid was to commit here and at ledger, but .* has lost it"

ok 'all settles' settled
ok 'all stop cleanly' stop_all
finish
