# Types the commands of docs/guides/database-maintenance.md, for tests that have sourced databases.sh.
# shellcheck shell=bash disable=SC2154 # The sourced files set variables.

backup=$WORK/backup
PATH=$BUILD:$PG_BIN:$PATH

systemctl() {
    case $* in
    'stop postgresql') kill -INT "${server[ledger]}" && wait "${server[ledger]}" ;;
    'stop mariadb') kill "${server[shop]}" && wait "${server[shop]}" ;;
    'start postgresql') server_start ledger -c archive_mode=on -c "archive_command=cp %p $backup/wal/%f" ;;
    'start mariadb') server_start shop --log-bin=binlog ;;
    esac
}

# typed HEADING [N]: runs the guide's commands with this test's paths and accounts. The sed script in $adapt comes first.
typed() {
    local maria="--no-defaults -S $WORK/shop/socket -u root"
    eval "$(blocks_of database-maintenance "$1" sh "${2-0}" | sed -E "${adapt-}" | sed -E "s|/srv/backup|$backup|g
        s|/var/lib/postgresql/15/main|$WORK/ledger/data|; s|/var/lib/mysql|$WORK/shop/data|
        s/pg_basebackup|pg_dump|psql/& -h \$WORK\/ledger -U root/g; s#^mariadb(-backup|-binlog)?|\| mariadb#& $maria#")"
}

refuses() { "$ASSENT" point restore "$1" "$backup/assent" 2>&1 | tee /dev/stderr | grep -q "$2"; }
