#!/usr/bin/env bash
# The npm package with node-postgres, mysql2, Knex, TypeORM and Sequelize, its guide and its example.
# Needs: PostgreSQL, MariaDB, MySQL, Node.js, and the drivers from the npm registry.
# OLDEST=1 selects the oldest versions that the package declares, instead of the newest.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/driver_versions.sh"
. "$(dirname "$0")/lock_waits.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/conformance/conformance.sh"
. "$(dirname "$0")/mixed.sh"
. "$(dirname "$0")/guides.sh"

PACKAGES=(pg@8.23.1 mysql2@3.27.0 knex@3.3.0 typeorm@1.1.4 typeorm03@npm:typeorm@0.3.31 sequelize@6.37.8
    typescript@7.1.2 @types/pg@8.23.1 @types/node@26.6.13 typeorm-transactional@0.6.1 jest@30.5.2)
[ -z "${OLDEST-}" ] || PACKAGES=(pg@8.7.1 mysql2@3.0.1 knex@2.0.0 typeorm@0.3.17 typeorm03@npm:typeorm@0.3.17 sequelize@6.32.0
    "${PACKAGES[@]:6}")
CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/assent/nodejs-$(cksum <<<"${PACKAGES[*]}" | cut -d' ' -f1)
NPM=(npm --no-audit --no-fund --no-update-notifier)
app=$WORK/app

if [ ! -e "$CACHE/installed" ]; then
    echo "# installing ${PACKAGES[*]} into $CACHE"
    "${NPM[@]}" install --silent --ignore-scripts --prefix "$CACHE" "${PACKAGES[@]}" && touch "$CACHE/installed"
fi
ok 'the drivers are installed' test -e "$CACHE/installed" || finish

# Node.js finds the drivers in the parent of the application's directory.
ln -s "$CACHE/node_modules" "$WORK/node_modules"
mkdir "$app" && echo '{"type": "module"}' >"$app/package.json"
cp "$(dirname "$0")"/nodejs/* examples/nodejs/transfer.js "$app"
offline_npm() { env -C "$app" "${NPM[@]}" --offline --cache "$WORK/npm" "$@"; }
cp -r clients/javascript "$WORK/repository"
git -C "$WORK/repository" init -q && git -C "$WORK/repository" add . &&
    git -C "$WORK/repository" -c user.name=test -c user.email=test@localhost commit -qm package
ok 'npm installs the package from a git URL' offline_npm install "git+file://$WORK/repository"
offline_npm uninstall --silent assent-client
ok 'npm installs the packed package' offline_npm install "./$(offline_npm pack --silent "$ROOT/clients/javascript")" || finish
ok 'it has a README' test -s "$app/node_modules/assent-client/README.md"
ok "it has the repository's licence" cmp LICENSE "$app/node_modules/assent-client/LICENSE"
ok 'its types give the block the right connections' env -C "$app" node "$CACHE/node_modules/typescript/bin/tsc" \
    --strict --noEmit --skipLibCheck --module nodenext --target es2022 types.ts

with_mysql || { report 1 'MySQL is available'; finish; }
servers_make
show_lock_waits
for db in "${databases[@]}"; do $db 'CREATE TABLE item (id varchar(60) PRIMARY KEY)'; done
databases_cluster c --datacenters 1
ok 'the cluster starts' start_all || finish
(umask 077 && openssl rand -hex 16 >"$WORK/tokens" && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 \
    -nodes -subj /CN=localhost -keyout "$WORK/key.pem" -out "$WORK/cert.pem" 2>/dev/null)
gateway_start --tls-cert "$WORK/cert.pem" --tls-key "$WORK/key.pem"
export TLS_GATEWAY=$gateway_url
gateway_start --tokens "$WORK/tokens"
export TOKEN_GATEWAY=$gateway_url
gateway_start
export GATEWAY=$gateway_url ASSENT_GATEWAY=$gateway_url WORK DEADLINE
export LEDGER_URL="postgresql://app:sesame@${WORK//\//%2F}%2Fledger/bank"
export SHOP_URL="mysql://app:sesame@localhost/bank?socketPath=$WORK/shop/socket"

run() { env -C "$app" timeout $((6 * DEADLINE)) node "$@"; }
balances() { echo "$(balance ledger alice) $(balance shop bob)"; }

ASSENT_URL=$GATEWAY nodejs_guide "$app"
for heading in 'Use node-postgres and mysql2' 'Use Knex' 'Use TypeORM or Sequelize' 'Retry a block'; do
    blocks_of nodejs "$heading" js | sed "s|http://127.0.0.1:7080|$GATEWAY|" >"$app/guide.mjs"
    ok "the guide's program under \"$heading\" runs" run guide.mjs
done
is 'the programs have moved the money' "$(balances)" '910 1090'
fails 'the example commits' 0 'Alice has 900' run transfer.js transfer-1 10
fails 'the example recognizes a repeated id' 0 'already committed' run transfer.js transfer-1 10
fails 'the example reports a failure' 1 'not have enough' run transfer.js transfer-2 5000
is 'the example has moved the money once' "$(balances)" '900 1100'

conforms nodejs node "$app/adapter.mjs"
with_other_drivers nodejs @ nodejs_drivers

mkdir "$app/jest" && cp "$(dirname "$0")/testing/timers.test.js" "$app/jest"
testing_guide Jest js "$app/jest/pay.test.js" testing/bank.js node --experimental-vm-modules \
    "$CACHE/node_modules/jest/bin/jest.js" --runInBand --config "{\"testTimeout\": ${DEADLINE}000, \"cache\": false}"
for file in atomic.mjs surroundings.mjs applications.mjs contexts.mjs differential.mjs distant.mjs locks.mjs shards.mjs \
    outside.mjs rolled-back.mjs; do
    ASSENT_PROGRAM=$ASSENT KINDS='pools knex typeorm sequelize' report_node $file run
done
ok 'the workers of node:cluster commit' run workers.mjs

ok 'nothing stays prepared' eventually nothing_prepared
ok 'all settles' settled
"$ASSENT" scan dc1/item/ | sed 's|^dc1/item/||; s/[[:space:]].*//' | LC_ALL=C sort >"$WORK/keys"
for db in "${databases[@]}"; do
    is "$db has exactly the $(wc -l <"$WORK/keys") rows that have a key, and none is locked" \
        "$($db 'SELECT id FROM item FOR UPDATE NOWAIT' 2>&1 | LC_ALL=C sort | diff - "$WORK/keys" | head)" ''
done
is 'no database has diverged' "$(warns '.*: transaction')" ''
reports_mixed 'a mixed outcome rejects with Mixed' 'transfer-3: Mixed: MIXED' run transfer.js transfer-3 1
ASSENT_URL=$GATEWAY guide_reports_mixed run pay.mjs
gateway_stop
ok 'all stop cleanly' stop_all
finish
