#!/usr/bin/env bash
# assent-chaos runs the workload `services` while the services fail and their participants and a coordinator are killed.
# SEED=n is the seed of the run.
# Needs: make services
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../lib.sh"

SEED=${SEED:-$SAMPLE}
echo "# SEED=$SEED"
cat >"$WORK/short.yaml" <<'END'
duration: 11s
calm: 1s
datacenters: [ams, fra]
rtt: [0 6, 6 0]
times:
  in-doubt-timeout: 2s
loads:
  - {kind: services, clients: 8, keys: 4, timeout: 8s, dies: true}
faults:
  - {kind: kill, at: 1s, for: 500ms, target: seats}
  - {kind: kill, at: 2s, for: 500ms, target: fra-c}
  - {kind: kill, at: 3s, for: 500ms, target: rooms}
END

{ cat "$WORK/short.yaml" && echo 'beside: [feed]'; } >"$WORK/feed.yaml"
fails 'the workload cannot be combined with a feed' 64 'feed.yaml:8: services: change feeds do not cover services' \
    "$BUILD/assent-chaos" run "$WORK/feed.yaml" --dir "$WORK/feed"
mkdir "$WORK/alone" && cp "$BUILD/assent-chaos" "$WORK/alone"
fails 'without assent-service, the harness says what is missing' 2 'needs assent-service' \
    "$WORK/alone/assent-chaos" run "$WORK/short.yaml" --dir "$WORK/alone/run"

timeout $((DEADLINE * 6)) "$BUILD/assent-chaos" run "$WORK/short.yaml" --seed "$SEED" --dir "$WORK/run" >"$WORK/out" 2>&1
report $? 'every check passes' "$(cat "$WORK/out")"
like 'reservations were both committed and aborted' "$(cat "$WORK/run/report.json")" \
    '[1-9][0-9]* reservations were committed and [1-9][0-9]* aborted'
like 'the log shows the calls to both services' "$(cat "$WORK/run/cluster/services.log")" \
    ' seats [0-9a-f-]+ prepare 200 normal$' ' rooms [0-9a-f-]+ commit 200 normal$'
finish
