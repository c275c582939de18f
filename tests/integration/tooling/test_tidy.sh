#!/usr/bin/env bash
# tests/tidy/tidy finds one planted fault of every kind that it looks for, and nothing without one.
#
#     tests/integration/tooling/test_tidy.sh BUILD_DIR
#
# Needs: clang-format-22.
. "$(dirname "$0")/../lib.sh"

copy=$WORK/tree
mkdir "$copy"
if [ -e .git ]; then git ls-files -z; else # the archive of a release
    find . \( -path ./build -o -path ./demo-cluster -o -path './chaos-*' \) -prune -o -type f -print0
fi | xargs -0 cp --parents -t "$copy"
command -v clang-format-22 >/dev/null || make --no-print-directory deps-dev >/dev/null 2>&1
export FORMAT_ONLY='lib/base/timers.c lib/base/timers.h' # `make tidy` checks the format of the others.
ok 'the tree as it is is clean' tests/tidy/tidy "$copy"

# plant SENTENCE REGEX FILE TEXT: tidy will have to say REGEX, once TEXT stands at the end of FILE.
# Each has a file of its own, so that one run shows them all.
sentences=() regexes=() files=()
plant() {
    sentences+=("$1")
    regexes+=("$2")
    files+=("$3")
    mkdir -p "$(dirname "$copy/$3")"
    printf '%s\n' "$4" >>"$copy/$3"
}
plant 'uv.h in lib/base' 'lib/base/bytes.c:[0-9]+:#include <uv.h>.*not allowed' lib/base/bytes.c '#include <uv.h>'
plant 'sqlite3.h in wire/' 'lib/wire/hash.c:[0-9]+:.*sqlite3.h.*not allowed' lib/wire/hash.c '#include <sqlite3.h>'
plant 'sodium.h in participant/' 'participant/core/read/read.c:[0-9]+:.*sodium.h.*not allowed' participant/core/read/read.c '#include <sodium.h>'
plant 'msgpack in system/' 'lib/system/file.c:[0-9]+:.*msgpack.h.*not allowed' lib/system/file.c '#include <msgpack.h>'
# plant_include SENTENCE FILE HEADER RULE
plant_include() { plant "$1" "$2:[0-9]+: $3: $4" "$2" "#include \"$3\""; }
plant_include 'the library in a node' lib/cluster/keys.c clients/c/request/engine.h 'an upward include'
plant_include 'a core that includes the system' coordinator/core/leader.c lib/system/log.h 'a core includes only'
plant_include 'a core that includes its store' participant/core/prepare.c participant/kv/store.h 'a core includes only'
plant_include 'lib/base that includes a core' lib/base/text.c coordinator/core/core.h 'an upward include'
plant_include 'the network in the storage' lib/storage/sqlite/disk.c lib/network/conn.h 'an upward include'
plant_include 'a database in the network' lib/network/dialer.c lib/storage/storage.h 'an upward include'
plant_include 'the CLI in the library' clients/c/request/roster.c tools/cli/data/words.h 'an upward include'
plant_include 'one role in the other' coordinator/node.c participant/node.h 'an upward include'
plant_include 'the network in a role' participant/node.c lib/network/conn.h 'a role reaches the network only'
plant_include 'the CLI in the gateway' tools/gateway/routes.c tools/cli/data/words.h 'an upward include'
plant_include 'the CLI in the chaos harness' chaos/run.c tools/cli/data/words.h 'tools/cli is a program'
plant_include 'the storage in a sink' tools/sinks/lag.c lib/storage/storage.h 'among clients and tools'
plant_include 'a role in the shell' tools/cli/shell/run.c participant/node.h 'among tools, only'
plant_include "the library's internals in a tool" tools/cli/data/kv.c clients/c/txn/txn.h 'tools reach libassent only'
plant_include 'a relative path' lib/base/index.c ../wire/pack.h "write the header's path"
adapter=participant/database/adapter
plant 'a cycle in the adapter' 'slot_queue must not call row_queue' $adapter/queues/slot_queue.c \
    "#include \"$adapter/queues/row_queue.h\""
plant "another module's field" 'drain uses the fields of voting' $adapter/recovery/drain.c '#define RESULTS t->voting.results'
plant 'a call without the header' 'journal.c:[0-9]+: declare a function' $adapter/state/journal.c 'void drain_init(struct adapter *a);'
plant "the adapter's inside in the pool" 'pool.c:[0-9]+: only the adapter includes' participant/database/pool.c \
    "#include \"$adapter/state/context.h\""
plant 'a folder with too many files' 'lib/crowded: 46 source files' lib/crowded/0.c '/* Empty. */'
for i in {1..45}; do cp "$copy/lib/crowded/0.c" "$copy/lib/crowded/$i.c"; done
files+=(lib/crowded)
plant 'a clock in a core' 'participant/core/decide.c:.*not in a core' participant/core/decide.c 'static long now_s = time(0);'
plant 'strcpy' 'lib/protocol/msg.c:[0-9]+:.*banned call' lib/protocol/msg.c 'void f(char *a) { strcpy(a, ""); }'
plant 'a log field named node' 'lib/system/log.c:.*repeats a standard key' lib/system/log.c 'int f = LOG_NUMBER("node", 1);'
plant 'a line that is too long' 'lib/base/prng.c:[0-9]+: line of 13[0-9] columns' lib/base/prng.c "/* $(printf 'x%.0s' {1..125}) */"
plant 'a function that is too long' 'lib/protocol/txid.c:[0-9]+: function of 8[0-9] lines' lib/protocol/txid.c \
    "$(printf 'int f(void)\n{\n'; printf '    f();\n%.0s' {1..80}; printf '}')"
plant 'a TODO without an issue' 'lib/protocol/sm.c:[0-9]+:.*names no issue' lib/protocol/sm.c '/* TODO: later */'
plant 'a planted bug in an expression' 'coordinator/core/acceptor.c:[0-9]+:.*a planted bug inside' coordinator/core/acceptor.c \
    'static int accepted = 1 + MUTANT(F_ACCEPTANCES);'
plant 'a header that nobody includes' 'lib/base/lonely.h: nobody includes it' lib/base/lonely.h '#define LONELY 1'
plant 'a file that is not formatted' 'lib/base/timers.c: run make format' lib/base/timers.c 'int   f (void) ;'
plant 'a link to a page that does not exist' 'docs/guides/deploy.md:[0-9]+: a link to docs/guides/gone.md, which does not exist' \
    docs/guides/deploy.md 'See [the page](gone.md).'
plant 'a link to a heading that does not exist' 'docs/guides/chaos-testing.md:[0-9]+: a link to #gone, a heading that docs/performance.md' \
    docs/guides/chaos-testing.md 'See [the heading](../performance.md#gone).'
plant 'a page that names a file that does not exist' 'docs/internals/testing.md:[0-9]+: lib/storage/gone_\*.c: no such file' \
    docs/internals/testing.md "It is in \`lib/storage/gone_*.c\`."
plant 'a page with a line that is too long' 'docs/performance.md:[0-9]+: line of 11[0-9] columns' \
    docs/performance.md "$(printf 'word %.0s' {1..23})"
plant 'a comment that cites a heading that does not exist' 'lib/protocol/stash.c: cites "Gone"' \
    lib/protocol/stash.c '/* docs/internals/reads-and-feeds.md, "Reads" and "Gone" */'
plant 'a package of another version' 'examples/go/go.mod: its version is not' examples/go/go.mod 'require assent.example/assent v0.0.1'

said=$(tests/tidy/tidy "$copy")
is 'with faults in it, it fails' $? 1
for ((i = 0; i < ${#sentences[@]}; i++)); do
    like "it finds: ${sentences[i]}" "$said" "${regexes[i]}"
done
is 'it finds nothing where nothing was planted' \
    "$(grep -vF -f <(printf '%s\n' "${files[@]}") <<<"$said")" ''
finish
