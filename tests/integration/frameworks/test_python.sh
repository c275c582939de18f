#!/usr/bin/env bash
# The Python package on an application's own connections: DB-API drivers, SQLAlchemy, Django and asyncio.
# Needs: PostgreSQL, MariaDB, MySQL, and the drivers and frameworks from PyPI
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/conformance/conformance.sh"
. "$(dirname "$0")/driver_versions.sh"
. "$(dirname "$0")/lock_waits.sh"
. "$(dirname "$0")/mixed.sh"
. "$(dirname "$0")/guides.sh"

here=$(dirname "$0")/python
install_python_packages

mkdir -p "$WORK/source/clients" && cp -r clients/python "$WORK/source/clients"
git -C "$WORK/source" init -q && git -C "$WORK/source" add . &&
    git -C "$WORK/source" -c user.name=test -c user.email=test@example.org commit -qm test
ok 'pip installs the package from a Git URL' "${pip[@]}" --no-index --no-build-isolation --target "$WORK/site" \
    "git+file://$WORK/source#subdirectory=clients/python" || finish
ok 'with its licence' compgen -G "$WORK/site/assent_client-*/licenses/LICENSE"
ok 'it imports without any driver or framework' env PYTHONPATH="$WORK/site" "$PYTHON" -S -c 'import assent'

with_mysql
servers_make
show_lock_waits
for db in "${databases[@]}"; do
    $db 'CREATE TABLE item (id varchar(80) PRIMARY KEY)'
    printf '[client]\nuser=app\npassword=sesame\ndatabase=bank\nsocket=%s\n' "$WORK/$db/socket" >"$WORK/$db.options"
done
[ -z "${MYSQL_BIN-}" ] || depot_root 'GRANT SESSION_VARIABLES_ADMIN ON *.* TO app@localhost'
ledger_root 'ALTER ROLE app CREATEDB'
shop_root 'GRANT ALL ON test_bank.* TO app@localhost'
# The asyncio drivers are for PostgreSQL, so their tests need a second PostgreSQL database.
ledger_root 'CREATE DATABASE books OWNER app' postgres
ledger_root 'SET ROLE app; CREATE TABLE item (id varchar(80) PRIMARY KEY)' books
databases_cluster c --datacenters 1 --database "books=${LEDGER/bank/books}"
ok 'the cluster starts' start_all || finish
gateway_start --timeout "${DEADLINE}s"
export PYTHONPATH=$WORK/site:$packages:$here GATEWAY=$gateway_url DATABASES=${databases[*]} LEDGER no_proxy=127.0.0.1
# PyMySQL parses all trusted certificates for each connection, which would take half of this test's time.
export SSL_CERT_FILE=/dev/null

moved=0
balances() { echo "$(balance ledger alice) $(balance shop bob) $(value_of dc1/transferred)"; }
# example NAME ARGUMENT...
example() {
    local run=("$PYTHON" -B "examples/python/transfer_$1.py" "$gateway_url" "${@:2}")
    fails "the $1 example commits" 0 '^committed$' "${run[@]}" 30
    fails "the $1 example cannot overdraw an account" 1 'violates check constraint' "${run[@]}" 5000
    moved=$((moved + 30))
    is "the $1 example has moved the money once" "$(balances)" "$((1000 - moved)) $((1000 + moved)) $moved"
}
example dbapi "$LEDGER" "$WORK/shop.options"
example sqlalchemy "${LEDGER/:/+psycopg:}" "mysql+pymysql://?read_default_file=$WORK/shop.options"
example django "$WORK/ledger" "$WORK/shop.options"

with_addresses() { ASSENT_URL=$gateway_url LEDGER_URL=$LEDGER SHOP_OPTIONS=$WORK/shop.options "$@"; }
with_addresses python_guide
for heading in 'DB-API drivers' asyncio; do
    blocks_of python "$heading" python | sed "s|http://127.0.0.1:7080|$GATEWAY|; s|postgresql://app@localhost/bank|$LEDGER|
        s|~/.my.cnf|$WORK/shop.options|" >"$WORK/guide.py"
    ok "the guide's program under \"$heading\" runs" "$PYTHON" -B "$WORK/guide.py"
done
is 'all have moved the money' "$(balances)" '850 1150 90'
testing_guide SQLAlchemy python "$WORK/testing/test_pay.py" testing/bank.py \
    "$PYTHON" -B -m pytest -p no:cacheprovider -p no:django

# The server `copy` has the tables of shop, but no participant.
mkdir -p "$WORK/copy/data"
[ "$(id -u)" != 0 ] || chown -R nobody: "$WORK/copy"
# shellcheck disable=SC2317 # server_start calls it.
copy_root() { mariadb --no-defaults --skip-ssl -S "$WORK/copy/socket" -u root -BN <<<"$1"; }
server_start copy --skip-grant-tables
copy_root "CREATE DATABASE bank; USE bank; $(mariadb-dump --no-defaults -S "$WORK/shop/socket" -u root --single-transaction bank)"
python_tests test_wrong_server
server_kill copy

conforms python "$PYTHON" -B "$FRAMEWORKS/conformance/adapter.py"
with_other_drivers python == python_drivers
python_tests test_drivers test_orms test_reports test_asyncio test_async_atomic test_every_step test_distant
ASSENT_PROGRAM=$ASSENT python_tests test_one_phase test_django_settings test_tools
python_tests test_locks test_retry test_job_queue test_outside test_layout
python_tests test_django_libraries test_snapshots test_django_differential test_sqlalchemy_differential
if [ "${STRIDE-}" = 1 ]; then
    . "$here/release.sh"
fi
ok 'nothing stays prepared' eventually nothing_prepared
is 'no database has diverged' "$(warns '.*: transaction')" ''
reports_mixed 'a mixed outcome raises Mixed' '^assent.errors.Mixed: MIXED' \
    "$PYTHON" -B examples/python/transfer_dbapi.py "$gateway_url" "$LEDGER" "$WORK/shop.options" 1
with_addresses guide_reports_mixed "$PYTHON" -B "$WORK/guide/pay.py"
gateway_stop
ok 'all stop cleanly' stop_all
finish
