#!/usr/bin/env bash
# Tests what a pod requires of Assent, without a container engine: forwarded ports, a join secret, a name whose address
# changes, files that a group can access, and secrets that are replaced behind symbolic links.
if [ -z "${ASSENT_TEST_NAMESPACE-}" ]; then
    as_root=()
    [ "$(id -u)" = 0 ] || as_root=(--map-root-user)
    ASSENT_TEST_NAMESPACE=1 exec unshare "${as_root[@]}" --net --mount bash "$0" "$@"
fi
. "$(dirname "$0")/../lib.sh"
PATH=$BUILD:$PATH
cd "$WORK" || exit 1
printf '%s\n' '127.0.0.2 fra.test' '127.0.0.1 lhr.test' >hosts
printf '%s\n' 'nameserver 127.0.0.1' 'options timeout:30 attempts:5' >resolv.conf
echo 'hosts: files dns' >nsswitch.conf
ip link set lo up && printf '%s\n' hosts resolv.conf nsswitch.conf | xargs -I FILE mount --bind FILE /etc/FILE
report $? 'the network is made' || finish

# mount_secret DIR <TEXT: creates or replaces DIR/file as the kubelet does.
mount_secret() {
    local version
    mkdir -p "$1" && version=$(mktemp -d "$1/..XXXXXX") && cat >"$version/file" && chmod 440 "$version/file" &&
        ln -s "${version##*/}" "$1/..new" && mv -T "$1/..new" "$1/..data" && { [ -L "$1/file" ] || ln -s ..data/file "$1/file"; }
}
declare -A running=()
launch() { # NAME COMMAND...
    : >"$1.log"
    "${@:2}" >>"$1.log" 2>&1 </dev/null 3>&- &
    running[$1]=$!
    children+=($!)
}
halt() { kill "${running[$1]}" && wait "${running[$1]}"; }
says() { eventually grep -qE -- "$2" "$1.log"; }
succeeds() { says "$1" '^done' && wait "${running[$1]}"; }
healthy() { eventually assent wait --check; }

export ASSENT_JOIN_SECRET_FILE=$WORK/secret/file
fails 'a missing join secret is reported' 66 'secret/file' assent join 127.0.0.1
mount_secret secret <<<short
fails 'so is a short one' 66 'fewer than 32' assent cluster create town ams=127.0.0.1 --yes
fails 'and a malformed listen address' 64 'not an address' assent join 127.0.0.1 --listen 127.0.0.1:70000
printf '%032d\r\n' 1 | mount_secret secret
printf '%032d' 2 | mount_secret other

mkfifo hold
assent-chaos links --listen 7100 --to 127.0.0.9:8100 --listen 7101 --to 127.0.0.9:8101 <>hold >links.log 2>&1 &
children+=($!)
python3 "$ROOT/tests/integration/services/scripted.py" 8001 service/file . &
children+=($!)
ASSENT_DATA=ams launch ams assent join 127.0.0.1 --listen 127.0.0.9:8100
ASSENT_DATA=fra launch fra assent join fra.test:7200
ASSENT_DATA=lhr ASSENT_LISTEN=0.0.0.0 ASSENT_JOIN_SECRET_FILE=other/file launch lhr assent join lhr.test:7300
launch create assent cluster create town fra=fra.test:7200 ams=127.0.0.1 lhr=lhr.test:7300 --service seats=http://127.0.0.1:8001/assent --yes
ok 'a machine with another secret is refused' says create 'lhr: .*another join secret'
printf '%032d' 1 | mount_secret other
ok 'it joins when its secret is replaced, as does the machine behind forwarded ports' succeeds create || finish
is 'the command has printed no token' "$(grep -c 'join\.' create.log)" 0
export ASSENT_CREDENTIALS=$WORK/town.credentials
ok 'the cluster commits' eventually assent put hello world

ln -sf "$WORK/service/file" fra/seats/service.secret
for round in 1 2; do
    echo "whsec_$(head -c 32 /dev/urandom | base64)" | mount_secret service
    ok "a running participant signs with new service secret $round" eventually assent txn call seats 1
done
ln -sf "$WORK/secret/file" fra/seats/service.secret
calls_despite_bad_file() { assent txn call seats 1 && grep -q service.not_reloaded fra.log; }
ok 'it reports a malformed one, and keeps the previous one' eventually calls_despite_bad_file
ln -sf "$WORK/service/file" fra/seats/service.secret

halt ams
fails 'a stopped node is not ready' 1 'ams-p does not answer' assent wait --check --ready ams-p --timeout "${DEADLINE}s"
ok 'but the others are' eventually assent wait --check --ready fra-c fra-p
halt fra
fails 'unless they have no quorum' 1 'no quorum' assent wait --check --ready lhr-c --timeout "${DEADLINE}s"
fails 'the two conditions exclude each other' 64 either assent wait --ready --can-stop lhr-c

# For one client, a lookup of fra's name takes 150 seconds, because the name server never answers.
launch dns python3 -uc 'import signal, socket
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 53))
print("bound")
signal.pause()'
says dns bound
grep -v fra hosts >fewer-hosts
reaches_lhr() {
    timeout "$DEADLINE" unshare --mount sh -c 'mount --bind fewer-hosts /etc/hosts && exec assent status -o json' >status.json &&
        jq -e '.. | objects | select(.name == "lhr-p").reachable' status.json
}
ok 'names that do not resolve delay neither the others nor the end of a client' eventually reaches_lhr
halt dns

echo '127.0.0.3 fra.test' 1<>hosts
printf '%032d' 3 | mount_secret secret
ASSENT_DATA=fra launch fra assent join fra.test:7200
chmod -R g+rwX ams
fails 'keys that the group can access are refused' 78 ASSENT_TRUST_GROUP=1 assent up ams
chmod g+rw town.credentials
fails 'so are credentials that it can write' 78 ASSENT_TRUST_GROUP=1 assent status
export ASSENT_TRUST_GROUP=1
install -m 444 town.credentials open.credentials
fails 'trust in the group does not extend to other users' 78 'chmod 600 open.credentials$' assent status -c open.credentials
mv ams/ams-c/listen saved && echo nonsense >ams/ams-c/listen
fails 'a damaged listen address is reported' 78 'listen does not contain' assent-coordinator --data ams/ams-c
mv saved ams/ams-c/listen
launch ams assent up ams
ok 'the nodes return with their listen addresses, a new IP address and a new join secret' healthy
is 'the doctor accepts their keys' "$(assent doctor 2>&1 | grep -c 'node.key')" 0

halt lhr
rm -r lhr
ASSENT_DATA=lhr launch lhr assent join lhr.test:7300
ok 'a machine that has lost its disk names the remedy' says lhr 'assent datacenter replace'
is 'and creates no node with the secret alone' "$(ls lhr)" ''
ok 'one command replaces it' eventually timeout "$DEADLINE" assent datacenter replace lhr --yes
ok 'the successor has the data' eventually assent get hello --at lhr-p2

kill "${children[0]}"
wait "${children[0]}"
ok 'the health check does not depend on the forwarding' eventually assent health ams
finish
