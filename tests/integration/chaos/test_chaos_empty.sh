#!/usr/bin/env bash
# A chaos run in which no write commits has no verdict, although nothing in it is wrong.
. "$(dirname "$0")/../lib.sh"

# No commit can cross these links within its timeout.
cat >"$WORK/scenario.yaml" <<'END'
duration: 2s
calm: 1s
datacenters: [ams, fra]
rtt: [0 400, 400 0]
loads: [{kind: large, clients: 1, keys: 4, timeout: 10ms}]
END
"$BUILD/assent-chaos" run "$WORK/scenario.yaml" --dir "$WORK/run" >"$WORK/out" 2>&1
is 'the exit status is 2' $? 2
like 'the report says why' "$(cat "$WORK/out")" '^NOT JUDGED' 'no write of this workload committed'
is "none of the workload's checks has passed" \
    "$(jq -r '.judgements[] | select(.history != "") | .verdict' "$WORK/run/report.json" | sort -u)" unjudged
like 'a check that does not apply is named' "$(cat "$WORK/out"; jq -c .skipped "$WORK/run/report.json")" \
    '^  skipped   progress: no probes ran' '"name":"progress"'
finish
