#!/usr/bin/env bash
# What `make install` brings beside the programs: manual, man pages, systemd units, and completion, typed in bash and
# zsh; and what nodes do for a supervisor. The packages themselves: tests/integration/packages/debian.sh.
#
#     tests/integration/packages/test_packaging.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/links.sh"

usr=$WORK/usr
# -o: nothing is built while other tests run
ok 'make install' make --no-print-directory install BUILD="${BUILD#"$ROOT"/}" prefix="$usr" -o all \
    $(printf -- '-o %s ' "${BUILD#"$ROOT"/}"/{assent*,libassent*}) || finish
export PATH=$usr/bin:$PATH ASSENT_COMPLETION_TIMEOUT=${DEADLINE}s

# ---- the release ----

version=$(assent --version | cut -d' ' -f2 | cut -d+ -f1)
like 'the newest release in the changelog is this version' \
    "$(grep '^## ' CHANGELOG.md | sed '1{/^## Unreleased$/d}' | head -1)" "^## $version \([0-9-]{10}\)$"
like "so does Debian's" "$(head -1 debian/changelog)" "^assent \($version\)"
is 'every program has a package' "$(ls "$usr/bin" | sed 's/^assent-service-check$/assent-service/' | grep -vxFf <(sed -n 's/^Package: //p' debian/control))" ''
cited=$(grep -rahoE '\bdocs/[a-z/-]+\.md' "$usr/bin" "$usr/include" | sort -u)
like 'programs and headers refer to pages' "$cited" docs/reference/cluster-file.md docs/guides/nodes.md docs/reference/c-api.md
ok 'which are installed' env -C "$usr/share/doc/assent" ls $cited
is 'all links of the installed manual lead somewhere' "$(broken_links "$usr/share/doc/assent")" ''
ok "the installed README is the project's, not that of a folder" cmp README.md "$usr/share/doc/assent/README.md"

# ---- man pages ----

words() {
    grep -oE -- '[[:alnum:]\\]+' | sort -u
}
shown() {
    mandoc -T ascii "$usr/share/man/man1/$1.1" | sed 's/.\x08//g'
}
ok 'man pages are well-formed' mandoc -T lint -W error "$usr"/share/man/man1/*
lost=$({ ls "$usr/bin" && echo assent-chaos run && assent help | sed -nE '/^  help/d; s/^  ([a-z ]*[a-z]) +[A-Z].*/assent \1/p'; } |
    while read -r command; do
        ARGP_HELP_FMT=no-dup-args-note $command --help | sed -E 's/^(Usage|  or|Exit status)://' | words |
            comm -23 - <(shown "${command// /-}" | words) | sed "s/^/$command: /"
    done)
is 'each program and subcommand has one, with every word of its help' "$lost" ''
like 'in sections' "$(shown assent-txn)" '^ +assent-txn - Commits checks' '^OPTIONS' '^ +-f, --file=FILE$' '^ +put KEY VALUE, del KEY$'
like "the command's leads to the others" "$(shown assent)" '^COMMANDS' '^   Back up and restore$' '^EXIT STATUS' 'assent-node-init\(1\)' 'assent-cluster-create\(1\)'
is "the CLI reference is current (if not, run 'make cli-reference')" \
    "$(packaging/cli-reference "$usr"/bin/* | diff docs/reference/cli.md -)" ''

# ---- units ----

units=("$usr"/lib/systemd/system/*)
like 'nodes have units' "${units[*]}" assent-coordinator@.service assent-participant@.service
is 'in which systemd finds no fault' "$(systemd-analyze verify --man=no --recursive-errors=no "${units[@]}" 2>&1 | grep assent)" ''
ok 'and which it rates as exposed 2.0 of 10 at most' systemd-analyze security --offline=yes --threshold=20 "${units[@]}"
mkdir -p "$WORK/etc"
systemd-sysusers --root="$WORK" >/dev/null 2>&1
is 'their users are made' "$(cut -d: -f1 "$WORK/etc/passwd" | sort)" "$(sed -n 's/^User=//p' "${units[@]}" | sort -u)"

mkdir -p "$WORK/state/dc2-p"
touch "$WORK/state/dc2-p/node.db"
fails 'init --state-dir refuses a node that is there' 73 'state/dc2-p: File exists' assent init "$WORK/conf" --state-dir "$WORK/state"
is 'and leaves all as it was' "$(cd "$WORK/state" && echo * */*)" 'dc2-p dc2-p/node.db'
rm -r "$WORK/state/dc2-p"
said=$(assent init "$WORK/conf" --state-dir "$WORK/state" --datacenters 1)
is 'else nodes are apart from the cluster file' "$(cd "$WORK" && echo conf/* state/*)" 'conf/app.key conf/cluster.yaml state/dc1-c state/dc1-p'
ok 'and start as it says' $(sed -n 's/\(assent-participant .*\) &/\1/p' <<<"$said") --check-config

# ---- under a supervisor ----

cluster_make local --datacenters ams,fra
python3 -c '
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
print(s.recv(100).decode())' "$WORK/notify" >"$WORK/told" &
children+=($!)
eventually test -S "$WORK/notify"
start ams-c NOTIFY_SOCKET="$WORK/notify" ASSENT_LOG=journal
start ams-p
ok 'a node says when it is ready' eventually grep -qx READY=1 "$WORK/told"

# reloaded SENTENCE SED-SCRIPT LOGGED
reloaded() {
    sed "$2" "$WORK/good.yaml" >"$ASSENT_CLUSTER"
    kill -HUP "${pid[ams-c]}"
    ok "$1" eventually logged ams-c "$3"
}
connected
cp "$ASSENT_CLUSTER" "$WORK/good.yaml"
reloaded 'SIGHUP: a mistake is logged, as an error for the journal' 's/retention:/retension:/' '^<3>.*daemon.not_reloaded.*retension'
reloaded 'so is the file of another cluster' "s/^  id: .*/  id: \"$(printf '%032d' 1)\"/" 'daemon.not_reloaded.*another cluster'
reloaded 'what has to be applied is named' 's/retention: .*/retention: 7h/' '^<4>.*daemon.not_in_force.*retention'
reloaded 'the same file makes no difference' '' '^<6>.*daemon.reloaded.*not_in_force=0'
reloaded 'a new address is read' "s/$(address_of fra-p)/127.0.0.1:$((base_port + 9))/" 'daemon.not_in_force.*fra-p'
for _ in {1..30}; do kill -HUP "${pid[ams-c]}" && sleep 0.05; done # while it is being dialled
start fra-p
ok 'and the node is found there, without a restart' connected

# ---- names ----

{
    printf 'put %s 1\n' ams/alice fra/bob user:anna '"two words"' '"evil$(id)`id`;!x"' '"bin\x1b\n"' 'eq=ual' ams/many/z
    printf 'put ams/many/k%s 1\n' {100..399}
} | assent txn --timeout "${DEADLINE}s" -f - >/dev/null
settled
is 'keys are named up to the next slash, if they are text' "$(assent names keys | tr '\n' ,)" \
    'ams/,eq=ual,evil$(id)`id`;!x,fra/,two words,user:anna,'
is 'of many, the first 200 and the last' "$(assent names keys ams/many/)" "$(printf 'ams/many/%s\n' k{100..299} z)"
is 'nodes, as JSON' "$(assent names nodes f -o json)" '{"name":"fra-p"}'
fails 'what has no names is refused' 64 "'frobs' is no kind of name" assent names frobs

# ---- completion: what is typed, with a tab at ^, and the words that the program then gets ----

cases=$(
    cat <<'END'
assent outc^x                           => outcome|x
assent ackn^x                           => acknowledge|x
assent failover div^x                   => failover|divergent-writes|x
assent node i^                          => node|init
assent clu^cr^x                         => cluster|create|x
assent datac^rep^f^                     => datacenter|replace|fra
assent node rem^fra-^                   => node|remove|fra-p
assent node add n=h --datac^a^--ro^c^   => node|add|n=h|--datacenter=ams|--role=coordinator
assent cluster rec^f^                   => cluster|recover|fra
assent client rot^^--fin^               => client|rotate|app|--finish
assent prefix set f^ --parti^ams-p,f^   => prefix|set|fra/|--participants=ams-p,fra-p
assent prefix set a/ --writes m^        => prefix|set|a/|--writes|majority
assent backup ver^                      => backup|verify
assent help resto^                      => help|restore
assent get --lev^ev^                    => get|--level=eventual
assent get --at fra-^                   => get|--at|fra-p
assent get --client ^-o j^              => get|--client|app|-o|json
assent get a^a^                         => get|ams/alice
assent get ams/many/^                   => get|ams/many/
assent get user:^                       => get|user:anna
assent get eq=^                         => get|eq=ual
assent get two\ ^                       => get|two words
assent get "two w^                      => get|two words
assent get ev^                          => get|evil$(id)`id`;!x
assent put k us^                        => put|k|us
assent txn add ams/alice -1 , pu^f^^1   => txn|add|ams/alice|-1|,|put|fra/bob|1
assent failover f^                      => failover|fra
assent apply goo^                       => apply|good.yaml
assent get --cluster=goo^               => get|--cluster=good.yaml
assent get -c conf/cluster.yaml --dc ^  => get|-c|conf/cluster.yaml|--dc|dc1
assent get -c gone.yaml us^             => get|-c|gone.yaml|us
assent up conf --only dc1-c^x           => up|conf|--only|dc1-c|x
assent-coordinator -n ^                 => -n|ams-c
assent-chaos run --rtt^goo^             => run|--rtt-matrix=good.yaml
END
)
echo 'PS1="ready> "; unset HISTFILE
got() { local IFS="|"; printf "%s\n" "$*" >>got; }
assent() { got "$@"; }; assent-coordinator() { got "$@"; }; assent-chaos() { got "$@"; }' | tee "$WORK/bashrc" >"$WORK/.zshrc"
echo ". $usr/share/bash-completion/completions/assent" >>"$WORK/bashrc"
echo "fpath+=($usr/share/zsh/site-functions); autoload compinit; compinit -u -D; unsetopt autolist" >>"$WORK/.zshrc"
keys=('ready> ') n=0
while IFS= read -r line; do
    keys+=("$line; echo done\$((++n)).\\n" "done$((++n)).")
done < <(sed -E 's/ +=> .*//; s/\\/\\\\/g; s/\^/\\t/g' <<<"$cases")
for shell in 'bash --rcfile bashrc' 'zsh -d'; do
    : >"$WORK/got"
    at_terminal "cd $WORK; ZDOTDIR=. INPUTRC=/dev/null TERM=vt100 timeout --foreground -s KILL $((3 * DEADLINE)) $shell -i" \
        "${keys[@]}" 'exit\n' >"$WORK/screen"
    ok "${shell%% *} completes subcommands, options, files, nodes and keys" diff <(sed 's/.* => //' <<<"$cases") "$WORK/got"
done

ok 'every node stops cleanly' stop_all
finish
