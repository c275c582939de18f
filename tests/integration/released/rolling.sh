# shellcheck shell=bash disable=SC2034,SC2154 # The tests share these variables.
# The steps of a rolling upgrade under load, as docs/guides/upgrade.md gives them. Source it after lib.sh.

NEW=$BUILD
# The line of the page that starts a node.
START=$(commands_of upgrade 'Perform a rolling upgrade' | grep '^assent-participant')
like 'the page says how a node is started' "$START" '^assent-participant .* dc1-p '

daemon() {
    local typed=${START//dc1-p/$1}
    cd "$WORK" || exit 1
    PATH=$BUILD:$PATH
    eval "exec ${typed/participant/${role[$1]}}"
}

# ---- the load ----

# load_begin NAME BUILD: with the library of that build
load_begin() {
    BUILD=$2 build_program steady tests/integration/steady.c
    mv "$WORK/steady" "$WORK/steady.$1"
    "$WORK/steady.$1" "$1" dc1 dc2 dc3 >"$WORK/load.$1" 2>"$WORK/failed.$1" &
    loads[$1]=$!
    children+=($!)
}
counted() { # NAME: what it has committed in dc1
    local n
    n=$(value_of "count/$1/dc1")
    [[ $n =~ ^[0-9]+$ ]] && echo "$n" || echo 0
}
more_than() { [ "$(counted "$1")" -gt "$2" ]; }
load_moves() {
    local name
    for name in "${!loads[@]}"; do eventually more_than "$name" "$(counted "$name")" || return 1; done
}
load_end() {
    local name committed=0 counts=0 dc
    for name in "${!loads[@]}"; do
        kill "${loads[$name]}"
        wait "${loads[$name]}"
        like "no transaction of the $name program failed" "$(cat "$WORK/load.$name" "$WORK/failed.$name")" ' failed 0$'
        committed=$((committed + $(awk '{ print $2 }' "$WORK/load.$name")))
        for dc in dc1 dc2 dc3; do counts=$((counts + $(value_of "count/$name/$dc"))); done
    done
    children=()
    is 'and all that committed is there, once' "$counts $(value_of dc1/purse) $(value_of dc2/purse)" \
        "$committed -$committed $committed"
}

# ---- an upgrade ----

# Whether the other coordinators have reconnected to the node, and so know its version. `connected` cannot tell, because
# it also counts the connections of the load.
coordinators_have_met() { # NODE
    local other incarnation
    incarnation=$(log_of "$1" | jq -R 'fromjson? | select(.event == "daemon.recovered").incarnation')
    for other in dc{1,2,3}-c; do
        [ "$other" = "$1" ] || logged "$other" "\"peer.up\".*\"peer\":\"$1\".*\"incarnation\":${incarnation}[,}]" || return
    done
}

# replace NODE BUILD [VARIABLE=VALUE...]
replace() {
    local node=$1
    BUILD=$2
    shift 2
    stop "$node" && start "$node" "$@" && connected && eventually coordinators_have_met "$node" && load_moves
}
