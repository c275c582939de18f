# shellcheck shell=bash
# Starts a Kubernetes cluster in the test's namespaces: etcd, the API server, the controllers, the scheduler, kube-proxy,
# CoreDNS, and a kubelet with its own containerd in each of three zones. Source it after lib.sh.
ZONES=(1 2 3)
HOST=10.50.0.1
export KUBECONFIG=$WORK/kubeconfig

component() { # NAME COMMAND...
    "${@:2}" >"$WORK/$1.log" 2>&1 </dev/null 3>&- &
    # shellcheck disable=SC2034,SC2004 # lib.sh kills these at the end
    pid[$1]=$!
}

start_api_server() {
    local token
    token=$(openssl rand -hex 16)
    ip link add pods up address 02:00:00:00:00:01 type bridge && ip address add $HOST/16 dev pods &&
        ip route add 10.60.0.0/16 dev pods && sysctl -qw net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1 &&
        openssl genrsa -out /run/accounts.key || return
    echo "$token,admin,admin,system:masters" >/run/tokens.csv
    component etcd etcd --data-dir /run/etcd
    component api kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir /run/api --advertise-address $HOST \
        --service-cluster-ip-range 10.60.0.0/16 --token-auth-file /run/tokens.csv --authorization-mode RBAC \
        --service-account-{key,signing-key}-file=/run/accounts.key --service-account-issuer https://kubernetes.default.svc \
        --kubelet-preferred-address-types InternalIP
    kubectl config set-cluster test --server https://$HOST:6443 --certificate-authority /run/api/apiserver.crt
    kubectl config set-credentials admin --token "$token"
    kubectl config set-context test --cluster test --user admin
    kubectl config use-context test
    eventually kubectl get --raw /readyz
}

# The kubelet would change these settings for the whole machine, so it is shown files with the values that it wants.
cover_kernel_settings() {
    local setting
    for setting in vm/{overcommit_memory=1,panic_on_oom=0} kernel/{panic=10,panic_on_oops=1,keys/root_max{keys=1000000,bytes=25000000}}; do
        echo "${setting#*=}" >"/run/${setting##*/}" && mount --bind "/run/${setting##*/}" "/proc/sys/${setting%=*}" || return
    done
}

start_containerd() { # ZONE
    local dir=$TMPDIR/$1
    mkdir -p "$dir/cni"
    jq -n --arg range "10.50.$1" '{cniVersion: "0.4.0", name: $range, type: "bridge", bridge: "pods", hairpinMode: true,
        ipam: {type: "host-local", subnet: "10.50.0.0/16", rangeStart: ($range + ".1"), rangeEnd: ($range + ".250"),
               routes: [{dst: "0.0.0.0/0"}]}}' >"$dir/cni/pods.conf"
    cat >"$dir/containerd.toml" <<END
version = 2
root = "$dir/containerd"
state = "/run/containerd$1"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[grpc]
address = "/run/containerd$1.sock"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "$dir/cni"
END
    PATH=/usr/sbin:/usr/bin component "containerd$1" containerd --config "$dir/containerd.toml"
    eventually test -S "/run/containerd$1.sock"
}

start_kubelet() { # ZONE
    local dir=$TMPDIR/$1
    cat >"$dir/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd$1.sock
port: 1025$1
healthzPort: 0
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [$HOST]
clusterDomain: cluster.local
podLogsDir: $dir/logs
volumePluginDir: $dir/plugins
cgroupsPerQOS: false
enforceNodeAllocatable: []
protectKernelDefaults: true
oomScoreAdj: 0
failSwapOn: false
evictionHard: {memory.available: 1Mi}
imageGCHighThresholdPercent: 100
localStorageCapacityIsolation: false
syncFrequency: 10s
END
    component "kubelet$1" kubelet --config "$dir/kubelet.yaml" --kubeconfig "$KUBECONFIG" --root-dir "$dir/kubelet" \
        --cert-dir "$dir/pki" --hostname-override "node$1" --node-ip $HOST --housekeeping-interval 1m \
        --node-labels "topology.kubernetes.io/zone=zone$1"
    eventually kubectl wait --for condition=Ready "node/node$1" --timeout 5s
}

# Prints local volumes, which the scheduler binds to claims as it would a cloud's zonal disks.
volumes() {
    local zone name
    jq -n '{apiVersion: "storage.k8s.io/v1", kind: "StorageClass", provisioner: "kubernetes.io/no-provisioner",
        metadata: {name: "local", annotations: {"storageclass.kubernetes.io/is-default-class": "true"}},
        volumeBindingMode: "WaitForFirstConsumer"}'
    for zone in "${ZONES[@]}"; do
        for name in "disk$zone"-{1..10}; do
            mkdir -p "$TMPDIR/$name"
            jq -n --arg name "$name" --arg node "node$zone" '{apiVersion: "v1", kind: "PersistentVolume", metadata: {name: $name},
                spec: {storageClassName: "local", capacity: {storage: "10Gi"}, accessModes: ["ReadWriteOnce"],
                       local: {path: (env.TMPDIR + "/" + $name)}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions:
                           [{key: "kubernetes.io/hostname", operator: "In", values: [$node]}]}]}}}}'
        done
    done
}

# start_nodes IMAGE-ARCHIVE: the name assent.NAME.example.com leads to the Service assent-external in the namespace NAME.
start_nodes() {
    local zone options=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
    component controllers kube-controller-manager "${options[@]}" --root-ca-file /run/api/apiserver.crt \
        --flex-volume-plugin-dir /run/flex
    component scheduler kube-scheduler "${options[@]}"
    cat >/run/Corefile <<END
. {
    rewrite stop {
        name regex ^assent[.]([a-z]+)[.]example[.]com[.]\$ assent-external.{1}.svc.cluster.local.
        answer name ^assent-external[.]([a-z]+)[.]svc[.]cluster[.]local[.]\$ assent.{1}.example.com.
    }
    kubernetes cluster.local {
        kubeconfig $KUBECONFIG test
    }
    cache 5
}
END
    component dns coredns -conf /run/Corefile
    cover_kernel_settings || return
    for zone in "${ZONES[@]}"; do
        start_containerd "$zone" && ctr -a "/run/containerd$zone.sock" -n k8s.io images import "$1" && start_kubelet "$zone" || return
    done
    component proxy kube-proxy --kubeconfig "$KUBECONFIG" --hostname-override node1 --conntrack-max-per-core 0 --oom-score-adj 0
    volumes | kubectl create -f -
}
