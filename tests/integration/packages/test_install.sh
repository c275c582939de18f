#!/usr/bin/env bash
# make install: what lands where, what the library exports, and programs built with pkg-config alone
# (that of docs/guides/c.md among them) that commit across datacenters.
#
#     tests/integration/packages/test_install.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"

root=$WORK/root
variant=$(basename "$BUILD")
symbols=$(nm -D "$BUILD/libassent.so")
case $variant in
asan | tsan | ubsan | release) ;;
*) # a build directory of another name
    variant=release
    ! grep -q __asan_ <<<"$symbols" || variant=asan
    ! grep -q __tsan_ <<<"$symbols" || variant=tsan
    ;;
esac
case $variant in
asan) sanitize='-fsanitize=address,undefined' ;;
tsan) sanitize=-fsanitize=thread ;;
ubsan) sanitize=-fsanitize=undefined ;;
*) sanitize= ;;
esac

# ---- what is installed ----

ok 'make install puts everything under DESTDIR and prefix' \
    make --no-print-directory install BUILD="${BUILD#"$ROOT"/}" VARIANT="$variant" DESTDIR="$root" prefix=/usr
said=$(cat "$WORK/ok.out")
for file in bin/assent bin/assent-coordinator bin/assent-participant bin/assent-chaos lib/libassent.so \
    bin/assent-{postgresql,mariadb,service,service-check} \
    include/assent/assent.h include/assent/uv.h include/assent/status.h lib/pkgconfig/assent.pc; do
    ok "$file is installed" test -e "$root/usr/$file"
done
is 'so are the bank and its client packages' "$(cd "$root/usr/share/assent" && for file in \
    scenarios/{application.yaml,bank/{bank,go/go.mod}} clients/{python/assent,javascript/src,go/go.mod,java/jta/src}; do
    [ -e "$file" ] || echo "$file"
done)" ''
is 'and nothing outside of the prefix' "$(ls "$root")" usr
is 'the installed command runs' "$("$root/usr/bin/assent" --version)" "assent $(cat "$BUILD/version")"

foreign=$(nm -D --defined-only "$root/usr/lib/libassent.so" | awk '$2 ~ /[TDBRVWi]/ { print $3 }' |
    grep -vE '^assent_|^_(init|fini)$')
is 'only assent_* is exported' "$foreign" ''
exported=$(nm -D --defined-only "$root/usr/lib/libassent.so" | awk '$2 == "T" { print $3 }')
declared=$(cat include/assent/*.h | sed -E 's|^ *[*/].*||' | grep -ohE '\bassent_[a-z0-9_]+\(' | tr -d '(' | sort -u)
missing=$(comm -23 <(echo "$declared") <(sort <<<"$exported"))
is 'every function of the public headers is' "$missing" ''
needed=$(ldd "$root/usr/lib/libassent.so")
ok 'the library needs no database' bash -c "! grep -q sqlite <<<'$needed'"
for header in assent uv status; do
    ok "assent/$header.h compiles by itself, strictly" \
        gcc -std=c11 -D_GNU_SOURCE -pedantic -Wall -Wextra -Werror -fsyntax-only -I "$root/usr/include" -x c <(echo "#include <assent/$header.h>")
done

like 'it says what it has installed' "$said" "programs +$root/usr/bin: assent .*assent-gateway" 'ldconfig is not needed here'

# ---- make uninstall, and the advice on ldconfig ----

# The loader's configuration and cache are the test's own. With -o, make builds nothing.
own=$WORK/own
ldconfig="$(PATH=$PATH:/sbin command -v ldconfig) -X -f $WORK/ld.so.conf -C $WORK/ld.so.cache"
make_own() {
    make --no-print-directory "$@" BUILD="${BUILD#"$ROOT"/}" VARIANT="$variant" prefix="$own" LDCONFIG="$ldconfig" \
        INSTALLED="$BUILD/assent-gateway" DOCS=docs/guides -o all -o "$BUILD/assent-gateway"
}
mkdir -p "$own"/{bin,libraries,share/man/man1}
ln -s libraries "$own/lib"
touch "$own/share/man/man1/assent-of-another.1" "$WORK/ld.so.conf"
before=$(find "$own" | sort)
like 'outside the search path of the loader, ldconfig does not help' "$(make_own install 2>&1)" "LD_LIBRARY_PATH=$own/lib"
echo "$own/lib" >"$WORK/ld.so.conf"
like 'inside it, ldconfig is needed' "$(make_own install 2>&1)" '^ldconfig is needed'
$ldconfig
like 'but only once' "$(make_own install 2>&1)" '^ldconfig is not needed: '
ok 'make uninstall' make_own uninstall
is 'leaves the prefix as it was, with the files of others' "$(find "$own" | sort)" "$before"
like 'a second time it says that there is nothing to remove' "$(make_own uninstall)" 'nothing was removed'

# ---- programs ----

export PKG_CONFIG_PATH=$root/usr/lib/pkgconfig PKG_CONFIG_SYSROOT_DIR=$root LD_LIBRARY_PATH=$root/usr/lib
ok 'pkg-config knows the version' pkg-config --exact-version="$("$ASSENT" --version | cut -d' ' -f2 | cut -d+ -f1)" assent

# build SENTENCE SOURCE PROGRAM
build() {
    # shellcheck disable=SC2046,SC2086
    ok "$1" gcc -std=c11 -Wall -Wextra -Werror $sanitize "$2" $(pkg-config --cflags --libs assent) -o "$3"
}
sed -n '/^\/\* transfer.c /,/^```$/p' docs/guides/c.md | sed '/^```/d' >"$WORK/ten.c"
ok 'the guide has a program' grep -q assent_commit "$WORK/ten.c"
build 'it builds with pkg-config --cflags --libs assent' "$WORK/ten.c" "$WORK/ten"
build 'so does examples/transfer.c' examples/transfer.c "$WORK/transfer"
build 'and examples/routes/routes.c' examples/routes/routes.c "$WORK/routes"

cluster_make local
start_all
report $? 'a cluster starts'
"$ASSENT" put --client app dc1/alice 100 >/dev/null
fails 'the program of the guide tells that there is no cluster' 3 'nothing was tried: local/cluster.yaml: No such file' \
    env -C "$root" "$WORK/ten"
ok 'it commits across datacenters' env -C "$WORK" "$WORK/ten"
is 'it took from the one' "$(value_of dc1/alice)" 70
is 'and gave to the other' "$(value_of dc2/bob)" 30
"$ASSENT" add --client app dc1/alice -50 >/dev/null
fails 'and tells why it does not' 1 'not committed: .*below its lower bound 0' env -C "$WORK" "$WORK/ten"
like 'the example does so, too' "$("$WORK/transfer" "$ASSENT_CLUSTER" app dc2/bob dc3/carol 10)" 'moved 10 from dc2/bob' 'dc2/bob: 20' 'dc3/carol: 10'
fails 'the example says why it does not' 1 'nothing was moved: OUT_OF_BOUNDS|nothing was moved: .*lower bound' \
    "$WORK/transfer" "$ASSENT_CLUSTER" app dc2/bob dc3/carol 1000

# ---- examples/routes/routes.c ----

routes() {
    "$WORK/routes" "$ASSENT_CLUSTER" app "$@"
}
is 'a route is published' "$(routes publish acme shop /cart 10.0.0.7:443)" 'published acme shop /cart in all datacenters'
# the table is read from the nearest replica, which may hear of the commit a little later
ok 'it reaches dc2' eventually "$ASSENT" get --client app --at dc2 --level eventual route/acme/shop/cart
routes serve dc2 4 >"$WORK/served" 2>&1 &
served=$!
eventually grep -q '3 keys in dc2' "$WORK/served"
report $? 'a router in another datacenter has it'
like 'its table' "$(cat "$WORK/served")" 'route/acme active' 'route/acme/shop active' 'route/acme/shop/cart 10.0.0.7:443'
routes publish acme shop /pay 10.0.0.8:443 >/dev/null
eventually grep -q '^+ route/acme/shop/pay 10.0.0.8:443' "$WORK/served"
report $? 'it is told of another one'
routes retire acme shop /cart >/dev/null
eventually grep -q '^- route/acme/shop/cart' "$WORK/served"
report $? 'and that one is gone'
ok 'the service stays while it has an endpoint' "$ASSENT" get --client app route/acme/shop
routes retire acme shop /pay >/dev/null
wait $served
report $? 'it stops when it has seen so many changes'
ok 'the last endpoint took service and tenant along' test -z "$("$ASSENT" scan --client app route/)"
fails 'what is not there cannot be retired' 1 'nothing was changed: no such key' routes retire acme shop /pay
fails 'a service has no slash' 2 usage routes publish acme shop/eu /cart 10.0.0.7:443

stop_all
report $? 'every node stops cleanly'
ok 'make uninstall honours DESTDIR' make --no-print-directory uninstall DESTDIR="$root" prefix=/usr
is 'and removes all that was installed' "$(ls -A "$root")" ''
finish
