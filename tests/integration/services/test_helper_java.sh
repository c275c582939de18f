#!/usr/bin/env bash
# Tests the Java library for services, its guide, and the client's call against PostgreSQL, MariaDB and MySQL.
# It compiles the sources with javac; ../frameworks/test_java.sh builds the same modules with Maven.
# Needs: a JDK 17 or later, Maven, the database servers, and Maven Central for the first run.
# shellcheck disable=SC1091,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/seat_service.sh"

FRAMEWORKS=tests/integration/frameworks/java
JVM=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC)

build() {
    local libraries
    libraries=$("$FRAMEWORKS/classpath" | tr : '\n' |
        grep -E '/(jackson|postgresql|mariadb|mysql|HikariCP|slf4j-api|jakarta.transaction)[^/]*$' | paste -sd :)
    echo "$WORK/classes:$libraries" >"$WORK/classpath"
    blocks_of services-java 'A complete service' java >"$WORK/Seats.java"
    cat >"$WORK/Trip.java" <<END
import assent.client.*;
import java.util.Map;
class Trip { void book(AssentClient client) {
$(blocks_of services-java 'Call a service' java)
} }
END
    javac "${JVM[@]/#/-J}" -encoding UTF-8 -proc:none -cp "$libraries" -d "$WORK/classes" \
        -sourcepath "$(printf '%s:' clients/java/{client,jta,service}/src/main/java)$FRAMEWORKS" \
        "$(dirname "$0")"/java/*.java "$WORK"/*.java
}

build >"$WORK/build.log" 2>&1 &
builder=$!
children+=("$builder")
seats_make services-java
wait "$builder"
report $? 'the service and the code in the guide compile' "$(tail -n 30 "$WORK/build.log")" || finish
CLASSPATH=$(cat "$WORK/classpath")
export CLASSPATH

python3 -B "$FRAMEWORKS/forward.py" "$WORK/ledger/.s.PGSQL.5432" "$WORK"/{shop,depot}/socket >"$WORK/ports" &
children+=($!)
eventually test -s "$WORK/ports"
read -r ledger_port shop_port depot_port <"$WORK/ports"
ledger_url="jdbc:postgresql://127.0.0.1:$ledger_port/bank?user=app&password=sesame&sslmode=disable"

service_start rooms java "${JVM[@]}" SeatService "$port" "$WORK/secrets" "ledger=$ledger_url" \
    "shop=jdbc:mariadb://127.0.0.1:$shop_port/bank?user=app&password=sesame" \
    "missing=jdbc:mariadb://127.0.0.1:$shop_port/missing?user=app&password=sesame" \
    ${MYSQL_BIN:+"depot=jdbc:mysql://127.0.0.1:$depot_port/bank?user=app&password=sesame&sslMode=DISABLED"}
service_start seats java "${JVM[@]}" Seats "$guide_port" "$ledger_url" "$cluster/seats/service.secret"
seats_check_handler
seats_check_client java "${JVM[@]}" CallChecks "$ledger_url"
finish
