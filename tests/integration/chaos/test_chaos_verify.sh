#!/usr/bin/env bash
# The verification at the end of a chaos run finds a key that was injected into one replica.
# shellcheck disable=SC1091 # The path of lib.sh is computed.
. "$(dirname "$0")/../lib.sh"

# The returning replica copies only the writes that it has missed, so the injected key stays.
cat >"$WORK/scenario.yaml" <<'END'
duration: 1h
calm: 1s
datacenters: [ams, fra]
rtt: [0 6, 6 0]
loads: [{kind: register, clients: 2, keys: 8, timeout: 2s}]
faults: [{kind: kill, at: 0s, for: 50m, target: fra-p}]
END
"$BUILD/assent-chaos" run "$WORK/scenario.yaml" --dir "$WORK/run" >"$WORK/out" 2>&1 &
run=$!
children+=("$run")
data=$WORK/run/cluster/fra-p
eventually grep -q 'fault: kill fra-p: down' "$WORK/out"
ok 'a key is injected while the replica is down' python3 tests/integration/data/tamper.py "$data/node.db" \
    "INSERT INTO kv VALUES (CAST('all/injected' AS BLOB), x'31', 1, zeroblob(16), 1, 1, 0, NULL)"
kill "$run" # The harness restarts the node and runs its checks.
wait "$run"
is 'the run fails' $? 1
like 'verify names the key' "$(jq -c '.judgements[] | select(.name == "verify")' "$WORK/run/report.json")" \
    '"verdict":"failed"' 'all/injected differs'
like 'a check that does not apply is named' "$(cat "$WORK/out"; jq -c .skipped "$WORK/run/report.json")" \
    '^  skipped   progress: no fault left a healthy majority' '"name":"progress"'
finish
