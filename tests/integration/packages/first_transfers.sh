#!/usr/bin/env bash
# The part of applications.sh that runs as root inside the fresh system, whose servers have Debian's default settings.
set -eu
[ "$0" = /opt/applications/first_transfers.sh ] || { echo "$0 runs only inside a test's fresh system" >&2 && exit 1; }
files=${0%/*}
useradd --create-home developer
cd ~developer
developer=(setpriv --reuid developer --regid developer --init-groups --reset-env)
ledger() { psql -Atq postgresql://app:secret@localhost/bank; }
shop() { mariadb -Ns -u app -psecret bank; }
balances() {
    local select='SELECT balance FROM account WHERE name ='
    echo "after $1: $(ledger <<<"$select 'alice'") $(shop <<<"$select 'bob'")"
}

service postgresql start
service mariadb start
runuser -u postgres -- psql -c "CREATE USER app PASSWORD 'secret'" -c 'CREATE DATABASE bank OWNER app'
mariadb -e "CREATE DATABASE bank; GRANT ALL ON bank.* TO app@localhost IDENTIFIED BY 'secret'"
ledger <"$files/schema.sql"
shop <"$files/schema.sql"
printf '[client]\nuser=app\npassword=secret\ndatabase=bank\n' >shop.options

"${developer[@]}" bash "$files/up" 2>&1 || echo "first attempt: $?"
runuser -u postgres -- psql -c 'ALTER SYSTEM SET max_prepared_transactions = 1000'
service postgresql restart
"${developer[@]}" bash "$files/up" >up.out 2>&1 &
cluster=$!
trap 'cat up.out' EXIT
until grep -sq Gateway: up.out; do
    kill -0 "$cluster"
    sleep 0.1
done

"${developer[@]}" env PGPASSWORD=secret "$files/python/bin/python" "$files/transfer_django.py" http://127.0.0.1:7080 localhost "$PWD/shop.options" 30
balances Django
"${developer[@]}" "$files/java/bin/java" -jar "$files/bank.jar" alice bob 5 --{ledger,shop}.password=secret
balances Spring

kill "$cluster"
wait "$cluster"
