#!/usr/bin/env bash
# Types docs/guides/database-maintenance.md against idle servers whose binary logs have been rotated and partly lost.
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables and call functions.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/restore_guide.sh"

stop_mysql() { kill "${server[depot]}" && wait "${server[depot]}"; }
start_mysql() { server_start depot --gtid-mode=ON --enforce-gtid-consistency=ON; }
mysql() { "$mysql_tools/mysql" --no-defaults -u root -S "$WORK/depot/socket" "$@"; }
mysqlbinlog() { "$mysql_tools/mysqlbinlog" --no-defaults "$@"; }
log_with_carol() { grep -l carol "$1"/binlog.[0-9]*; }
restore_mysql_backup() { stop_mysql && rm -r "$WORK/depot/data" && cp -a "$backup/depot" "$WORK/depot/data" && start_mysql; }

with_mysql
servers_make
mkdir -p "$backup/wal" "$backup/binlog" && chmod 777 "$backup/wal"
for name in postgresql mariadb; do systemctl stop $name && systemctl start $name; done
[ -z "${MYSQL_BIN-}" ] || { stop_mysql && cp -a "$WORK/depot/data" "$backup/depot" && start_mysql; }
databases_cluster c --datacenters 1
ok 'the cluster starts' start_all || finish
ok 'the base backups are taken' typed 'Take base backups'
for name in "${databases[@]:1}"; do
    ok "$name commits" "$ASSENT" txn --timeout "${DEADLINE}s" sql "$name" 'UPDATE account SET balance = 5'
    "${name}_root" "FLUSH BINARY LOGS; INSERT INTO bank.account VALUES ('carol', 7); FLUSH BINARY LOGS"
done
creates() { typed 'Create a point' && [ -e "$backup/assent/monday.point" ]; }
ok 'the point is created' eventually creates
segment=$(ledger_root "SELECT pg_walfile_name('$(jq -r .databases.ledger.position.lsn "$backup/assent/monday.point")')")
ok 'an idle PostgreSQL archives the segment with the point' eventually test -f "$backup/wal/$segment"
ok 'PostgreSQL is restored' typed 'Restore to a point' 1

systemctl stop mariadb && systemctl start mariadb # The server no longer needs the older logs afterwards.
rm "$(log_with_carol "$WORK/shop/data")"
typed 'Restore to a point' 2 >"$WORK/replayed" 2>&1
ok 'a restore of MariaDB that lacks a log is refused' eventually refuses monday 'shop: .*earlier state'

if [ -n "${MYSQL_BIN-}" ]; then
    mysql_tools=$(packaging/conda-server mysql-client 9.6.0)
    cp "$WORK/depot/data"/binlog.[0-9]* "$backup/binlog"
    restore_mysql_backup
    is 'MySQL is restored from rotated logs' "$(typed 'Restore MySQL') $(balance depot carol)" '1 7'
    accepts_mysql() { said=$(assent point restore monday "$backup/assent" 2>&1); [[ $said = *shop:* && $said != *depot:* ]]; }
    ok 'Assent accepts it' eventually accepts_mysql
    rm "$(log_with_carol "$backup/binlog")"
    restore_mysql_backup
    is 'its check notices a missing log' "$(typed 'Restore MySQL')" 0
    ok 'so does Assent' eventually refuses monday 'depot: .*lacks transactions'
fi
ok 'all stop cleanly' stop_all

sed -i 's/"ledger"/"eu-ledger"/' "$backup/assent/monday.point"
is 'a name can contain a hyphen' "$(position eu-ledger.position.timeline)" 1
finish
