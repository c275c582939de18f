#!/usr/bin/env bash
# The Python helper for services, with each driver and both adapters, and the client's call().
# Needs: PostgreSQL, MariaDB, MySQL, and the drivers and Uvicorn from PyPI
# shellcheck disable=SC1091,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/seats.sh"

here=$(dirname "$0")/python
pip=(/usr/bin/python3 -m pip install --quiet --disable-pip-version-check)
packages=${XDG_CACHE_HOME:-$HOME/.cache}/assent/python-$(sha256sum <"$here/requirements.txt" | cut -c 1-12)
if [ ! -d "$packages" ]; then
    echo "# installing the drivers and Uvicorn into $packages"
    mkdir -p "${packages%/*}"
    ok 'pip installs the drivers and Uvicorn' "${pip[@]}" --target "$packages.$$" -r "$here/requirements.txt" || finish
    mv -T "$packages.$$" "$packages"
fi
cp -r clients/python "$WORK/source"
ok 'pip installs the package' "${pip[@]}" --no-index --no-build-isolation --target "$WORK/site" "$WORK/source" || finish
export PYTHONPATH=$WORK/site:$packages:$here:$here/.. LEDGER

seats_make
sqlite3 "$WORK/seats.db" "$SEAT_TABLE"
seats_start /usr/bin/python3 -B "$here/seats.py" "$seats_port"
asgi_url=http://127.0.0.1:$((seats_port + 1))
seats_check "$seats_url"/{ledger,shop,sqlite} "$asgi_url"/{ledger-psycopg2,depot}

seats_cluster_start
python_tests library_cases
ok 'the committed calls have sold their seats, and no seat stays reserved' eventually seats_are '0 15'
is 'only the committed block has charged the account' "$(balance shop alice)" 970

blocks_of services-python 'Write the service' python >"$WORK/guide.py"
guide_service() { exec /usr/bin/python3 -B -m uvicorn --app-dir "$WORK" --port "$seats_port" guide:asgi_app; }
guide_client() {
    blocks_of services-python 'Call the service' python | sed "s|http://127.0.0.1:7080|$GATEWAY|" | /usr/bin/python3 -B -
}
guide_check services-python
finish
