# A PostgreSQL and a MariaDB of the test's own, on sockets in $WORK, for tests that have sourced lib.sh. In both a
# user `app` without special privileges owns a database `bank`, with account(name, balance). In the cluster file
# they are the participants `ledger` (PostgreSQL, dc1) and `shop` (MariaDB, dc2). A test that calls with_mysql
# also gets `depot` (MySQL). MariaDB and MySQL have a synced binary log. POSTGRESQL=18 and MYSQL=8.4 select
# other versions, from conda-forge, and MARIADB=trixie selects that Debian release's server. With PRIVILEGES=least, `app` has
# only the documented privileges in MariaDB and MySQL, and the functions `shop` and `depot` connect as `owner`.

if [ -n "${POSTGRESQL-}" ]; then
    PG_BIN=$("$ROOT/packaging/conda-server" postgresql "$POSTGRESQL") || exit 1
else
    PG_BIN=$("$ROOT/packaging/postgresql-bin") || exit 1
fi
PATH=$PATH:/usr/sbin
if [ -n "${MARIADB-}" ]; then
    MARIADB_BIN=$("$ROOT/packaging/debian-server" "$MARIADB" mariadb-server mariadb-backup) || exit 1
    PATH=$MARIADB_BIN:$PATH
fi
export TABLE_OWNER=app
LEDGER="postgresql://app@/bank?host=$WORK/ledger"
SHOP="mariadb://app@/bank?socket=$WORK/shop/socket&defaults-file=$WORK/shop.cnf"
DEPOT="mysql://app@/bank?socket=$WORK/depot/socket&defaults-file=$WORK/shop.cnf"
databases=(ledger shop)
export PGPASSFILE=$WORK/pgpass PGCLIENTENCODING=UTF8
unset PGPASSWORD PGPORT PGOPTIONS MYSQL_PWD
declare -A server=()
as_server=() # PostgreSQL refuses to run as root
[ "$(id -u)" != 0 ] || as_server=(setpriv --reuid nobody --regid nogroup --clear-groups)

# ledger SQL, shop SQL: as `app`; rows with tabs between their columns. ledger_root, shop_root: as administrator.
ledger() { "$PG_BIN/psql" -XqAt -F $'\t' -v ON_ERROR_STOP=1 "$LEDGER" <<<"$(journal_path "$1")$1"; }
ledger_root() { "$PG_BIN/psql" -XqAt -v ON_ERROR_STOP=1 -h "$WORK/ledger" -U root "${2:-bank}" <<<"$(journal_path "$1")$1"; }
journal_path() { [[ $1 != *assent_journal* ]] || echo 'SET search_path = public, assent_internal;'; }
# The MariaDB client uses a local socket here, and setting up TLS would take most of its time.
shop() { mariadb --defaults-file="$WORK/shop.cnf" --skip-ssl --default-character-set=utf8mb4 -S "$WORK/shop/socket" -u "$TABLE_OWNER" -BN bank <<<"$1"; }
shop_root() { mariadb --no-defaults --skip-ssl -S "$WORK/shop/socket" -u root -BN <<<"$1"; }
depot() { mariadb --defaults-file="$WORK/shop.cnf" --skip-ssl --default-character-set=utf8mb4 -S "$WORK/depot/socket" -u "$TABLE_OWNER" -BN bank <<<"$1"; }
depot_root() { mariadb --no-defaults --skip-ssl -S "$WORK/depot/socket" -u root -BN <<<"$1"; }

# Call this before servers_make. Without micromamba there is no MySQL, and the test reports a skip.
with_mysql() {
    command -v micromamba >/dev/null || { skip 'the checks with MySQL: it comes from conda-forge, which needs micromamba' && return 1; }
    MYSQL_BIN=$(packaging/conda-server mysql-server "${MYSQL:-9.6.0}") || { report 1 'MySQL is installed'; finish; }
    databases+=(depot)
}

server_answers() { "$1_root" 'SELECT 1' postgres >/dev/null 2>&1; }

# server_start ledger|shop|depot [the server's options]
server_start() {
    local name=$1 dir=$WORK/$1
    shift
    if [[ $name = ledger* ]]; then
        rm -f "$dir/data/postmaster.pid" "$dir/.s.PGSQL.${PGPORT:-5432}.lock" # of one that was killed
        "${as_server[@]}" "$PG_BIN/postgres" -D "$dir/data" -k "$dir" -h '' -c shared_buffers=16MB \
            -c dynamic_shared_memory_type=mmap -c max_prepared_transactions=200 "$@" </dev/null >>"$dir.log" 2>&1 &
    elif [[ $name = depot* ]]; then
        rm -f "$dir/socket.lock"
        "${as_server[@]}" "$MYSQL_BIN/mysqld" --no-defaults --datadir="$dir/data" --socket="$dir/socket" --pid-file="$dir/pid" \
            --tmpdir="$dir" --skip-networking --loose-mysqlx=0 --performance-schema=0 --innodb-buffer-pool-size=16M \
            --plugin-dir="$MYSQL_BIN/../lib/plugin" \
            --loose-innodb-redo-log-capacity=8M --log-bin-trust-function-creators "$@" </dev/null >>"$dir.log" 2>&1 &
    else
        "${as_server[@]}" mariadbd --no-defaults --datadir="$dir/data" --socket="$dir/socket" --pid-file="$dir/pid" \
            --tmpdir="$dir" --skip-networking --innodb-buffer-pool-size=16M --innodb-log-file-size=8M \
            --log-bin=log --sync-binlog=1 --binlog-format=ROW --log-bin-trust-function-creators "$@" </dev/null >>"$dir.log" 2>&1 &
    fi
    server[$name]=$!
    children+=($!)
    eventually server_answers "$name" || report 1 "$name starts" "$(tail -n 5 "$dir.log")"
}

is_gone() { ! grep -sq '^State:.*[RSDT] ' "/proc/$1/status"; }

# server_kill ledger|shop|depot: kill -9 of the server and all of its processes.
server_kill() {
    local all p
    kill -STOP "${server[$1]}"
    all="$(pgrep -P "${server[$1]}") ${server[$1]}"
    # shellcheck disable=SC2086
    kill -9 $all 2>/dev/null
    wait "${server[$1]}" 2>/dev/null
    for p in $all; do eventually is_gone "$p"; done
}

# data_initialize NAME SERVER COMMAND...: creates $WORK/NAME/data with the command. That takes seconds, so later tests
# get a copy, as long as the command and the server's program are the same.
data_initialize() {
    local data=$WORK/$1/data empty=${XDG_CACHE_HOME:-$HOME/.cache}/assent/empty-data
    mkdir -p "$empty" || return
    empty+=/$1-$({ stat -Lc '%n %s %Y' "$2" && id -u && echo "${*//"$WORK"/}"; } | cksum | cut -d ' ' -f 1)
    [ ! -d "$empty" ] || { cp -a "$empty" "$data"; return; }
    (cd / && "${as_server[@]}" "${@:3}") || return
    rm -f "$data/auto.cnf" # Each MySQL server creates an id of its own.
    cp -a "$data" "$empty.$$" && mv -T "$empty.$$" "$empty" || rm -rf "$empty.$$" # Another test may have been faster.
} >"$WORK/$1.log" 2>&1

servers_make() {
    servers_create
    [ "${PRIVILEGES-}" = least ] || return 0
    local db
    TABLE_OWNER=owner
    for db in "${databases[@]:1}"; do
        "${db}_root" "CREATE USER owner@localhost IDENTIFIED BY 'sesame'; GRANT ALL ON bank.* TO owner@localhost;
            GRANT PROCESS ON *.* TO owner@localhost;
            REVOKE ALL ON bank.* FROM app@localhost; GRANT SELECT, INSERT, UPDATE, DELETE, EXECUTE, TRIGGER ON bank.* TO app@localhost;
            CREATE TABLE bank.assent_journal (entry varbinary(64) PRIMARY KEY, name varbinary(64) NOT NULL)"
    done
    [ -z "${MYSQL_BIN-}" ] || depot_root 'GRANT XA_RECOVER_ADMIN ON *.* TO owner@localhost'
}

servers_create() {
    chmod 755 "$WORK"
    mkdir -p "$WORK/ledger" "$WORK/shop"
    [ "$(id -u)" != 0 ] || chown nobody: "$WORK/ledger" "$WORK/shop"
    (umask 077 && echo '*:*:*:app:sesame' >"$PGPASSFILE" && printf '[client]\npassword=sesame\n' >"$WORK/shop.cnf")
    data_initialize ledger "$PG_BIN/postgres" "$PG_BIN/initdb" -D "$WORK/ledger/data" -U root -A trust -E UTF8 --locale=C \
        --no-sync --wal-segsize=1
    sed -i '1i local all app password' "$WORK/ledger/data/pg_hba.conf"
    data_initialize shop "$(command -v mariadbd)" mariadb-install-db --no-defaults --datadir="$WORK/shop/data" \
        --tmpdir="$WORK/shop" --skip-test-db --skip-name-resolve --innodb-log-file-size=8M --auth-root-authentication-method=normal
    server_start ledger
    server_start shop
    # This is the password `sesame`, hashed with one iteration. The usual 4096 would take most of the time of a connection.
    # shellcheck disable=SC2016
    local hashed='SCRAM-SHA-256$1:YXNzZW50LXRlc3Rz$WWUGXgS2mNIKBZ6LaNqNe/vzeg9QOo3NVur/tXrKjY0=:S3axu0N8CyQ3/bwr6p5ro7Qn9S8nSBBGxYVagZPfP9s='
    ledger_root "CREATE ROLE app LOGIN PASSWORD '$hashed'; CREATE DATABASE bank OWNER app" postgres
    shop_root "CREATE DATABASE bank CHARACTER SET utf8mb4; GRANT ALL ON bank.* TO app@localhost IDENTIFIED BY 'sesame'"
    local table="CREATE TABLE account (name varchar(40) PRIMARY KEY, balance bigint NOT NULL CHECK (balance >= 0));
        INSERT INTO account VALUES ('alice', 1000), ('bob', 1000)"
    ledger "$table"
    shop "$table"
    [ -n "${MYSQL_BIN-}" ] || return 0
    mkdir "$WORK/depot"
    [ "$(id -u)" != 0 ] || chown nobody: "$WORK/depot"
    data_initialize depot "$MYSQL_BIN/mysqld" "$MYSQL_BIN/mysqld" --no-defaults --datadir="$WORK/depot/data" \
        --tmpdir="$WORK/depot" --loose-innodb-redo-log-capacity=8M --innodb-flush-method=nosync --initialize-insecure
    server_start depot
    depot_root "CREATE DATABASE bank; CREATE USER app@localhost IDENTIFIED BY 'sesame';
        GRANT ALL ON bank.* TO app@localhost; GRANT XA_RECOVER_ADMIN ON *.* TO app@localhost"
    depot "$table"
}

# databases_cluster NAME [assent init's options]: as cluster_make, with a participant for each server.
databases_cluster() {
    cluster_make "$@" --database "ledger=$LEDGER" --database "shop=$SHOP" ${MYSQL_BIN:+--database "depot=$DEPOT"}
}

# end_sessions ledger|shop|depot: the server ends all sessions of `app`.
end_sessions() {
    if [ "$1" = ledger ]; then
        ledger_root "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'app'" >/dev/null
    elif [ "$1" = depot ]; then
        depot_root "$(depot_root "SELECT concat('KILL ', id, ';') FROM information_schema.processlist WHERE user = 'app'")" 2>/dev/null
        true
    else
        shop_root 'KILL USER app'
    fi
}

# kill -9 of all nodes and servers; then all are started.
kill_everything() {
    local each
    for each in "${nodes[@]}"; do kill9 "$each"; done
    for each in "${databases[@]}"; do server_kill "$each"; done
    for each in "${databases[@]}"; do server_start "$each"; done
    start_all
}

# The names of what Assent has prepared in all servers.
prepared() {
    { ledger 'SELECT gid FROM pg_prepared_xacts' && shop 'XA RECOVER' && { [ -z "${MYSQL_BIN-}" ] || depot 'XA RECOVER'; } ||
        echo 'assent-: no answer'; } 2>&1 | grep -o 'assent-.*'
}

nothing_prepared() { [ -z "$(prepared)" ]; }

# balance ledger|shop NAME
balance() { "$1" "SELECT balance FROM account WHERE name = '$2'"; }

# branch_prepare SQL [DATABASE [OPTION...]]: prepares it as a program would, by default in ledger, under the name in $branch.
branch_prepare() {
    local at=${2:-ledger} answer
    answer=$("$ASSENT" branch --client app -o json "$at" "${@:3}")
    branch=$(jq -r .branch <<<"$answer")
    "$at" "$(jq -r --arg work "$1" '.begin + [$work] + .prepare | join("; ")' <<<"$answer")"
}

warns() { "$ASSENT" status --client app 2>&1 | grep -E "^WARNING: $1"; }

# replace_lost NODE...: deletes the disks of these stopped nodes, and lets new ones join at their addresses.
replace_lost() {
    local node replacer
    for node; do rm -r "${cluster:?}/$node"; done
    "$ASSENT" node replace "$@" --yes --token-dir "$WORK/tokens" --timeout "${DEADLINE}s" >"$WORK/replace.out" 2>&1 &
    children+=($!) && replacer=$!
    for node; do
        eventually test -s "$WORK/tokens/$node.token"
        "$ASSENT" join "$(address_of "$node")" "$(cat "$WORK/tokens/$node.token")" "$WORK/$node-new" >"$WORK/$node-new.log" 2>&1 &
        children+=($!)
    done
    wait "$replacer"
    report $? "the cluster replaces $*" "$(cat "$WORK/replace.out")"
}

# node_says NODE FIELD VALUE: whether the node's status has this.
node_says() { status_lines | grep "^{\"name\":\"$1\"" | grep -qE "\"$2\":$3"; }
owns() { node_says "$1" database_owner 1; }
stands_by() { node_says "$1" standby_ready 1; }
