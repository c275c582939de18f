# shellcheck shell=bash disable=SC2034,SC2154
# Runs the services "seats" and "rooms" with scripted.py. It is sourced after lib.sh.

declare -A service_port=() service_pid=()

# services_cluster NAME [assent init's options]
services_cluster() {
    service_port[seats]=$(free_ports 40)
    service_port[rooms]=$((service_port[seats] + 1))
    cluster_make "$@" --base-port $((service_port[seats] + 2)) \
        --service "seats=http://127.0.0.1:${service_port[seats]}/assent" \
        --service "rooms=http://127.0.0.1:${service_port[rooms]}/assent"
    base_port=$((service_port[seats] + 2))
    for name in seats rooms; do
        mkdir -p "$WORK/$name"
        cp "$cluster/$name/service.secret" "$WORK/$name/secret"
    done
}

# service_start NAME [CERTIFICATE]: its process id is in service_pid[NAME].
service_start() {
    rm -f "$WORK/$1/ready"
    python3 tests/integration/services/scripted.py "${service_port[$1]}" "$WORK/$1/secret" "$WORK/$1" "${@:2}" &
    service_pid[$1]=$!
    children+=("$!")
    eventually test -e "$WORK/$1/ready"
}

# misbehave NAME STEP HOW: the file is replaced atomically, because calls are reading it.
misbehave() {
    echo "$3" >"$WORK/$1/next"
    mv "$WORK/$1/next" "$WORK/$1/$2"
}

service_kill() {
    kill -9 "${service_pid[$1]}"
    wait "${service_pid[$1]}"
    true
}

reservations() { sqlite3 -cmd '.timeout 10000' "$WORK/$1/state.db" "SELECT $2 FROM reservation WHERE $3"; }
# state_of SERVICE TXID
state_of() { reservations "$1" state "id LIKE '$2-%'"; }
# steps_of SERVICE TXID: the steps of the calls that the service has received, without repetitions.
steps_of() { grep -a "$2" "$WORK/$1/calls" | jq -r .step | uniq | xargs; }
has_steps() { [ "$(steps_of "$1" "$2")" = "$3" ]; }
# No transaction is in progress, and every participant has finished all its calls.
all_finished() { all_settled && [ "$("$ASSENT" status -o json | grep -o '"service_parts": *"\?0\b' | wc -l)" = 2 ]; }
