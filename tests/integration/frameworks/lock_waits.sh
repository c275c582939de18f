# shellcheck shell=bash
# Sourced after databases.sh.

# Lets the participants see lock waits in MariaDB and MySQL, so that they detect deadlocks. Call it after servers_make.
show_lock_waits() {
    shop_root 'GRANT PROCESS ON *.* TO app@localhost'
    [ -n "${MYSQL_BIN-}" ] || return 0
    depot_root 'GRANT PROCESS ON *.* TO app@localhost; GRANT SELECT ON performance_schema.data_lock_waits TO app@localhost'
    server_kill depot
    server_start depot --performance-schema=1
}
