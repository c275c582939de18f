#!/usr/bin/env bash
# The advice for the caller's own faults, for outdated cluster files and for lost coordinators leads to a fix.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/advice.sh"

cluster_make local
receipts_unplace # Its conversion would replace the first map, for which some of this advice is meant.
cd "$WORK" || exit 1
ok 'a cluster starts' start_all || finish
cp local/cluster.yaml local/first.yaml

key_of() { sed -n "/name: \"$1\"/,/^  - id:\\|^clients:/p" "$2" | grep -oE '[0-9a-f]{64}' | tail -n 1; }
# with_keys NODE KEYS: the active file, with these keys for the node, as local/next.yaml.
with_keys() {
    assent map --save - | awk -v name="\"$1\"" -v keys="$2" '/^  - |^[a-z]/ { mine = 0 } $1 == "name:" && $2 == name { mine = 1 }
        mine && $1 == "keys:" { print "    keys: " keys; next } mine && /^      - / { next } { print }' >local/next.yaml
}

# ---- the caller's own faults: no command blames the nodes, and the active file fixes it ----

another_cluster() { assent init other --base-port "$base_port" && cp other/cluster.yaml other/app.key mine/; }
another_key() {
    sed -i -E '/^clients:/,/^placement:/s/- "[0-9a-f]{64}"/- new/' mine/cluster.yaml
    rm mine/app.key
    assent client init --cluster mine/cluster.yaml app
}
another_client() { sed -i 's/name: "app"/name: "eve"/' mine/cluster.yaml && mv mine/app.key mine/eve.key; }
another_epoch() { sed -i 's/epoch: 1/epoch: 2/' mine/cluster.yaml; }
another_prefix() { echo '  - {prefix: "mine/", participants: [dc1-p]}' >>mine/cluster.yaml; }
other_addresses() { # Each node has the address of the next one.
    awk -v base="$base_port" '$1 == "address:" { sub(/:[0-9]+"/, ":" base + ++n % 6 "\"") } 1' local/cluster.yaml >mine/cluster.yaml
}

while IFS='|' read -r fault commands reason; do
    rm -rf mine
    mkdir mine
    cp local/cluster.yaml local/app.key mine/
    "$fault" >/dev/null
    for command in $commands doctor; do
        [ "$command" != put ] || command='put a b --timeout 1500ms'
        told "$fault: $command names the cause" "$reason" "assent $command --cluster mine/cluster.yaml"
        is '  and does not blame the nodes' "$(grep -ciE "start (it|the)|replace it|'assent up'" advice.out)" 0
    done
    follow 'assent map --save' 's|FILE|mine/cluster.yaml|; s|DIR|local/dc2-p|'
    cp local/app.key mine/
    ok '  the cluster answers' eventually assent put a b --cluster mine/cluster.yaml
done <<'END'
another_cluster|status map put|belong to another cluster than the node
another_key|status map put|gives to client 'app'; use its current key.*'assent help client recover'
another_client|status map|client 'eve' is not in .*an admin can add it
another_epoch|status map|epoch differs.*give the client the cluster file that the nodes use
another_prefix|status map|the placement in mine/cluster.yaml is not the one that .* was started with
other_addresses|status map|Another node or program has that address
END

# ---- a node at an address that only this file has wrong ----

sed "s/:$((base_port + 5))\"/:$((base_port + 31))\"/" local/first.yaml >local/astray.yaml
told 'doctor does not take it for lost' 'dc3-p does not answer.*is connected to it: do not replace it' \
    'assent doctor --cluster local/astray.yaml'

# ---- files next to the command: the advice of doctor, with the command that it names ----

while IFS='|' read -r problem finding command; do
    bash -c "$problem" >/dev/null
    told "doctor finds: $finding" "$finding" 'assent doctor'
    follow "$command" 's|FILE|local/cluster.yaml|'
    gone '  the finding is gone' "$finding" 'assent doctor'
done <<'END'
chmod o+w local/cluster.yaml|anybody can write .*cluster.yaml|chmod
sed 's/retention: .*/retention: 2h/' local/cluster.yaml >local/next.yaml; assent apply --yes local/next.yaml|cluster.yaml differs from the active.*retention|assent map --save
END

# ---- a node's surroundings: doctor says what to do on its machine ----

restart() { stop dc2-p && start dc2-p "$@"; }
loose_key() { chmod 644 local/dc2-p/node.key; }
tight_key() { chmod 600 local/dc2-p/node.key; }
move_key() { mv local/dc2-p/node.key .; }
return_key() { mv node.key local/dc2-p/; }
wrong_clock() {
    python3 -c 'import struct, sys; sys.stdout.buffer.write(struct.pack("q", -20_000_000))' >clock
    restart ASSENT_TEST_CLOCK="$WORK/clock"
}
right_clock() { dd if=/dev/zero of=clock bs=8 count=1 conv=notrunc status=none; }
pause() { kill -STOP "${pid[dc2-p]}"; }
resume() { kill -CONT "${pid[dc2-p]}"; }
halt() { stop dc2-p; }
begin() { start dc2-p; }

while IFS='|' read -r problem fix finding; do
    "$problem"
    told "doctor finds: $finding" "^PROBLEM.*$finding" 'assent doctor --timeout 1s'
    "$fix"
    gone '  the finding is gone' "^PROBLEM.*$finding" 'assent doctor'
done <<'END'
loose_key|tight_key|node.key of dc2-p has mode 0644.*chmod 600
move_key|return_key|dc2-p cannot read its node.key.*put it back
wrong_clock|right_clock|the clock of dc2-p is .* behind.*synchronize it
pause|resume|dc2-p does not answer
halt|begin|dc2-p does not answer.*start it
END

# ---- a coordinator is lost again and again, and its entry is edited as the manual's short rule says ----

first=$(key_of dc3-c local/cluster.yaml)
lose() {
    kill9 "$1"
    rm -r "local/$1"
    key=$(key_of "$1" local/cluster.yaml)
}
reaches() { assent status | grep -qE "^$1 .*coordinator +[0-9]"; }
put_into_service() {
    ok '  the file is applied' eventually assent apply --yes local/next.yaml
    mv local/next.yaml local/cluster.yaml
    start "$1"
    ok '  the new coordinator answers' eventually reaches "$1"
}

while read -r keys; do
    lose dc3-c
    with_keys dc3-c "$(sed "s/FIRST/$first/; s/KEY/$key/" <<<"$keys")"
    ok "a coordinator is replaced with $keys" assent node init --cluster local/next.yaml dc3-c
    put_into_service dc3-c
done <<'END'
["lost:KEY", new]
["lost:KEY", new]
["lost:FIRST", "lost:KEY", new]
END

cp local/cluster.yaml local/between.yaml
lose dc3-c
with_keys dc3-c "[\"lost:$key\", new]"
mkdir far
mv local/next.yaml far/
ok 'on a machine without another file, the entry stays as it is' env -u ASSENT_CLUSTER assent node init --cluster far/next.yaml dc3-c local
told 'apply then names the keys to write' "write keys: \\[\"lost:$first\", \"[0-9a-f]{64}\"\\]" 'assent apply --yes far/next.yaml'
with_keys dc3-c "${advice##*write keys: }"
put_into_service dc3-c

fails 'a file from before the replacements does not bring the first coordinator back' 64 'out of date.*assent map --save' \
    assent apply --yes local/first.yaml
fails 'nor does a file from between them bring a later one back' 64 'out of date.*former key of coordinator dc3-c.*assent map --save' \
    assent apply --yes local/between.yaml

# ---- an empty database never gets the identity of a node ----

kill9 dc3-p
mv local/dc3-p kept
with_keys dc3-p "[\"$(key_of dc3-p local/cluster.yaml)\", new]"
fails 'a second key is refused for a participant without data' 64 "empty database.*'assent node replace dc3-p'" \
    assent node init --cluster local/next.yaml dc3-p
mkdir local/dc3-p
cp kept/node.key local/dc3-p/
with_keys dc3-p '[new]'
fails 'so is its own key without its database' 78 "no node.db.*'assent node replace dc3-p'" \
    assent node init --cluster local/next.yaml dc3-p
rm -r local/dc3-p
mv kept local/dc3-p
start dc3-p

# ---- coordinators that were added ----

assent map --save local/next.yaml
for id in 7 8; do
    sed -i "/^nodes:/a\\
  - id: $id\\
    name: \"more$id-c\"\\
    role: coordinator\\
    datacenter: dc$((id - 6))\\
    address: \"127.0.0.1:$((base_port + id))\"\\
    keys: [added, new]" local/next.yaml
    role[more$id-c]=coordinator
done
for node in more7-c more8-c; do assent node init --cluster local/next.yaml $node >/dev/null; done
for node in more7-c more8-c; do daemon_file=local/next.yaml start $node; done
ok 'two coordinators are added' eventually assent apply --yes local/next.yaml
mv local/next.yaml local/cluster.yaml
lose more7-c
with_keys more7-c '[added, new]'
told 'node init names the key of an added coordinator' "write keys: \\[\"lost:$key\", new\\]" \
    'assent node init --cluster local/next.yaml more7-c'
with_keys more7-c "[added, \"lost:$key\", new]"
ok 'it accepts the lost key behind the marker' assent node init --cluster local/next.yaml more7-c
put_into_service more7-c

# ---- the active file comes from any node, or from any data directory ----

# The first file names none of the coordinators that remain.
assent map --save local/next.yaml
for id in 1 2; do
    sed -i "/^  - id: $id\$/,/^  - id: $((id + 1))\$/{/id: $((id + 1))\$/!d}" local/next.yaml
done
echo '  - {prefix: "dc1/orders/", participants: [dc1-p]}' >>local/next.yaml
ok 'the first coordinators are removed, and a prefix is added' eventually assent apply --yes local/next.yaml
kill9 dc1-c
kill9 dc2-c
cp local/next.yaml active.yaml
told 'doctor does not take an outdated file for a lost quorum' 'out of date: none of its coordinators answers' \
    'assent doctor --cluster local/first.yaml'
follow 'assent map --save' 's|FILE|saved.yaml --cluster local/first.yaml|'
ok '  the participants give the active file' cmp saved.yaml active.yaml
gone '  nobody is advised to recover the cluster' 'cluster recover|rescue' 'assent doctor --cluster local/first.yaml'

gives() { assent map --save - --data "local/$1" 2>/dev/null | cmp - active.yaml; }
ok 'a running participant has it in its data directory' eventually gives dc1-p
ok 'so has a running coordinator' eventually gives more8-c
stop dc1-p
before=$(cd local/dc1-p && cksum ./*)
ok 'and a stopped node' gives dc1-p
is '  whose directory stays as it is' "$(cd local/dc1-p && cksum ./*)" "$before"
for node in dc3-c more7-c more8-c; do kill9 $node; done
ok 'and a node that crashed' gives more8-c
fails 'another directory is refused' 66 'give the data directory of a node' assent map --save - --data local

# ---- rescue with an outdated file ----

grep -v dc1/orders/ active.yaml >local/stale.yaml
told 'rescue says what differs, and how to get the active file' "differs in this: .*'dc1/orders/'.*'assent map --save FILE'" \
    'assent rescue local/stale.yaml --cluster local/stale.yaml --confirm local --timeout 1s'
follow 'assent map --save' 's|FILE|local/stale.yaml --cluster local/stale.yaml|'
ok '  that is the active file' cmp local/stale.yaml active.yaml

stop_all
told 'without any node, map --save refers to the data directories' '--data DIR' 'assent map --save saved.yaml'
follow 'assent map --save' 's|FILE|last.yaml|; s|DIR|local/dc2-p|'
ok '  that is the active file' cmp last.yaml active.yaml

finish
