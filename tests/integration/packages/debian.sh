#!/usr/bin/env bash
# The packages on a fresh Debian 13, booted in a container without a network, with the commands of
# docs/guides/install.md. As root. The base system is kept beside DIR; MIRROR says where debootstrap takes it from.
#
#     tests/integration/packages/debian.sh DIR_WITH_PACKAGES
[ "$(id -u)" = 0 ] || { echo "$0: a container needs root" >&2 && exit 1; }
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/applications.sh"
. "$(dirname "$0")/links.sh"

base=$BUILD/../trixie
nspawn=(systemd-nspawn --quiet --register=no --keep-unit --link-journal=no --directory="$WORK/root"
    --machine="assent-test-$$" --bind-ro="$BUILD:/mnt")

inside() {
    nsenter --target "${init:?}" --all --root --wd env -i PATH=/usr/sbin:/usr/bin HOME=/root DEBIAN_FRONTEND=noninteractive \
        bash -ec "cd /mnt; $1" </dev/null
}
booted() {
    init=$(pgrep -x -P "$container" systemd) && [[ $(inside 'systemctl is-system-running' 2>&1) =~ ^(running|degraded) ]]
}
boot() {
    "${nspawn[@]}" --private-network --console=read-only --boot </dev/null >"$WORK/console.log" 2>&1 &
    container=$!
    children+=($!)
    eventually booted
    report $? 'Debian boots' "$(tail "$WORK/console.log")" || finish
}
# typed HEADING [SED-SCRIPT]: the commands under it; what the last one said is in $WORK/ok.out.
typed() {
    local line
    [ -n "$(commands_of install "$1")" ] || report 1 "the guide has commands under $1" || finish
    while IFS= read -r line; do
        ok "$line" inside "$line" || { inside 'journalctl -n 30 --no-pager' && finish; }
    done < <(commands_of install "$1" | sed "${2-}")
}
says() { # REGEX COMMAND
    inside "$2" 2>&1 | grep -E -- "$1"
}
processes() {
    inside "systemctl show -P MainPID 'assent-*.service'" | grep '^[1-9]' | sort
}

if [ ! -d "$base" ]; then
    ok 'debootstrap' debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus trixie "$WORK/base" ${MIRROR-} || finish
    mv "$WORK/base" "$base"
fi
cp -a "$base" "$WORK/root"
echo '127.0.0.1 localhost' >"$WORK/root/etc/hosts" # as the installer would
echo 'APT::Install-Recommends "false"; Binary::apt::APT::Keep-Downloaded-Packages "true"; DPkg::Options { "--force-unsafe-io"; };' \
    >"$WORK/root/etc/apt/apt.conf.d/test"
tools='man-db bash-completion zsh gcc libc6-dev pkg-config redis-server curl postgresql mariadb-server'
ok 'what the packages depend on is downloaded' "${nspawn[@]}" --pipe --bind-ro=/etc/hosts \
    sh -c "apt-get update && apt-get install -y --download-only /mnt/*.deb $tools $APPLICATION_PACKAGES" </dev/null || finish

# ---- one command for two databases, on a system of its own ----

cp -a "$WORK/root" "$WORK/unused"
boot
ok "the guide's packages for assent up are installed" \
    inside "apt-get install -y $APPLICATION_PACKAGES $(grep -oP '^`\K\./assent.*\.deb' docs/guides/install.md)"
check_applications "$WORK/root" inside
kill "$container" && wait "$container"
mv "$WORK/root" "$WORK/used" && mv "$WORK/unused" "$WORK/root" || exit 1
boot

# ---- nodes ----

typed 'Start a cluster'
is 'it has the value' "$(cat "$WORK/ok.out")" world
as_shown install 'Start a cluster' 1 "$(cat "$WORK/ok.out")"
is 'nodes need no library of a sink or a database' "$(says 'rdkafka|hiredis|libpq|mariadb' 'dpkg -l')" ''
unit=assent-participant@dc1-p
node=$(inside "systemctl show -P MainPID $unit")
like 'a node has no privileges' "$(inside "stat -c %U /proc/$node; cat /proc/$node/status")" \
    '^assent$' '^CapBnd:\s0+$' '^NoNewPrivs:\s1'
fails "and cannot write to another one's directory" 1 'Read-only' inside "nsenter -m -t $node touch /var/lib/assent/dc2-p/x"
is 'its own is closed to others' "$(inside 'stat -c "%U %a" /var/lib/assent/dc1-p')" 'assent 700'
inside "sed -i.good 's/retention: .*/retention: 7h/' /etc/assent/cluster.yaml; systemctl reload $unit"
ok 'a reload warns in the journal of what is not applied' eventually says not_in_force "journalctl -u $unit -p warning"
inside 'echo mistake: 1 >>/etc/assent/cluster.yaml'
fails 'with a bad cluster file a start fails' 1 'failed' inside "systemctl restart $unit"
ok 'the journal says why' eventually says 'Unexpected key: mistake' "journalctl -u $unit"
is 'and it is not tried again' "$(inside "systemctl show -P SubState $unit")" failed
ok 'with a good one it starts' inside "mv /etc/assent/cluster.yaml{.good,}; systemctl start $unit"
fails 'a node that does not exist does not' 1 'Assertion failed' inside 'systemctl start assent-participant@nobody'
inside "assent put dc1/kept yes >/dev/null; systemctl kill --kill-whom=main -s KILL $unit"
ok 'a node that is killed comes back' eventually says '^1$' "systemctl show -P NRestarts $unit"
ok 'with its keys' eventually says '^yes$' 'assent get dc1/kept'

ok 'the doctor finds no problem' eventually inside 'assent doctor'

# ---- the gateway ----

typed 'Start the gateway'
like 'it has the value' "$(cat "$WORK/ok.out")" world
page_shows_nodes() { # this machine's browser, in the container's network
    timeout "$DEADLINE" nsenter --target "$init" --net chromium --headless --no-sandbox --disable-gpu --no-first-run \
        --disable-background-networking --user-data-dir="$WORK/profile" --virtual-time-budget=3000 --window-size=1200,1000 \
        --screenshot="$BUILD/page.png" --dump-dom http://127.0.0.1:7080/ 2>/dev/null | grep -c dc3-p
}
ok 'a browser shows the nodes on the page: page.png' eventually page_shows_nodes
inside 'echo OPTIONS=--listen unix:/run/assent-gateway/http >/etc/default/assent-gateway
    systemctl restart assent-gateway; systemctl reload assent-gateway'
get='curl -fsS --unix-socket /run/assent-gateway/http http://localhost/v1/keys/hello'
ok 'at a socket it serves its group' says world "runuser -u nobody -g assent-gateway -- $get"
fails 'and nobody else' 7 'connect' inside "runuser -u nobody -- $get"

# ---- the other packages ----

ok 'tools are installed' inside "apt-get install -y $tools"
typed 'Start a sink'
ok 'the value reaches Redis' eventually says '^world$' 'redis-cli get assent:hello'
ok 'PostgreSQL and MariaDB admit the user assent' inside 'pg_conftool set max_prepared_transactions 100
    systemctl restart postgresql; runuser -u postgres -- sh -c "createuser assent; createdb -O assent bank"
    runuser -u assent -- psql bank -c "CREATE TABLE t (n int)"
    mariadb -e "CREATE DATABASE bank; CREATE TABLE bank.t (n int); GRANT ALL ON bank.* TO assent@localhost IDENTIFIED VIA unix_socket"'
for words in '' 's/postgresql/mariadb/; s/ledger/shop/g; s/id: 7/id: 8/; s/7106/7107/'; do
    blocks_of install 'Add a node under systemd' yaml | sed "$words" >"$WORK/root/root/entry"
    typed 'Add a node under systemd' "s|^vi |sed -i '/^nodes:/r /root/entry' |; $words"
done
ok 'a transaction commits in both' inside 'assent txn --timeout 1m sql ledger "INSERT INTO t VALUES (1)" , sql shop "INSERT INTO t VALUES (2)"'
is 'they have its rows' "$(inside 'runuser -u assent -- psql bank -Atc "TABLE t"; mariadb bank -Nse "SELECT n FROM t"' | xargs)" '1 2'
ok 'all packages go together' inside 'apt-get install -y $(ls ./*.deb | grep -v dbgsym)'
ok 'each program runs, and has a man page' inside 'for p in /usr/bin/assent*; do $p --help; man -w ${p##*/}; done'
is 'all links of the manual lead somewhere' "$(broken_links "$WORK/root/usr/share/doc/assent")" ''
ok 'assent-chaos finds its scenarios' inside 'assent-chaos run mix --dry-run'
ok 'an example of the manual builds and commits' says 'moved 5' 'assent put dc1/a 9
    cc -o /tmp/transfer /usr/share/doc/assent/examples/transfer.c $(pkg-config --cflags --libs assent)
    /tmp/transfer /etc/assent/cluster.yaml app dc1/a dc2/b 5'
is 'bash finds the completion' "$(inside 'set +e; . /usr/share/bash-completion/bash_completion; __load_completion assent
    COMP_LINE="assent get hel" COMP_POINT=14 _assent assent hel; echo $COMPREPLY')" hello
is 'so does zsh' "$(inside "zsh -c 'autoload compinit; compinit -D; echo \$_comps[assent]'")" _assent

ok 'a node joins as a service' inside 'export HOME=/root
    assent node add joined=127.0.0.1:7110 --datacenter dc1 --prefix dc1/ --yes --token-dir /root/tokens &
    ASSENT_TOKEN_FILE=/root/tokens/joined.token assent join 127.0.0.1:7110 --systemd
    wait $!'
ok 'it has the keys' says '^yes$' 'assent get dc1/kept --at joined'

# ---- upgrade, reboot, purge ----

before=$(processes)
is 'all services run' "$(wc -l <<<"$before")" 11
ok 'the packages are installed over themselves' inside 'dpkg -i $(ls ./*.deb | grep -v dbgsym)'
is 'nothing is restarted by that' "$(processes)" "$before"
kill "$container" && wait "$container"
boot
ok 'the cluster is back with the machine' eventually says '^world$' 'assent get hello'
is 'and so are all services' "$(processes | wc -l)" "$(wc -l <<<"$before")"
ok 'the packages are purged' inside "apt-get purge -y '?source-package(^assent$)'"
is 'nothing runs any more' "$(processes)" ''
is 'no file is left' "$(inside 'find /usr /etc/systemd -name "*assent*"')" ''
ok 'but data and keys' inside 'ls /var/lib/assent/dc1-p/node.{db,key} /etc/assent/{cluster.yaml,app.key}'
finish
