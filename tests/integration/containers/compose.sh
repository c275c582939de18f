#!/usr/bin/env bash
# Types the commands of docs/guides/containers.md, with Docker Compose and Podman's engine, and the images that image.sh
# has built. A screenshot of the live page is left in DIR/page.png.
#
#     tests/integration/containers/compose.sh DIR
. "$(dirname "$0")/isolate.sh"
. "$(dirname "$0")/podman.sh"
is_isolated || use_tools docker-compose=5.5.1
isolate "$@"
. "$(dirname "$0")/../lib.sh"

unset COMPOSE_FILE DATABASE_PASSWORD
mkdir "$WORK/packaging" && cp -r packaging/container "$WORK/packaging" && cd "$WORK" || exit 1
configure_podman "$TMPDIR/storage" "$IMAGES/storage"
export DOCKER_HOST=unix:///run/podman.sock DOCKER_CONFIG=$WORK/docker
podman system service --time 0 $DOCKER_HOST >"$WORK/podman.log" 2>&1 &
children+=($!)
ok 'Podman listens' eventually test -S /run/podman.sock || finish

# Podman leaves the scheduling of health checks to systemd, which does not run here.
while sleep 2; do
    podman ps --quiet --filter health=starting --filter health=unhealthy | xargs -r -n 1 podman healthcheck run
done >/dev/null 2>&1 &
children+=($!)

docker() {
    if [ "$1" = compose ]; then timeout $((4 * DEADLINE)) docker-compose "${@:2}" </dev/null; else podman "$@"; fi
}
compose_exec() { docker compose exec -T "$@"; }
is_healthy() { podman healthcheck run "assent-$1-1"; }
ip_of() { podman inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "assent-$1-1"; }
volumes=$TMPDIR/storage/volumes

typed() { # HEADING
    local lines line
    mapfile -t lines < <(commands_of containers "$1" | sed -z 's/\\\n *//g')
    [ ${#lines[@]} -gt 0 ] || report 1 "the guide has commands under $1" || finish
    for line in "${lines[@]}"; do ok "$line" eval "$line" || finish; done
}

admin() {
    docker compose run --rm admin assent "$@"
}

page_shows() { # TEXT
    timeout "$DEADLINE" chromium --headless --no-sandbox --disable-gpu --no-first-run --disable-background-networking \
        --no-proxy-server --ignore-certificate-errors --user-data-dir="$WORK/profile" --virtual-time-budget=5000 \
        --window-size=1200,1100 --screenshot="$BUILD/page.png" --dump-dom \
        "https://reader:${token:?}@127.0.0.1:7080/" 2>/dev/null | grep -c "$1"
}

typed 'Start the cluster'
as_shown containers 'Start the cluster' 1 "$(cat "$WORK/ok.out")"
is 'no process of Assent runs as root' "$(ps -e -o uid=,comm= | awk '$2 ~ /^assent/ { print $1 }' | sort -u)" 10001
is "the nodes' secret keys are only in their own volumes" "$(cd "$volumes" && find . -name node.key | sort | xargs)" \
    "$(echo ./assent_dc{1/_data/dc1,2/_data/dc2,3/_data/dc3}-{c,p}/node.key)"

typed 'Use the gateway'
is 'the gateway returns the value' "$(cat "$WORK/ok.out")" world
fails 'but not without the token' 22 401 curl -fsS --cacert gateway.pem https://127.0.0.1:7080/v1/keys/hello
fails "the gateway's client cannot reconfigure the cluster" 1 'may not change the cluster' \
    compose_exec gateway assent client add other --yes --save -
ok 'a browser shows the nodes on the live page' eventually page_shows dc3-p

old_address=$(ip_of dc3)
typed 'Stop a datacenter'
ok 'the container has a new address' test "$(ip_of dc3)" != "$old_address"
ok 'the datacenter becomes healthy at its new address' eventually is_healthy dc3
ok 'and the doctor finds no problem' eventually admin doctor
participant=$(pgrep -f '^[^ ]*assent-participant .*dc2-p')
kill -STOP "$participant"
fails 'the health check fails while a node hangs' 1 unhealthy is_healthy dc2
fails 'and names the node' 1 'dc2-p: does not answer' compose_exec dc2 assent health
kill -CONT "$participant"

typed 'Add two databases'
payments() {
    compose_exec postgres psql -U app bank -Atc 'TABLE payment'
    compose_exec mariadb mariadb -u app -p"$DATABASE_PASSWORD" bank -Nse 'SELECT * FROM payment'
}
is 'both databases have their rows' "$(payments | xargs)" '-30 30'

ok 'the configuration is saved' admin map --save /tokens/before.yaml
docker compose logs dc1 >dc1.first
typed 'Stop the cluster'
ASSENT_LOG_LEVEL=warn ok 'the cluster starts again from its volumes' docker compose up --detach --wait || finish
docker compose logs dc1 >dc1.second
is 'with the log level from the environment' "$(grep -lF daemon.listening dc1.{first,second})" dc1.first
admin map --save /tokens/after.yaml >/dev/null 2>&1
ok 'with the same configuration' cmp "$volumes"/assent_tokens/_data/{before,after}.yaml
is 'the same keys, token and certificate' \
    "$(curl -fsS --cacert gateway.pem -H "Authorization: Bearer $token" 'https://127.0.0.1:7080/v1/keys/hello?raw=true')" world
ok 'and its databases' eventually admin txn sql ledger 'SELECT 1' , sql shop 'SELECT 1'
ok 'the live page shows them: page.png' eventually page_shows ledger
ok 'the containers stop' docker compose stop
is 'each of them cleanly' "$(podman ps --all --format '{{.ExitCode}}' | sort -u)" 0

# The test's own namespace is the machine. The container does not have its address, and cannot reach itself through it.
ip link add machine up type bridge && ip address add 10.1.0.5/32 dev machine
on_machine() { podman run --rm --network host --volume machine:/var/lib/assent assent assent "$@"; }
on_machine cluster create town ams=10.1.0.5 --yes >create.out 2>&1 &
children+=($!)
eventually grep -q ' join\.' create.out
read -r _ _ address token < <(grep ' join\.' create.out)
line=$(commands_of containers 'Run the image on separate machines' | sed "s/=ADDRESS/=$address/; s/=TOKEN/=$token/")
ok 'a container starts behind published ports' eval "$line"
ok 'it joins' eventually grep -q '^done' create.out
ok 'is healthy' eventually podman healthcheck run assent
ok 'and commits' eventually on_machine put hello world --cluster town.credentials
finish
