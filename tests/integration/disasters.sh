# shellcheck shell=bash disable=SC2034,SC2154 # The files that are sourced before this one set the variables.
# Failovers of the receipts and of the database servers. Sourced after lib.sh and databases.sh.

# Call this before the cluster starts.
receipts_get_follower() {
    receipts_unplace
    echo '  - {prefix: "_txn/", participants: [dc1-p], followers: [dc2-p]}' >>"$ASSENT_CLUSTER"
}

follower_has() { [ "$("$ASSENT" get _txn/probe --at dc2 --level eventual --timeout 1s 2>/dev/null)" = "$1" ]; }

# The follower stops, so the next failover loses all receipts from now on.
receipts_lag() {
    local probe=$RANDOM
    eventually "$ASSENT" put _txn/probe "$probe" >/dev/null
    eventually follower_has "$probe"
    stop dc2-p
}

receipts_fail_over() {
    kill9 dc1-p
    start dc2-p
    ok 'the receipts fail over' eventually "$ASSENT" failover dc2 _txn/ --yes
}

ledger_standby_root() { "$PG_BIN/psql" -XqAt -h "$WORK/ledger_standby" -U root bank <<<"$1"; }
shop_standby_root() { mariadb --no-defaults --skip-ssl -S "$WORK/shop_standby/socket" -u root -B <<<"$1"; }
depot_standby_root() { mariadb --no-defaults --skip-ssl -S "$WORK/depot_standby/socket" -u root -B <<<"$1"; }
prints() { "${@:2}" | grep -q "$1"; }

# Gives PostgreSQL a synchronous standby, and MariaDB a semisynchronous replica.
standbys_make() {
    local db port file position
    port=$(free_ports 1)
    for db in ledger shop; do server_copy $db "${db}_standby"; done
    "${as_server[@]}" touch "$WORK/ledger_standby/data/standby.signal"
    server_start ledger -c 'synchronous_standby_names=*' -c wal_keep_size=64MB
    server_start ledger_standby -c "primary_conninfo=host=$WORK/ledger user=root"
    server_start shop --skip-networking=0 --bind-address=127.0.0.1 --port="$port" --rpl-semi-sync-master-enabled \
        --rpl-semi-sync-master-wait-point=AFTER_SYNC --rpl-semi-sync-master-timeout=3600000
    server_start shop_standby --server-id=2 --read-only --log-slave-updates --rpl-semi-sync-slave-enabled
    read -r file position _ < <(shop_root 'SHOW MASTER STATUS')
    shop_standby_root "CHANGE MASTER TO master_host = '127.0.0.1', master_port = $port, master_user = 'root', master_ssl = 0,
        master_use_gtid = no, master_log_file = '$file', master_log_pos = $position; START SLAVE"
    eventually prints '^sync' ledger_root 'SELECT sync_state FROM pg_stat_replication'
    eventually prints '1$' shop_root "SHOW STATUS LIKE 'Rpl_semi_sync_master_clients'"
}

# Gives MySQL a semisynchronous replica.
depot_standby_make() {
    local port gtids=(--gtid-mode=ON --enforce-gtid-consistency)
    port=$(free_ports 1)
    server_copy depot depot_standby
    rm "$WORK/depot_standby/data/auto.cnf"
    server_start depot "${gtids[@]}" --skip-networking=0 --bind-address=127.0.0.1 --port="$port" \
        --plugin-load=semisync_source.so --rpl-semi-sync-source-enabled --rpl-semi-sync-source-timeout=3600000
    server_start depot_standby "${gtids[@]}" --server-id=2 --read-only --plugin-load=semisync_replica.so --rpl-semi-sync-replica-enabled
    depot_standby_root "CHANGE REPLICATION SOURCE TO source_host = '127.0.0.1', source_port = $port, source_user = 'root',
        source_ssl = 0, source_auto_position = 1; START REPLICA"
    eventually prints '1$' depot_root "SHOW STATUS LIKE 'Rpl_semi_sync_source_clients'"
}

# server_copy SERVER NAME: kills the server, and copies its files.
server_copy() {
    server_kill "$1"
    cp -a "$WORK/$1" "$WORK/$2"
}

# server_return SERVER NAME: replaces the server by that copy while its participant is stopped.
server_return() {
    settled
    stop "$1"
    server_kill "$1"
    rm -r "${WORK:?}/$1" && mv "$WORK/$2" "$WORK/$1"
    server_start "$1"
    start "$1"
}

replica_has_applied() {
    "$1_standby_root" 'SHOW REPLICA STATUS\G' | awk '/_IO_Running: Yes/ { receives = 1 }
        /Read_.*_Log_Pos/ { read = $2 } /Exec_.*_Log_Pos/ { applied = $2 } END { exit receives || read != applied }'
}

# standby_promote ledger|shop|depot: the primary is killed, and its address then leads to the standby.
standby_promote() {
    server_kill "$1"
    if [ "$1" = ledger ]; then
        ledger_standby_root 'SELECT pg_promote()' >/dev/null
    else
        eventually replica_has_applied "$1"
        "$1_standby_root" 'STOP REPLICA; SET GLOBAL read_only = 0'
    fi
    rm -r "${WORK:?}/$1"
    ln -s "$1_standby" "$WORK/$1"
}
