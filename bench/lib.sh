# What the benchmark scripts share. Sourced, by a script that has set -u.

die() {
    echo "${0##*/}: $*" >&2
    exit 1
}

# install_missing PACKAGE...: false if they cannot be had.
install_missing() {
    local missing=() sudo=() package
    for package; do
        dpkg-query -W -f='${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || missing+=("$package")
    done
    [ ${#missing[@]} = 0 ] && return
    echo "${0##*/}: installing ${missing[*]}"
    [ "$(id -u)" = 0 ] || sudo=(sudo)
    "${sudo[@]}" apt-get update -q || true
    "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "${missing[@]}"
}

port_used() {
    (: <"/dev/tcp/127.0.0.1/$1") 2>/dev/null
}

# shellcheck source=tests/integration/ports.sh
. "$(dirname "${BASH_SOURCE[0]}")/../tests/integration/ports.sh"

# ---- distances, for the cluster in $work/cluster and the programs in $build ----

links_pid= links_in=

# "datacenter address" of every node.
node_places() {
    awk '$1 == "datacenter:" { dc = $2 } $1 == "address:" { gsub(/"/, "", dc); gsub(/"/, ""); print dc, $2 }' \
        "$work/cluster/cluster.yaml"
}

# links_start DELAY: between every two datacenters; `assent up` and clients find them in the views of the cluster file
# that this writes, one for each datacenter.
links_start() {
    local view=() args=() dc other address port i=0 end=$((SECONDS + 10))
    local dir=$work/cluster
    for dc in $(node_places | cut -d' ' -f1 | sort -u); do
        cp "$dir/cluster.yaml" "$dir/cluster.$dc.yaml"
        while read -r other address; do
            [ "$dc" != "$other" ] || continue
            args+=(--listen 0 --to "$address" --delay "$1")
            view+=("$dc $address")
        done < <(node_places)
    done
    : >"$work/links.log"
    exec {links_in}> >(exec "$build/assent-chaos" links "${args[@]}" >"$work/links.log" 2>&1)
    links_pid=$!
    until [ "$(wc -l <"$work/links.log")" -ge ${#view[@]} ]; do
        [ $SECONDS -lt $end ] || die "links: $(cat "$work/links.log")"
        sleep 0.05
    done
    for dc in "${view[@]}"; do
        i=$((i + 1))
        port=$(awk -v n=$i '$1 == n { sub(/.*:/, "", $2); print $2 }' "$work/links.log")
        read -r dc address <<<"$dc"
        sed -i "s/\"$address\"/\"127.0.0.1:$port\"/" "$dir/cluster.$dc.yaml"
    done
}

links_stop() {
    [ -z "$links_pid" ] || { kill "$links_pid" 2>/dev/null && wait "$links_pid" || true; }
    [ -z "$links_in" ] || exec {links_in}>&-
    links_pid= links_in=
}

# view_of DATACENTER: the cluster file for who runs there.
view_of() {
    echo "$work/cluster/cluster${links_pid:+.$1}.yaml"
}
