#!/usr/bin/env bash
# A database participant never commits into the wrong server, and refuses or explains an unsafe setup.
# shellcheck disable=SC1091,SC2016,SC2119,SC2154 # The sourced files set variables, and $1 is PostgreSQL's placeholder.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"

with_mysql
servers_make
port=$(free_ports 40)
for db in "${databases[@]}"; do $db 'CREATE TABLE item (id int PRIMARY KEY)'; done
clusters=0
# with URL [SETTING]: a new cluster, not started, whose participant `db` has this database.
with() {
    stop_all
    cluster_make "c$((clusters += 1))" --datacenters 1 --database "db=$1"
    [ -z "${2-}" ] || sed -i "s/^    connections: .*/&\n    $2/" "$ASSENT_CLUSTER"
}
check_config() { (daemon db --check-config); }
commits() { "$ASSENT" txn --timeout "${DEADLINE}s" sql db "$1" >/dev/null; }
answer_to() { "$ASSENT" txn --timeout "${DEADLINE}s" sql db "$1" | tail -n 1; }
is_refused() { "$ASSENT" txn --once sql db 'SELECT 1' 2>&1 | grep -q -- "$1"; }
restart_server() { server_kill "$1" && server_start "$@"; }

# ---- TCP and TLS ----

(cd "$WORK" && for name in server stranger; do
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost \
        -keyout $name.key -out $name.crt -days 1 2>/dev/null
done && { [ "$(id -u)" != 0 ] || chown nobody: server.key; })
tcp=(--skip-networking=0 --bind-address=127.0.0.1 "--port=$port")
options=defaults-file=$WORK/tls.cnf
printf '[client]\npassword=sesame\n' >"$WORK/tls.cnf"
restart_server shop "${tcp[@]}" --skip-ssl
with "jdbc:mariadb://localhost:$port/bank?user=app&characterEncoding=UTF-8&$options"
MYSQL_UNIX_PORT=$WORK/nothing ok 'localhost with a port is reached through that port' check_config
printf 'ssl-ca=%s\n' "$WORK/server.crt" >>"$WORK/tls.cnf"
fails 'a certificate authority without TLS is reported' 78 'not encrypted|SSL' check_config
echo ssl-verify-server-cert >>"$WORK/tls.cnf"
fails 'a bare ssl-verify-server-cert refuses plain text' 78 'no connection.*SSL' check_config
printf '[client]\npassword=sesame\n' >"$WORK/tls.cnf"
with "mariadb://app@localhost:$port/bank?sslMode=REQUIRED&$options"
fails 'so does sslMode=REQUIRED' 78 'TLS|SSL' check_config
with "mysql://app@localhost:$port/bank?$options"
for line in 'PASSWORD = sesame  # rotated' 'password = "sesame" # "old"' 'password=sesame#new'; do
    printf '[client]\n%s\n' "$line" >"$WORK/tls.cnf"
    ok "an option file can have '$line'" check_config
done
shop_root "ALTER USER app@localhost IDENTIFIED BY 'sesame#new'"
fails 'a # outside quotes begins a comment, also in a password' 78 'Access denied' check_config
printf '[client]\npassword="sesame#new"\n' >"$WORK/tls.cnf"
ok 'a quoted password may contain #' check_config
shop_root "ALTER USER app@localhost IDENTIFIED BY 'sesame'"
printf '[client]\npassword=sesame\ninit-command="%s"\n' "SET time_zone='+00:00'" >"$WORK/tls.cnf"

large="SELECT repeat('x', 900000), length('$(printf '%090000d' 0)')"
for db in "${databases[@]:1}"; do
    restart_server "$db" "${tcp[@]}" "--ssl-cert=$WORK/server.crt" "--ssl-key=$WORK/server.key"
    with "mysql://app@localhost:$port/bank?sslMode=VERIFY_IDENTITY&ssl-ca=$WORK/stranger.crt&$options"
    fails "$db: another authority's certificate is refused" 78 'no connection.*(SSL|certificate)' check_config
    with "mysql://app@127.0.0.1:$port/bank?sslMode=VERIFY_IDENTITY&ssl-ca=$WORK/server.crt&$options"
    fails "$db: so is a certificate for another name" 78 'no connection.*(SSL|certificate)' check_config
    with "mariadb://app@localhost:$port/bank?ssl-ca=$WORK/stranger.crt&$options"
    fails "$db: ssl-ca alone verifies" 78 'no connection.*(SSL|certificate)' check_config
    with "jdbc:mariadb://localhost:$port/bank?user=app&useSsl=true&$options"
    fails "$db: so does useSsl=true for MariaDB's driver" 78 'no connection.*(SSL|certificate)' check_config
    "${db}_root" 'ALTER USER app@localhost REQUIRE SSL'
    with "jdbc:mysql://localhost:$port/bank?user=app&$options"
    ok "$db: a URL for MySQL's driver prefers TLS" check_config
    with "jdbc:mysql://localhost:$port/bank?user=app&useSSL=false&$options"
    fails "$db: unless it turns TLS off" 78 'no connection' check_config
    "${db}_root" 'ALTER USER app@localhost REQUIRE NONE'
    with "mysql+pymysql://app@localhost:$port/bank?charset=utf8mb4&sslMode=VERIFY_IDENTITY&ssl-ca=$WORK/server.crt&$options"
    start_all
    ok "$db: large statements and rows pass through TLS" commits "$large"
    is "$db: the option file can set the time zone" "$(answer_to 'SELECT @@time_zone')" +00:00
    stop_all
    restart_server "$db"
done
chmod 600 "$WORK/server.key"
PGPORT=$port restart_server ledger -h 127.0.0.1 -c ssl=on -c "ssl_cert_file=$WORK/server.crt" -c "ssl_key_file=$WORK/server.key"
with "jdbc:postgresql://localhost:$port/bank?user=app&ssl=true&sslrootcert=$WORK/stranger.crt"
fails "ledger: another authority's certificate is refused" 78 'certificate verify failed' check_config
with "jdbc:postgresql://localhost:$port/bank?user=app&ssl=true&sslrootcert=$WORK/server.crt&currentSchema=public"
start_all
ok 'ledger: large statements and rows pass through TLS' commits "$large"
stop_all
restart_server ledger

# ---- PostgreSQL's settings ----

ledger_root "ALTER ROLE app SET DateStyle = 'SQL, DMY'; ALTER ROLE app SET bytea_output = escape;
    ALTER ROLE app SET extra_float_digits = 0; REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn() FROM PUBLIC"
with "$LEDGER&TimeZone=Asia/Tokyo"
fails 'the check needs the WAL functions' 78 'branches cannot commit' check_config
ledger_root "$(check_config 2>&1 | sed -n 's/.*elsewhere, run //p')"
ok '... and says how to grant them' check_config
start_all
is "results have the URL's zone and the standard formats, and input keeps its order" \
    "$(answer_to "SELECT concat_ws(' ', timestamptz '01/02/2026 10:00Z', 0.1::float8 + 0.2, right('a'::bytea::text, 3))")" \
    '2026-02-01 19:00:00+09 0.30000000000000004 x61'
ledger_root 'ALTER ROLE app RESET ALL'

# ---- a server that hangs ----

postmaster=$(ledger_root "SELECT split_part(pg_read_file('postmaster.pid'), E'\n', 1)")
kill -STOP "$postmaster"
mapfile -t backends < <(pgrep -P "$postmaster")
kill -STOP "${backends[@]}"
ok 'status names a database that hangs' eventually warns 'db: the database has stopped answering'
refused_unasked() { "$ASSENT" txn --once --timeout 2s sql db 'SELECT 1' , put dc1/key 1 2>&1 | grep -q 'stopped answering'; }
ok '... whose transactions are refused' eventually refused_unasked
kill -CONT "$postmaster" "${backends[@]}"
ok '... until it answers' commits 'SELECT 1'
with "mariadb://app@/bank?socket=$(mktemp -u /tmp/assent-absent.XXXXXX)&$options"
fails 'the check warns of a socket that systemd hides' 78 'private /tmp' check_config

# ---- which server it is ----

ledger_root 'CREATE DATABASE other OWNER app' postgres
for db in "${databases[@]:1}"; do "${db}_root" 'CREATE DATABASE other; GRANT ALL ON other.* TO app@localhost'; done
for db in "${databases[@]}"; do
    url=${db^^}
    with "${!url}"
    start_all
    commits 'SELECT 1'
    stop_all
    sed -i 's|@/bank|@/other|' "$ASSENT_CLUSTER"
    fails "$db: the check notices another database" 78 'not the database that the participant has used.*database.id' check_config
    start_all
    ok "$db: so does the participant" eventually is_refused 'not the database'
    rm "$cluster/db/database.id"
    ok "$db: until the operator accepts it" commits 'SELECT 1'
done

for db in "${databases[@]:1}"; do
    url=${db^^}
    "${db}_root" 'GRANT ALL ON *.* TO app@localhost; CREATE DATABASE ops'
    with "${!url}" 'journal: ops.order'
    start_all
    "$ASSENT" bench --sql 'SELECT ?, sleep(0.1)' --participants 1 --clients 8 --seconds 1 --timeout 60s >/dev/null
    ok "$db: the journal can be anywhere" test "$("${db}_root" 'SELECT count(*) FROM ops.`order`')" -gt 8
    "${db}_root" 'SET GLOBAL read_only = 1'
    eventually warns 'db: the server is read_only' >/dev/null
    ok "$db: a demoted primary takes no commit from a privileged user" is_refused read_only
    "${db}_root" 'SET GLOBAL read_only = 0'
    ok "$db: and takes them again when it is promoted" commits 'SELECT 1'
done
if [ -n "${MYSQL_BIN-}" ]; then
    with "$DEPOT"
    depot_root 'REVOKE ALL, GRANT OPTION FROM app@localhost; GRANT ALL ON bank.* TO app@localhost'
    fails 'depot: the check asks for the right to recover' 78 'GRANT XA_RECOVER_ADMIN ON \*.\* TO .app.@.localhost' check_config
fi

with "$LEDGER" 'journal: ops.order'
ledger_root "$(check_config 2>&1 | sed -n "s/^the journal's schema cannot be used: run //p")"
ok "ledger: the check says how to create the journal's schema" check_config
is 'ledger: and uses that journal' "$(ledger 'SELECT count(*) FROM ops.order')" 1

# ---- PgBouncer ----

mkdir "$WORK/pool"
[ "$(id -u)" != 0 ] || chown nobody: "$WORK/pool"
echo '"app" "sesame"' >"$WORK/pool/users"
printf '%s\n' '[databases]' "shared = host=$WORK/ledger dbname=bank pool_mode=transaction" "own = host=$WORK/ledger dbname=bank" \
    '[pgbouncer]' 'listen_port = 5432' "unix_socket_dir = $WORK/pool" 'auth_type = plain' "auth_file = $WORK/pool/users" >"$WORK/pool/ini"
"${as_server[@]}" pgbouncer "$WORK/pool/ini" </dev/null >"$WORK/pool.log" 2>&1 &
children+=($!)
eventually test -S "$WORK/pool/.s.PGSQL.5432"
with "postgresql://app@/shared?host=$WORK/pool"
fails 'the check refuses a pooler in transaction mode' 78 'connection pooler' check_config
start_all
ok 'so does the participant' eventually is_refused 'connection pooler'
is "which leaves the pool's sessions as they were" "$(LEDGER="postgresql://app@/shared?host=$WORK/pool" ledger 'SHOW lock_timeout')" 0
with "postgresql://app@/own?host=$WORK/pool"
start_all
ok 'a pooler in session mode works' commits 'SELECT 1'

# ---- logical replication, and commits without a journal ----

ledger 'DROP TABLE assent_journal'
ledger_root 'CREATE PUBLICATION everything FOR ALL TABLES' 2>/dev/null
with "$LEDGER"
fails 'a database that publishes all tables fails the check' 78 'on each subscriber.*CREATE TABLE assent_journal' check_config
is 'and gets no journal' "$(ledger "SELECT to_regclass('assent_journal')")" ''
ledger 'INSERT INTO item VALUES (1)'
ledger_root 'DROP PUBLICATION everything'
with "$LEDGER" 'journal: none'
start_all
for verb in COMMIT ROLLBACK; do
    settled
    kill9 db
    start db ASSENT_CRASH_AT=before-database:COMMIT
    connected
    "$ASSENT" txn --timeout "${DEADLINE}s" sql db 'INSERT INTO item SELECT max(id) + 1 FROM item' >"$WORK/client" 2>&1 &
    client=$!
    reap db
    ledger "$verb PREPARED '$(ledger 'SELECT gid FROM pg_prepared_xacts')'"
    start db
    wait $client
    statuses+=($?)
done
is 'without a journal, the transaction id tells a commit from a rollback' "${statuses[*]} $(ledger "SELECT to_regclass('assent_journal')")" '0 4 '
with "$SHOP" 'journal: none'
fails 'MariaDB and MySQL need their journal' 78 'only PostgreSQL' check_config
finish
