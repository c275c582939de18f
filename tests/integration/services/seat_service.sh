# shellcheck shell=bash
# shellcheck disable=SC2154 # The test and the files that it has sourced set variables.
# The steps that test_helper_go.sh and test_helper_java.sh share. Each test runs two services.
#
# `seats` is the example in the language's guide, on $guide_port. `rooms` is the test's own service, on $port. It
# counts in the table `stock` of each database, and has these paths:
#
#     /DATABASE/assent    the handler; the database of /missing/assent cannot be opened
#     /DATABASE/hourly    a handler with a retention of one hour
#     /DATABASE/purge     purges, and returns the number of deleted rows
#     /DATABASE/state     returns [available, reserved, sold]
#
# After it has changed the counts, each of its three functions obeys these members of the payload:
#
#     hold: FILE          create the file, and wait until it has been deleted
#     ignore: SQL         run the statement, and ignore its error
#     refuse, fail, panic: TEXT
#     result: VALUE       return this value
#     echo: true          return [id, service, created, the payload's text]

# seats_make GUIDE: creates the databases, the tables, the cluster file and the secret file of `rooms`.
seats_make() {
    local db
    with_mysql
    servers_make
    for db in "${databases[@]}"; do
        "$db" 'CREATE TABLE stock (available int, reserved int, sold int); INSERT INTO stock VALUES (10000, 0, 0)'
    done
    ledger "$(blocks_of "$1" 'A complete service' sql)"
    # The ports of the services must not be among those of the nodes.
    until port=$(free_ports 2) && guide_port=$((port + 1)) &&
        cluster_make "c$port" --datacenters 1 --database "ledger=$LEDGER" \
            --service "seats=http://127.0.0.1:$guide_port/assent" \
            --service "rooms=http://127.0.0.1:$port/shop/assent" &&
        ((guide_port < base_port || port >= base_port + 32)); do :; done
    # On a loaded machine, the first call to a service can take seconds.
    sed -i -E 's/(call|in-doubt)-timeout: .*/\1-timeout: 60s/' "$cluster/cluster.yaml"
    # The file has a byte order mark, CRLF, a blank line, and the secret of the Standard Webhooks test vector.
    printf '\xef\xbb\xbf%s\r\n\r\nwhsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw\r\n' "$(cat "$cluster/rooms/service.secret")" \
        >"$WORK/secrets"
    export WORK LEDGER PG_BIN DATABASES="${databases[*]}"
    export -f ledger shop depot
}

# service_start NAME COMMAND...
service_start() {
    "${@:2}" </dev/null >"$WORK/$1.log" 2>&1 &
    children+=("$!")
}

responds() { curl -s -o /dev/null --max-time "$DEADLINE" "http://127.0.0.1:$1/"; }

# Sends signed calls to `rooms`, and runs the checker against it in each database.
seats_check_handler() {
    local db
    eventually responds "$port"
    report $? 'the service starts' "$(cat "$WORK/rooms.log")" || finish
    SERVICE_PORT=$port PYTHONPATH=tests/integration/services python_tests seat_service_calls
    for db in "${databases[@]}"; do
        ok "the checker finds no violation in $db" "$ASSENT" service check "http://127.0.0.1:$port/$db/assent" \
            --secret-file "$cluster/rooms/service.secret" --payload '{"result": "A1"}' \
            --state "http://127.0.0.1:$port/$db/state" --rounds 5 --call-timeout "${DEADLINE}s"
    done
}

counts() { echo "$(ledger 'SELECT * FROM flight') $(shop 'SELECT * FROM stock')" | xargs; }

counts_are() { [ "$(counts)" = "$1" ]; }

# seats_check_client COMMAND...: runs a program, with the gateway's URL as its last argument, that prints PASS or
# FAIL and a sentence for each check. It must commit one trip with a seat and a room, and one room for 30 of
# Alice's money. All of its other transactions must abort.
seats_check_client() {
    local verdict sentence
    shop 'UPDATE stock SET available = 1000, reserved = 0, sold = 0'
    eventually responds "$guide_port"
    report $? 'the service from the guide starts' "$(cat "$WORK/seats.log")" || finish
    ok 'the cluster starts' start_all || finish
    gateway_start --timeout 90s
    timeout $((4 * DEADLINE)) "$@" "$gateway_url" >"$WORK/checks.out" 2>"$WORK/checks.err"
    report $? 'the client runs to its end' "$(tail -n 30 "$WORK/checks.err")"
    while read -r verdict sentence; do
        [ "$verdict" = PASS ]
        report $? "$sentence" "$(grep -F -A 3 "$sentence" "$WORK/checks.err")"
    done <"$WORK/checks.out"
    settled
    eventually counts_are 'AS101 999 0 1 998 0 2'
    report $? 'the committed reservations are sold, and the others are released' "$(counts)"
    is 'only the committed transactions have changed the key and the account' \
        "$(value_of dc1/trips) $(balance ledger alice)" '1 970'
    gateway_stop
    ok 'all nodes stop cleanly' stop_all
}
