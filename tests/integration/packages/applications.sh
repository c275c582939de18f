# shellcheck shell=bash
# Takes a fresh system from the README's `assent up` command to transfers by Django and Spring Boot. Source it after lib.sh.

# shellcheck disable=SC2034 # The callers install these packages in the fresh system.
APPLICATION_PACKAGES='postgresql mariadb-server libmariadb3'

# build_applications DIR: downloads and builds on this machine, because the fresh system may have no network.
# Debian's Python is too old, and its Java may be, so the applications bring their own.
build_applications() {
    local interpreter maven=(mvn -B -q -Dmaven.repo.local="${XDG_CACHE_HOME:-$HOME/.cache}/assent/maven" -Dmaven.test.skip)
    mkdir -p "$1" "$WORK/sources" && cp -r --parents clients/{java,python} examples/java "$WORK/sources" &&
        "${maven[@]}" -f "$WORK/sources/clients/java" install &&
        "${maven[@]}" -f "$WORK/sources/examples/java" package &&
        jlink --add-modules java.se,jdk.unsupported --output "$1/java" &&
        interpreter=$(packaging/conda-server python 3.15) && cp -r "${interpreter%/bin}" "$1/python" &&
        "$PYTHON" -m pip install --quiet --target "$1" 'Django==5.2.*' psycopg2-binary mysqlclient "$WORK/sources/clients/python" &&
        cp "$WORK/sources/examples/java/target/bank.jar" examples/python/transfer_django.py \
            tests/integration/packages/first_transfers.sh "$1" &&
        blocks_of ../../README 'Connect your databases' sh | sed '1s/^/exec /' >"$1/up" &&
        blocks_of postgresql-mariadb 'Set up a database participant' sql >"$1/schema.sql"
}

# check_applications ROOT COMMAND...: the command runs its last argument as root in the system at ROOT.
check_applications() {
    ok 'the applications build' build_applications "$1/opt/applications" || return
    ok "the README's command and both applications run" \
        "${@:2}" "timeout $((10 * DEADLINE)) bash /opt/applications/first_transfers.sh" </dev/null || return
    like 'the command names the missing setting, and then the gateway' "$(<"$WORK/ok.out")" \
        'max_prepared_transactions = 1000' '^first attempt: 78$' 'Gateway: +http://127.0.0.1:7080$'
    like 'Django and Spring Boot commit in both databases' "$(<"$WORK/ok.out")" \
        '^after Django: 970 1030$' '^after Spring: 965 1035$'
}
