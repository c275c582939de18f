#!/usr/bin/env bash
# assent-gateway's API on a real cluster; the tests are in tests/gateway.
#
#     [ONLY=test_watch] tests/integration/test_gateway.sh BUILD_DIR
. "$(dirname "$0")/lib.sh"
. "$(dirname "$0")/gateway.sh"

cluster_make http
# Receipts that stay in dc1, and a client with few grants, whose key is that of another cluster's.
"$ASSENT" init "$WORK/other" >/dev/null
cp -p "$WORK/other/app.key" "$cluster/narrow.key"
key=$(sed -n '/^clients:/,$p' "$WORK/other/cluster.yaml" | grep -oE -m1 '[0-9a-f]{64}')
sed -i -e '/^placement:/a\  - {prefix: "_txn/dc1/", participants: [dc1-p]}' \
    -e "/^clients:/a\\  - {name: narrow, keys: [\"$key\"], grants: [{prefix: dc1/narrow/, rights: [read, write]}]}" \
    "$ASSENT_CLUSTER"
ok 'the cluster starts' start_all || finish

# shellcheck disable=SC2086
python_tests ${ONLY:-test_description test_keys test_watch test_input test_access test_once}
finish
