#!/usr/bin/env bash
# `assent-chaos compare --techniques`: what it refuses, and the facts of its table in a short run. How fast anything
# is is not one of them.
#
#     tests/integration/chaos/test_techniques.sh BUILD_DIR
#
# Needs: Chromium, for the report.
. "$(dirname "$0")/../lib.sh"

CHAOS=$BUILD/assent-chaos
cd "$WORK" || exit 1
compare() {
    timeout $((DEADLINE * 6)) "$CHAOS" compare --techniques "$@"
}

fails 'a scenario is refused with what names the distances' 64 '--datacenters and --rtt-matrix' compare outage
fails 'two datacenters are too few' 64 'a,b: must be 3 to 8 names' compare --datacenters a,b
fails 'a datacenter without distances is named' 64 'regions.csv:.*mars' compare --datacenters virginia,ireland,mars
fails 'an unknown technique is refused with those that there are' 64 'prayer: there are backups, .*paxos-commit' compare --only prayer
fails 'a time without a unit is a usage error' 64 '--duration 5: ' compare --duration 5
mkdir there
fails 'a directory that exists is left alone' 2 'there: File exists: .*--dir' compare --dir there
is 'and nothing is made in it' "$(ls there)" ''

printf ',ams,fra,lhr\nams,,8,10\nfra,8,,14\nlhr,10,14,\n' >near.csv
# A slow machine may gather too little data for a verdict. The run is then repeated for longer.
for duration in 3s 15s; do
    rm -rf short
    compare --datacenters ams,fra,lhr --rtt-matrix near.csv --duration $duration --backup-every 2s --clients 2 --dir short \
        >short.out 2>short.err
    status=$?
    [ $status = 2 ] && grep -q 'could not be judged' short.err || break
done
report $status 'a short run ends with status 0' "$(cat short.err short.out)"

# of ID PATH: a value of a technique.
of() {
    jq -r --arg id "$1" ".techniques[] | select(.id == \$id) | .$2" short/techniques.json
}

is 'every technique has its row' "$(jq -r '.techniques[].id' short/techniques.json | paste -sd ' ')" \
    'backups followers several-masters two-phase-commit paxos-commit majority'
for id in $(jq -r '.techniques[].id' short/techniques.json); do
    ok "$id: writes were acknowledged" [ "$(of $id acknowledged)" -gt 0 ]
    ok "$id: and went on after the loss" [ "$(of $id writes_on_us)" != null ]
done
# The last backup is always older than the last writes: that is the planted fault.
ok 'backups: the writes since the last one are counted as lost' [ "$(of backups gone)" -gt 0 ]
is 'and the checks miss them, too' "$(of backups complete.verdict) $(of backups over_loss.fresh.verdict)" 'failed failed'
is 'before the loss all is well' "$(of backups calm.linearizable.verdict) $(of backups calm.fresh.verdict)" 'held held'
for id in paxos-commit majority; do
    is "$id: nothing is lost" "$(of $id gone) $(of $id complete.verdict)" '0 held'
    is 'and all is linearizable, over the loss, too' \
        "$(of $id over_loss.linearizable.verdict) $(of $id over_loss.fresh.verdict)" 'held held'
    is 'nobody had to do anything' "$(of $id mended_us)" null
done
is 'several masters: neither; but nobody can read the newest value' \
    "$(of several-masters mended_us) $(of several-masters read.per_s)" 'null 0'
like 'those that are left come to the same' "$(of several-masters promise.text)" '^the 2 that are left have the same'
like 'followers keep their promise' "$(of followers promise.text)" 'lost just what it said'
for id in backups followers two-phase-commit; do
    ok "$id: somebody had to" [ "$(of $id mended_us)" != null ]
done
is 'keys that were written together are never seen apart' \
    "$(jq -r '.techniques[] | .calm.whole.verdict, .over_loss.whole.verdict' short/techniques.json | sort -u)" held
like 'the table says it in words' "$(cat short.out)" '^backups .* BY HAND' '^Paxos Commit .* 0 of [0-9]+ .*by themselves' \
    '^The loss: ams with its nodes'

# The page in a browser: a row for each technique, nothing that complains, nothing cut off, on a phone neither.
cat >probe <<'END'
<script>
const cut = [...document.querySelectorAll('main *')].filter(e => e.scrollWidth > e.clientWidth + 1 && e.clientWidth > 1 &&
    getComputedStyle(e).overflowX !== 'visible').map(e => e.id || e.className);
if (document.documentElement.scrollWidth > innerWidth) cut.push('page');
parent.postMessage(document.querySelectorAll('#table tbody tr').length + ' rows, cut off: ' + (cut.join(' ') || 'nothing'), '*');
</script>
END
sed '/<\/body>/e cat probe' short/techniques.html >short/probe.html
rows=$(jq '.techniques | length' short/techniques.json)
for width in 1280 360; do
    is "the page has every row, and nothing of it is cut off, $width wide" \
        "$(framed "$WORK/short/probe.html" $width,3000 --dump-dom | grep -oE 'data-said="[^"]*"')" "data-said=\"$rows rows, cut off: nothing\""
    is 'and its console is silent' "$(cat console)" ''
done
ok 'no node is left' [ "$(pgrep -f -c -- "--data $WORK/short/")" = 0 ]
finish
