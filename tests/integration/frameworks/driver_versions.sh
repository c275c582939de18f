# shellcheck shell=bash disable=SC2154 # The files that are sourced before this one set the variables.
# The release tier tests interrupts with other releases of the drivers than the pinned, newest ones.

# Each line has a language, a driver, its oldest supported release, and some later ones.
DRIVER_VERSIONS='
python psycopg[binary] 3.3.6 3.3.11
python psycopg2-binary 2.9.13
python asyncpg 0.32.0
python PyMySQL 1.0.2 1.1.0 1.1.1
python mysqlclient 2.1.1 2.2.0 2.2.4 2.2.7
python aiomysql 0.2.0 0.3.2
python asyncmy 0.2.17 0.2.18
nodejs pg 8.7.1 8.11.3 8.13.1 8.16.3
nodejs mysql2 3.0.1 3.6.5 3.11.4 3.11.5 3.15.3 3.19.1 3.20.0
go github.com/lib/pq v1.10.9 v1.11.0 v1.11.2 v1.12.0
go github.com/go-sql-driver/mysql v1.9.0 v1.9.3 v1.10.0 v1.10.2
java org.postgresql:postgresql 42.7.4 42.7.6 42.7.8 42.7.10
java org.mariadb.jdbc:mariadb-java-client 3.5.1 3.5.3 3.5.6 3.5.11
java com.mysql:mysql-connector-j 8.3.0 8.4.0 9.1.0 9.4.0'

# with_other_drivers LANGUAGE SEPARATOR FUNCTION: calls the function with a new directory and the oldest drivers, each as
# NAME SEPARATOR VERSION, and then with those that the sample chooses. The function installs them and calls `conforms`.
with_other_drivers() {
    local which drivers
    [ "${STRIDE-}" = 1 ] || return 0
    for which in oldest sampled; do
        mapfile -t drivers < <(awk -v language="$1" -v separator="$2" -v which=$which -v sample="$SAMPLE" '
            $1 == language { print $2 separator $(which == "oldest" || NF == 3 ? 3 : 4 + (sample + NR) % (NF - 3)) }' <<<"$DRIVER_VERSIONS")
        echo "# testing interrupts with ${drivers[*]}"
        mkdir "$WORK/$which-drivers"
        SCENARIO=interrupts STRIDE=4 "$3" "$WORK/$which-drivers" "${drivers[@]}"
    done
}

python_drivers() {
    ok 'pip installs these drivers' "${pip[@]}" --target "$@" 'Django<6' 'SQLAlchemy[asyncio]' DBUtils || return
    conforms python env PYTHONPATH="$1:$ROOT/clients/python:$FRAMEWORKS/python" \
        "$PYTHON" -B "$FRAMEWORKS/conformance/adapter.py"
}

# The application finds the other libraries in the parent directory.
nodejs_drivers() {
    cp "$FRAMEWORKS"/nodejs/* "$1" && echo '{"type": "module"}' >"$1/package.json"
    ok 'npm installs these drivers' npm install --silent --no-audit --ignore-scripts --prefix "$@" || return
    cp -r clients/javascript "$1/node_modules/assent-client"
    conforms nodejs node "$1/adapter.mjs"
}

go_drivers() {
    cp "$WORK"/suite/{*.go,go.mod,go.sum} "$1"
    ok 'Go gets these drivers' go -C "$1" get "${@:2}" && ok '... and builds' go -C "$1" test -c -vet=off -o suite . || return
    conforms go "$1/suite" adapter
}

java_drivers() {
    local artifact
    for artifact in "${@:2}"; do
        ok "Maven gets $artifact" maven -f "$FRAMEWORKS/java/pom.xml" dependency:copy -Dartifact="$artifact" -DoutputDirectory="$1" || return
    done
    CLASSPATH="$1/*:$CLASSPATH" conforms java java "${JVM[@]}" Adapter
}
