#!/usr/bin/env bash
# Data that released versions have stored opens, whole, and goes on. tests/integration/released/store has
# written it, and says in which state it was left.
. "$(dirname "$0")/../lib.sh"

without_comments() { grep -v '^ *#'; }
json() { "$ASSENT" "$@" -o json 2>&1; }
values() { json scan "$1" | jq -c '[.entries[].value | tonumber] | [length, add]'; }

# What store wrote, by now with so much more moved from alice to bob: holds WHEN MOVED
holds() {
    local key
    for key in 'hello world' 'many version 5' 'Ünï/ключ значение ✓' "dc1/alice $((70 - $2))" "dc2/bob $((80 + $2))" 'gone -'; do
        is "$1 ${key%% *} has its value" "$(value_of "${key%% *}")" "${key#* }"
    done
    is "$1 so has a value that is no text" "$("$ASSENT" get --raw bin | od -An -tx1 | tr -d " \n")" 00ff0a7c
    for key in dc1 dc2 dc3; do
        is "$1 the replica in $key has its copy" "$("$ASSENT" get many --at $key 2>&1)" 'version 5'
    done
    # 20 transactions added 1 in both datacenters, to 15 keys in all; so did the one in doubt, or nothing in either.
    like "$1 the transaction in doubt has one outcome" "$(values dc1/n/) $(values dc2/n/)" \
        '^\[15,20\] \[15,20\]$|^\[15,21\] \[15,21\]$'
}

for archive in tests/integration/released/format-*.tar.xz; do
    release=$(basename "$archive" .tar.xz)
    cluster=$WORK/$release
    mkdir "$cluster"
    ok "$release: unpacked" tar -C "$cluster" -xJf "$archive"
    ok "$release: the active file is found through a data directory" \
        cmp <("$ASSENT" map --save - --data "$cluster/dc1-p" 2>/dev/null | without_comments) <(without_comments <"$cluster/cluster.yaml")
    base_port=$(free_ports 6)
    for i in {0..5}; do sed -i "s/:710$i\"/:$((base_port + i))\"/" "$cluster/cluster.yaml"; done
    cluster_nodes

    ok "$release: every node starts" start_all || finish
    is "$release: a transaction was in doubt at both participants" \
        "$(for node in dc1-p dc2-p; do log_of $node; done | grep -c '"daemon.recovered".*"in_doubt":1[,}]')" 2
    ok "$release: it is decided" settled
    holds "$release:" 0
    txn add dc1/alice -5 min=0 , add dc2/bob 5
    is "$release: a transaction commits" "$answer" committed
    [ "$release" = format-2 ] || is "$release: a long value is read where it is" "$(value_of long)" "$(seq -s, 1000)"
    ok "$release: a long value is written" "$ASSENT" put long "$(seq -s, 2000)"
    ok "$release: it settles" settled
    ok "$release: every node stops" stop_all
    ok "$release: every node has the same outcomes" atomic
    [ "$release" != format-6 ] ||
        is "$release: the restored participant keeps its format" "$(sqlite3 -readonly "$cluster/dc3-p/node.db" 'PRAGMA user_version')" 6
    like "$release: formats 2 and 3 become 4, and later ones stay" \
        "$release $(sqlite3 -readonly "$cluster/dc1-p/node.db" 'PRAGMA user_version')" '^format-([234] 4|[56] 5)$'
    ok "$release: every node starts again" start_all
    is "$release: the long value is there" "$(value_of long)" "$(seq -s, 2000)"
    holds "$release, started again:" 5
    ok "$release: every node stops again" stop_all
done
finish
