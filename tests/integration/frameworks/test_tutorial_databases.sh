#!/usr/bin/env bash
# Types the tutorial for databases on two new servers, and compares the output that it shows.
# Needs: PostgreSQL, MariaDB, Python 3.15, and Django and its drivers from PyPI
# shellcheck disable=SC1091,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../manual.sh"

PAGE=docs/tutorial-databases.md
port=$(free_ports 12) || exit 1
gateway_port=$((port + 8)) ledger_port=$((port + 9)) shop_port=$((port + 10)) django_port=$((port + 11))

servers_make
server_kill ledger
server_kill shop
server_start shop --skip-networking=0 --bind-address=127.0.0.1 --port="$shop_port" || finish
sed -i '1i host all all 127.0.0.1/32 scram-sha-256' "$WORK/ledger/data/pg_hba.conf"
# Unlike server_start, this leaves max_prepared_transactions to the page.
ledger_start() {
    rm -f "$WORK/ledger/data/postmaster.pid"
    "${as_server[@]}" "$PG_BIN/postgres" -D "$WORK/ledger/data" -k "$WORK/ledger" -h 127.0.0.1 -p "$ledger_port" \
        -c shared_buffers=16MB -c dynamic_shared_memory_type=mmap </dev/null >>"$WORK/ledger.log" 2>&1 &
    server[ledger]=$!
    PGPORT=$ledger_port eventually server_answers ledger
}
# Restarts PostgreSQL once, when the page asks for it.
ledger_service() {
    trap 'kill -INT "${server[ledger]}"; wait; exit' TERM
    ledger_start
    until [ -e "$WORK/restart" ]; do sleep 0.1; done
    kill -INT "${server[ledger]}" && wait && ledger_start && rm "$WORK/restart"
    wait
}
ledger_service &
children+=($!)
PGPORT=$ledger_port eventually server_answers ledger || finish

# The page's administrator reaches only these two servers.
mkdir "$WORK/bin"
install /dev/stdin "$WORK/bin/sudo" <<END
#!/usr/bin/env bash
case \$* in
'-iu postgres psql '*) PGDATABASE=postgres exec "$PG_BIN/psql" -X -h "$WORK/ledger" -p $ledger_port -U root "\${@:4}" ;;
'mariadb '*) exec mariadb --no-defaults -S "$WORK/shop/socket" -u root "\${@:2}" ;;
'systemctl restart postgresql') touch "$WORK/restart" && while [ -e "$WORK/restart" ]; do sleep 0.1; done ;;
*) echo "the test does not know: sudo \$*" && exit 1 ;;
esac
END

# The typist saves files only in its own directory, so links lead from there to the page's paths.
while read -r path; do ln -s "$path" "$WORK/${path##*/}"; done < <(sed -nE 's|^# (\w+/[a-z/]+\.py)$|\1|p' "$PAGE")
mkdir -p "$WORK/assent/clients" && cp -r clients/python "$WORK/assent/clients" || exit 1 # pip writes there.
export PATH=$WORK/bin:$PG_BIN:$PATH TMPDIR=$WORK ASSENT_URL=http://127.0.0.1:$gateway_port
export PIP_CONSTRAINT=$ROOT/tests/integration/frameworks/python/requirements.txt
unset ASSENT_LOG

# The last line hides the figures of the chaos report.
DEADLINE=$((3 * DEADLINE)) type_page "$PAGE" '^(tail|grep|assent status|python manage.py audit)' "
    s|^# \w+/([a-z]+/)*([a-z]+\.py)$|# \2|; s|/path/to/assent|$WORK/assent|
    s/\b5432\b/$ledger_port/; s/\b3306\b/$shop_port/; s/\b8000\b/$django_port/; $(gateway_on "$gateway_port")
    s/assent up cluster --database/assent up cluster --base-port $port --gateway-port $gateway_port --database/
    /^HELD/,/^\`/{ s/^ +[0-9]+ s .* s  ([a-z]+)/...\1/; s/(seed|checked|payments:|shipments:) [0-9]+/\1 .../g; }"
finish
