# shellcheck shell=bash disable=SC2154 # The files that are sourced before this one set the variables.
# Groups of transactions from database/members.py. Sourced after lib.sh, databases.sh and gateway.sh.

"$PYTHON" -c '' # Its first call installs packages, and says so where the loads write their errors.
member_loads=()

# The table has no unique id, so that it shows a transaction that was applied twice.
members_make() {
    local db
    for db in "${databases[@]}"; do "$db" 'CREATE TABLE joined (number serial PRIMARY KEY, id varchar(60))'; done
    : >"$WORK/members"
}

# Creates the accounts for the way `blocks`. They are like those of assent-chaos, so points.py checks their total.
accounts_make() {
    local db
    export ACCOUNTS=$((20 * ${#databases[@]}))
    for db in "${databases[@]}"; do
        "$db" "CREATE TABLE assent_chaos (account int PRIMARY KEY, balance bigint NOT NULL);
            INSERT INTO assent_chaos VALUES $(seq -s , -f '(%g, 100)' 0 19)"
    done
}

accounts_total() {
    local db
    for db in "${databases[@]}"; do "$db" 'SELECT sum(balance) FROM assent_chaos'; done | jq -s add
}

members_exec() {
    WORK=$WORK DEADLINE=$DEADLINE GATEWAY=$gateway_url GATEWAY_PID=$gateway_pid DATABASES=${only:-${databases[*]}} \
        RECEIPTS_PID=${pid[dc1-p]-} exec "$PYTHON" -B "$ROOT/tests/integration/database/$1" "${@:2}"
}

members() { (members_exec members.py "$@"); }

# members_start WAY...: a load that continues until members_stop.
members_start() {
    rm -f "$WORK/members.stop"
    members_exec members.py load "$@" 2>>"$WORK/members.err" &
    member_loads+=($!) children+=($!)
}

members_stop() {
    touch "$WORK/members.stop"
    wait "${member_loads[@]}"
    member_loads=()
    is 'the members got no unexpected answer' "$(cat "$WORK/members.err")" ''
}

# members_count CONDITION: the number of answers for which this jq expression is true.
members_count() { jq -nR "[inputs | fromjson? | select($1)] | length" "$WORK/members"; }
members_exceed() { [ "$(members_count "$2")" -gt "$1" ]; }

# members_await CONDITION...: waits for one more answer of each kind.
members_await() {
    local condition counts=() i=0
    for condition; do counts+=("$(members_count "$condition")"); done
    for condition; do eventually members_exceed "${counts[i++]}" "$condition" || return; done
}

# members_commit WAY...: waits until a member of each way commits that begins after this call. Ids begin with the time.
members_commit() {
    local way now
    printf -v now %012x "$(date +%s%3N)"
    for way; do eventually members_exceed 0 ".status == \"committed\" and .way == \"$way\" and .id > \"$now\"" || return; done
}

# Waits for a group of statements and for one of branches. A slow abort suspends combining for up to 400 members, however
# long they take, so the time limit begins after that many answers.
members_combine() {
    local kind groups resumed
    for kind in '.way == "statements"' '.branches != {}'; do
        groups=$(members_count ".group > 1 and $kind") resumed=$(($(members_count "$kind") + 400))
        until members_exceed "$groups" ".group > 1 and $kind" || members_exceed $resumed "$kind"; do
            members_await "$kind" || return
        done
        eventually members_exceed "$groups" ".group > 1 and $kind" || return
    done
}

members_summary() {
    echo "# $(members_count true) answers: $(members_count '.group > 1') from groups," \
        "$(members_count '.status == "aborted"') aborted, $(members_count '.status == "unknown"') unknown"
}

points() { (PYTHONPATH=$ROOT/clients/python members_exec points.py "$@"); }

# points_start READERS: reads at consistent points, and without them, until members_stop.
points_start() {
    touch "$WORK/points"
    PYTHONPATH=$ROOT/clients/python members_exec points.py load "$1" 2>>"$WORK/members.err" &
    member_loads+=($!) children+=($!)
}

points_count() { grep -c "^$1" "$WORK/points"; }
points_exceed() { [ "$(points_count "$2")" -gt "$1" ]; }
check_points() { is "none of $(points_count point) reads at a point is wrong" "$(grep '^point wrong' "$WORK/points" | head)" ''; }
points_continue() { eventually points_exceed $(($(points_count point) + 5)) point; }
