#!/usr/bin/env bash
# A participant keeps working while one of its TLS connections to MariaDB or MySQL waits for an answer.
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and functions are called by name.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"

with_mysql
servers_make
port=$(free_ports 1)
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout "$WORK/server.key" -out "$WORK/server.crt" 2>/dev/null
chmod 644 "$WORK/server.key"
sleeper() { "$db" "SELECT id FROM information_schema.processlist WHERE state = 'User sleep'" | grep .; }
commits() { "$ASSENT" txn --timeout "$1s" sql db "$2" >/dev/null; }

for db in "${databases[@]:1}"; do
    server_kill "$db"
    server_start "$db" --skip-networking=0 --bind-address=127.0.0.1 --port="$port" \
        "--ssl-cert=$WORK/server.crt" "--ssl-key=$WORK/server.key"
    cluster_make "with-$db" --datacenters 1 --database "db=mysql://app@localhost:$port/bank?sslMode=REQUIRED&defaults-file=$WORK/shop.cnf"
    ok "$db: the cluster starts" start_all || finish
    commits $((3 * DEADLINE)) "SELECT SLEEP($((2 * DEADLINE)))" 2>/dev/null &
    children+=($!)
    ok "$db: a statement waits" eventually sleeper
    ok "$db: another transaction commits meanwhile" commits "$DEADLINE" 'UPDATE account SET balance = balance + 1'
    "$db" "KILL $(sleeper)"
    ok "$db: after a lost connection, a slow statement works on another one" commits "$DEADLINE" 'SELECT SLEEP(0.2)'
    stop_all
    server_kill "$db"
done
finish
