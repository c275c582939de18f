# shellcheck shell=bash disable=SC2154 # The files that are sourced before this one set the variables.
# Runs the conformance suite. Sourced after lib.sh, databases.sh and gateway.sh.

FRAMEWORKS=$ROOT/tests/integration/frameworks
pip=("$PYTHON" -m pip install --quiet --disable-pip-version-check)
packages=${XDG_CACHE_HOME:-$HOME/.cache}/assent/frameworks-3.15-$(sha256sum <"$FRAMEWORKS/python/requirements.txt" | cut -c 1-12)
mkdir -p "${packages%/*}"

install_python_packages() {
    flock 9
    [ ! -d "$packages" ] || return 0
    echo "# installing the Python drivers and frameworks into $packages"
    ok 'pip installs them' "${pip[@]}" --target "$packages.$$" -r "$FRAMEWORKS/python/requirements.txt" || finish
    mv -T "$packages.$$" "$packages"
} 9>"$packages.lock"

conformance_tables() {
    local db
    for db in "${databases[@]}"; do "$db" 'CREATE TABLE trial (id varchar(120) PRIMARY KEY)'; done
    for db in "${databases[@]:1}"; do "$db" 'CREATE TABLE trial_myisam (n int) ENGINE=MyISAM'; done
    for db in "${databases[@]:1}"; do "$db" 'CREATE TABLE trial_counter AS SELECT 0 AS n'; done
    for db in "${databases[@]:1}"; do
        "$db" "DELIMITER //
            CREATE FUNCTION trial_write(new varchar(80)) RETURNS int BEGIN INSERT INTO trial VALUES (new); RETURN 1; END //"
    done
    shop 'CREATE TABLE trial_pair (n int PRIMARY KEY, kind int, KEY (kind)); INSERT INTO trial_pair VALUES (1, 0), (2, 0)'
    shop 'CREATE TABLE trial_aria (n int) ENGINE=Aria'
    ledger 'CREATE TABLE trial_deferred (n int UNIQUE INITIALLY DEFERRED); GRANT ALL ON trial TO PUBLIC'
    ledger "CREATE TABLE trial_fatal (n int); CREATE FUNCTION trial_die() RETURNS trigger LANGUAGE plpgsql
            AS 'BEGIN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep($DEADLINE); END';
        CREATE CONSTRAINT TRIGGER die AFTER INSERT ON trial_fatal INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION trial_die()"
    ledger "CREATE TABLE trial_prepare (query text); CREATE FUNCTION trial_run() RETURNS trigger LANGUAGE plpgsql
            AS 'BEGIN EXECUTE NEW.query; RETURN NULL; END';
        CREATE CONSTRAINT TRIGGER run AFTER INSERT ON trial_prepare INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION trial_run()"
    for db in "${databases[@]:1}"; do "${db}_root" 'CREATE DATABASE trial_schema; GRANT ALL ON trial_schema.* TO app@localhost'; done
    ledger_root "CREATE ROLE \"trial's tenant\" ROLE app; CREATE ROLE trial_role ROLE app"
}

# Prints "rested" or "hasty" for each session's rollback of its own prepared branch. The log has the times at which the
# statements began.
rollbacks_in_mysql() {
    awk '{ split(substr($1, 12, 15), clock, ":"); now = clock[1] * 3600 + clock[2] * 60 + clock[3] }
        /XA START/ { delete prepared[$2] }
        /pseudo_slave_mode.*XA PREPARE/ { prepared[$2] = now }
        /XA ROLLBACK/ && $2 in prepared { print (now < prepared[$2] || now - prepared[$2] >= 1 ? "rested" : "hasty") }
    ' "$WORK/depot/general.log" | sort -u
}

# conforms LANGUAGE ADAPTER...: each scenario is one check for each driver.
conforms() {
    local verdict sentence why
    install_python_packages
    [ -n "${has_trial_tables-}" ] || conformance_tables
    has_trial_tables=1
    [ -z "${MYSQL_BIN-}" ] || depot_root "SET GLOBAL general_log_file = '$WORK/depot/general.log', GLOBAL general_log = ON"
    # Without SSL_CERT_FILE, PyMySQL parses all trusted certificates for each connection.
    env PYTHONPATH="${PYTHONPATH:+$PYTHONPATH:}$packages:$ROOT/clients/python" SERVERS="${databases[*]}" LEDGER="$LEDGER" \
        GATEWAY="$gateway_url" WORK="$WORK" DEADLINE="$DEADLINE" SSL_CERT_FILE=/dev/null no_proxy=127.0.0.1 \
        "$PYTHON" -B "$FRAMEWORKS/conformance/run.py" "$@" >"$WORK/conformance.out" 2>"$WORK/conformance.err" &&
        test -s "$WORK/conformance.out"
    report $? 'the conformance suite runs to its end' "$(tail -n 30 "$WORK/conformance.err")"
    while IFS=$'\t' read -r verdict sentence why; do
        [ "$verdict" = PASS ]
        report $? "$sentence" "$why"
    done <"$WORK/conformance.out"
    [ -n "${MYSQL_BIN-}" ] || return 0
    depot_root 'SET GLOBAL general_log = OFF'
    like 'a session in MySQL rests before it rolls its prepared branch back' "$(rollbacks_in_mysql | xargs)" "^(rested)${SCENARIO:+?}\$"
}
