# shellcheck disable=SC2119,SC2154 # The files that a test has sourced set variables.
# The steps that the tests of the Python and JavaScript helpers share. Source it after lib.sh, databases.sh and gateway.sh.

SEAT_TABLE='CREATE TABLE seat (available int NOT NULL, reserved int NOT NULL, sold int NOT NULL);
    INSERT INTO seat VALUES (100000, 0, 0)'
attempt=0
export WORK DEADLINE no_proxy=127.0.0.1

# Starts the databases, and creates a cluster whose service `seats` has the URL $seats_url/ledger/assent.
# The file $WORK/secrets has the cluster's secret and another one, as an editor on Windows would save them.
seats_make() {
    with_mysql || { report 1 'MySQL is available'; finish; }
    servers_make
    for db in "${databases[@]}"; do $db "$SEAT_TABLE"; done
    seats_port=$(free_ports 3)
    seats_url=http://127.0.0.1:$seats_port
    until cluster_make "c$((++attempt))" --datacenters 1 --service "seats=$seats_url/ledger/assent" --database "shop=$SHOP" &&
        ((seats_port + 3 <= base_port || seats_port >= base_port + 32)); do :; done
    printf '\xef\xbb\xbf%s\r\n\r\nwhsec_%s\r\n' "$(cat "$cluster/seats/service.secret")" "$(openssl rand -base64 32)" \
        >"$WORK/secrets"
}

# seats_start COMMAND...: starts a program that prints "listening" when it is ready.
seats_start() {
    "$@" </dev/null >"$WORK/seats.log" 2>&1 &
    children+=($!)
    seats_pid=$!
    eventually seats_started
    like 'the seat service starts' "$(cat "$WORK/seats.log")" '^listening$' || finish
}

seats_started() { grep -sqx listening "$WORK/seats.log" || ! kill -0 "$seats_pid"; }

# seats_check URL...: runs seat_cases.py and the checker on the services with these base URLs.
seats_check() {
    local url
    SEAT_SERVICES=$* PYTHONPATH=tests/integration/services python_tests seat_cases
    for url; do
        ok "the checker finds no violation in ${url##*/}" "$ASSENT" service check "$url/assent" \
            --secret-file "$cluster/seats/service.secret" --payload '{"seats": 1}' --state "$url/state" \
            --rounds 3 --call-timeout "${DEADLINE}s"
    done
    is 'MariaDB has had no deadlock' "$(shop_root "SHOW GLOBAL STATUS LIKE 'Innodb_deadlocks'" | cut -f 2)" 0
    is 'MySQL has had no deadlock' \
        "$(depot_root "SELECT count FROM information_schema.innodb_metrics WHERE name = 'lock_deadlocks'")" 0
}

# seats_are 'RESERVED SOLD': compares the counts in the database that the cluster's service uses.
seats_are() { [ "$(ledger "SELECT reserved || ' ' || sold FROM seat")" = "$1" ]; }

# seats_cluster_start: starts the cluster and a gateway, with no seat reserved or sold.
seats_cluster_start() {
    ledger 'UPDATE seat SET reserved = 0, sold = 0'
    ok 'the cluster starts' start_all || finish
    gateway_start --timeout "${DEADLINE}s"
    export GATEWAY=$gateway_url
}

# guide_check GUIDE: creates the guide's table, and replaces the seat service with the guide's. The test defines
# guide_service, which must exec that program on $seats_port, and guide_client, which runs the guide's transaction.
guide_check() {
    export DATABASE_URL=$LEDGER SECRET_FILE=$cluster/seats/service.secret
    ledger "$(blocks_of "$1" 'Write the service' sql)"
    ok 'all settles' settled
    kill "$seats_pid" && wait "$seats_pid"
    guide_service </dev/null >"$WORK/seats.log" 2>&1 &
    children+=($!)
    eventually curl -so /dev/null "$seats_url" || report 1 "the guide's service starts" "$(cat "$WORK/seats.log")" || finish
    fails "the guide's transaction commits" 0 'ticket.*AS101/' guide_client
    fails "it is refused when the flight is full" 0 'seats: flight AS101 has no seat left' guide_client
    ok 'all settles again' settled
    is "the guide's service has sold the seat" "$(ledger 'SELECT available, reserved, sold FROM flight' | xargs)" '0 0 1'
    gateway_stop
    ok 'all stop cleanly' stop_all
}
