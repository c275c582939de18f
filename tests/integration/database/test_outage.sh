#!/usr/bin/env bash
# Types the guide for a total outage under load. An owner's disk is lost, so its standby has to find the DBA's mistake.
# Needs: PostgreSQL, MariaDB
# shellcheck disable=SC1091,SC2119,SC2154,SC2317 # The sourced files set variables, and functions are called by name.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"

section='Free rows while all of Assent is down'
# typed BLOCK [LINES]: runs commands from the guide.
typed() (
    psql() { "$PG_BIN/psql" -X -h "$WORK/ledger" -U root "$@"; }
    mariadb() { command mariadb --no-defaults --skip-ssl -S "$WORK/shop/socket" -u root "$@"; }
    eval "$(blocks_of database-maintenance "$section" sh "$1" | sed -n "${2-1,\$}p")"
)
total() { echo $(($(ledger 'SELECT sum(balance) FROM account') + $(shop 'SELECT sum(balance) FROM account'))); }
has_paused() { grep -q '^State:.*T' "/proc/${pid[$1]}/status"; }
answers() { [ "$(grep -c "$1" "$WORK/answers")" -ge "$2" ]; }

servers_make
for db in ledger shop; do
    $db "CREATE TABLE transfer (id varchar(32) PRIMARY KEY, amount int);
        INSERT INTO account VALUES ('a0', 9999), ('a1', 9999), ('a2', 9999), ('a3', 9999)"
done
before=$(total)
databases_cluster c --standbys 1
ok 'the cluster starts' start_all || finish
for node in ledger-2 shop-2; do ok "the standby $node is verified" eventually stands_by $node; done
gateway_start
stop ledger-2 && stop shop-2 && stop ledger
start ledger ASSENT_CRASH_AT=before-database:COMMIT:20 ASSENT_CRASH_PAUSES=1
export DEADLINE WORK LEDGER
GATEWAY=$gateway_url PYTHONPATH=clients/python PYTHONDONTWRITEBYTECODE=1 \
    "$PYTHON" tests/integration/database/outage_load.py "$WORK/enough" >"$WORK/answers" &
children+=($!) && load=$!

# This branch has a timeout of five minutes, and a name that is eleven minutes old.
answer=$("$ASSENT" branch --client app -o json shop --within 5m)
fresh=$(jq -r .branch <<<"$answer")
overdue=${fresh::-32}$(printf %012x $((16#${fresh: -32:12} - 660000)))${fresh: -20}

ok 'the owner stops in the middle of a commit' eventually has_paused ledger || finish
for node in "${nodes[@]}"; do kill9 "$node"; done
touch "$WORK/enough"
shop "XA START '$overdue'; UPDATE account SET balance = 0 WHERE name = 'alice'; XA END '$overdue'; XA PREPARE '$overdue'"
like 'the guide lists the prepared transactions' "$(typed 1)" '^assent-[-0-9a-f]+$' "$overdue"
for name in $(typed 1 1); do ok 'the DBA rolls one back' typed 2 1; done
for node in "${nodes[@]}"; do [[ $node = ledger || $node = shop-2 ]] || start "$node"; done
ok 'the standby takes over' eventually owns ledger-2
ok 'all rows are freed, without another wait for the overdue branch' eventually nothing_prepared
ok 'the application ends' wait "$load"
ok 'a block is told that it is mixed, or that its outcome is not known' answers 'Mixed\|Unknown' 1
is 'each success is in the ledger' "$(grep -c committed "$WORK/answers")" "$(ledger 'SELECT count(*) FROM transfer')"
replace_lost ledger

missing=$(typed 3 | wc -l)
is 'the comparison finds the half-applied transfers' "$((missing > 0)) $(total)" "1 $((before + missing))"
warning=$(eventually warns 'ledger-2: transaction .* this database has rolled back its part')
like 'status warns as shown' "$(sed -E 's/here and at [^,]*(, [^,]*)*, but/here and at dc1-p, shop, but/' <<<"$warning" | masked)" \
    "^$(blocks_of database-maintenance "$section" text 2 | masked)$"
while read -r id amount; do
    ledger "BEGIN; INSERT INTO transfer VALUES ('$id', $amount); UPDATE account SET balance = balance - $amount WHERE name = 'bob'; COMMIT"
done < <(typed 3)
while read -ra words; do ok 'the repair is acknowledged' "$ASSENT" "${words[@]}"; done < <(warns '.*: transaction' | sed 's/.*run: assent //')
is 'the total is exact, and no warning is left' "$(total) $(typed 3)$(warns '.*: transaction')" "$before "
read -ra words <<<"${warning##*run: assent }"
fails 'a repeated acknowledgment is explained' 1 'NOT_FOUND: ledger-2 has no warning about this transaction' "$ASSENT" "${words[@]}"

# contradict NODE STEP VERB LEDGER_SQL: the shop's owner dies before that step, and the DBA does the opposite.
contradict() {
    stop "$1"
    start "$1" ASSENT_CRASH_AT="before-database:$2"
    eventually owns "$1" && eventually "$ASSENT" wait --check --ready "$1" >/dev/null 2>&1
    eventually dies_in "$1" "$4"
    shop_root "XA $3 '$(shop_root 'XA RECOVER' | cut -f 4)'"
}
dies_in() {
    "$ASSENT" txn --timeout 5s sql shop "UPDATE account SET balance = balance + 1 WHERE name = 'bob'" , sql ledger "$2" >/dev/null 2>&1
    may_time_out 3 dead "$1"
}
contradict shop ROLLBACK COMMIT 'SELECT 1 / count(*) FROM (SELECT FROM pg_sleep(0.5) WHERE random() < 0) none'
start shop-2
ok 'a standby reports an abort that was committed by hand' eventually warns 'shop-2: transaction .* was to abort .* has committed its part'
contradict shop-2 COMMIT ROLLBACK 'SELECT 1'
replace_lost shop shop-2
ok 'a replacement reports a commit that was rolled back by hand' eventually warns 'shop.*: transaction .* was to commit .* has rolled back its part'
finish
