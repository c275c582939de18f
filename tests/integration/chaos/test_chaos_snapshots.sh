#!/usr/bin/env bash
# A participant and a coordinator that are restored from snapshots notice it, and every check of assent-chaos passes.
# shellcheck disable=SC1091 # The path of lib.sh is computed.
. "$(dirname "$0")/../lib.sh"

# chaos COMMAND SED_SCRIPT: runs an edited copy of the included scenario.
chaos() {
    sed "$2" chaos/scenarios/snapshots.yaml >"$WORK/scenario.yaml"
    "$BUILD/assent-chaos" "$1" "$WORK/scenario.yaml" --quiet --dir "$WORK/run"
}

fails 'the only copy of a prefix is not restored' 64 'ams-p holds data that no other node has' chaos run 's/writes: majority/writes: all/'
fails 'the only coordinator is not restored' 64 'at least 3 coordinators' chaos compare 's/fra-c/ams-c/'
fails 'a datacenter is not restored' 64 'name one node' chaos run 's/ams-p/ams/'
fails 'the target is not chosen at random' 64 'name one node' chaos run 's/, target: ams-p//'
fails 'restores do not overlap' 64 'away from every other fault' chaos run 's/at: 18s/at: 5s/'
fails 'a restore does not follow a permanent loss' 64 'away from every other fault' chaos run 's/snapshot-restore, at: 0s, .*/lost, at: 0s}/'
fails 'a mix does not accompany them' 64 'remove the mix' chaos run '1i mix: {kinds: [kill], every: 5s, for: 1s}'
fails 'a mix does not include them' 64 'only under "faults"' chaos run '/^faults:/,/lhr-p/c mix: {kinds: [snapshot-restore], every: 5s, for: 1s}'

ok 'all checks pass' chaos run '/lhr-p/d; s/at: 18s/at: 14s/; s/^duration: .*/duration: 30s\nprogress: 20s/'
is 'both nodes were restored' "$(jq '[.faults[].text | select(endswith(": restored"))] | length' "$WORK/run/report.json")" 2
is 'exactly those have noticed it' "$(cd "$WORK/run/cluster" && grep -l daemon.rolled_back -- */log | xargs)" 'ams-p/log fra-c/log'
finish
