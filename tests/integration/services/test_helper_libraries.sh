#!/usr/bin/env bash
# Tests the four helper libraries for services, their guide, and the call operation of each client package.
# Each language runs two services: `rooms`, which helper_cases.py describes, and `seats`, the example in the guide.
# It tests one language, which SAMPLE chooses. STRIDE=1 selects all, and LANGUAGES='python java' selects some.
# Needs: PostgreSQL, MariaDB, MySQL, Node.js, Go 1.27, a JDK 25, Maven, and each language's registry for the first run.
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and functions are called by name.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"

here=$(dirname "$0")
CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/assent
LANGUAGES=${LANGUAGES:-$(for language in python javascript go java; do ! in_sample 4 || echo $language; done)}
export WORK DEADLINE LEDGER PG_BIN no_proxy=127.0.0.1

# Each of these files defines four functions, whose names begin with the language:
#
#     _build          installs the dependencies, and builds the programs
#     _rooms PORT     replaces the shell with the service `rooms`
#     _seats          replaces the shell with the guide's service, on $seats_port
#     _check_client   runs the checks of the library's interface and of the client
. "$here/python/steps.sh"
. "$here/nodejs/steps.sh"
. "$here/go/steps.sh"
. "$here/java/steps.sh"

# A target is a path of the service `rooms`. A plus sign selects its second port, which serves ASGI or Express.
declare -A targets=([python]='ledger shop sqlite +ledger-psycopg2 +depot' [javascript]='ledger shop +depot'
    [go]='ledger shop depot' [java]='ledger shop depot')
declare -A rooms_sold=([python]=4 [javascript]=4 [go]=2 [java]=2)
declare -A started=()

sqlite() { sqlite3 -cmd '.timeout 60000' "$WORK/rooms.db" <<<"$1"; }
export -f ledger shop depot sqlite

# in_background NAME COMMAND...: the command's output goes to $WORK/NAME.log.
in_background() {
    "${@:2}" </dev/null >"$WORK/$1.log" 2>&1 &
    children+=("$!")
    started[$1]=$!
}

responds() { curl -s -o /dev/null --max-time "$DEADLINE" "http://127.0.0.1:$1/"; }
responds_or_ended() { responds "$2" || ! kill -0 "${started[$1]}"; }

# service_ready NAME PORT
service_ready() {
    eventually responds_or_ended "$@" && responds "$2"
    report $? "the service $1 starts" "$(tail -n 30 "$WORK/$1.log")" || finish
}

# verdicts COMMAND...: runs a program that prints PASS or FAIL and a sentence for each check.
verdicts() {
    local verdict sentence
    timeout $((4 * DEADLINE)) "$@" >"$WORK/checks.out" 2>"$WORK/checks.err"
    report $? 'the client runs to its end' "$(tail -n 30 "$WORK/checks.err")"
    while read -r verdict sentence; do
        [ "$verdict" = PASS ]
        report $? "$sentence" "$(grep -F -A 3 "$sentence" "$WORK/checks.err")"
    done <"$WORK/checks.out"
}

# check_guide_client COMMAND...: the command runs the transaction in a guide.
check_guide_client() {
    fails "the guide's transaction commits" 0 'left.*999' "$@"
    ledger 'UPDATE flight SET available = available - 999'
    fails 'it is refused when the flight is full' 0 'SERVICE_REFUSED.*seats: no seat is available' "$@"
    ledger 'UPDATE flight SET available = available + 999'
}

counts() { echo "$(ledger 'SELECT * FROM flight') $(shop 'SELECT reserved, sold FROM stock')" | xargs; }
counts_are() { [ "$(counts)" = "$1" ]; }
charges() { echo $((2000 - $(balance ledger alice) - $(balance shop alice))); }

# checker SENTENCE URL SERVICE OPTION...
checker() {
    ok "$1" "$ASSENT" service check "$2" --secret-file "$cluster/$3/service.secret" --call-timeout "${DEADLINE}s" "${@:4}"
}

check_handler() {
    local target url urls=()
    for target in ${targets[$1]}; do
        [[ $target == +* ]] && urls+=("$SECOND/${target#+}") || urls+=("http://127.0.0.1:$rooms_port/$target")
    done
    TARGETS=${urls[*]} PYTHONPATH=$here python_tests helper_cases
    for url in "${urls[@]}"; do
        checker "the checker finds no violation in ${url##*/}" "$url/assent" rooms --payload '{"result": "A1"}' \
            --refused-payload '{"refuse": "full"}' --state "$url/state" --rounds 5
    done
}

# The client must sell one seat, count one trip, and charge Alice 30. All of its other transactions must abort, except
# for those that only sell a room.
check_client() {
    local trips charged
    trips=$(value_of dc1/trips) charged=$(charges)
    ledger "SET client_min_messages = warning; DROP TABLE IF EXISTS flight;
        $(blocks_of service-libraries 'Set up the example' sql)"
    shop 'UPDATE stock SET reserved = 0, sold = 0'
    in_background seats "$1_seats"
    service_ready seats "$seats_port"
    "$1_check_client"
    ok 'all transactions settle' settled
    eventually counts_are "AS101 999 0 1 0 ${rooms_sold[$1]}"
    report $? 'the committed reservations are sold, and the others are released' "$(counts)"
    is 'only the committed transactions have changed the key and the account' \
        "$(value_of dc1/trips) $(charges)" "$((trips + 1)) $((charged + 30))"
    checker "the checker finds no violation in the guide's service" "http://127.0.0.1:$seats_port/assent" seats \
        --payload '{"flight": "AS101"}' --refused-payload '{"flight": "none"}' --rounds 1
}

# The builds run while the servers start. Go is always needed, for the peer.
echo "# the first run installs the pinned drivers into $CACHE, which takes some minutes"
builds=$(xargs -n 1 <<<"go $LANGUAGES" | sort -u)
for language in $builds; do in_background "$language" "${language}_build"; done
with_mysql || { report 1 'MySQL is available'; finish; }
servers_make
for db in "${databases[@]}" sqlite; do
    "$db" 'CREATE TABLE stock (available int, reserved int, sold int); INSERT INTO stock VALUES (100000, 0, 0)'
done

rooms_port=$(free_ports 5)
seats_port=$((rooms_port + 2)) peer_port=$((rooms_port + 3))
cluster_make c --datacenters 1 --database "ledger=$LEDGER" --database "shop=$SHOP" \
    --service "seats=http://127.0.0.1:$seats_port/assent" --service "rooms=http://127.0.0.1:$rooms_port/shop/assent"
# On a loaded machine, the first call to a service can take seconds.
sed -i -E 's/(call|in-doubt)-timeout: .*/\1-timeout: 60s/' "$cluster/cluster.yaml"
# The file has a byte order mark, a comment, quotes, CRLF, a lone CR, and the secret of the Standard Webhooks test vector.
printf '\xef\xbb\xbf# old\r\n"%s"\r\n\r\n%s\rwhsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw\r\n' "$(cat "$cluster/rooms/service.secret")" \
    "whsec_$(openssl rand -base64 32)" >"$WORK/secrets"
iconv -f UTF-8 -t UTF-16 "$WORK/secrets" >"$WORK/wide-secrets"
for language in $builds; do
    wait "${started[$language]}"
    report $? "the programs and the guide's code in $language build" "$(tail -n 30 "$WORK/$language.log")" || finish
done
ok 'the cluster starts' start_all || finish
gateway_start --timeout "${DEADLINE}s"
ok 'the key dc1/trips is created' "$ASSENT" txn --client app --timeout "${DEADLINE}s" add dc1/trips 0
export GATEWAY=$gateway_url SECOND=http://127.0.0.1:$((rooms_port + 1)) PEER=http://127.0.0.1:$peer_port \
    DATABASE_URL=$LEDGER SECRET_FILE=$cluster/seats/service.secret
java_connect
export LIMITER=http://127.0.0.1:$((rooms_port + 4))
in_background limiter python3 "$here/limiter.py" "${LIMITER##*:}"
service_ready limiter "${LIMITER##*:}"
in_background peer go_rooms "$peer_port"
service_ready peer "$peer_port"

for language in $LANGUAGES; do
    echo "# $language"
    in_background rooms "${language}_rooms" "$rooms_port"
    service_ready rooms "$rooms_port"
    check_handler "$language"
    check_client "$language"
    is 'MariaDB has had no deadlock' "$(shop_root "SHOW GLOBAL STATUS LIKE 'Innodb_deadlocks'" | cut -f 2)" 0
    is 'MySQL has had no deadlock' \
        "$(depot_root "SELECT count FROM information_schema.innodb_metrics WHERE name = 'lock_deadlocks'")" 0
    kill "${started[rooms]}" "${started[seats]}"
    wait "${started[rooms]}" "${started[seats]}"
done
kill "${started[peer]}"
gateway_stop
ok 'all nodes stop cleanly' stop_all
finish
