#!/usr/bin/env bash
# Replays binary logs whose own order waits for prepared transactions, and checks the settings of their replication.
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables and call functions.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"

declare -A options=([shop]='--log-bin=binlog --gtid-strict-mode' [depot]='--gtid-mode=ON --enforce-gtid-consistency=ON')
server_stop() { kill "${server[$1]}" && wait "${server[$1]}"; }
# shellcheck disable=SC2086 # The options are several words.
serve() { server_start "$1" ${options[$1]} --innodb-lock-wait-timeout=1 --max-allowed-packet=1G "${@:2}"; }
contents() { "$1" 'CHECKSUM TABLE item, keyless, bulk, account'; }
xa() { echo "SET pseudo_slave_mode = 1; XA START '$1'; $2; XA END '$1'; XA PREPARE '$1';"; }

replay() { # DATABASE FILTER...
    local client=mariadb
    [ "$1" = shop ] || client=$mysql_tools/mysql
    server_stop "$1" && rm -r "$WORK/$1/data" && cp -a "$WORK/$1/base" "$WORK/$1/data" && serve "$1"
    "${@:2}" <"$WORK/$1.sql" | "$client" --no-defaults --max-allowed-packet=1G -S "$WORK/$1/socket" -u root 2>"$WORK/replayed"
}

ok 'Django is installed' "$PYTHON" -m pip install -q --no-compile --target "$WORK/site" \
    -c tests/integration/frameworks/python/requirements.txt Django PyMySQL || finish
with_mysql && mysql_tools=$(packaging/conda-server mysql-client 9.6.0)
servers_make
for db in "${databases[@]:1}"; do
    $db "CREATE TABLE item (id int AUTO_INCREMENT PRIMARY KEY, code int UNIQUE); CREATE TABLE bulk (id int PRIMARY KEY, note longtext);
        CREATE TABLE keyless (place int, article int, amount int, KEY (place), KEY (article));
        INSERT INTO keyless VALUES $(seq -s , -f '(1, %g, 10)' 100)"
    server_stop "$db" && cp -a "$WORK/$db"/{data,base} && serve "$db"
done
databases_cluster c --datacenters 1
fails 'the check names the tables at risk, and succeeds' 0 'warning: .*without a primary key \(keyless\)' daemon shop --check-config
ok 'the cluster starts' start_all || finish
gateway_start
for db in "${databases[@]:1}"; do
    "${db}_root" "USE bank; $(xa a 'UPDATE keyless SET amount = 1 WHERE article = 10')
        $(xa b 'UPDATE keyless SET amount = 2 WHERE article = 50') $(xa c 'DELETE FROM account')
        XA COMMIT 'b'; XA ROLLBACK 'c'; XA COMMIT 'a';
        $(xa a "INSERT INTO bulk VALUES (1, repeat('x', 20000000)); SAVEPOINT s; DELETE FROM bulk; ROLLBACK TO s") XA COMMIT 'a';
        XA START 'd'; INSERT INTO bulk VALUES (2, ''); XA END 'd'; XA COMMIT 'd' ONE PHASE;
        $(xa undecided "INSERT INTO bulk VALUES (3, '')") FLUSH BINARY LOGS; SET binlog_format = STATEMENT;
        $(xa e 'UPDATE account SET balance = balance + 1') XA COMMIT 'e'"
    PYTHONPATH=$WORK/site:clients/python ok "$db: Django replaces rows" \
        "$PYTHON" -B tests/integration/database/replace_rows.py "$gateway_url" "$db" "$WORK/$db/socket"
    ok '... and commits' test "$($db 'SELECT count(*) FROM item')" -gt 0
    branch_prepare 'DELETE FROM account' "$db" --within 10m
done
like 'a point names the tables too' "$(eventually "$ASSENT" point create monday "$WORK/points" 2>&1)" \
    '^NOTICE: shop: .*\(keyless\)' '^NOTICE: shop: .*unique key \(item\).*READ COMMITTED' '^monday'
gateway_stop
ok 'all stop cleanly' stop_all

for db in "${databases[@]:1}"; do
    wanted=$(contents "$db") gtid=$(jq -r ".databases.$db.position.gtid" "$WORK/points/monday.point")
    if [ "$db" = shop ]; then
        mariadb-binlog --no-defaults --stop-position="$gtid" "$WORK"/shop/data/binlog.*[0-9] >"$WORK/shop.sql"
    else
        "$mysql_tools/mysqlbinlog" --no-defaults --include-gtids="$gtid" "$WORK"/depot/data/binlog.[0-9]* >"$WORK/depot.sql"
    fi
    # MariaDB 11.8 gets past the table without a key, so it lacks this control.
    if [ "$db" = depot ] || [ -z "${MARIADB-}" ]; then
        replay "$db" cat
        like "$db: the log's own order stops" "$(grep -a ^ERROR "$WORK/replayed")" 'ERROR 1205'
    fi
    ok "$db: the reordered log is replayed" replay "$db" "$ASSENT" point reorder || grep -a ^ERROR "$WORK/replayed"
    is "$db: all rows are right" "$(contents "$db")" "$wanted"
    is "$db: only another program's transaction is prepared" "$($db 'XA RECOVER' | cut -f 4)" undecided
done
gtids() { grep -ao 'gtid_seq_no=[0-9]*' | sort; }
is 'MariaDB has every GTID' "$(mariadb-binlog --no-defaults "$WORK"/shop/data/binlog.*[0-9] | gtids | comm -13 - <(gtids <"$WORK/shop.sql") | wc -l)" 0
fails 'a log that is cut off is reported' 65 'cut off' "$ASSENT" point reorder < <(sed '/^XA END/Q' "$WORK/shop.sql")

if [ -n "${MYSQL_BIN-}" ]; then
    is 'MySQL has every GTID' "$(depot_root "SELECT GTID_SUBSET('$gtid', @@gtid_executed)")" 1
    server_stop depot
    serve depot --plugin-load=group_replication.so --group-replication-start-on-boot=OFF \
        --group-replication-group-name="${gtid%%-*}-0000-0000-0000-000000000000" --group-replication-consistency=EVENTUAL
    fails 'a group whose new primary does not wait is refused' 78 BEFORE_ON_PRIMARY_FAILOVER daemon depot --check-config
    depot_root "$(daemon depot --check-config 2>&1 | sed -n 's/.*run "\(.*\)"/\1/p')"
    fails '... until it does' 0 . daemon depot --check-config
fi
finish
