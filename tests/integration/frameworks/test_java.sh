#!/usr/bin/env bash
# The Java packages, built and installed outside the checkout, against PostgreSQL, MariaDB, MySQL and
# ActiveMQ Artemis, and compared with Narayana and Atomikos. STRIDE=1 adds Spring's add-ons, a second MariaDB server,
# more generated programs, and Spring's checks under both ends of the supported versions instead of one.
#
# Needs: a JDK 25 or later, Maven, and Maven Central for the first run.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/driver_versions.sh"
. "$(dirname "$0")/lock_waits.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/conformance/conformance.sh"
. "$(dirname "$0")/mixed.sh"
. "$(dirname "$0")/guides.sh"

HERE=$(cd "$(dirname "$0")/java" && pwd)
REPOSITORY=${XDG_CACHE_HOME:-$HOME/.cache}/assent/maven
JVM=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC)

maven() { MAVEN_OPTS="${JVM[*]} ${MAVEN_OPTS-}" mvn -B -q -Dmaven.repo.local="$REPOSITORY" -Dmaven.test.skip "$@"; }

build() {
    local boot libraries
    libraries=$("$HERE/classpath") || return
    for boot in "${boots[@]}"; do
        sed "0,/<version>.*</s//<version>$boot</" "$HERE/boot4.xml" >"$WORK/boot-$boot.xml"
        "$HERE/classpath" "$WORK/boot-$boot.xml" >/dev/null || return
    done
    cp -r clients/java "$WORK/packages"
    maven -f "$WORK/packages" install || return
    cp -r examples/java "$WORK/example"
    maven -f "$WORK/example" package || return
    printf '%s:' "$WORK/classes" "$HERE" "$WORK"/packages/*/target/*.jar "$WORK/example/target/classes" >"$WORK/classpath"
    echo "$libraries" >>"$WORK/classpath"
    javac "${JVM[@]/#/-J}" -proc:none -cp "$(cat "$WORK/classpath")" -d "$WORK/classes" "$HERE"/*.java
}

count_checks() {
    local verdict sentence
    while read -r verdict sentence; do
        case $verdict in
        PASS) report 0 "$sentence" ;;
        FAIL) report 1 "$sentence" "$(grep -F -A 60 "\"$sentence\"" "$WORK/checks.err" | grep -vE '^\s+at [a-z]' | head -n 12)" ;;
        esac
    done <"$WORK/checks.out"
}

# checks CLASS ARGUMENT...: runs a class and counts the checks that it prints.
checks() {
    timeout $((4 * DEADLINE)) java "${JVM[@]}" "$@" >"$WORK/checks.out" 2>"$WORK/checks.err"
    report $? "$1 runs to its end" "$(tail -n 30 "$WORK/checks.err")"
    count_checks
}

has_halted() { grep -qx HALTED "$WORK/checks.out" || is_gone "$1"; }

# crashes CLASS ARGUMENT...: as checks, but kills the JVM after it has halted its threads.
crashes() {
    : >"$WORK/checks.out"
    java "${JVM[@]}" "$@" >"$WORK/checks.out" 2>"$WORK/checks.err" &
    local jvm=$!
    children+=("$jvm")
    DEADLINE=$((4 * DEADLINE)) eventually has_halted "$jvm"
    kill -9 "$jvm"
    wait "$jvm"
    grep -qx HALTED "$WORK/checks.out"
    report $? "$1 halts its transactions, and is killed" "$(tail -n 30 "$WORK/checks.err")"
    count_checks
}

items() { "$1" 'SELECT id FROM item FOR UPDATE' 2>&1 | LC_ALL=C sort; }

# moved DATABASE PATTERN: the accounts of SpringSteps whose transfer has committed.
moved() { "$1" "SELECT name FROM account WHERE name LIKE '$2' AND balance <> 100 FOR UPDATE" 2>&1 | LC_ALL=C sort; }

all_agree() {
    local db
    ok 'nothing stays prepared' eventually nothing_prepared
    "$ASSENT" scan dc1/item/ | sed 's|^dc1/item/||; s/[[:space:]].*//' | LC_ALL=C sort >"$WORK/keys"
    for db in "${databases[@]}"; do
        is "$db has a row for each key, and no others" "$(items "$db" | diff - "$WORK/keys")" ''
    done
}

# classpath_with POM: the packages and the tests, with the libraries of that POM.
classpath_with() { printf '%s:' "$WORK/classes" "$HERE" "$WORK"/packages/*/target/*.jar && "$HERE/classpath" "$1"; }

shop_copy_root() { mariadb --no-defaults --skip-ssl -S "$WORK/shop_copy/socket" -u root -BN <<<"$1"; }

# Starts a second MariaDB server with a copy of shop's database, and writes its port to $WORK/copy-port.
copy_shop() {
    local dir=$WORK/shop_copy
    mkdir "$dir" && chown --reference="$WORK/shop" "$dir" || return
    (cd / && "${as_server[@]}" mariadb-install-db --no-defaults --datadir="$dir/data" --tmpdir="$dir" --skip-test-db \
        --skip-name-resolve --innodb-log-file-size=8M --auth-root-authentication-method=normal) || return
    server_start shop_copy
    shop_copy_root "$(mariadb-dump --no-defaults --skip-ssl -S "$WORK/shop/socket" -u root --single-transaction -B bank)" || return
    python3 -B "$HERE/forward.py" "$dir/socket" >"$WORK/copy-port" &
    children+=($!)
    eventually test -s "$WORK/copy-port"
}

long_checks() {
    local addons
    checks SpringDifferential "$SAMPLE" 300
    addons=$(classpath_with "$HERE/addons/pom.xml")
    ok "the tests of Spring's add-ons compile" javac -proc:none -cp "$addons" -d "$WORK/classes" "$HERE"/addons/*.java
    CLASSPATH=$addons checks AddOns
    ok 'a copy of shop starts' copy_shop &&
        checks WrongServer "jdbc:mariadb://127.0.0.1:$(cat "$WORK/copy-port")/bank?user=root&sslMode=disable"
}

# These are the oldest and the newest Spring Boot that the starter declares, or the one that the sample chooses.
boots=()
while read -r boot; do
    ! in_sample 2 || boots+=("$boot")
done < <(sed -nE 's/.*<spring-boot\.(old|new)est>([^<]*).*/\2/p' clients/java/spring-boot-starter/pom.xml)
ok 'the starter declares its releases of Spring Boot' test ${#boots[@]} -gt 0 || finish
echo "# Maven installs the packages and their dependencies into $REPOSITORY"
build >"$WORK/build.log" 2>&1 &
builder=$!
children+=("$builder")
with_mysql
servers_make
show_lock_waits
# Each halted transaction keeps a connection.
server_kill ledger
server_start ledger -c max_connections=250
databases_cluster c --datacenters 1
ok 'the cluster starts' start_all || finish
wait "$builder"
report $? 'the packages install, and the example builds with them' "$(tail -n 30 "$WORK/build.log")" || finish
CLASSPATH=$(cat "$WORK/classpath")
export CLASSPATH

# ---- the client ----

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=gateway \
    -addext subjectAltName=IP:127.0.0.1 -keyout "$WORK/tls.key" -out "$WORK/tls.crt" 2>/dev/null
(umask 077 && openssl rand -hex 16 >"$WORK/tokens")
tls=(--tokens "$WORK/tokens" --tls-cert "$WORK/tls.crt" --tls-key "$WORK/tls.key")
credentials=("$WORK/tls.crt" "$(cat "$WORK/tokens")")
gateway_start "${tls[@]}"
secure=("$gateway_url" "${credentials[@]}" "$gateway_pid")
gateway_start
checks ClientChecks "$gateway_url" "${secure[@]}"

# ---- the transaction manager ----

python3 -B "$HERE/forward.py" "$WORK/ledger/.s.PGSQL.5432" "$WORK"/{shop,depot}/socket >"$WORK/ports" &
children+=($!)
eventually test -s "$WORK/ports"
read -r ledger_port shop_port depot_port <"$WORK/ports"
declare -A jdbc=(
    [ledger]="jdbc:postgresql://127.0.0.1:$ledger_port/bank?user=app&password=sesame&sslmode=disable"
    [shop]="jdbc:mariadb://127.0.0.1:$shop_port/bank?user=app&password=sesame&sslMode=disable"
    [depot]="jdbc:mysql://127.0.0.1:$depot_port/bank?user=app&password=sesame&sslMode=DISABLED"
)
export GATEWAY=$gateway_url DATABASES=
for db in "${databases[@]}"; do
    "$db" 'CREATE TABLE item (id varchar(40) PRIMARY KEY); CREATE TABLE note (id varchar(40) PRIMARY KEY)'
    DATABASES+="$db=${jdbc[$db]} "
done
with_addresses() { ASSENT_URL=$GATEWAY LEDGER_JDBC=${jdbc[ledger]} SHOP_JDBC=${jdbc[shop]} "$@"; }
with_addresses java_guide
conforms java java "${JVM[@]}" Adapter
[ -n "${SCENARIO-}" ] || DATABASES=${DATABASES/sslMode=DISABLED/sslMode=DISABLED\&allowMultiQueries=true} SCENARIO=trips \
    conforms java java "${JVM[@]}" Adapter
with_other_drivers java : java_drivers
ledger_root "CREATE EXTENSION postgres_fdw;
    CREATE SERVER loop FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '$WORK/ledger', dbname 'bank');
    CREATE USER MAPPING FOR app SERVER loop OPTIONS (user 'app', password 'sesame');
    CREATE FOREIGN TABLE foreign_note (id text) SERVER loop OPTIONS (table_name 'note'); GRANT ALL ON foreign_note TO app"
[ -z "${MYSQL_BIN-}" ] || depot_root 'GRANT SESSION_VARIABLES_ADMIN ON *.* TO app@localhost' # for temporary tables
checks ManagerChecks
crashes Crashes
all_agree
is 'only the transaction that was killed after its commit request has committed' \
    "$(grep ^halted "$WORK/keys")" halted-after-commit-0

# ---- other XAResources ----

export BROKER
BROKER=tcp://127.0.0.1:$(free_ports 1)
mkfifo "$WORK/broker.in"
exec 8<>"$WORK/broker.in"
(cd "$WORK" && exec java "${JVM[@]}" Broker) <&8 >"$WORK/broker.out" 2>"$WORK/broker.err" &
broker=$!
children+=("$broker")
checks XaChecks
checks XaSuite "$WORK/logs" "$HERE/xa-differences.txt" docs/guides/java-xa.md
ok 'Artemis starts' eventually grep -qx READY "$WORK/broker.out"
crashes BrokerCrashes

# ---- Spring Boot ----

ledger 'CREATE SCHEMA fresh'
for db in "${databases[@]:1}"; do
    "${db}_root" 'CREATE DATABASE fresh; GRANT ALL ON fresh.* TO app@localhost'
done
for boot in "${boots[@]}"; do
    CLASSPATH=$(classpath_with "$WORK/boot-$boot.xml") ASSENT_URL=$gateway_url checks Adoption coverage
done
[ "${STRIDE-}" != 1 ] || long_checks
export SPRING_FLYWAY_ENABLED=false
spring=("--ledger.jdbc-url=${jdbc[ledger]}" "--assent.url=$gateway_url" --assent.branch-timeout=90s
    --assent.request-timeout=15m --assent.transaction-timeout=15m)
ok 'the example runs with PostgreSQL and MariaDB' timeout $((2 * DEADLINE)) java "${JVM[@]}" -jar "$WORK/example/target/bank.jar" \
    alice bob 30 "${spring[@]}" "--shop.jdbc-url=${jdbc[shop]}"
is 'it has moved the money' "$(balance ledger alice) $(balance shop bob)" '970 1030'
second=${databases[-1]}
for db in ledger "$second"; do
    "$db" "INSERT INTO account VALUES ('carol', 100)"
done
gateway_start "${tls[@]}"
# Halted transactions return no connection, so only the housekeeper serves a request that HikariCP has overlooked.
JVM+=(-Dcom.zaxxer.hikari.housekeeping.periodMs=1000)
# The long interval keeps this process from recovering its own halted transactions.
crashes SpringChecks "$second" "$gateway_url" "${credentials[@]}" "${spring[@]}" --logging.level.root=off \
    --assent.one-phase=false --{ledger,shop}.maximum-pool-size=150 --{ledger,shop}.minimum-idle=1 \
    --spring.artemis.embedded.enabled=false "--spring.artemis.broker-url=$BROKER" \
    --assent.jms.recovery-prefix=dc1/jta/spring/ --assent.jms.recovery-interval=1h
ok 'nothing stays prepared in the databases, although no JVM recovers' eventually nothing_prepared
for db in "${databases[@]:1}"; do
    is "PostgreSQL and $db agree about every transfer" "$(moved ledger "%-$db-%")" "$(moved "$db" "%-$db-%")"
done

# ---- recovery of the branches in Artemis ----

java "${JVM[@]}" assent.jta.XaRecovery Broker >"$WORK/recovery.log" 2>&1 &
recoveries=("$!")
java "${JVM[@]}" SpringJms "--assent.url=$GATEWAY" --assent.jms.recovery-prefix=dc1/jta/spring/ \
    --assent.jms.recovery-interval=1s >"$WORK/instance.log" 2>&1 &
recoveries+=("$!")
children+=("${recoveries[@]}")
echo >&8
DEADLINE=$((4 * DEADLINE)) eventually is_gone "$broker"
report $? 'a recovery-only process and a Spring instance finish every branch in Artemis, and delete their decisions' \
    "$(tail -n 20 "$WORK/broker.err" "$WORK/recovery.log" "$WORK/instance.log")"
kill "${recoveries[@]}"
all_agree
is 'Artemis has a message for each key, and no others' \
    "$(grep ^jms- "$WORK/broker.out" | LC_ALL=C sort)" "$(grep ^jms- "$WORK/keys")"
is 'exactly the transactions that were halted after their decision have committed' \
    "$(grep ^jms- "$WORK/keys" | xargs)" 'jms-decided-7 jms-decided-8 jms-decided-9 jms-whole'
is "Artemis has a message for each of Spring's committed transfers, and no others" \
    "$(grep ^message "$WORK/broker.out" | LC_ALL=C sort)" "$(moved ledger 'message%')"

is 'no database has diverged' "$(warns '.*: transaction')" ''
with_addresses guide_reports_mixed java "${JVM[@]}" -cp "$WORK/guide:$CLASSPATH" Pay
gateway_stop
ok 'all stop cleanly' stop_all
finish
