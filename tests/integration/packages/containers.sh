# Runs the services of a compose file without a container engine, for compose.sh. Source it after lib.sh, in a
# network, mount and process namespace of the test's own.
#
# docker-compose resolves the file into $WORK/compose.json. Each container then gets the image's files, read-only,
# with the service's command, environment, user and volumes, and its own network, mount and process namespaces.
# As with an engine, a service's name resolves only while it runs, and it has a new IP address at every start.
# An image other than Assent's is replaced by the function stand_in of the test.
declare -A pid # of the running services; lib.sh kills them when the test ends
addresses=1

mkdir -p /run/netns "$WORK"/{volumes,logs} && mount -t tmpfs none /run/netns
ip link set lo up && ip link add hub up type bridge && ip address add 10.77.0.1/16 dev hub
echo '127.0.0.1 localhost' >"$WORK/hosts"
echo 'hosts: files' >"$WORK/nsswitch.conf"
chmod 755 "$WORK"

setting() { # SERVICE JQ-FILTER
    jq -r --slurpfile image "$BUILD/image.json" "\$image[0] as \$image | .services[\"$1\"] | $2" "$WORK/compose.json"
}

ip_of() {
    awk -v name="$1" '$2 == name { print $1 }' "$WORK/hosts"
}

# Gives the service a network namespace with a new address. The hosts file is mounted, so it is changed in place.
plug() {
    local ip=10.77.$((addresses / 250)).$((addresses % 250 + 1))
    addresses=$((addresses + 1))
    ip netns add "$1" && ip link add "port$addresses" up master hub type veth peer eth0 netns "$1" &&
        ip -n "$1" address add "$ip/16" dev eth0 && ip -n "$1" link set eth0 up && ip -n "$1" link set lo up &&
        echo "$ip $1" >>"$WORK/hosts"
}

unplug() {
    local rest
    rest=$(sed -E "/ $1\$/ s/./#/g" "$WORK/hosts") && echo "$rest" 1<>"$WORK/hosts"
    ip netns delete "$1"
}

# Prints the commands that mount the service's files at $BUILD/root.
mounts_of() {
    local root=$BUILD/root volume target mode
    printf '%q ' mount --bind -o ro "$root" "$root" && echo
    while read -r volume target mode; do
        [ -d "$WORK/volumes/$volume" ] || cp -a "$root$target" "$WORK/volumes/$volume"
        printf '%q ' mount --bind -o "$mode" "$WORK/volumes/$volume" "$root$target" && echo
    done < <(setting "$1" '.volumes[] | "\(.source) \(.target) \(if .read_only then "ro" else "rw" end)"')
    setting "$1" ".tmpfs[] | [\"mount\", \"-t\", \"tmpfs\", \"none\", \"$root\" + .] | @sh"
    printf '%q ' mount --bind "$WORK/hosts" "$root/etc/hosts" && echo
    printf '%q ' mount --bind "$WORK/nsswitch.conf" "$root/etc/nsswitch.conf" && echo
    printf '%q ' mount --rbind /dev "$root/dev" && echo
    printf '%q ' mount -t proc none "$root/proc" && echo
}

# Replaces this shell with a command that runs as process 1 in the service's container.
enter() { # SERVICE COMMAND...
    local service=$1 user variables
    shift
    [ "$(setting "$service" .image)" = assent ] || stand_in "$service" "$@"
    # shellcheck disable=SC2016 # variables of jq
    {
        mapfile -t variables < <(setting "$service" '$image.Env[], (.environment // {} | to_entries[] | "\(.key)=\(.value)")')
        user=$(setting "$service" '.user // $image.User')
        set -- env -i -C "$(setting "$service" '$image.WorkingDir')" HOME=/var/lib/assent "${variables[@]}" "$@"
    }
    exec ip netns exec "$service" unshare --mount --pid --kill-child sh -ec "$(mounts_of "$service")"$'\nexec "$@"' sh \
        chroot "$BUILD/root" setpriv --reuid "${user%:*}" --regid "${user#*:}" --clear-groups --no-new-privs \
        --bounding-set -all "$@"
}

compose_exec() { # SERVICE COMMAND...
    (enter "$@")
}

compose_run() { # SERVICE COMMAND...
    local status
    plug "$1"
    compose_exec "$@"
    status=$?
    unplug "$1"
    return $status
}

compose_start() {
    local command
    # shellcheck disable=SC2016 # a variable of jq
    mapfile -t command < <(setting "$1" '(.command // $image.Cmd)[]')
    plug "$1"
    # This creates new volumes before another service can.
    [ "$(setting "$1" .image)" != assent ] || mounts_of "$1" >/dev/null
    enter "$1" "${command[@]}" </dev/null >>"$WORK/logs/$1" 2>&1 &
    pid[$1]=$!
}

has_ended() {
    ! kill -0 "${pid[$1]}" 2>/dev/null
}

# Waits for the service's end, and returns its exit status.
compose_wait() {
    local status
    eventually has_ended "$1" || kill -9 "${pid[$1]}"
    wait "${pid[$1]}"
    status=$?
    unset "pid[$1]"
    unplug "$1"
    return $status
}

compose_stop() { # SERVICE [SIGNAL]
    pkill "-${2:-TERM}" -P "${pid[$1]}"
    compose_wait "$1"
}

is_healthy() {
    local command
    mapfile -t command < <(setting "$1" '.healthcheck.test[1:][]')
    compose_exec "$1" "${command[@]}"
}

# Starts the service after those that it depends on. Services that have completed are listed in `completed`.
start_with_dependencies() {
    local other condition
    [[ $completed != *" $1 "* ]] || return 0
    while read -r other condition; do
        start_with_dependencies "$other" || return
        case $condition in
        service_healthy) eventually is_healthy "$other" >/dev/null 2>&1 ;;
        service_completed_successfully) [[ $completed == *" $other "* ]] || { compose_wait "$other" && completed+="$other "; } ;;
        esac || { echo "$other is not $condition:" && tail "$WORK/logs/$other" && return 1; }
    done < <(setting "$1" '.depends_on // {} | to_entries[] | "\(.key) \(.value.condition)"')
    [ -n "${pid[$1]-}" ] || compose_start "$1"
}

# As `docker compose up --wait`.
compose_up() {
    local service completed=' '
    for service in $(jq -r '.services | to_entries[] | select(.value.profiles | not) | .key' "$WORK/compose.json"); do
        start_with_dependencies "$service" || return
    done
    for service in "${!pid[@]}"; do
        eventually is_healthy "$service" >"$WORK/health" 2>&1 ||
            { echo "$service is not healthy:" && tail "$WORK/health" "$WORK/logs/$service" && return 1; }
    done
}

# The databases stop after their participants.
compose_down() {
    local service status=0
    for service in $(jq -r '.services | to_entries | sort_by(.value.image != "assent")[].key' "$WORK/compose.json"); do
        [ -z "${pid[$service]-}" ] || compose_stop "$service" || { echo "$service: status $?" && status=1; }
    done
    return $status
}
