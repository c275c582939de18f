#!/usr/bin/env bash
# A prefix with several masters against real daemons: each datacenter writes by itself, also while the others are
# gone, and all come to the same: the later write of a key, and the sum of what was added to it. What needs all
# masters at once is refused with what to do instead. Masters are added, and a lost one is replaced, while the others write.
#
#     tests/integration/cluster/test_merge.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"

cluster_make merge
receipts_unplace # A node later acts as one from before majority prefixes.
cat >>"$cluster/cluster.yaml" <<'YAML'
  - prefix: 'views/'
    participants: [dc1-p, dc2-p, dc3-p]
    merge: last-write
YAML
start_all
report $? 'a cluster of six nodes connects'

# at DATACENTER COMMAND...
at() {
    local dc=$1
    shift
    "$ASSENT" "$@" --client app --dc "$dc"
}

# What a datacenter has under the prefix, in one line.
seen() {
    "$ASSENT" scan views/ --client app --level eventual --at "$1-p" 2>/dev/null | paste -sd' '
}

all_see() {
    local dc
    for dc in dc1 dc2 dc3; do [ "$(seen $dc)" = "$1" ] || return 1; done
}

# converges SENTENCE WANTED
converges() {
    eventually all_see "$2"
    report $? "$1" "dc1: $(seen dc1)"$'\n'"dc2: $(seen dc2)"$'\n'"dc3: $(seen dc3)"$'\n'"wanted: $2"
}

# ---- one after the other ----

at dc1 put views/home one >/dev/null
is 'a write is at its master at once' "$(seen dc1)" $'views/home\tone'
converges 'and comes to the others' $'views/home\tone'
at dc2 put views/home two >/dev/null
at dc3 put views/gone x >/dev/null
converges 'another master writes over it' $'views/gone\tx views/home\ttwo'
at dc1 del views/gone >/dev/null
converges 'and deletes what a third has written' $'views/home\ttwo'
at dc1 add views/n 3 >/dev/null
at dc2 add views/n 4 >/dev/null
at dc3 add views/n -1 >/dev/null
converges 'adds are summed' $'views/home\ttwo views/n\t6'

# ---- side by side ----

writes() {
    local i
    for i in $(seq 20); do
        at "$1" put views/home "$1-$i"
        at "$1" add views/n 1
    done
}
writes dc1 >"$WORK/dc1.out" &
one=$!
writes dc2 >"$WORK/dc2.out"
ok 'two masters write the same keys' wait $one
is 'and none is refused' "$(cat "$WORK/dc1.out" "$WORK/dc2.out" | grep -c '^committed')" 80
last=$(sed -n 's/^committed [^ ]* at \(.*\)/\1 dc1-20/p' "$WORK/dc1.out" | tail -2 | head -1)
other=$(sed -n 's/^committed [^ ]* at \(.*\)/\1 dc2-20/p' "$WORK/dc2.out" | tail -2 | head -1)
wins=$(printf '%s\n%s\n' "$last" "$other" | sort | tail -1)
if [ "${last% *}" = "${other% *}" ]; then # which of two in one millisecond is later is not printed
    has_all() { [[ $(seen dc3) = *$'views/n\t46' ]]; }
    eventually has_all && [[ $(seen dc3) = *dc1-20* ]] && wins=$last
fi
converges 'the later write wins everywhere, and no add is lost' $'views/home\t'"${wins#* }"$' views/n\t46'

# ---- a datacenter alone ----

for node in dc2-c dc2-p dc3-c dc3-p; do kill9 $node; done
ok 'a datacenter that is alone commits' at dc1 put views/home alone --timeout 5s
like 'of conflicts it says whom it could not ask' "$(at dc1 conflicts views/quiet 2>&1)" \
    '^no conflicts so far$' 'dc2-p, dc3-p could not be asked'
at dc1 add views/n 4 >/dev/null
kill9 dc1-p
for node in dc1-p dc2-c dc2-p dc3-c dc3-p; do start $node; done
connected
converges 'what it wrote comes to the others when they are back' $'views/home\talone views/n\t50'
kill9 dc2-p
ok 'a client whose master is gone writes at another one' at dc2 add views/n 5
start dc2-p
converges 'which tells the one that was gone' $'views/home\talone views/n\t55'

# ---- conflicts ----

is 'without any there is none to list' "$(at dc1 conflicts views/quiet)" 'no conflicts'
conflict() {
    # Neither hears of the other: only the coordinators and clients go on.
    at dc1 put views/x "near${1-}" >/dev/null &
    at dc2 put views/x "far${1-}" >/dev/null
    wait $!
    [ "$(at dc3 conflicts views/x -o json | jq "[.conflicts[] | select(${2-true})] | length")" -gt 0 ]
}
ok 'two who write at once are a conflict' eventually conflict
like 'what was lost is listed with what has replaced it' "$(at dc3 conflicts)" \
    "^views/x: '(near|far)' of dc[12]-p at .* was replaced by '(near|far)' of dc[12]-p at "
is 'in JSON with both values' "$(at dc3 conflicts views/x -o json |
    jq -c '.conflicts[0] | [.key, ([.lost.value, .kept.value] | sort)]')" '["views/x",["far","near"]]'
same_conflicts() { [ "$(for dc in dc1 dc2 dc3; do at $dc conflicts views/x | cksum; done | sort -u | wc -l)" = 1 ]; }
ok 'it is the same at every master' eventually same_conflicts
ok 'a value that is too long to show is marked' eventually conflict "$(printf %5000s)" \
    '.lost.cut and (.lost.value | length) == 4096'
at dc1 del views/x >/dev/null

# ---- with other prefixes, and what cannot be ----

ok 'a transaction writes at a master and at all replicas of another prefix' \
    at dc3 txn put views/home with , put all/x y
converges 'its part comes to the other masters' $'views/home\twith views/n\t55'
fails 'a strong read is refused' 64 'several masters.*level eventual' at dc1 get views/home --level strong
fails 'and so is a strong scan' 64 'several masters.*level eventual' at dc1 scan --level strong
fails 'a plain get reads at a weaker level and says so' 0 'several masters.*read at level eventual' at dc1 get views/home
is 'the notice is not part of the value' "$("$ASSENT" get --client app --dc dc1 views/home 2>/dev/null)" \
    "$("$ASSENT" get --client app --dc dc1 views/home --level eventual 2>/dev/null)"
like 'a plain scan of all keys includes the prefix' "$("$ASSENT" scan --client app --dc dc1 2>&1)" '^views/home' 'read at level eventual'
fails 'a check is refused' 64 'several masters.*without merge' at dc1 txn exists views/home , put all/x y
fails 'a bound is refused' 64 'several masters.*without merge' at dc1 add views/n 1 --min 0
fails 'an event is refused, which no feed could publish' 64 'several masters.*topic.*without merge' \
    at dc1 txn event views/news 1 created x , put all/x y
fails 'a transaction that reads it is refused' 64 'several masters' \
    sh -c "echo 'begin; get views/home' | '$ASSENT' shell --client app"
fails 'so are feeds' 64 'name other prefixes' at dc1 feed --count 1

# ---- backups ----

ok 'a backup has it, too' at dc1 backup "$WORK/backups"
at dc2 add views/n 1 >/dev/null
eventually all_see $'views/home\twith views/n\t56'
ok 'and one of what has changed' at dc1 backup --since last "$WORK/backups"
at dc3 put views/n 0 >/dev/null
ok 'which is restored' at dc1 restore --replace "$WORK/backups"
converges 'everywhere' $'views/home\twith views/n\t56'

# ---- other masters ----

sed 's/^    merge: .*//' "$cluster/cluster.yaml" >"$WORK/without.yaml"
fails 'merge cannot be taken out while the cluster works' 64 'merge cannot be taken out' \
    "$ASSENT" apply "$WORK/without.yaml" --client app --yes
# The last writes of dc3-p get to dc1-p only.
sees() { [ "$(seen "$1")" = "$2" ]; }
kill9 dc2-p
for n in 1 2 3; do at dc3 add views/n $n >/dev/null; done
ok 'a master tells one of the others' eventually sees dc1 $'views/home\twith views/n\t62'
kill9 dc3-p
start dc2-p
ok 'and is lost: that one tells the third' eventually sees dc2 $'views/home\twith views/n\t62'
warned() {
    at dc1 status | grep -q 'dc1-p has not heard what dc3-p has committed since'
}
ok 'the status says who lacks what a master has committed' eventually warned
like 'so does the list of conflicts' "$(at dc1 conflicts views/quiet 2>&1)" 'dc1-p.* may lack what another master has committed'
idle_ones_are_fine() { ! at dc1 status | grep -q 'has not heard what dc[12]-p'; }
ok 'but nothing of those who only have not written' eventually idle_ones_are_fine
sed 's/\[dc1-p, dc2-p, dc3-p\]/[dc1-p, dc2-p]/' "$cluster/cluster.yaml" >"$WORK/two.yaml"
ok 'a master that is lost is taken out' "$ASSENT" apply "$WORK/two.yaml" --client app --yes
ok 'its clients write at the others' at dc3 add views/n 4
fewer_see() {
    [ "$(seen dc1)" = $'views/home\twith views/n\t66' ] && [ "$(seen dc2)" = "$(seen dc1)" ]
}
ok 'which go on' eventually fewer_see

# ---- new masters ----

# in_file NAME SED-SCRIPT: the file in force, changed, as $cluster/NAME.yaml
in_file() {
    "$ASSENT" map --client app --save "$cluster/$1.yaml" && sed -i "$2" "$cluster/$1.yaml"
}
# new_node ID NAME DATACENTER: a line of sed that names it
new_node() {
    echo "/^nodes:/a\\  - {id: $1, name: $2, role: participant, datacenter: $3, address: \"127.0.0.1:$((base_port + $1))\", keys: [new]}"
}
# begin_node NAME FILE
begin_node() {
    role[$1]=participant
    "$ASSENT" node init --cluster "$cluster/$2.yaml" "$1" >/dev/null && daemon_file=$cluster/$2.yaml start "$1"
}
applies() { timeout "$DEADLINE" "$ASSENT" apply "$cluster/$1.yaml" --client app --yes; }
# adds DATACENTER: until there is a file "enough"; a line for each that has committed
adds() {
    while [ ! -e "$WORK/enough" ]; do at "$1" add views/n 1; done | grep '^committed' >"$WORK/$1.adds"
}
# A digest of all keys, and the sum.
holds() {
    local all
    all=$("$ASSENT" scan views/ --client app --level eventual --at "$1" 2>/dev/null)
    echo "$(wc -l <<<"$all") $(cksum <<<"$all") $(grep '^views/n' <<<"$all")"
}
# all_hold SUM MASTER...
all_hold() {
    local sum=$1 first master
    shift
    first=$(holds "$1")
    [[ $first = "5002 "*$'\t'$sum ]] || return 1
    for master; do [ "$(holds "$master")" = "$first" ] || return 1; done
}

in_file back 's/\[dc1-p, dc2-p\]/[dc1-p, dc2-p, dc3-p]/'
fails 'who has been a master is not added again' 64 'dc3-p cannot become a master .* add a new node' applies back
seq 5000 | awk '{ printf "{\"key\": \"views/k%d\", \"value\": \"%d\"}\n", $1, $1 }' >"$WORK/rows.jsonl"
ok 'the prefix gets many keys' at dc1 load "$WORK/rows.jsonl"

in_file short 's/retention: .*/retention: 8s/; s/txid-skew: .*/txid-skew: 2s/'
ok 'and less is kept' applies short
forgotten() { [ "$(at dc1 conflicts views/x)$(at dc2 conflicts views/x)" = 'no conflictsno conflicts' ]; }
ok 'so that the first writes are forgotten' eventually forgotten

in_file more "s/\[dc1-p, dc2-p\]/[dc1-p, dc2-p, dc4-p]/; s/^datacenters:/&\n  - \"dc4\"/; $(new_node 7 dc4-p dc4)"
begin_node dc4-p more
# again [VARIABLE=VALUE]: dc2-p is started anew, and every coordinator has its hello
adds dc2 &
adding=$!
children+=($adding)
kill9 dc1-p
applies more >"$WORK/more.out" 2>&1 &
applying=$!
children+=($applying)
copies() { "$ASSENT" map --client app 2>/dev/null | grep -q 'dc4-p.*copying'; }
ok 'a new master waits for one that is away' eventually copies
start dc1-p
kill9 dc4-p
daemon_file=$cluster/more.yaml start dc4-p
wait $applying
report $? 'a datacenter gets a master, though it and another one are killed' "$(cat "$WORK/more.out")"
cp "$cluster/more.yaml" "$cluster/cluster.yaml"
ok 'at which its clients write' at dc4 add views/n 1000
touch "$WORK/enough"
wait $adding
sum=$((1066 + $(wc -l <"$WORK/dc2.adds")))
eventually all_hold $sum dc1-p dc2-p dc4-p
report $? 'it has what the others have, and every add counts once' "$sum: $(holds dc1-p), $(holds dc2-p), $(holds dc4-p)"

# The last add of dc4-p gets to dc2-p only.
kill9 dc1-p
at dc4 add views/n 1000 >/dev/null
eventually all_hold $((sum + 1000)) dc2-p dc4-p
kill9 dc4-p
start dc1-p
in_file other "/name: dc4-p,/d; s/dc4-p\]/dc4-p2]/; $(new_node 8 dc4-p2 dc4)"
begin_node dc4-p2 other
rm "$WORK/enough"
adds dc2 &
adding=$!
children+=($adding)
ok 'a master that is lost is replaced, in one file' applies other
cp "$cluster/other.yaml" "$cluster/cluster.yaml"
ok 'and its clients write at the new one' at dc4 add views/n 1000
touch "$WORK/enough"
wait $adding
sum=$((sum + 2000 + $(wc -l <"$WORK/dc2.adds")))
eventually all_hold $sum dc1-p dc2-p dc4-p2
report $? 'all have what the lost one had told anybody' "$sum: $(holds dc1-p), $(holds dc2-p), $(holds dc4-p2)"
finish
