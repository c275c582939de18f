#!/usr/bin/env bash
# Types the guide for PostgreSQL and MariaDB; then runs the shipped scenario `databases` on the same servers, and
# that of `make chaos-databases`, each for a short while.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../manual.sh"

said=$(sed -n '/^make try-databases/,/^```/p' docs/guides/postgresql-mariadb.md | sed '1d;$d' | examples/databases "$BUILD" 2>&1)
like 'the transfer survives that everything is killed' "$said" 'prepared: assent-.* assent-' '^status +committed' \
    $'^alice\t970$' $'^bob\t1030$'

servers_make
export LEDGER SHOP
port=$(free_ports 9)
# shellcheck disable=SC2016
PATH=$PG_BIN:$PATH type_page docs/guides/postgresql-mariadb.md '^tail|/v1/branches' \
    's|=postgresql://app:secret@localhost/bank|="$LEDGER"|; s|=mariadb://app:secret@localhost/bank|="$SHOP"|; s|psql bank|psql -X "$LEDGER"|
    '"s|/srv/bank|$WORK/bank|; s/assent up bank /&--base-port $port --gateway-port $((port + 8)) /; $(gateway_on $((port + 8)))"
is 'the guide has moved the money once in each step' "$(balance ledger alice) $(balance shop bob)" '910 1030'

short='s/^duration: .*/duration: 18s/; s/^calm: .*/calm: 3s/; s/kinds: .all./kinds: [kill, reset]/; s/^participants: .*/participants: 1/'
for db in ledger shop; do $db 'CREATE TABLE assent_chaos (account int PRIMARY KEY, balance bigint NOT NULL CHECK (balance >= 0))'; done
cp chaos/scenarios/regions.csv "$WORK"
sed "$short" chaos/scenarios/databases.yaml >"$WORK/short.yaml"
ok 'the bank holds in given databases' \
    "$BUILD/assent-chaos" run "$WORK/short.yaml" --database "$LEDGER" --database "$SHOP" --dir "$WORK/given" --seed 3
for name in ledger shop; do server_kill $name; done

ok 'it holds next to groups and points, while servers are killed' env EDIT="$short" SEED=3 tests/chaos/run "$BUILD" databases "$WORK/run"
finish
