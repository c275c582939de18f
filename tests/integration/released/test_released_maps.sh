#!/usr/bin/env bash
# Two unusual clusters that release 0.6.0 has stored still open. Each has the nodes dc1-c, dc1-p and dc2-p, and has
# committed the value 1 to dc1/a and dc2/b.
#
#   raised-epoch.tar.xz  It has no leases and the epoch 2. It was killed while a transaction that adds 1 to both keys
#                        was in doubt.
#   wide-map.tar.xz      A cluster file in UTF-32, with the retention 3h, was applied to it. Its map has those bytes.
# shellcheck disable=SC1091,SC2154 # lib.sh sets variables.
if [ -z "${IN_OWN_NETWORK-}" ] && unshare --net --map-root-user ip link set lo up 2>/dev/null; then
    # shellcheck disable=SC2016 # The inner shell expands its arguments.
    IN_OWN_NETWORK=1 exec unshare --net --map-root-user sh -c 'ip link set lo up && exec bash "$@"' sh "$0" "$@"
fi
. "$(dirname "$0")/../lib.sh"

unpack() {
    cluster=$WORK/$1
    mkdir "$cluster" && tar -C "$cluster" -xJf "tests/integration/released/$1.tar.xz" || exit 1
    cluster_nodes
}
commits() { "$ASSENT" txn --timeout "${DEADLINE}s" add dc1/a 1 , add dc2/b 1; }
values() { echo "$(value_of dc1/a) $(value_of dc2/b)"; }

unpack raised-epoch
old_port=$(<"$cluster/base-port") base_port=$(free_ports 4)
for i in {0..3}; do sed -i "s/:$((old_port + i))\"/:@$((base_port + i))\"/" "$cluster/cluster.yaml"; done
sed -i 's/:@\([0-9]*"\)/:\1/' "$cluster/cluster.yaml"
ok 'a cluster with a raised epoch and no leases starts with its own cluster file' start_all || finish
ok 'its transaction in doubt is decided' settled
is 'it has committed in both datacenters' "$(values)" '2 2'
ok 'the cluster commits' commits
ok 'every node stops' stop_all
ok 'every node starts again' start_all
is 'the keys have their values' "$(values)" '3 3'
ok 'every node stops again' stop_all

unpack wide-map
ok 'a map in UTF-32 is read from a data directory' "$ASSENT" map --save "$WORK/saved.yaml" --data "$cluster/dc1-p"
ok 'it is saved in UTF-8' grep -qx '  retention: 3h' "$WORK/saved.yaml"
# The map has the nodes' addresses, and another test may be using these ports.
[ -n "${IN_OWN_NETWORK-}" ] || { skip 'the cluster with a map in UTF-32: this user may not create a network namespace' && finish; }
ok 'the cluster starts with that map' start_all || finish
ok 'it commits' commits
is 'the keys have their values' "$(values)" '2 2'
iconv -f UTF-8 -t UTF-32 "$WORK/saved.yaml" >"$WORK/wide.yaml"
fails 'apply refuses a new file in UTF-32' 66 'wide.yaml:1: the text is not UTF-8.*iconv' "$ASSENT" apply --yes "$WORK/wide.yaml"
ok 'a backup is taken' "$ASSENT" backup "$WORK/backups"
ok 'its cluster file is read' "$ASSENT" restore --settings "$WORK/backups"
sed -i 's/retention: 3h/retention: 4h/' "$WORK/saved.yaml"
ok 'the saved file can be edited and applied' eventually "$ASSENT" apply --yes "$WORK/saved.yaml"
ok 'every node stops' stop_all
finish
