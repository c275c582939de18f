# shellcheck shell=bash
# Keeps a test's container engine away from the machine and its network. Source it before lib.sh.
#
# The test becomes process 1 of its own process, mount, network and cgroup namespaces. Nothing in them can reach a
# registry, and the kernel ends all containers when the test ends.
[ "$(id -u)" = 0 ] || { echo "$0: a container engine needs root" >&2 && exit 1; }
export IMAGES=/var/cache/assent-tests/images

is_isolated() { [ $$ = 1 ]; }

# use_tools PACKAGE=VERSION...: installs the packages from conda-forge, and puts their programs on the path.
use_tools() {
    local package
    for package; do PATH=$(packaging/conda-server "${package%=*}" "${package#*=}"):$PATH || exit 1; done
}

cgroup_mounts() { awk '$3 ~ /^cgroup2?$/ { print $2, $3, $4 }' /proc/mounts; }

# Creates a cgroup under the caller's in each hierarchy, so that the caller's limits and priority still apply.
make_cgroups() {
    local mount type options controllers path group file
    while read -r mount type options; do
        while IFS=: read -r _ controllers path; do
            [[ $type$controllers == cgroup2 || ,$options, == *,$controllers,* ]] || continue
            group=$mount${path%/}/assent-test-$$
            mkdir "$group" && echo "$group"
            [ ! -e "$group/cpu.shares" ] || awk "BEGIN { print int(1024 / 1.25 ^ $(nice)) }" >"$group/cpu.shares"
            [ "$controllers" != cpuset ] || for file in cpuset.{cpus,mems}; do cat "$group/../$file" >"$group/$file"; done
        done </proc/self/cgroup
    done < <(cgroup_mounts)
}

furnish_namespaces() {
    local mount type options mounts
    mounts=$(cgroup_mounts)
    umount --lazy /sys && mount -t sysfs none /sys && mount -t tmpfs none /sys/fs/cgroup || return
    while read -r mount type options; do
        mkdir -p "$mount" && mount -t "$type" -o "$options" none "$mount" || return
    done <<<"$mounts"
    for mount in /run /var/lib /var/log /dev/shm; do mount -t tmpfs none $mount || return; done
    echo 'nameserver 127.0.0.1' >/run/resolv.conf
    [ ! -e /etc/resolv.conf ] || mount --bind /run/resolv.conf /etc/resolv.conf || return
    mount --make-rshared / && ip link set lo up
}

# isolate ARGUMENT...: runs the script again in new namespaces, and exits with its status. There, it returns.
isolate() {
    if is_isolated; then
        PATH=$PATH:/usr/sbin
        unset "${!ASSENT_@}" "${!DOCKER_@}" "${!KUBE@}" "${!HELM_@}" {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
        furnish_namespaces && return
        exit 1
    fi
    local groups group status
    mapfile -t groups < <(make_cgroups)
    TMPDIR=$(mktemp -d) && export TMPDIR || exit 1
    trap : INT TERM
    (
        for group in "${groups[@]}"; do echo $BASHPID >"$group/cgroup.procs" || exit 1; done
        exec unshare --net --mount --pid --mount-proc --cgroup --uts --ipc --kill-child bash "$0" "$@"
    )
    status=$?
    for group in "${groups[@]}"; do find "$group" -depth -type d -delete; done
    [ $status != 0 ] || rm -rf "$TMPDIR"
    exit $status
}
