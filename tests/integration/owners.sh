# shellcheck shell=bash disable=SC2034,SC2154 # The files that are sourced before this one set and use the variables.
# The owners and standbys of databases. Sourced after lib.sh and databases.sh.

# standbys_ready COUNT: whether each database has one owner and this many standbys that could take over.
standbys_ready() {
    local lines
    lines=$(status_lines)
    (($(grep -c '"database_owner":1' <<<"$lines") == ${#databases[@]} && $(grep -c '"standby_ready":1' <<<"$lines") == $1 * ${#databases[@]}))
}

# destroy NODE...: kills the nodes at the same time, and deletes their disks.
destroy() {
    local node
    for node; do kill -9 "${pid[$node]}"; done
    for node; do kill9 "$node" && rm -r "${cluster:?}/$node"; done
}

# enlist add|replace NODE ADDRESS [OPTION...]: a new participant joins. Afterward, start and stop work for it.
enlist() {
    local node=$2 dir command
    dir=$(mktemp -d "$WORK/join.XXXXXX")
    "$ASSENT" node "$1" "$node=$3" "${@:4}" --yes --token-dir "$dir" --timeout "${DEADLINE}s" &
    command=$! && children+=($!)
    eventually test -s "$dir/$node.token" || return
    timeout "$DEADLINE" "$ASSENT" join --no-start "$3" "$(cat "$dir/$node.token")" "$dir/data" || return
    mv "$dir/data/$node" "$cluster/$node"
    role["$node"]=participant has_joined["$node"]=1
    start "$node"
    eventually is_gone "$command" && wait "$command"
}

replace() { enlist replace "$1" "$(address_of "$1")"; }

# Stops the load of members.sh, and checks its result.
check_transfers() {
    members_stop
    members_summary
    eventually nothing_prepared
    is 'nothing stays prepared' "$(prepared)" ''
    is 'the total is exact' "$(accounts_total)" $((100 * ACCOUNTS))
    ok 'each transaction is in all databases once, or in none, as its answer says' members verify
    is 'every transaction has a definite answer' "$(members_count '.status == "unknown"')" 0
    is 'no database has diverged' "$(warns '.*assent mended')" ''
}
