#!/usr/bin/env bash
# What PostgreSQL, MariaDB and MySQL participants have in common: statements, errors, branches and busy rows.
# shellcheck disable=SC1091,SC2016,SC2119,SC2154 # The sourced files set variables, and $1 is PostgreSQL's placeholder.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"

with_mysql
servers_make
for db in "${databases[@]:1}"; do "${db}_root" "SET GLOBAL time_zone = '+09:00'"; done
databases_cluster c --datacenters 3 --coordinators 1
for db in "${databases[@]}"; do
    ok "$db: the check prepares and commits a transaction" "$BUILD/assent-participant" \
        --cluster "$ASSENT_CLUSTER" --node "$db" --data "$cluster/$db" --check-config
    is "$db: which the journal shows" "$($db 'SELECT count(*) FROM assent_journal')" 1
    $db 'CREATE TABLE item (id int PRIMARY KEY, n int)'
done
ok 'the cluster starts' start_all || finish
T=(--timeout 60s)
declare -A p1=([ledger]='$1' [shop]='?' [depot]='?') p2=([ledger]='$2' [shop]='?' [depot]='?')
told() { grep '^{' <<<"$said" | jq -c "$1"; }
ids() { $1 "SELECT id FROM item WHERE id BETWEEN $2 AND $3 ORDER BY id" | paste -sd ' '; }
xa=("${databases[@]:1}")

# ---- statements ----

for db in "${databases[@]}"; do
    txn "${T[@]}" sql "$db" "SELECT ${p1[$db]}, 5--${p2[$db]} -- ?" "ü'; --\\" 2 , sql "$db" "SELECT '?;' /* ; */;"
    [ "$db" = ledger ] || is "$db: parameters stay values" "$(told '[.statements[].rows[0]]')" '[["ü'\''; --\\","7"],["?;"]]'
    txn "${T[@]}" sql "$db" "SELECT 'open" , sql "$db" "SELECT '"
    is "$db: an open quotation does not reach the next statement" "$reason" SQL_FAILED
    txn "${T[@]}" sql "$db" 'INSERT INTO item VALUES (1, 0)' , sql "$db" "UPDATE item SET n = 1 WHERE id = ${p1[$db]}" 2 rows=1
    is "$db: a row count aborts what came before" "$reason $(ids "$db" 1 1)" 'CHECK_FAILED '
    fails "$db: an isolation level comes first" 64 'must be the first' \
        "$ASSENT" txn sql "$db" 'SELECT 1' , sql "$db" 'SET TRANSACTION ISOLATION LEVEL SERIALIZABLE'
done
txn "${T[@]}" sql ledger 'set transaction isolation level serializable' , sql ledger "SELECT current_setting('transaction_isolation')"
level=$(told '.statements[1].rows')
txn "${T[@]}" sql ledger "SELECT current_setting('transaction_isolation')"
is 'ledger: an isolation level holds for one transaction' "$level $(told '.statements[0].rows')" '[["serializable"]] [["read committed"]]'

connections() { "$1_root" "SHOW GLOBAL STATUS LIKE 'Connections'" | cut -f 2; }
for db in "${xa[@]}"; do
    txn "${T[@]}" sql "$db" 'SELECT ? + 0' hex:3432
    is "$db: bytes are a string, even where a number is expected" "$(told '.statements[0].rows')" '[["42"]]'
    branch_prepare 'INSERT INTO item VALUES (2, 0)' "$db"
    txn "${T[@]}" sql "$db" 'SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED' , sql "$db" 'SELECT id FROM item'
    level=$(told '.statements[1].rows')
    txn "${T[@]}" sql "$db" 'SELECT id FROM item'
    is "$db: an isolation level holds for one transaction" "$level $(told '.statements[0].rows')" '[["2"]] []'
    txn "${T[@]}" branch "$branch"
    before=$(connections "$db")
    for i in $(seq 30); do echo "sql $db 'REPLACE INTO item VALUES (2, ?)' $i"; done | "$ASSENT" shell "${T[@]}" >/dev/null
    ok "$db: with a binary log, connections are used again" test $(($(connections "$db") - before)) -lt 15
    is "$db: REPLACE commits" "$($db 'SELECT n FROM item')" 30
    $db 'CREATE PROCEDURE astray() SET foreign_key_checks = 0; CREATE TABLE notes (n int) ENGINE=MyISAM; CREATE VIEW hidden AS SELECT * FROM notes'
    txn "${T[@]}" sql "$db" 'CALL astray()'
    txn "${T[@]}" sql "$db" 'SELECT @@foreign_key_checks'
    is "$db: what a procedure sets ends with its transaction" "$(told '.statements[0].rows')" '[["1"]]'
    txn "${T[@]}" sql "$db" 'INSERT INTO hidden VALUES (1)'
    is "$db: a write that cannot be rolled back is no commit" "$reason" SQL_FAILED
    $db 'DROP TABLE notes; CREATE TABLE numbered (id int AUTO_INCREMENT PRIMARY KEY)'
    txn "${T[@]}" sql "$db" 'INSERT INTO numbered VALUES ()' , sql "$db" 'SELECT LAST_INSERT_ID()'
    own=$(told '.statements[1].rows')
    txn "${T[@]}" sql "$db" 'SELECT LAST_INSERT_ID()'
    is "$db: an inserted id is not seen by the next transaction" "$own $(told '.statements[0].rows')" '[["1"]] [["0"]]'
done

ledger "CREATE TABLE note (tenant int, body text); ALTER TABLE note ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
    CREATE POLICY own ON note USING (tenant::text = current_setting('app.tenant', true));
    CREATE SCHEMA other; CREATE TABLE other.item (id int); INSERT INTO other.item VALUES (77)"
txn "${T[@]}" sql ledger "SET LOCAL app.tenant = '7'" , sql ledger "INSERT INTO note VALUES (7, 'a')"
txn "${T[@]}" sql ledger "SELECT set_config('app.tenant', \$1, true)" text:7 , sql ledger 'SELECT body FROM note'
seen=$(told '.statements[1].rows')
txn "${T[@]}" sql ledger 'SELECT body FROM note'
is 'a local setting selects a tenant, and ends with its transaction' "$seen $(told '.statements[0].rows')" '[["a"]] []'
txn "${T[@]}" sql ledger 'SELECT id FROM item WHERE id = $1' 77
txn "${T[@]}" sql ledger 'SET LOCAL search_path = other' , sql ledger 'SELECT id FROM item WHERE id = $1' 77
is 'a local search_path applies to a statement that a session has kept' "$(told '.statements[1].rows')" '[["77"]]'

# ---- errors ----

ledger 'CREATE PROCEDURE raises(state text) LANGUAGE plpgsql AS $$ BEGIN RAISE USING ERRCODE = state; END $$'
for state in 57P01 08006 53100 57014; do
    txn "${T[@]}" sql ledger 'CALL raises($1)' "text:$state"
    is "ledger: an application's error $state is its own" "$reason $(told .sqlstate)" "SQL_FAILED \"$state\""
done
for db in "${xa[@]}"; do
    $db "CREATE PROCEDURE raises(n int) SIGNAL SQLSTATE '45001' SET MYSQL_ERRNO = n, MESSAGE_TEXT = 'no'"
    for number in 1053 1205 1927 2006 5000; do
        txn "${T[@]}" sql "$db" 'CALL raises(?)' $number
        is "$db: an application's error $number is its own" "$reason" SQL_FAILED
    done
done
declare -A sleeps=([ledger]='SELECT pg_sleep(600)' [shop]='SELECT sleep(600)' [depot]='SELECT sleep(600)')
for db in "${databases[@]}"; do
    "$ASSENT" txn --timeout 8s sql "$db" "${sleeps[$db]}" >"$WORK/slow.$db" 2>&1 &
    slow+=($!)
done
wait "${slow[@]}"
for db in "${databases[@]}"; do like "$db: a slow statement ends as TIMED_OUT" "$(cat "$WORK/slow.$db")" 'aborted \(TIMED_OUT\)'; done

# ---- branches ----

for db in "${databases[@]}"; do
    branch_prepare 'INSERT INTO item VALUES (10, 0)' "$db" && one=$branch
    branch_prepare 'INSERT INTO item VALUES (11, 0)' "$db" && two=$branch
    branch_prepare 'SELECT 1 FROM item WHERE id = 0' "$db"
    txn "${T[@]}" branch "$one" , branch "$two" , branch "$branch" , add dc1/n 1
    is "$db: three branches commit together" "$answer $(told .finished) $(ids "$db" 10 19)" 'committed true 10 11'
    txn "${T[@]}" branch "$two"
    like "$db: and each only once" "$answer $said" '^aborted' 'committed by an earlier transaction'
    fails "$db: a branch is included once" 64 'already includes' "$ASSENT" txn branch "$one" , branch "$one"
    branch_prepare 'INSERT INTO item VALUES (12, 0)' "$db" --within 3600s && one=$branch
    branch_prepare 'INSERT INTO item VALUES (13, 0)' "$db" --within 3600s
    txn "${T[@]}" branch "$one" , branch "$("$ASSENT" branch "$db")" , branch "$branch"
    eventually nothing_prepared
    like "$db: one that is not prepared rolls the others back" "$answer $(ids "$db" 10 19) [$(prepared)] $said" '^aborted 10 11 \[]' 'nothing is prepared'
done

# The program stops after each of its statements. The participants' own branch-timeout is an hour.
stop_all
sed -i '/^    branch-timeout:/d; s/^    connections: .*/&\n    branch-timeout: 3600s/' "$ASSENT_CLUSTER"
start_all
for db in "${databases[@]}"; do
    for steps in 1 2 3 4 5; do
        $db "$("$ASSENT" branch -o json --within 200ms "$db" |
            jq -r --argjson n $steps '(.begin + ["INSERT INTO item VALUES (2\($n), 0)"] + .prepare)[:$n] | join("; ")')"
    done
done
ok 'the branches of dead programs are rolled back after their own timeout' eventually nothing_prepared
for db in "${databases[@]}"; do is "$db: and leave no row and no lock" "$($db 'SELECT id FROM item WHERE id > 20 FOR UPDATE NOWAIT')" ''; done

for db in "${xa[@]}"; do
    name=$("$ASSENT" branch "$db")
    $db "XA START '$name'; XA END '$name'; /*M! SET STATEMENT pseudo_slave_mode=1 FOR */ XA PREPARE '$name'"
    txn "${T[@]}" branch "$name"
    like "$db: a branch without a row in the journal is refused" "$reason $said" '^SQL_FAILED .*no row in the journal'
    ok "$db: and rolled back" eventually nothing_prepared
done
name=$("$ASSENT" branch --within 200ms shop)
ledger "BEGIN; PREPARE TRANSACTION '$name'"
ok 'a branch in the wrong database is reported' eventually warns "ledger: '$name' stays prepared.*named for shop"
ledger "ROLLBACK PREPARED '$name'"

# ---- one busy row ----

pay=()
for db in "${databases[@]}"; do pay+=(sql "$db" "UPDATE account SET balance = balance + ${p1[$db]} WHERE name = ${p2[$db]}" 1 bob ","); done
crowd() { # DATACENTERS OPTION...
    local clients=() client
    for client in $(seq 8); do
        for _ in $(seq 5); do "$ASSENT" txn "${T[@]}" --dc "dc$((client % $1 + 1))" "${@:2}" "${pay[@]}" add dc1/paid 1; done >"$WORK/crowd.$client" 2>&1 &
        clients+=($!)
    done
    wait "${clients[@]}"
    cat "$WORK"/crowd.* | grep -c '^status *committed'
}
# A wrong order causes conflicts in every round. A machine that stalls for the lock timeout causes them in some.
paid=0
for _ in $(seq 6); do
    committed=$(crowd 1 --once)
    paid=$((paid + committed))
    [ "$committed" != 40 ] || break
done
is 'eight clients of one coordinator write one row without a conflict' "$committed" 40

# ---- types and mixed outcomes, through the gateway and the client packages ----

ledger 'CREATE SEQUENCE opened; CREATE FUNCTION gate(n int) RETURNS void LANGUAGE plpgsql AS
    $$ BEGIN WHILE (SELECT last_value FROM opened) < n LOOP PERFORM pg_sleep(0.05); END LOOP; END $$'
# undo GATE COMMAND...: the command commits $branch, which is rolled back after its participant has voted.
undo() {
    local client
    "${@:2}" >"$WORK/mixed" 2>&1 &
    client=$!
    eventually has_voted
    shop "XA ROLLBACK '$branch'"
    ledger "SELECT setval('opened', $1)" >/dev/null
    wait $client
    echo "exit $? $(cat "$WORK/mixed")"
}
has_voted() { "$ASSENT" status -o json | jq -e '.nodes[] | select(.name == "shop") | .counters.in_doubt == 1' >/dev/null; }
settled
branch_prepare 'INSERT INTO item VALUES (30, 0)' shop
like 'a mixed outcome has its own exit status' "$(undo 2 "$ASSENT" txn "${T[@]}" branch "$branch" , sql ledger 'SELECT gate(2)')" \
    '^exit 4 ' 'its part in shop was ended by somebody else' '^status +committed in part'
gateway_start
settled
branch_prepare 'INSERT INTO item VALUES (31, 0)' shop
body='{"ops": [{"op": "branch", "name": "'$branch'"}, {"op": "sql", "database": "ledger", "statement": "SELECT gate(3)"}]}'
request=(curl -s -w 'HTTP %{http_code}' "$gateway_url/v1/txn/half?timeout=60s")
mixed=('"status":"mixed","reason":"MIXED".* in shop ' 'HTTP 500$')
like 'and its own HTTP answer' "$(undo 3 "${request[@]}" -X PUT --json "$body")" "${mixed[@]}"
like 'also when the request is repeated' "$("${request[@]}" -X PUT --json "$body")" "${mixed[@]}"
like 'and when its outcome is asked for' "$("${request[@]}")" "${mixed[@]}"
export DEADLINE
ok 'Python: types, branches and the mixed outcome' env PYTHONPATH=clients/python python3 -B "$(dirname "$0")/sql_types.py" "$gateway_url" "${databases[@]}"
ok 'JavaScript: the same' node "$(dirname "$0")/sql_types.mjs" "$gateway_url"
gateway_stop

shop_root "USE mysql; INSERT INTO time_zone VALUES (1, 'N'); INSERT INTO time_zone_name VALUES ('Autumn', 1);
    INSERT INTO time_zone_transition_type VALUES (1, 0, 3600, 0, 'W'), (1, 1, 7200, 1, 'S');
    INSERT INTO time_zone_transition VALUES (1, 1774746000, 1), (1, 1792890000, 0); SET GLOBAL time_zone = 'Autumn'"
stop shop && start shop
gateway_start
unix_time() {
    curl -sL "$gateway_url/v1/txn" --json '{"ops": [{"op": "sql", "database": "shop", "statement": "SELECT UNIX_TIMESTAMP(?)",
        "parameters": [{"timestamp": "'"$1"'"}]}]}'
}
like 'a time in the repeated hour is stored as that instant' "$(unix_time 2026-10-25T00:30:00Z)" 1792888200
like '... or refused' "$(unix_time 2026-10-25T01:30:00Z)" 'aborted.*time zone repeats'
gateway_stop

ok 'all settles' settled
ok 'all stop cleanly' stop_all

databases_cluster three --datacenters 3
start_all
is 'clients of three coordinators write one row, and all commit in the end' "$(crowd 3)" 40
for db in "${databases[@]}"; do is "$db: has every payment" "$(balance "$db" bob)" $((1040 + paid)); done
finish
