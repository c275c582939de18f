#!/usr/bin/env bash
# Types the commands of docs/guides/containers.md. The image is the one that image.sh has left in DIR, and
# containers.sh stands in for the container engine. A screenshot of the live page is left in DIR/page.png. As root.
#
#     tests/integration/packages/compose.sh DIR
if [ $$ != 1 ]; then
    COMPOSE=$(packaging/conda-server docker-compose 5.5.1)/docker-compose || exit 1
    COMPOSE=$COMPOSE exec unshare --net --mount --pid --mount-proc --kill-child bash "$0" "$@"
fi
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/containers.sh"

PATH=$PATH:/usr/sbin:$("$ROOT/packaging/postgresql-bin")
unset "${!ASSENT_@}" COMPOSE_FILE DATABASE_PASSWORD
mkdir "$WORK/packaging" && cp -r packaging/container "$WORK/packaging" && cd "$WORK" || exit 1

# These two do what the databases' images do at their first start.
prepare_postgres() { # DIRECTORY
    initdb -D "$1/data" -U "$POSTGRES_USER" --pwfile=<(echo "$POSTGRES_PASSWORD") -E UTF8 --locale=C --no-sync
    printf '%s\n' 'local all all trust' 'host all all all scram-sha-256' >"$1/data/pg_hba.conf"
    printf '%s\n' "listen_addresses = '*'" "unix_socket_directories = '$1'" >>"$1/data/postgresql.conf"
    postgres --single -D "$1/data" postgres <<<"CREATE DATABASE $POSTGRES_DB"
}
prepare_mariadb() { # DIRECTORY
    printf '%s\n' '[client-server]' "socket=$1/socket" '[server]' "datadir=$1/data" "pid-file=$1/pid" \
        'bind-address=*' 'skip-name-resolve' "init-file=$1/init.sql" >"$1/my.cnf"
    echo "CREATE DATABASE IF NOT EXISTS $MARIADB_DATABASE;
        GRANT ALL ON $MARIADB_DATABASE.* TO $MARIADB_USER IDENTIFIED BY '$MARIADB_PASSWORD';" >"$1/init.sql"
    mariadb-install-db --no-defaults --datadir="$1/data" --skip-test-db --skip-name-resolve
}

# Runs a command of a database's service with Debian's programs, which do not see the host's option files.
stand_in() { # SERVICE COMMAND...
    local home=$WORK/volumes/$1 variables as_server=(setpriv --reuid nobody --regid nogroup --clear-groups)
    mapfile -t variables < <(setting "$1" '.environment | to_entries[] | "\(.key)=\(.value)"')
    export "${variables[@]}" PGDATA="$home/data" PGHOST="$home" MARIADB_HOME="$home"
    cd / || exit 1
    [ -d "$home" ] || { install -d -o nobody "$home" && "${as_server[@]}" bash -ec "$(declare -f "prepare_$1"); prepare_$1 $home"; }
    exec ip netns exec "$1" unshare --mount --pid --kill-child \
        sh -c '[ ! -d /etc/mysql ] || mount -t tmpfs none /etc/mysql; exec "$@"' sh "${as_server[@]}" "${@:2}"
}

docker() {
    "$COMPOSE" --profile admin config --format json >"$WORK/compose.json" || return
    case $* in
    'compose up --detach --wait') compose_up ;;
    'compose run --rm '*) compose_run "${@:4}" ;;
    'compose exec -T '*) compose_exec "${@:4}" ;;
    'compose kill '*) ! compose_stop "$3" KILL ;;
    'compose start '*) compose_start "$3" ;;
    'compose down') compose_down ;;
    *) echo "this test cannot run: docker $*" && return 1 ;;
    esac
}

# Stands in for the published port.
curl() {
    command curl --noproxy '*' --connect-to "$(setting gateway ".ports[0] | \"\(.host_ip):\(.published):$(ip_of gateway):\(.target)\"")" "$@"
}

typed() { # HEADING
    local lines line
    mapfile -t lines < <(commands_of containers "$1" | sed -z 's/\\\n *//g')
    [ ${#lines[@]} -gt 0 ] || report 1 "the guide has commands under $1" || finish
    for line in "${lines[@]}"; do ok "$line" eval "$line" || finish; done
}

admin() {
    docker compose run --rm admin assent "$@"
}

page_shows() { # TEXT
    timeout "$DEADLINE" chromium --headless --no-sandbox --disable-gpu --no-first-run --disable-background-networking \
        --no-proxy-server --ignore-certificate-errors --user-data-dir="$WORK/profile" --virtual-time-budget=5000 \
        --window-size=1200,1100 --screenshot="$BUILD/page.png" --dump-dom \
        "https://reader:${token:?}@$(ip_of gateway):7080/" 2>/dev/null | grep -c "$1"
}

typed 'Start the cluster'
as_shown containers 'Start the cluster' 1 "$(cat "$WORK/ok.out")"
is 'no process of Assent runs as root' "$(ps -e -o uid=,comm= | awk '$2 ~ /^assent/ { print $1 }' | sort -u)" 10001
is "the nodes' secret keys are only in their own volumes" "$(cd "$WORK/volumes" && find . -name node.key | sort | xargs)" \
    "$(echo ./dc{1/dc1,2/dc2,3/dc3}-{c,p}/node.key)"

typed 'Use the gateway'
is 'the gateway returns the value' "$(cat "$WORK/ok.out")" world
fails 'but not without the token' 22 401 curl -fsS --cacert gateway.pem https://127.0.0.1:7080/v1/keys/hello
fails "the gateway's client cannot reconfigure the cluster" 1 'may not change the cluster' \
    compose_exec gateway assent client add other --yes --save -
ok 'a browser shows the nodes on the live page' eventually page_shows dc3-p

typed 'Stop a datacenter'
ok 'the datacenter becomes healthy at its new address' eventually is_healthy dc3
ok 'and the doctor finds no problem' eventually admin doctor
participant=$(pgrep -f '^[^ ]*assent-participant .*dc2-p')
kill -STOP "$participant"
fails 'the health check fails while a node hangs' 1 'dc2-p: does not answer' is_healthy dc2
kill -CONT "$participant"

typed 'Add two databases'
payments() {
    compose_exec postgres psql -U app bank -Atc 'TABLE payment'
    compose_exec mariadb mariadb -u app -p"$DATABASE_PASSWORD" bank -Nse 'SELECT * FROM payment'
}
is 'both databases have their rows' "$(payments | xargs)" '-30 30'

ok 'the configuration is saved' admin map --save /tokens/before.yaml
typed 'Stop the cluster'
mv "$WORK"/logs/dc1{,.first}
ASSENT_LOG_LEVEL=warn ok 'the cluster starts again from its volumes' docker compose up --detach --wait || finish
is 'with the log level from the environment' "$(cd "$WORK/logs" && grep -lF daemon.listening dc1 dc1.first)" dc1.first
admin map --save /tokens/after.yaml >/dev/null
ok 'with the same configuration' cmp "$WORK"/volumes/tokens/{before,after}.yaml
is 'the same keys, token and certificate' \
    "$(curl -fsS --cacert gateway.pem -H "Authorization: Bearer $token" 'https://127.0.0.1:7080/v1/keys/hello?raw=true')" world
ok 'and its databases' eventually admin txn sql ledger 'SELECT 1' , sql shop 'SELECT 1'
ok 'the live page shows them: page.png' eventually page_shows ledger
ok 'every container stops cleanly' docker compose down
finish
