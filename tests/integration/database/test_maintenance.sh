#!/usr/bin/env bash
# Types docs/guides/database-maintenance.md under load: a subscription, a copy, a restore by time, an upgrade from
# PostgreSQL 15 to 18, and a move. test_restore_points.sh types the restore by position.
# shellcheck disable=SC1091,SC2016,SC2034,SC2119,SC2154,SC2317 # The sourced files share variables and call functions.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/../members.sh"
. "$(dirname "$0")/../owners.sh"
. "$(dirname "$0")/restore_guide.sh"
command -v micromamba >/dev/null || { skip 'all: PostgreSQL 18 comes from conda-forge, which needs micromamba' && finish; }
NEW_BIN=$(packaging/conda-server postgresql 18) || exit 1
export PYTHONPATH=$ROOT/clients/python

on() { "$PG_BIN/psql" -XqAt -v ON_ERROR_STOP=1 -h "$WORK/$1" -U root "${3:-bank}" <<<"$2"; }
ledger-copy_root() { on ledger-copy "$@"; }
ledger-new_root() { on ledger-new "$@"; }
own() { chown -R --reference="$WORK/ledger" "$WORK/$1"; }
# pg_upgrade needs the old server's choice of checksums, which are the default from PostgreSQL 18 on.
initialize() { # DIRECTORY
    local checksums=--data-checksums
    [ "$(ledger 'SHOW data_checksums')" = on ] || checksums=--no-data-checksums
    (cd / && "${as_server[@]}" "$NEW_BIN/initdb" -D "$WORK/$1" -U root -A trust -E UTF8 --locale=C --no-sync --wal-segsize=1 $checksums)
}
load_starts() { members_start statements && members_start blocks && members_commit statements blocks; }

servers_make
members_make
accounts_make
mkdir -p "$backup/wal" "$WORK"/ledger-{copy,new} && chmod 777 "$backup/wal" && own ledger-new
ledger_root 'ALTER SYSTEM SET wal_level = logical'
for name in postgresql mariadb; do systemctl stop $name && systemctl start $name; done
initialize ledger-new/data >/dev/null
PG_BIN=$NEW_BIN server_start ledger-new
ledger-new_root 'CREATE ROLE app LOGIN; CREATE DATABASE bank OWNER app; CREATE DATABASE reports' postgres

# ---- a publication that is older than the journal ----

ledger_root 'CREATE PUBLICATION everything FOR ALL TABLES'
ledger-new_root "$(pg_dump --schema-only --no-publications "$LEDGER")
    CREATE SUBSCRIPTION reports CONNECTION 'host=$WORK/ledger user=root dbname=bank' PUBLICATION everything" reports >/dev/null 2>&1
databases_cluster c --datacenters 1
ok 'the cluster starts' start_all || finish
ok 'the status reports the publication' eventually warns 'ledger: a publication'
branch_prepare 'UPDATE account SET balance = 0' ledger
gateway_start
like 'nothing commits without the journal' \
    "$(curl -s -X PUT "$gateway_url/v1/txn/early" --json "{\"ops\": [{\"op\": \"branch\", \"name\": \"$branch\"}]}")" 'aborted.*assent_journal'
create=$(assent status | sed -n 's/^WARNING: ledger: a publication.* here: //p')
like 'the status says how to get a journal' "$create" '^CREATE TABLE'
ledger-new_root "$create" reports && ledger_root "$create"
ok 'the load then runs' load_starts
subscriber_has() { [ "$(ledger-new_root 'SELECT count(*) FROM joined' reports)" -gt "$1" ]; }
subscriber_follows() { eventually subscriber_has "$(ledger 'SELECT count(*) FROM joined')"; }
has_journal() { [ "$(ledger 'SELECT count(*) FROM assent_journal')" -gt 5 ]; }
ok 'the participant uses the journal' eventually has_journal
ok 'the subscriber follows' subscriber_follows
ledger-new_root 'DROP SUBSCRIPTION reports' reports 2>/dev/null

# ---- a copy ----

branch_prepare 'UPDATE account SET balance = 0' ledger --within 10m
ok 'the base backups are taken' typed 'Take base backups'
cp -a "$backup/ledger" "$WORK/ledger-copy/data" && own ledger-copy
server_start ledger-copy
like 'a copy inherits a prepared transaction' "$(ledger-copy_root 'SELECT gid FROM pg_prepared_xacts')" "$branch"
adapt='s|--host copy|--host $WORK/ledger-copy|g' ok 'the command for copies runs' typed 'Copy a database'
is 'it ends them all' "$(ledger-copy_root 'SELECT count(*) FROM pg_prepared_xacts')" 0
server_kill ledger-copy

# ---- a restore by time ----

fails 'a second does not fit every limit' 64 'at least 3s' assent point create x "$backup/assent" --by-time --limit 1s
ok 'a point with a second is created' eventually typed 'Restore by time'
ok 'the load continues' members_commit statements blocks
members_stop
segment=$(ledger_root 'SELECT pg_walfile_name(pg_switch_wal())')
eventually test -f "$backup/wal/$segment"
second_of() { jq -r ".databases.$1.position.time" "$backup/assent/noon.point"; }
restore_at() { # TIME
    rm -rf "$WORK/ledger/data.old"
    adapt="s/monday/noon/; s/^recovery_target_lsn.*/recovery_target_time = '$1'/" typed 'Restore to a point' 1
}
at_point() { said=$(assent point restore noon "$backup/assent" 2>&1); [[ $said = *shop:* && $said != *ledger:* ]]; }
for fraction in .999999 ''; do
    ok "PostgreSQL is restored to second$fraction" restore_at "$(second_of ledger | sed "s/+/$fraction+/")"
    ok '... which is at the point' eventually at_point
done
TZ=UTC adapt="s/--stop-position=.*\"/--stop-datetime='$(second_of shop | cut -d + -f 1)'/" ok 'so is MariaDB' typed 'Restore to a point' 2
adapt=s/monday/noon/ ok 'the restore is finished' eventually typed 'Restore to a point' 3
is 'the total is exact' "$(accounts_total) $(prepared)" "$((100 * ACCOUNTS)) "
is 'both databases have the same transactions' "$(ledger 'SELECT id FROM joined' | sort)" "$(shop 'SELECT id FROM joined' | sort)"
ledger 'DELETE FROM joined' && shop 'DELETE FROM joined' && : >"$WORK/members"

# ---- an upgrade ----

upgrade() { (cd "$WORK/ledger" && "${as_server[@]}" "$NEW_BIN/pg_upgrade" -U root --no-sync "$@"); }
start_upgraded() {
    mv "$WORK"/ledger/{data,15} && mv "$WORK"/ledger/{18,data}
    PG_BIN=$NEW_BIN PATH=$NEW_BIN:$PATH
    server_start ledger
}
initialize ledger/18 >/dev/null
ok 'the load runs again' load_starts
branch_prepare 'UPDATE account SET balance = 0' ledger --within 10m
adapt='s|.*/pg_upgrade|upgrade|; s|/usr/lib/postgresql/15/bin|$PG_BIN|; s|/etc/postgresql/15/main|data|; s|/etc/postgresql/18/main|18|
    s/@15-main//; s/.*@18-main/start_upgraded/; s/$/ || return/' ok 'PostgreSQL is upgraded' typed 'Upgrade a server' || finish
like '... to version 18' "$(ledger 'SHOW server_version')" '^18'
ok 'the load continues there' members_commit statements blocks
members_stop

# ---- a move ----

members_start statements
LEDGER="postgresql://app@/bank?host=$WORK/ledger-new"
adapt='s|--host new-server|--host $WORK/ledger-new|; s|--url .*|--url "$LEDGER"|; s/$/ || return/' ok 'the database moves' typed 'Move to another server'
server_kill ledger
export LEDGER_HOSTS=$WORK/ledger-new
ok 'the load continues without the old server' members_commit statements
check_transfers

ok 'MariaDB is drained' assent database drain shop --yes
destroy shop
fails 'without its participant, a drain is not complete' 1 'does not answer' assent database drain shop --yes --timeout 5s
ok 'that does not delay another drain' assent database drain ledger --yes --timeout "${DEADLINE}s"
ok 'the participant is replaced' replace shop
ok 'the database is still drained' eventually warns 'shop: the database is drained,'
gateway_stop
ok 'all stop cleanly' stop_all
finish
