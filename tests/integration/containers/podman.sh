# shellcheck shell=bash
# Sets up Podman for a test. Source it after isolate.sh.
is_isolated || use_tools podman=5.8.2 aardvark-dns=1.16.0

# configure_podman STORAGE [READ-ONLY STORAGE]
configure_podman() {
    local prefix others=${2:+\"$2\"}
    prefix=$(dirname "$(command -v podman)")/..
    export CONTAINERS_CONF=/run/containers.conf CONTAINERS_STORAGE_CONF=/run/storage.conf
    export HOME=/run/home PODMAN_IGNORE_CGROUPSV1_WARNING=1
    mkdir -p $HOME/.config/containers
    # The policy accepts local images, and rejects all registries.
    echo '{"default": [{"type": "insecureAcceptAnything"}], "transports": {"docker": {"": [{"type": "reject"}]}}}' \
        >$HOME/.config/containers/policy.json
    cat >$CONTAINERS_STORAGE_CONF <<END
[storage]
driver = "overlay"
graphroot = "$1"
runroot = "/run/containers/storage"
options.additionalimagestores = [$others]
END
    # Podman's default limits are higher than a test may be allowed to set.
    cat >$CONTAINERS_CONF <<END
[containers]
default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=4096:4096"]
log_driver = "k8s-file"
seccomp_profile = "$prefix/share/containers/seccomp.json"
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
firewall_driver = "iptables"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
pull_policy = "never"
runtime = "runc"
runtimes.runc = ["/usr/sbin/runc"]
conmon_path = ["$prefix/bin/conmon"]
helper_binaries_dir = ["$prefix/lib/podman", "$(dirname "$(command -v aardvark-dns)")"]
END
}
