#!/usr/bin/env bash
# PostgreSQL and MariaDB as participants, as programs and operators meet them while nothing dies.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"

servers_make
databases_cluster c --datacenters 2 --coordinators 1
declare -A p1=([ledger]='$1' [shop]='?') p2=([ledger]='$2' [shop]='?')
T=(--timeout 60s)
told() { grep '^{' <<<"$said" | jq -c "$1"; }
pay() { echo "sql $1 'UPDATE account SET balance = balance + ${p1[$1]} WHERE name = ${p2[$1]}' $3 $2 rows=1"; }
both() { echo "$(balance ledger alice) $(balance shop bob)"; }
check_config() { (daemon "$1" --check-config); }

# ---- the cluster file, and --check-config ----

fails 'a password in a URL is refused' 64 'has a password.*pgpass' "$ASSENT" init "$WORK/x" --database postgresql://a:b@/d
fails 'so is another kind of server' 64 'postgresql:// or mariadb://' "$ASSENT" init "$WORK/x" --database sqlite:///d
sed '/^placement/,$s/dc1-p/ledger/' "$ASSENT_CLUSTER" >"$WORK/keys.yaml"
daemon_file=$WORK/keys.yaml fails 'a participant with a database holds no keys' 78 'holds no keys' check_config ledger
is 'only their own programs need the libraries' \
    "$(ldd "$BUILD"/assent{,-participant,-coordinator} "$BUILD/libassent.so" | grep -cE 'libpq|libmariadb')" 0

server_kill ledger
fails 'check: a server that is down' 78 'no connection to the database' check_config ledger
server_start ledger -c max_prepared_transactions=0
ledger_root 'REVOKE CREATE ON SCHEMA public FROM pg_database_owner, PUBLIC; REVOKE CREATE ON DATABASE bank FROM app'
like 'check: what PostgreSQL lacks, with what mends it' "$(check_config ledger 2>&1)" \
    'ALTER SYSTEM SET max_prepared_transactions' 'GRANT SELECT, INSERT, DELETE ON assent_journal TO app'
ledger_root 'GRANT CREATE ON SCHEMA public TO pg_database_owner; GRANT CREATE ON DATABASE bank TO app'
PGPASSWORD=wrong fails 'check: a wrong password' 78 'password authentication failed.*database.password.*pgpass' check_config ledger
sed -i s/sesame/wrong/ "$WORK/shop.cnf"
fails 'check: the same in MariaDB' 78 'Access denied.*database.password.*my.cnf' check_config shop
sed -i s/wrong/sesame/ "$WORK/shop.cnf"
ok 'check: MariaDB has all' check_config shop
shop 'CREATE TABLE notes (n int) ENGINE=Aria; CREATE VIEW hidden AS SELECT * FROM notes'
fails 'check: an engine without transactions' 78 'ALTER TABLE `notes` ENGINE=InnoDB' check_config shop

server_kill ledger
ok 'a participant starts while its database is down' start_all
ok 'status says so' eventually warns 'ledger: no connection to the database'
txn "${T[@]}" --once "$(pay ledger alice -1)" , "$(pay shop bob 1)"
is 'and transactions are refused' "$answer $reason" 'aborted UNREACHABLE'
server_start ledger

# ---- statements ----

txn "${T[@]}" "$(pay ledger alice -30)" , "$(pay shop bob 30)" , add dc1/moved 30 return
is 'a transfer over both databases and a key' "$answer $(both) $(value_of dc1/moved)" 'committed 970 1030 30'
is 'rows and entries come back apart' "$(told '[.finished, [.statements[] | .database, .count], [.entries[].value]]')" \
    '[true,["ledger",1,"shop",1],["30"]]'
txn "${T[@]}" "$(pay ledger alice -1)" , "$(pay shop bob 1)" , absent dc1/moved
is 'a check of a key aborts the statements' "$reason $(both)" 'CHECK_FAILED 970 1030'

declare -A violation=([ledger]=23514 [shop]=23000) bytes=([ledger]=bytea [shop]=blob) moment=([ledger]=timestamp [shop]='datetime(3)')
declare -A quoted=([ledger]='"it'\''s; ""odd"""' [shop]='`it'\''s; "odd"`') marks=([ledger]='$1, $2, $3, $4, $5' [shop]='?, ?, ?, ?, ?')
declare -A sleeps=([ledger]='SELECT pg_sleep(600)' [shop]='SELECT sleep(600)')
declare -A sleepers=([ledger]="SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    [shop]="SELECT count(*) FROM information_schema.processlist WHERE state = 'User sleep'")
declare -A many=([ledger]="SELECT generate_series(1, 1000000000)" [shop]='SELECT seq FROM seq_1_to_1000000000')
nobody_sleeps() { [ "$("$1" "${sleepers[$1]}")" = 0 ]; }
ledger 'CREATE PROCEDURE twice(INOUT n int) LANGUAGE sql AS $$ SELECT n * 2 $$;
    CREATE PROCEDURE ends() LANGUAGE plpgsql AS $$ BEGIN COMMIT; END $$'
shop 'CREATE PROCEDURE twice(n int) SELECT n * 2; CREATE PROCEDURE ends() COMMIT'
for db in ledger shop; do
    txn "${T[@]}" "$(pay ledger alice -1)" , "$(pay shop bob 1)" , "$(pay $db nobody 1)"
    like "$db: an expected count is a check" "$reason $(both) $said" '^CHECK_FAILED 970 1030' "at $db: statement 2: expected 1 row, found 0"
    txn "${T[@]}" "$(pay $db alice 0)"
    is "$db: a row counts that is matched and stays the same" "$answer" committed
    txn "${T[@]}" "$(pay ledger alice -1)" , "$(pay shop bob 1)" , "$(pay $db alice -5000)"
    like "$db: an error has the server's state and sentence" "$reason $(told .sqlstate) $(both) $said" \
        "^SQL_FAILED \"${violation[$db]}\" 970 1030" 'in statement 2: .*(check constraint|CONSTRAINT)'
    for statement in COMMIT '/* SELECT */ rollback' 'SELECT 1; COMMIT' 'DROP TABLE account' 'SET autocommit = 1'; do
        fails "$db: refused: $statement" 64 'only SELECT|several statements' "$ASSENT" txn sql $db "$statement"
    done
    txn "${T[@]}" "$(pay ledger alice -1)" , "$(pay shop bob 1)" , sql $db 'CALL ends()'
    is "$db: a procedure cannot commit" "$reason $(both)" 'SQL_FAILED 970 1030'
    txn "${T[@]}" sql $db "CALL twice(${p1[$db]})" 21 rows=1 , sql $db 'WITH n AS (SELECT 7 AS seven) SELECT * FROM n;'
    is "$db: CALL and WITH give rows" "$(told '[.statements[].rows]')" '[[["42"]],[["7"]]]'

    $db "CREATE TABLE ${quoted[$db]} (n bigint, d decimal(30, 2), t text, b ${bytes[$db]}, at ${moment[$db]})"
    insert=(sql $db "INSERT INTO ${quoted[$db]} VALUES (${marks[$db]})")
    txn "${T[@]}" "${insert[@]}" 9223372036854775806 1234567890123456789.99 "ü😀'); --\\" hex:00ff27 '2026-01-31 23:59:59.125' , \
        "${insert[@]}" 2 null '' hex: null , "${insert[@]}" 3 -0.10 text:null null null , \
        sql $db "UPDATE ${quoted[$db]} SET n = n + ${p1[$db]}, d = d + ${p2[$db]}" 1 0.01 rows=3 , \
        sql $db "SELECT * FROM ${quoted[$db]} ORDER BY n"
    is "$db: values come back as they were" "$(told '.statements[4] | .columns, .rows[]')" '["n","d","t","b","at"]
["3",null,"","",null]
["4","-0.09","null",null,null]
["9223372036854775807","1234567890123456790.00","ü😀'\''); --\\",{"hex":"00ff27"},"2026-01-31 23:59:59.125"]'
    $db "ALTER TABLE ${quoted[$db]} ADD more int"
    txn "${T[@]}" sql $db "SELECT * FROM ${quoted[$db]} ORDER BY n"
    is "$db: a table is altered under a statement" "$(told '.statements[0].columns[5]')" '"more"'
    txn "${T[@]}" "${insert[@]}" 1 1 $'\xff' null null
    is "$db: text that is no UTF-8 is refused" "$reason" SQL_FAILED
    txn "${T[@]}" sql $db "SELECT greatest(${p1[$db]}, ${p2[$db]})" 9 10 , sql $db "SELECT abs(${p1[$db]})" 9007199254740993
    is "$db: numbers are numbers, and no doubles" "$(told '[.statements[].rows[0][0]]')" '["10","9007199254740993"]'
    seq 3000 | sed "s/.*/sql $db 'SELECT &' rows=1/" >"$WORK/many"
    txn "${T[@]}" --file "$WORK/many"
    is "$db: thousands of statements" "$(told '[.statements[].rows[0][0] | tonumber] == [range(1; 3001)]')" true
    sed -i '1500s/SELECT/SELECT nothing +/' "$WORK/many"
    txn "${T[@]}" --file "$WORK/many"
    like "$db: and an error in the middle of them" "$said" 'in statement 1500: '
    txn "${T[@]}" sql $db "${many[$db]}"
    is "$db: too many rows are refused" "$reason" TOO_LARGE

    txn --once --timeout 1s "$(pay ledger alice -1)" , "$(pay shop bob 1)" , sql $db "${sleeps[$db]}"
    settled
    is "$db: a statement that takes too long aborts" "$(outcome_of "$txid") $(both)" 'aborted 970 1030'
    ok "$db: and is cancelled" eventually nobody_sleeps $db
done
ok 'nothing of all that stays prepared' eventually nothing_prepared

txn "${T[@]}" sql shop 'INSERT INTO `NOTES` VALUES (1)'
like 'a table without transactions is refused before anything runs' "$reason $(shop 'SELECT count(*) FROM notes') $said" '^SQL_FAILED 0' 'make it InnoDB'
for more in "RETURNING n'" "' , sql shop 'SELECT nothing'"; do
    txn "${T[@]}" "sql shop 'INSERT INTO hidden VALUES (1) $more"
    like 'behind a view it is noticed afterwards' "$said" 'that write stays'
done
shop 'CREATE TABLE old (t text CHARACTER SET latin1)'
txn "${T[@]}" sql shop 'INSERT INTO old VALUES (?) RETURNING t, length(t)' für
is 'a column in another encoding' "$(told '.statements[0].rows')" '[["für","3"]]'

ledger_root 'CREATE ROLE tenant; GRANT tenant TO app'
ledger 'CREATE TABLE zip (code int); CREATE PROCEDURE as_tenant() LANGUAGE sql AS $$ SET LOCAL ROLE tenant $$'
txn "${T[@]}" sql ledger 'CALL as_tenant()'
is 'what a procedure does under another role is finished' "$(told .finished)" true
for code in text:713 text:00713; do
    txn "${T[@]}" sql ledger 'INSERT INTO zip VALUES ($1) RETURNING code' $code
    ledger 'ALTER TABLE zip ALTER code TYPE text'
done
is 'a parameter has the type that its column has by then' "$(told '.statements[0].rows')" '[["00713"]]'
delete='MERGE INTO zip USING (SELECT) s ON true WHEN MATCHED THEN DELETE'
txn "${T[@]}" sql ledger "$delete" rows=2 , \
    sql ledger 'SELECT $1::bool, $2::float8, $3::jsonb, $4::uuid = $4' true 0.1 '{"a": 1}' "$txid"
is 'MERGE, and more types' "$(told '.statements[1].rows')" '[["t","0.1","{\"a\": 1}","t"]]'
like 'the shell' "$(printf '%s\n' begin "sql ledger 'SELECT 6 * \$1 AS answer' 7" 'guard g' commit "sql shop 'SELECT NULL'" |
    "$ASSENT" shell "${T[@]}" 2>&1)" '^ledger: 1 row$' '^answer$' '^42$' '^\\N$'

# ---- what sessions keep, and what they must not: these commits follow each other on few connections ----

# often DATABASE STATEMENT [PARAMETER...]: the different rows that it gives in eight commits
often() {
    for _ in $(seq 8); do echo "sql $1 \"$2\" ${*:3}"; done | "$ASSENT" shell "${T[@]}" -o json | jq -c '.statements[0].rows' | sort -u
}
declare -A widen=([ledger]='ALTER n TYPE' [shop]='MODIFY n')
for db in ledger shop; do
    $db 'CREATE TABLE kept (n int); INSERT INTO kept VALUES (1)'
    before=$(often $db "SELECT *, n + ${p1[$db]} FROM kept" 1)
    $db "ALTER TABLE kept ${widen[$db]} decimal(5, 1), ADD more int"
    is "$db: a kept statement follows its table, and its parameters' types" \
        "$before $(for n in 1 0.25; do often $db "SELECT *, n + ${p1[$db]} FROM kept" $n; done | paste -s -d ' ')" \
        '[["1","2"]] [["1.0",null,"2.0"]] [["1.0",null,"1.25"]]'
    for from in 1 2001; do
        seq $from $((from + 1099)) | sed "s/.*/sql $db 'SELECT & - ${p1[$db]}' &/" >"$WORK/many"
        txn "${T[@]}" --file "$WORK/many"
    done
    is "$db: more statements than are kept" "$(told '[.statements[].rows[0][0]] | unique')" '["0"]'
done
is "'now' moves on" "$(often ledger "SELECT 'now'::timestamp, \$1" 1 | wc -l)" 8
ledger 'CREATE FUNCTION astray() RETURNS void LANGUAGE sql AS $$ SELECT pg_advisory_lock(1); SET search_path = nowhere $$;
    CREATE PROCEDURE forgets() LANGUAGE sql AS $$ DEALLOCATE ALL $$'
shop 'CREATE PROCEDURE astray() SET foreign_key_checks = 0'
txn "${T[@]}" sql ledger 'CALL forgets()'
txn "${T[@]}" sql ledger 'SELECT astray()' , sql shop 'CALL astray()'
is 'what a procedure sets or locks ends with its transaction' \
    "$answer $(often ledger 'SELECT n FROM kept') $(ledger 'SELECT pg_try_advisory_lock(1)') $(often shop 'SELECT @@foreign_key_checks')" \
    'committed [["1.0"]] t [["1"]]'
shop 'CREATE PROCEDURE remembers() SET @note = 7; CREATE PROCEDURE stages() CREATE TEMPORARY TABLE staged (n int) ENGINE=InnoDB;
    CREATE PROCEDURE harmless() SELECT connection_id()'
for leak in 'SELECT @note := 7' 'CALL remembers()'; do
    txn "${T[@]}" sql shop "$leak"
    is "the next transaction does not see the variable of $leak" "$answer $(often shop 'SELECT @note')" 'committed [[null]]'
done
txn "${T[@]}" sql shop 'CALL remembers()' , sql shop 'SELECT * FROM missing'
is '... also after an abort' "$(often shop 'SELECT @note')" '[[null]]'
txn "${T[@]}" sql shop 'CALL stages()'
txn "${T[@]}" sql shop 'SELECT * FROM staged'
like 'nor a temporary table' "$said" "doesn't exist"
ok 'a procedure that leaves nothing behind keeps its connection' test "$(often shop 'CALL harmless()' | wc -l)" -lt 8
is "the journal is outside of the application's schemas" \
    "$(ledger "SELECT schemaname FROM pg_tables WHERE tablename = 'assent_journal'")" assent_internal
fails "a session's lock is refused" 64 'take a guard' "$ASSENT" txn sql shop "SELECT get_lock('a', 0)"
fails 'so is a parameter too many' 64 'more parameters than it uses' "$ASSENT" txn sql ledger "SELECT \$1, '\$2'" 1 2

# ---- guards: each of two takes its own doctor off call, if the other one is on ----

ledger "CREATE TABLE duty (on_call int); INSERT INTO duty VALUES (1)"
shop "CREATE TABLE duty (on_call int); INSERT INTO duty VALUES (1)"
prepared_are() { [ "$(prepared | wc -l)" = "$1" ]; }
has_met_guard() { [ -s "$WORK/shop.out" ]; }
# The two have run in PostgreSQL when they stand at this gate, which opens when the sequence moves.
ledger 'CREATE SEQUENCE opened; CREATE FUNCTION gate() RETURNS void LANGUAGE plpgsql AS
    $$ BEGIN WHILE (SELECT last_value FROM opened) = 1 LOOP PERFORM pg_sleep(0.05); END LOOP; END $$'
have_run() { prepared_are "$1" && [ "$(ledger "${sleepers[ledger]}")" = "$1" ]; }
leave() { # OWN OTHER [OPERATION...]
    "$ASSENT" txn "${T[@]}" --once sql "$2" 'SELECT 1 FROM duty WHERE on_call = 1' rows=1 , \
        sql "$1" 'UPDATE duty SET on_call = 0' , sql ledger 'SELECT gate()' "${@:3}" >"$WORK/$1.out" 2>&1
}
skew() { # WHEN-THE-GATE-OPENS [OPERATION...]
    local first second
    ledger 'UPDATE duty SET on_call = 1; ALTER SEQUENCE opened RESTART'
    shop 'UPDATE duty SET on_call = 1'
    : >"$WORK/shop.out"
    leave ledger shop "${@:2}" &
    first=$!
    eventually have_run 1
    leave shop ledger "${@:2}" &
    second=$!
    eventually $1
    ledger "SELECT setval('opened', 2)" >/dev/null
    wait $first $second
    on_call=$(($(ledger 'SELECT * FROM duty') + $(shop 'SELECT * FROM duty')))
}
skew 'have_run 2'
is 'write skew happens without guards' $on_call 0
skew has_met_guard , guard duty
is 'and not with them' $on_call 1

# ---- branches ----

take="UPDATE account SET balance = balance - 70 WHERE name = 'alice'"
branch_prepare "$take"
txn "${T[@]}" branch "$branch" , "$(pay shop bob 70)"
is "a program's branch commits with statements elsewhere" "$answer $(both)" 'committed 900 1100'
settled
txn "${T[@]}" branch "$branch" , "$(pay shop bob 70)"
like 'and only once' "$answer $(both) $said" '^aborted 900 1100' 'committed by an earlier transaction'
branch_prepare "$take"
txn "${T[@]}" branch "$branch" , "$(pay shop nobody 70)"
settled
is 'an abort rolls it back' "$answer $(both) $(ledger 'SELECT count(*) FROM pg_prepared_xacts')" 'aborted 900 1100 0'
branch_prepare $'\\set ON_ERROR_STOP 0\nSELECT 1 / 0' 2>/dev/null
txn "${T[@]}" branch "$branch" , "$(pay shop bob 70)"
like 'a PREPARE TRANSACTION that has rolled back is no vote' "$answer $(both) $said" '^aborted 900 1100' 'nothing is prepared'
branch=$("$ASSENT" branch ledger)
ledger_root "BEGIN; PREPARE TRANSACTION '$branch'"
fails "another role's branch is no vote" 1 'of role root' "$ASSENT" txn "${T[@]}" branch "$branch"
ledger_root "ROLLBACK PREPARED '$branch'"

build_program sql
ok 'libassent, blocking and on a loop' "$WORK/sql" "$ASSENT_CLUSTER" "$PG_BIN/psql -Xq '$LEDGER'"

# ---- examples/orders.py, killed at each line ----

ledger "CREATE TABLE orders (id serial PRIMARY KEY, customer text, item text, count int);
    BEGIN; PREPARE TRANSACTION 'assent-0123456789abcdef-${branch#*-*-}'; BEGIN; PREPARE TRANSACTION 'theirs'"
shop "XA START 'theirs'; INSERT INTO duty VALUES (5); XA END 'theirs'; XA PREPARE 'theirs'"
txn "${T[@]}" put stock/teapot 100
orders() { # dies before it runs this line of order()
    PATH=$BUILD:$PATH "$PYTHON" -c '
import os, runpy, sys
left = int(sys.argv.pop(1))
def trace(frame, event, _):
    global left
    left -= event == "line"
    if left == 0:
        os.kill(os.getpid(), 9)
    return trace if frame.f_code.co_name == "order" else None
sys.settrace(trace)
runpy.run_path("examples/orders.py", run_name="__main__")' "$1" "$LEDGER" ledger alice teapot 2
}
for ((line = 1; line < 30; line++)); do orders $line >/dev/null 2>&1 && break; done
ok 'orders.py has left orphans' test "$(prepared | wc -l)" -gt 1

# ---- a database is added, a client without a grant, and a shorter time, while the cluster works ----

ledger_root "CREATE DATABASE old OWNER app ENCODING 'LATIN1' TEMPLATE template0"
sed -i "s/branch-timeout: .*/branch-timeout: 100ms/
/^nodes:/a\\  - id: 9\n    name: \"old\"\n    role: participant\n    datacenter: dc1\n    address: \"127.0.0.1:$((base_port + 9))\"\n    database: \"${LEDGER/bank/old}\"
/^clients:/a\\  - name: clerk\n    grants: [{prefix: 'database:old/', rights: [write]}]" "$ASSENT_CLUSTER"
ok 'a new node' "$ASSENT" node init --cluster "$ASSENT_CLUSTER" old
ok 'a new client' "$ASSENT" client init --cluster "$ASSENT_CLUSTER" clerk
cluster_nodes
start old
ok 'they are applied' "$ASSENT" apply --client app --yes "$ASSENT_CLUSTER"
connected
like 'text in another encoding of the server' \
    "$("$ASSENT" txn "${T[@]}" --client clerk sql old 'SELECT $1::text, octet_length($1)' für 2>&1)" $'^für\t3$'
fails 'what that one lacks is refused' 1 'SQLSTATE 22P05' "$ASSENT" txn "${T[@]}" --client clerk sql old 'SELECT $1::text' 😀
fails 'a grant is for one database' 1 'may not write' "$ASSENT" txn "${T[@]}" --client clerk sql ledger 'SELECT 1'
LEDGER=${LEDGER/bank/old} ledger "BEGIN; CREATE TABLE made (); PREPARE TRANSACTION '${other:=$("$ASSENT" branch --client app old)}'"
branch_prepare "$take"
txn "${T[@]}" branch "$branch" , branch "$other"
is 'one commit decides branches in two databases of a server' "$(balance ledger alice) $(ledger_root 'SELECT count(*) FROM made' old)" '830 0'
ok 'a participant stops cleanly' stop ledger
start ledger
ok 'orphans are rolled back' eventually prepared_are 1
is 'orders and stock agree' "$(ledger 'SELECT sum(count) FROM orders') $(value_of stock/teapot)" '4 96'
is 'what others have prepared is not touched' "$(ledger 'SELECT count(*) FROM pg_prepared_xacts') $(shop 'XA RECOVER' | cut -f 4)" '2 theirs'

ok 'all settles' settled
ok 'all stop cleanly' stop_all

# ---- round trips: the shortest of many commits, so that a busy machine does not matter ----

databases_cluster far --coordinators 1
cluster_far
starts=()
start_all
shortest_ms() {
    for _ in $(seq 12); do printf '%s\n' begin "$(pay ledger alice -2)" "$(pay shop bob 1)" "$(pay shop alice 1)" "$@" commit; done |
        "$ASSENT" shell "${T[@]}" --dc dc1 -o json | jq -s 'map(select(.status == "committed").total_us) | min / 1000 | floor'
}
decided=$(shortest_ms nowait) finished=$(shortest_ms)
echo "# over round trips of 100 ms: decided in $decided ms, committed in both databases in $finished ms"
is 'one round trip decides any number of statements, a second one waits for them' "$((decided / 100)) $((finished / 100))" '1 2'
finish
