# Hands out TCP ports to the tests and benchmarks that run on this machine at the same time.
#
# An unused port may belong to a node that has not started yet, or that a test has killed. All callers therefore take
# their ports in turn from one counter. The range ends below the ports of assent-chaos and of outgoing connections.
PORT_FIRST=11000
PORT_END=29000
PORT_COUNTER=${XDG_CACHE_HOME:-$HOME/.cache}/assent/next-port

# ports_bound FIRST COUNT: whether a socket is bound to one of these consecutive ports.
ports_bound() {
    awk -v first="$1" -v count="$2" '
        BEGIN { for (i = 0; i < count; i++) wanted[sprintf(":%04X", first + i)] }
        substr($2, length($2) - 4) in wanted { found = 1 }
        END { exit !found }' /proc/net/tcp*
}

# free_ports COUNT: prints the first of COUNT consecutive ports that belong to the caller.
free_ports() (
    mkdir -p "${PORT_COUNTER%/*}" && exec 9<>"$PORT_COUNTER" && flock 9 || exit
    read -r first <&9 && [[ $first =~ ^[1-9][0-9]{4}$ ]] || first=$((PORT_FIRST + RANDOM % (PORT_END - PORT_FIRST)))
    while :; do
        ((first + $1 <= PORT_END)) || first=$PORT_FIRST
        ports_bound "$first" "$1" || break
        first=$((first + $1))
    done
    echo $((first + $1)) >"$PORT_COUNTER"
    echo "$first"
)
