# Disk snapshots of running nodes, for the tests that source lib.sh.
# shellcheck shell=bash disable=SC2154

is_frozen() { ! grep -L '^State:.T' /proc/"$1"/task/*/status | grep -q .; }

# snapshot NODE...
snapshot() {
    local node
    for node; do
        kill -STOP "${pid[$node]}"
        eventually is_frozen "${pid[$node]}"
        rm -rf "$cluster/$node.snapshot"
        cp -a --sparse=always "$cluster/$node" "$cluster/$node.snapshot"
        kill -CONT "${pid[$node]}"
    done
}

# put_back NODE...: kills the nodes, and replaces their data directories with the snapshots.
put_back() {
    local node
    for node; do kill9 "$node"; done
    for node; do
        rm -rf "${cluster:?}/$node"
        cp -a --sparse=always "$cluster/$node.snapshot" "$cluster/$node"
    done
}

# roll_back NODE...: also starts them, and waits until each has noticed.
roll_back() {
    local node
    put_back "$@"
    for node; do start "$node"; done
    for node; do ok "$node notices that its disk was restored" eventually logged "$node" daemon.rolled_back; done
}

# says REGEX SUBCOMMAND...
says() {
    "$ASSENT" "${@:2}" >"$WORK/said" 2>&1
    grep -qE -- "$1" "$WORK/said"
}

has_recovered() {
    "$ASSENT" status -o json | jq -e --arg node "$1" '.nodes[] | select(.name == $node).counters | .rolled_back == 0 and .rolled_back_to_ms > 0'
}

# accept_loss NODE
accept_loss() {
    ok "status names the command for $1" eventually says "restored.*assent accept-loss $1" status
    ok "the loss of $1 is accepted" "$ASSENT" accept-loss "$1" --confirm "$1"
}
