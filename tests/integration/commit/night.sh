# What the tests of docs/guides/disaster-recovery.md share. Sourced after lib.sh; the cluster is $WORK/local.
PATH=$WORK/bin:$BUILD:$PATH
# On a busy machine nodes get more time to answer than the page's commands give them.
mkdir "$WORK/bin"
cat >"$WORK/bin/assent" <<END
#!/bin/sh
case \$1 in indoubt | resolve | force | rescue | doctor | debug | status | map) set -- "\$@" --timeout 30s ;; esac
exec "$ASSENT" "\$@"
END
chmod +x "$WORK/bin/assent"
export ASSENT_CLIENT=app
cd "$WORK" || exit 1

# written TEXT: the commands of that guide, or of the one on reporting a bug, which begin so; one that fails if there are none
written() {
    {
        commands_of disaster-recovery 'Assess the situation'
        commands_of disaster-recovery 'Force an outcome'
        commands_of disaster-recovery 'Recover with a cluster file'
        commands_of disaster-recovery 'Repair a heuristic mixed outcome'
        commands_of troubleshooting 'Report a bug'
    } | awk '{ printf "%s%s", $0, /\|$/ ? "" : "\n" }' | grep "^$1" || echo 'exit 99'
}

step() {
    bash -eo pipefail -c "$(written "$1")"
}

# says REGEX COMMAND...
says() {
    grep -qE -- "$1" <<<"$("${@:2}" 2>&1)"
}

# in_doubt N: so many are listed; the youngest in $id
in_doubt() {
    local all
    all=$(assent indoubt -o json) || return 1
    id=$(jq -r '.transactions[-1].txid' <<<"$all")
    export id
    [ "$(jq '.transactions | length' <<<"$all")" = "$1" ]
}

commits() {
    txn "$@"
    [ "$answer" = committed ]
}

has() {
    [ "$(value_of "$1" "${3-}")" = "$2" ]
}

one_is_dead() {
    local node
    for node; do dead "$node" && return; done
}

# lose_deciding "COORDINATORS" OPERATIONS...: these, all that run, commit it and are lost before they say so
lose_deciding() {
    local lost node client
    read -ra lost <<<"$1"
    for node in "${lost[@]}"; do kill9 "$node"; done
    for node in "${lost[@]}"; do start "$node" ASSENT_CRASH_AT=before-send:DECIDE; done
    connected
    assent txn --timeout 60s "${@:2}" >/dev/null 2>&1 &
    client=$!
    children+=("$client")
    eventually one_is_dead "${lost[@]}"
    for node in "${lost[@]}"; do kill9 "$node"; done
    kill -9 $client 2>/dev/null
    wait $client 2>/dev/null
}

# mark_lost NODE...: in local/next.yaml; their directories go to $WORK/lost
mark_lost() {
    local node
    mkdir -p lost
    for node; do
        sed -i "/name: \"$node\"/,/      - \"/s/      - \"\(.*\)/      - \"lost:\1\n      - new/" local/next.yaml
        mv "local/$node" lost/
    done
}
