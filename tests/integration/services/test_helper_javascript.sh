#!/usr/bin/env bash
# The JavaScript helper for services, with node-postgres, mysql2, node:http and Express, and the client's call().
# Needs: PostgreSQL, MariaDB, MySQL, Node.js, and the drivers and Express from the npm registry
# shellcheck disable=SC1091,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/seats.sh"

PACKAGES=(pg@8.23.1 mysql2@3.27.0 express@5.3.0 typescript@5.9.3 @types/pg@8.23.1 @types/node@20.19.0)
CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/assent/nodejs-$(cksum <<<"${PACKAGES[*]}" | cut -d' ' -f1)
NPM=(npm --no-audit --no-fund --no-update-notifier)
app=$WORK/app

if [ ! -e "$CACHE/installed" ]; then
    echo "# installing ${PACKAGES[*]} into $CACHE"
    "${NPM[@]}" install --silent --ignore-scripts --prefix "$CACHE" "${PACKAGES[@]}" && touch "$CACHE/installed"
fi
ok 'the drivers and Express are installed' test -e "$CACHE/installed" || finish

# Node.js finds the drivers in the parent of the application's directory.
ln -s "$CACHE/node_modules" "$WORK/node_modules"
mkdir "$app" && echo '{"type": "module"}' >"$app/package.json"
cp "$(dirname "$0")"/nodejs/* "$app"
ok 'npm installs the package' env -C "$app" "${NPM[@]}" --offline --cache "$WORK/npm" install --install-links \
    "$ROOT/clients/javascript" || finish
ok 'its types give the functions the right connections' env -C "$app" node "$CACHE/node_modules/typescript/bin/tsc" \
    --strict --noEmit --skipLibCheck --module nodenext --target es2022 types.ts

seats_make
seats_start node "$app/seats.mjs" "$seats_port"
export EXPRESS=http://127.0.0.1:$((seats_port + 1))
seats_check "$seats_url"/{ledger,shop} "$EXPRESS/depot"

seats_cluster_start
said=$(timeout $((6 * DEADLINE)) node --test-reporter=tap "$app/library.mjs" 2>&1)
status=$?
while read -r line; do report 0 "$line"; done < <(sed -nE 's/^ok [0-9]+ - //p' <<<"$said")
report $status 'all tests in library.mjs pass' "$(sed -n '/^not ok/,/^  \.\.\./p' <<<"$said" | grep . || echo "$said")"
ok 'the committed calls have sold their seats, and no seat stays reserved' eventually seats_are '0 15'
is 'only the committed block has charged the account' "$(balance shop alice)" 970

blocks_of services-javascript 'Write the service' js | sed "s/8000/$seats_port/" >"$app/service.js"
blocks_of services-javascript 'Call the service' js | sed "s|http://127.0.0.1:7080|$GATEWAY|" >"$app/client.js"
guide_service() { exec node "$app/service.js"; }
guide_client() { node "$app/client.js"; }
guide_check services-javascript
finish
