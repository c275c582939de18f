# shellcheck shell=bash disable=SC2154 # test_python.sh sources this file, and sets the variables.
# The checks that only the release tests run: Django's add-ons, and the oldest versions in pyproject.toml.

# install_beside NAME PIP_ARGUMENT...: sets $beside to a directory with these packages.
install_beside() {
    beside=$WORK/$1
    ok "pip installs $1" "${pip[@]}" --target "$beside" "${@:2}" || finish
}

# other_versions NAME DIRECTORY: the tests of the frameworks pass with the packages in this directory.
other_versions() {
    local module
    for module in test_orms test_one_phase test_snapshots test_django_{settings,libraries,differential} test_sqlalchemy_differential; do
        ok "$module passes with the $1 versions" env -u STRIDE BUILD="$BUILD" WORK="$WORK" DEADLINE="$DEADLINE" NODE_PIDS= \
            PYTHONPATH="$WORK/site:$2:$here:tests/integration/gateway" "$PYTHON" -B -m unittest "$module"
    done
    ok "the tests of a project pass with the $1 versions" env -C "$here/project" WORK="$WORK" DEADLINE="$DEADLINE" \
        ASSENT_PROGRAM="$ASSENT" PYTHONPATH="$WORK/site:$2" "$PYTHON" -B -m django test --noinput --settings settings
}

install_beside add-ons --no-deps -r "$here/addons/requirements.txt"
redis-server --port 0 --unixsocket "$WORK/redis.socket" --save '' >"$WORK/redis.log" &
children+=($!)
ok 'Redis starts' eventually test -S "$WORK/redis.socket"
PYTHONPATH=$PYTHONPATH:$beside:$here/addons python_tests test_cachalot test_cacheops test_tenants test_histories test_rest_framework

install_beside oldest -r <(grep -viE '^(Django|SQLAlchemy|alembic|pytest-django)=' "$here/requirements.txt") \
    Django==5.2 SQLAlchemy==2.0.41 alembic pytest-django jsonschema
other_versions oldest "$beside"
