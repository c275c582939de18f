#!/usr/bin/env bash
# Backups of a cluster that is written to, with the commands of docs/guides/backup-restore.md:
# interrupted, damaged, into other clusters, beside other data, of what a release has stored.
#
#     tests/integration/data/test_backup.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"

PATH=$BUILD:$PATH
cd "$WORK" || exit 1
commands=$(commands_of backup-restore 'Take a backup' && commands_of backup-restore 'Restore a backup')
# page TEXT: the first command of the page that begins so
page() { grep -m1 "^$1" <<<"$commands"; }

cluster_make town
start_all
report $? 'a cluster starts'
printf 'id,value\n' >rows.csv
seq 1 3000 | awk '{ printf "row/%05d,value %d\n", $1, $1 }' >>rows.csv
"$ASSENT" load rows.csv --value value >/dev/null
"$ASSENT" put dc1/alice 100 >/dev/null && "$ASSENT" put dc2/bob '' >/dev/null
head -c 300000 /dev/urandom >bytes
"$ASSENT" put any --file bytes >/dev/null
report $? 'there are keys'

# ---- as of one moment ----

# Each of its transactions adds 1 in both datacenters. Few keys: where a participant has to look at more
# than 20,000 written ones, a backup of the changes also has the key at which its answer was cut.
"$ASSENT" bench --add --keys 500 --seconds 3 --clients 4 --participants 2 >bench.json 2>&1 3>&- &
load=$!
both() { "$ASSENT" scan "$1/bench/" -o json 2>/dev/null | jq '[.entries[].value | tonumber] | add'; }
moving() { [ "$(both dc1)" -gt 50 ] 2>/dev/null; }
ok 'there are writers' eventually moving
ok 'the page: a backup beside them' bash -c "$(page 'assent backup backups')"
as_shown backup-restore 'Take a backup' 1 "$(cat "$WORK/ok.out")"
wait $load
"$ASSENT" restore backups --as moment/ >/dev/null
like 'each of their transactions is in it as a whole, or not at all' \
    "$(both moment/dc1) $(both moment/dc2) $(both dc1)" '^([0-9]+) \1 '
like 'the page: it is listed' "$(bash -c "$(page 'assent backup list')")" ' rows .* all keys' '^restorable as of 20'
ok 'the page: it is verified' bash -c "$(page 'assent backup verify')"

# ---- what has changed since ----

"$ASSENT" put row/00003 changed >/dev/null && "$ASSENT" del row/00004 >/dev/null && "$ASSENT" put row/3001 new >/dev/null
rm -r backups/* && bash -c "$(page 'assent backup backups')" >/dev/null
before=$("$ASSENT" scan row/ | sha256sum)
"$ASSENT" put row/00003 again >/dev/null && "$ASSENT" del row/00005 >/dev/null && "$ASSENT" put row/3002 newer >/dev/null
said=$(bash -c "$(page 'assent backup --since')")
like 'the page: only changes are written' "$said" ': 3 changed keys'
as_shown backup-restore 'Take a backup' 2 "$said"
for words in list verify; do as_shown backup-restore 'Take a backup' 3 "$(bash -c "$(page "assent backup $words")")"; done
"$ASSENT" put row/00003 'and again' >/dev/null && "$ASSENT" del row/3002 >/dev/null
like 'and again, as the participants remember them' "$(bash -c "$(page 'assent backup --since')")" ': 2 changed keys'
like 'and listed as such' "$("$ASSENT" backup list backups)" ' 3 rows .* changes since 20' '^restorable from 20.* to 20'
like 'where there is no earlier one all keys are' "$("$ASSENT" backup --since last --prefix row/ other 2>&1)" \
    'there is no backup of these keys yet' ': 2999 keys'

"$ASSENT" backup --prefix dc1/ mixed >/dev/null && "$ASSENT" backup mixed >/dev/null && "$ASSENT" backup --prefix dc1/ mixed >/dev/null
"$ASSENT" restore mixed --as mixed/ >/dev/null
like 'the list says of which keys' "$("$ASSENT" backup list mixed)" ' keys with dc1/$' ' all keys$'
is 'all keys are restored, though the newest backup has some only' "$("$ASSENT" get mixed/row/00003)" 'and again'

# ---- by the clock ----

# block KIND: the page's blocks of this kind, with the paths of this test.
block() {
    blocks_of backup-restore 'Schedule backups' "$1" |
        sed "s|/etc/assent|$cluster|; s|/var/backups/assent|$WORK/clock|; s|/usr/local/bin|$BUILD|"
}
setting() { block "$1" | grep -o "$2=.*"; }
runs() { (cd / && env -i "PATH=$BUILD:/usr/bin:/bin" "$(setting "$1" ASSENT_CLUSTER)" "$(setting "$1" ASSENT_CLIENT)" sh -ec "$2"); }
while read -r minute hour day month weekday user line; do
    like 'cron: a time, and a user' "$minute $hour $day $month $weekday $user" '^([0-9*]+ ){5}root$'
    like 'cron: it runs' "$(runs cron "$line" 2>&1)" "^$WORK/clock/20.* keys, "
done < <(block cron | grep ' assent ')
like 'systemd: it runs' "$(runs ini "$(block ini | sed -n 's/^ExecStart=//p')" 2>&1)" "^$WORK/clock/20.* changed keys, "
like 'systemd: each hour' "$(block ini | tr '\n' ' ')" '\[Timer\] OnCalendar=hourly .*WantedBy=timers.target'

# ---- interrupted at any moment ----

for ms in 005 020 040 060 080 100 150; do
    timeout --foreground -s KILL 0.$ms "$ASSENT" backup killed >/dev/null 2>&1
done
"$ASSENT" backup killed >/dev/null
report $? 'after a backup was killed again and again it goes on to its end'
ok 'all that is called whole is whole' "$ASSENT" backup verify killed
is 'and nothing else is left' "$(find killed -name manifest.part)" ''

mkdir small
if mount_small 200k small; then
    fails 'a full disk is named' 74 'small/.*: No space left.*the same command goes on' "$ASSENT" backup small
    like 'what is there is not finished' "$("$ASSENT" backup list small)" 'unfinished'
    mount -o remount,size=10m small
    ok 'with room it goes on' "$ASSENT" backup small
    ok 'and is good' "$ASSENT" backup verify small
fi

# ---- into another cluster ----

# up NAME OPTION...: another cluster, which is not that of lib.sh
run() {
    "$ASSENT" up "$1" >"$1.log" 2>&1 </dev/null 3>&- &
    children+=($!)
    eventually grep -q 'ready: ' "$1.log"
}
up() {
    "$ASSENT" init "$1" --base-port "$(free_ports 16)" "${@:2}" >/dev/null
    sed -i 's/retention: .*/retention: 2s/; s/txid-skew: .*/txid-skew: 500ms/' "$1/cluster.yaml"
    run "$1"
}
source=$ASSENT_CLUSTER
ok 'another cluster starts, of one datacenter' up village --datacenters only
export ASSENT_CLUSTER=village/cluster.yaml
said=$(bash -c "$(page 'assent restore backups$')" 2>&1)
as_shown backup-restore 'Restore a backup' 1 "$said"
like 'the page: it is restored there' "$said" \
    '^all [0-9]+ keys are there as of 20.*compared one by one; [0-9]+ were written'
is 'with its rows, as they are with the changes' "$("$ASSENT" scan row/ | sha256sum)" \
    "$(ASSENT_CLUSTER=$source "$ASSENT" scan row/ | sha256sum)"
is 'and with any bytes' "$("$ASSENT" get --raw any | sha256sum)" "$(sha256sum <bytes)"
like 'again nothing is left to do' "$("$ASSENT" restore backups 2>&1)" 'one by one; 0 were written'

"$ASSENT" put row/00007 changed >/dev/null && "$ASSENT" put row/x new >/dev/null
fails 'other data is left alone' 1 \
    'other data: 1 keys that the backup does not have, 1 with other values, as .row/00007.: nothing is changed' \
    "$ASSENT" restore backups </dev/null
like 'at a terminal somebody is asked' "$(at_terminal 'assent restore backups' '[y/N]' 'n\n')" \
    'make it as it was in the backup\?' 'nothing is changed'
is 'so it is' "$("$ASSENT" get row/00007)$("$ASSENT" get row/x)" changednew
like 'and may say yes' "$(at_terminal 'assent restore backups --prefix row/0000' '[y/N]' 'y\n')" 'all 7 keys are there'
is 'then it is as it was' "$("$ASSENT" get row/00007)" 'value 7'
"$ASSENT" put row/00007 changed >/dev/null
like 'beside it some keys come back' "$("$ASSENT" restore backups --prefix row/ --as beside/ 2>&1)" '^all 2999 keys are there'
is 'under the other prefix' "$("$ASSENT" get beside/00007)" 'value 7'
fails 'a prefix of which the backup has no key is a mistake' 64 "no key that begins with 'rwo/'.*nothing is changed" \
    "$ASSENT" restore backups --prefix rwo/ --as beside/ --replace
"$ASSENT" backup --prefix rwo/ empty >/dev/null
fails 'nor does a backup without keys delete any unasked' 1 'the backup has no keys at all.*nothing is changed' \
    "$ASSENT" restore empty --as beside/ --replace </dev/null
is 'so all stays' "$("$ASSENT" get beside/00007)" 'value 7'
fails 'or all is made as it was' 0 '; 1 were written and 1 deleted' "$ASSENT" restore backups --prefix row/ --replace
is 'values' "$("$ASSENT" get row/00007)" 'value 7'
"$ASSENT" get row/x >/dev/null 2>&1
is 'and keys that were not there' $? 1

first=$(ls backups | head -1)
ok 'an earlier one is restored, too' "$ASSENT" restore "backups/$first" --prefix row/ --as first/
is 'as it was then' "$("$ASSENT" scan first/ | sed s/^first/row/ | sha256sum)" "$before"

for ms in 020 050 100 150; do
    timeout --foreground -s KILL 0.$ms "$ASSENT" restore backups --prefix row/ --as again/ >/dev/null 2>&1
done
like 'one that was killed again and again goes on to its end' \
    "$("$ASSENT" restore backups --prefix row/ --as again/ 2>&1)" '^all 2999 keys are there'

# ---- after a change that the command's cluster file does not have ----

cp village/cluster.yaml next.yaml
printf '  - {prefix: %s, participants: [only-p]}\n' t/ t/0/ >>next.yaml
ok 'prefixes are added' "$ASSENT" apply next.yaml --yes
quickly() { for _ in 1 2 3; do "$ASSENT" backup --prefix row/0000 quick || return; done; }
ok 'backups that follow at once have names of their own' quickly
like 'a backup is restored by those in force' "$("$ASSENT" restore backups --prefix dc1/a --as t/ 2>&1)" '^all 1 keys are there'

# ---- longer than versions are kept ----

${CC:-gcc} -shared -fPIC -D_GNU_SOURCE "$ROOT/tests/integration/stalled_disk.c" -ldl -o stalled_disk.so
touch stalled
ASAN_OPTIONS="verify_asan_link_order=0:${ASAN_OPTIONS-}" LD_PRELOAD=$WORK/stalled_disk.so STALLED=$WORK/stalled \
    "$ASSENT" backup slow >slow.out 2>&1 3>&- &
slow=$!
kept() { "$ASSENT" status | grep -q "^what was at 20.* is kept for client app, at 1 participant"; }
ok 'assent status says that a snapshot is kept' eventually kept
is 'and nothing of copies, as nobody copies' "$("$ASSENT" status | grep ' copies ')" ''
"$ASSENT" put row/00007 later >/dev/null
sleep 5 # more than twice as long as the retention time
rm stalled
wait $slow
is 'so a backup may take longer than versions are kept otherwise' "$? $(grep -c ' keys, ' slow.out)" '0 1'
"$ASSENT" restore slow --prefix row/00007 --as slow/ >/dev/null
is 'and has what was there when it began' "$("$ASSENT" get slow/)" 'value 7'
not_kept() { ! "$ASSENT" status | grep -q ' is kept for '; }
ok 'then it is not kept any more' eventually not_kept

# ---- what is wrong ----

backup=backups/$first
cp -r backups damaged
printf x | dd of="damaged/${backup#*/}/000001.zst" bs=1 seek=5000 conv=notrunc 2>/dev/null
fails 'a damaged file is found' 1 '000001.zst: it is' "$ASSENT" backup verify damaged
fails 'and with it what builds on it' 1 'one on which it builds is damaged' "$ASSENT" backup verify damaged
fails 'also if only that backup is named' 1 '000001.zst: it is' "$ASSENT" backup verify "damaged/$(ls damaged | tail -1)"
fails 'nothing of it is restored' 65 '000001.zst: it is.*nothing is changed' "$ASSENT" restore damaged --as damaged/
rm "damaged/${backup#*/}/000001.zst"
fails 'a missing file is seen at once' 1 '000001.zst: No such file' "$ASSENT" backup list damaged
fails 'nothing of these has come' 1 '^$' "$ASSENT" scan damaged/
newest=$(ls backups | tail -1)
cp -r backups lost && rm "lost/$newest/manifest.jsonl"
fails 'a lost manifest is named' 0 "^$newest .*manifest.jsonl is lost" "$ASSENT" backup list lost
fails 'and is not good' 1 'manifest.jsonl is lost' "$ASSENT" backup verify lost
fails 'an older backup is not restored in its place' 65 'manifest.jsonl is lost.*name the directory of another' \
    "$ASSENT" restore lost --as damaged/
rm -f "lost/$newest/"*.zst
fails 'that also holds for a backup without rows' 65 'manifest.jsonl is lost' "$ASSENT" restore lost --as damaged/
cp -r backups renamed && mv "renamed/$newest" renamed/20200101T000000.000Z
fails 'a name that is not the time is found' 1 "^20200101T000000.000Z .*rename it to $newest" "$ASSENT" backup verify renamed
mv renamed/20200101T000000.000Z renamed/monday
fails 'as is one that is no time' 1 '^monday .*rename it' "$ASSENT" backup verify renamed
fails 'which restoring does not pass over' 65 'renamed/monday: .*rename it' "$ASSENT" restore renamed --as damaged/
rm -r "lost/$first"
fails 'a missing backup that others need has a remedy' 1 "$first is not there.* needed by .*bring it back" \
    "$ASSENT" backup list lost
echo x >>"other/$(ls other)/manifest.jsonl"
fails 'a damaged one is not taken for none' 0 'nothing can build on .*manifest.jsonl' \
    env ASSENT_CLUSTER="$source" "$ASSENT" backup --since last --prefix row/ other
fails 'a directory without backups has none' 1 'there are no backups' "$ASSENT" backup list "$cluster"
fails 'nor can it be restored' 66 'no finished backup' "$ASSENT" restore "$cluster"
exec {held}<backups
flock -x $held
fails 'two do not write into one directory' 1 'another backup is being written there' "$ASSENT" backup backups
exec {held}<&-

# ---- what a release has stored ----

for archive in "$ROOT"/tests/integration/released/*-2.tar.xz; do
    mkdir released
    tar -C released -xJf "$archive"
    port=$(free_ports 6)
    for i in {0..5}; do sed -i "s/:710$i\"/:$((port + i))\"/" released/cluster.yaml; done
    ok "${archive##*/}: a cluster of it starts" run released
    ok 'it is backed up' env ASSENT_CLUSTER=released/cluster.yaml "$ASSENT" backup old
    ok 'and restored' "$ASSENT" restore old --as old/
    is 'with its values' "$("$ASSENT" get --raw old/bin | od -An -tx1 | tr -d ' \n') $("$ASSENT" get old/many)" \
        '00ff0a7c version 5'
    rm -r released old
done

# ---- changes that nobody remembers ----

# The list of written keys is stored with the first of them: a restart before that forgets it.
stop_all
cluster_make hamlet --datacenters 1
start_all && for key in same changed deleted; do "$ASSENT" put $key 1 >/dev/null; done
stop_all && start_all && "$ASSENT" backup compared >/dev/null && stop_all && start_all
"$ASSENT" txn put changed 2 , del deleted , put new 1 >/dev/null
like 'without the list all keys are compared' "$("$ASSENT" backup --since last compared)" ': 3 changed keys'
finish
