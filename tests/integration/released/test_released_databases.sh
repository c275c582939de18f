#!/usr/bin/env bash
# Clusters with databases, as released versions have stored them, finish their prepared branches and remember their ids.
# store-databases has written the archives, and says in which state it left them.
# shellcheck disable=SC1091,SC2119,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/payments.sh"

# Ids expire, so Assent's programs get a clock that continues two minutes after the nodes were killed.
programs=$BUILD BUILD=$WORK/past ASSENT=$WORK/past/assent STATUS_PROGRAM=$WORK/past/assent
faketime=$(faketime -m -f +0 printenv LD_PRELOAD) && mkdir "$BUILD" || exit 1
for program in "$programs"/assent{,-coordinator,-participant,-gateway,-postgresql,-mariadb}; do
    # shellcheck disable=SC2016 # The new script expands its arguments.
    printf '#!/bin/sh\nLD_PRELOAD=%q DONT_FAKE_MONOTONIC=1 ASAN_OPTIONS=${ASAN_OPTIONS-}:verify_asan_link_order=0 exec %q "$@"\n' \
        "$faketime" "$program" | install /dev/stdin "$BUILD/${program##*/}"
done

payments() { "$1" 'SELECT id FROM payment ORDER BY id' | xargs; }
format_of() { sqlite3 -readonly "$cluster/$1/node.db" 'PRAGMA user_version'; }

servers_make
for stored in 0.4.0=7 0.5.0=8 0.6.0=8; do
    release=${stored%=*} cluster=$WORK/$release
    mkdir "$cluster" && tar -C "$cluster" -xJf "tests/integration/released/databases-$release.tar.xz" || exit 1
    printf -v FAKETIME %+d $(($(<"$cluster/killed-at") + 120 - $(date +%s)))
    export FAKETIME
    sed -i "s|/WORK|$WORK|g" "$cluster/cluster.yaml"
    old_port=$(<"$cluster/base-port") base_port=$(free_ports 16)
    for i in {0..15}; do sed -i "s/:$((old_port + i))\"/:@$((base_port + i))\"/" "$cluster/cluster.yaml"; done
    sed -i 's/:@\([0-9]*"\)/:\1/' "$cluster/cluster.yaml"
    cluster_nodes
    for db in "${databases[@]}"; do
        $db 'DROP TABLE IF EXISTS account, payment, assent_journal'
        for file in "$cluster/$db"{,.decided,.abandoned}.sql; do ok "$release: ${file##*/} is loaded" "$db" "$(<"$file")" || finish; done
    done
    is "$release: four branches are prepared" "$(prepared | wc -l)" 4

    ok "$release: every node starts" start_all || finish
    ok "$release: the branches are finished" eventually nothing_prepared || finish
    gateway_start --timeout "${DEADLINE}s"
    is "$release: the ids have their outcomes" "$(for id in statements branches decided cancelled; do request GET $id; done | xargs)" \
        'committed committed committed aborted'
    is "$release: a repeated request has its first outcome" "$(request PUT statements "$(inserts statements)")" committed
    is "$release: a cancelled id stays cancelled" "$(request PUT cancelled "$(inserts cancelled)")" aborted
    ok "$release: a receipt is deleted" "$ASSENT" del --timeout "${DEADLINE}s" _txn/statements
    is "$release: the journal still knows its id" "$(request PUT statements "$(inserts statements)")" committed
    is "$release: a new id commits" "$(request PUT new "$(inserts new)")" committed
    ok "$release: the cluster settles" settled
    for db in "${databases[@]}"; do
        is "$release: $db has each committed payment once" "$(payments "$db")" 'branches decided new statements'
    done
    gateway_stop
    ok "$release: every node stops" stop_all
    is "$release: the coordinators have format ${stored#*=}" "$(format_of dc1-c)" "${stored#*=}"
done
finish
