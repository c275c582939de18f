#!/usr/bin/env bash
# What only real servers and tools can show about overload: the servers' limits, the answers, and the reports.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"

servers_make
server_kill ledger
server_start ledger -c max_prepared_transactions=8
shop_root 'SET GLOBAL max_connections = 24'
databases_cluster c
ok 'the cluster starts' start_all || finish
export ASSENT LEDGER PSQL=$PG_BIN/psql
PYTHONPATH=tests/integration/database python_tests overload
is 'PostgreSQL always had a slot' "$(grep -c 'maximum number of prepared' "$WORK/ledger.log")" 0
ok 'MariaDB always had connections left' test "$(shop_root "SHOW GLOBAL STATUS LIKE 'Max_used_connections'" | cut -f 2)" -le 22
ok 'nothing stays prepared' eventually nothing_prepared
finish
