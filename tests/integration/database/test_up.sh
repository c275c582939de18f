#!/usr/bin/env bash
# `assent up --database` leads from pasted URLs to a transaction, names all problems at once, and resumes.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"

servers_make
port=$(free_ports 8)
pg=127.0.0.1:$((port + 6)) maria=127.0.0.1:$((port + 7)) gateway=http://127.0.0.1:$((port + 5))
raw='s3cret@/#?: 1%' encoded='s3cret%40%2F%23%3F%3A%201%25'
ledger_root "CREATE ROLE web LOGIN PASSWORD '$raw' IN ROLE app"
shop_root "GRANT ALL ON bank.* TO web@'127.0.0.1' IDENTIFIED BY '$raw'"
sed -i '1i host all web 127.0.0.1/32 scram-sha-256' "$WORK/ledger/data/pg_hba.conf"
export PGPORT=${pg#*:}
restart_ledger() { server_kill ledger && server_start ledger -h 127.0.0.1 "$@"; }
restart_ledger -c max_prepared_transactions=0 -c fsync=off
server_kill shop
server_start shop --skip-networking=0 --skip-name-resolve --bind-address=127.0.0.1 --port="${maria#*:}" --sync-binlog=0
cd "$WORK" || exit 1

up=(env ASSENT_CREDENTIALS=/nonexistent PGPASSWORD=other MYSQL_PWD=other "$ASSENT" up bank)
ports=(--base-port "$port" --gateway-port "${gateway##*:}")
both=(--database "ledger=postgres://web:$encoded@$pg/bank" --database "shop=mysql://web:$encoded@$maria/bank")
attempt() { timeout "$DEADLINE" "${up[@]}" "$@"; }
launch() {
    : >up.out
    nohup "${up[@]}" "$@" </dev/null >>up.out 2>&1 &
    runner=$!
    children+=("$runner")
}
bring_up() { launch "$@" && eventually grep -q 'Gateway:' up.out; }
bring_down() { kill "$runner" && wait "$runner"; }
transfer() {
    curl -sS --fail-with-body -X PUT "$gateway/v1/txn/$1?timeout=${DEADLINE}s" --json '{"ops": [
        {"op": "sql", "database": "ledger", "statement": "UPDATE account SET balance = balance - 1"},
        {"op": "sql", "database": "shop", "statement": "UPDATE account SET balance = balance + 1"}]}'
}

like 'one attempt names every setting of every server' "$(attempt "${ports[@]}" "${both[@]}" 2>&1 || echo "status $?")" \
    'max_prepared_transactions = 1000' 'fsync = on' 'sync_binlog = 1' 'no cluster was created' '^status 78'
ok '... and leaves nothing behind' test ! -e bank
restart_ledger
shop_root 'SET GLOBAL sync_binlog = 1'
fails 'a wrong password is reported' 78 'authentication failed' attempt "${ports[@]}" --database "postgres://web:wrong@$pg/bank"
fails 'so is a port in use' 78 'another with --gateway-port' attempt "${ports[@]}" "${both[@]}" --gateway-port "$PGPORT"
fails "and a node's port for the gateway" 78 "port $port belongs to" attempt "${ports[@]}" "${both[@]}" --gateway-port "$port"
fails 'and a repeated name' 64 'two databases are named ledger' attempt "${both[@]}" "${both[@]}"
is 'a mistyped command does not print the password' "$({
    attempt "--databse=postgres://web:s3cret@$pg/bank"
    attempt "${ports[@]}" --database "postgres://$pg/s3cret?k=v@$pg/bank"
    "$ASSENT" up "postgres://web:s3cret@$pg/bank"
} 2>&1 | grep -c s3cret)" 0
mkdir -p bank/lost+found && touch bank/unfinished
fails 'an interrupted creation has a remedy' 78 'remove the directory' attempt "${ports[@]}" "${both[@]}"
rm bank/unfinished

bring_up "${ports[@]}" "${both[@]}"
kill -HUP "$runner"
like 'the same command then works' "$(<up.out)" "Gateway: +$gateway$" "Live page: $gateway/$" 'does not survive the loss'
is 'it prints no routine log lines' "$(grep -E 'listening|peer.up' up.out)" ''
ok '... but keeps them' grep -q 'shop .*daemon.listening' bank/assent.log
ok 'a transaction commits in both databases, also after a hangup' transfer first
is 'only two private files have the password' "$(grep -rl s3cret bank up.out "/proc/$runner/cmdline" | sort | xargs stat -c '%a %n' | xargs)" \
    '600 bank/ledger/database.password 600 bank/shop/database.password'
fails 'a second command does not disturb the first' 64 'already running' attempt "${both[@]}"
for db in ledger shop; do
    ASSENT_CLUSTER=bank/cluster.yaml branch_prepare 'UPDATE account SET balance = 0' $db --within 3s
done
ok 'the cluster stops' bring_down
ok '... after it has rolled back the branches that got no commit request' nothing_prepared

fails 'another URL is not ignored' 78 'has ledger at postgres://web@' attempt --database "ledger=postgres://web@$pg/other"
fails 'nor is another database' 78 'has no database db1' attempt --database "postgres://web@$pg/bank"
fails 'a busy port for the gateway is refused' 78 'another with --gateway-port' attempt --gateway-port "$PGPORT"
is '... and is not stored' "$(<bank/gateway.port)" "${gateway##*:}"
echo "$PGPORT" >bank/gateway.port
fails 'a gateway that cannot start ends the command' 69 'gateway did not start' attempt
like 'a mistyped password is refused, and other ports are not ignored silently' \
    "$(attempt --base-port "$PGPORT" --database "ledger=postgres://web:typo@$pg/bank" 2>&1)" \
    'only with its stored password' 'base-port has no effect'
is '... and the stored password stays' "$(<bank/ledger/database.password)" "$raw"
echo outdated >bank/ledger/database.password
bring_up "${ports[@]}" "${both[@]/postgres:/postgresql:}"
ok 'repeating the command resumes the cluster, with the given passwords and either scheme' transfer second
ok '... and it remembers its transactions' transfer first
is '... so that each was applied once' "$(balance ledger alice) $(balance shop bob)" '998 1002'
bring_down

chmod 644 bank/ledger/database.password
launch
ok 'a password that others can read is refused' eventually grep -q 'give it mode 600' up.out
ok 'the other database works meanwhile' "$ASSENT" txn -c bank/cluster.yaml --timeout "${DEADLINE}s" sql shop 'SELECT 1'
chmod 600 bank/ledger/database.password
eventually grep -q 'Gateway:' up.out
ok 'the directory alone is enough to resume' transfer third
bring_down

while IFS='|' read -r first second; do
    rm -r bank
    bring_up "${ports[@]}" --database "ledger=$first" --database "shop=$second"
    ok "$first and $second commit" transfer pasted
    bring_down
done <<END
jdbc:postgresql://$pg/bank?user=web&password=$encoded&currentSchema=public|jdbc:mariadb://$maria/bank?user=web&password=$raw
postgresql+psycopg2://web:$encoded@$pg/bank?sslmode=disable|mysql+pymysql://web:$encoded@$maria/bank?charset=utf8mb4
"postgresql://web:$raw@$pg/bank?schema=public&connection_limit=5"|'mariadb://web:$raw@$maria/bank'
END
finish
