#!/usr/bin/env bash
# Types both Kubernetes guides in a real Kubernetes cluster, with the images that image.sh has built.
#
#     tests/integration/containers/kubernetes.sh BUILD_DIR
. "$(dirname "$0")/isolate.sh"
. "$(dirname "$0")/podman.sh"
is_isolated || use_tools kubernetes-{server,client}=1.34.3 kubernetes-helm=4.2.0 etcd=3.4.16 coredns=1.8.4
isolate "$@"
DEADLINE=${DEADLINE:-300}
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/control_plane.sh"

build_program bank tests/integration/operations/bank.c
ln -s "$ROOT/packaging" "$WORK" && cd "$WORK" || exit 1
configure_podman "$IMAGES/storage"
podman save -q --multi-image-archive -o "$TMPDIR/images.tar" assent assent:next pause:1
podman save -q -o "$TMPDIR/postgres.tar" postgres:15
ok 'the API server starts' start_api_server || finish
ok 'three kubelets start' start_nodes "$TMPDIR/images.tar" || finish
ok 'one has the image of PostgreSQL' ctr -a /run/containerd1.sock -n k8s.io images import "$TMPDIR/postgres.tar"
ok 'the restricted profile is enforced' kubectl label namespace default pod-security.kubernetes.io/{enforce,warn}=restricted

guide=kubernetes
block() { blocks_of $guide "$@" | sed 's|IMAGE|localhost/assent|; s/NEW_TAG/next/; s/TAG/latest/'; }
give_up() {
    kubectl get pods,events -A -o wide | tail -n 60
    finish
}
typed() { # HEADING [N]
    local lines
    lines=$(block "$1" sh "${2-0}")
    ok "$guide.md: $*" timeout $((2 * DEADLINE)) bash -e -o pipefail -c "${lines:-false}" || give_up
}
admin() { kubectl exec deploy/assent-admin -- assent "$@"; }
secret() { kubectl get secret "$1" -o json | jq -r ".data[\"$2\"] | @base64d"; }
shows() { "${@:2}" 2>&1 | grep -F -- "$1" >/dev/null; } # TEXT COMMAND...
pods() { kubectl get pods -l "app.kubernetes.io/component=$1" -o json | jq -r ".items[] | $2" | sort | xargs; }
all_ready() { kubectl wait statefulset/assent --for 'jsonpath={.status.availableReplicas}=3' --timeout "${DEADLINE}s"; }
gateway_reads() { # TOKEN
    curl -fsS --max-time 10 --cacert gateway.pem -H "Authorization: Bearer $1" \
        'https://assent-gateway.default.svc.cluster.local:7080/v1/keys/hello?raw=true' | grep -x world
}
evict() { # POD
    echo "{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$1\"}}" |
        kubectl create --raw "/api/v1/namespaces/default/pods/$1/eviction?dryRun=All" -f -
}
transfers() { "$ASSENT" get bank-transfers --cluster bank.credentials; }
exceeds() { [ "$(transfers)" -gt "$1" ]; }
bank_runs() { eventually exceeds $(($(eventually transfers) + 5)); }
# replace_as_told POD: types the command from the pod's log, and leaves it in $told.
replace_as_told() {
    told=$(kubectl logs "$1" | sed -n 's/^  kubectl/kubectl/p')
    at_terminal "timeout --foreground $DEADLINE ${told:-false}" '[y/N]' 'y\n'
}

# ---- installation ----

block 'Add databases and services' yaml >participants.yaml
helm template assent packaging/helm -f participants.yaml --set image.repository=assent,backup.existingClaim=backups >all.yaml
validate() { kubectl create --dry-run=server --validate=strict --warnings-as-errors -f -; }
ok 'the API server accepts all objects without a warning' validate <all.yaml
fails 'it would refuse an unknown field' 1 'unknown field' validate < <(sed s/minDomains/domains/ all.yaml)
fails 'or a pod that is not restricted' 1 'violate PodSecurity' validate < <(sed /allowPrivilegeEscalation/d all.yaml)

typed 'Install the chart'
is 'the cluster has the key' "$(tail -1 ok.out)" world
is 'each datacenter has a zone of its own' "$(pods datacenter .spec.nodeName)" 'node1 node2 node3'
fails "the probe's client cannot read keys" 1 'may not' kubectl exec assent-0 -- assent get hello -c /secrets/client/credentials
ok 'the token and the certificate are fetched' eval "$(block 'Connect an application' sh)"
ok 'the gateway serves with them' eventually gateway_reads "${token:?}"
token=$(openssl rand -hex 16)
kubectl patch secret assent-gateway-token -p "stringData: {token: '$token'}" >/dev/null
ok 'it reloads a replaced token' eventually gateway_reads "$token"

# The service listens on loopback, to which kube-proxy's setting route_localnet permits forwarding.
component seats python3 "$ROOT/tests/integration/services/scripted.py" 8001 seats.secret .
ok 'a database and a service start' kubectl create -f "$ROOT/tests/integration/containers/neighbors.yaml"
iptables -t nat -I PREROUTING -p tcp --dport 8001 -j DNAT --to-destination 127.0.0.1
typed 'Add databases and services'
secret seats service.secret >seats.secret
commits_everywhere() { eventually admin txn put everywhere 1 , sql ledger 'SELECT 1' , call seats 1; }
ok 'one transaction has a key, the database and the service' commits_everywhere

typed 'Schedule backups'
ok 'the admin pod mounts the backups' helm upgrade assent packaging/helm --reuse-values --set admin.mountBackups=true,backup.keep=1 --wait
backups() { kubectl exec deploy/assent-admin -- sh -c 'ls /backups/scheduled/*/manifest.jsonl'; }
first=$(backups)
ok 'a second backup is taken' eval "$(block 'Schedule backups' sh | sed -n s/first-/second-/p)"
ok 'it has replaced the first' test "$(backups | wc -l)" = 1 -a "$(backups)" != "$first"
ok 'a key is overwritten' admin put hello nobody
ok 'and restored' admin restore /backups/scheduled --prefix hello --replace
is 'with its value' "$(admin get hello)" world

# ---- operations under load ----

(umask 077 && secret assent-credentials gateway >bank.credentials)
ASSENT_CREDENTIALS=bank.credentials component bank ./bank account/
ok 'the bank opens' bank_runs
component watch kubectl get statefulset assent --watch -o 'jsonpath={.status.readyReplicas}{"\n"}'
addresses=$(pods datacenter .status.podIP)
typed 'Restart the nodes'
is 'every pod has a new address' "$(xargs -n 1 <<<"$addresses $(pods datacenter .status.podIP)" | sort -u | wc -l)" 6
ok 'the bank follows them' bank_runs
typed 'Upgrade the image'
# Helm does not wait for the admin pod, which restarts a database's owner and standbys.
all_upgraded() { [ "$(admin status | grep -c '+dev.next')" = 9 ]; }
ok 'all nodes run the new version' eventually all_upgraded
is 'at least two datacenters were always ready' "$(sort -u watch.log | xargs)" '2 3'
ok 'the bank continues' bank_runs
ok 'the upgrades have kept the token and the certificate' eventually gateway_reads "$token"

ok 'a healthy cluster allows an eviction' eventually evict assent-0
typed 'Replace a lost volume' 1
ok 'the events of the empty pod name the remedy' eventually shows 'assent datacenter replace dc2' kubectl events --for pod/assent-1
fails 'its old nodes do not answer' 1 'dc2-c does not answer' admin wait --check
is 'only that pod is not ready' "$(pods datacenter 'select(.status.containerStatuses[0].ready | not) | .metadata.name')" assent-1
fails 'no other pod can be evicted' 1 'disruption budget' evict assent-0
ok 'the bank continues without it' bank_runs
ok 'the command in its log replaces it' replace_as_told assent-1 || give_up
is 'the guide shows that command' "$told" "$(block 'Replace a lost volume' sh 2)"
ok 'the pod becomes ready' all_ready
is 'with a new participant that has the data' "$(admin get hello --at dc2-p2)" world
is_refreshed() { secret assent-credentials gateway | grep -qvxFf bank.credentials; }
ok 'the Secret gets credentials with the new nodes' eventually is_refreshed || kubectl logs deploy/assent-admin

ok "a database's participant loses its volume" kubectl delete pvc/data-assent-ledger-0 pod/assent-ledger-0
eventually shows 'assent node replace ledger' kubectl logs assent-ledger-0
ok 'the command in its log replaces it' replace_as_told assent-ledger-0
ok 'it commits again' commits_everywhere

ok 'the bank still commits' bank_runs
stop bank
report $? "its total was always right, and no transfer was lost: $(cat bank.log)"
ok 'the replicas are equal' admin verify

helm get values assent -o yaml >installed.yaml
ok 'the chart is uninstalled' eval "$(block Uninstall sh | head -1)"
ok 'its pods end' kubectl wait --for delete pod -l assent-node --timeout "${DEADLINE}s"
ok 'it is installed again' helm install assent packaging/helm -f installed.yaml --wait || give_up
is 'with its data' "$(admin get hello)" world
typed Uninstall

# ---- one release for each datacenter ----

guide=kubernetes-datacenters
for dc in ams fra lhr; do
    kubectl create namespace $dc && kubectl config set-context $dc --cluster test --user admin --namespace $dc
done >/dev/null
block 'Install the datacenters' yaml >datacenters.yaml
typed 'Install the datacenters'
is 'the key is read in another datacenter' "$(tail -1 ok.out)" world
for dc in ams fra lhr; do
    ok "all pods in $dc become ready" kubectl --context $dc wait pod --all --for condition=Ready --timeout "${DEADLINE}s"
done
finish
