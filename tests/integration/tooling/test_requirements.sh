#!/usr/bin/env bash
# Hides libraries and package tools from make, and checks what it reports and what it tries to install.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../packages/no_apt.sh"

# pkg-config sees only a copy of the modules. The compiler fails on anything that matches $HIDDEN.
mkdir "$WORK/modules"
IFS=: read -ra folders <<<"${PKG_CONFIG_PATH-}:$(pkg-config --variable pc_path pkg-config)"
for folder in "${folders[@]}"; do
    [ ! -d "$folder" ] || find "$folder" -maxdepth 1 -name '*.pc' -exec cp -n -t "$WORK/modules" {} +
done
cat >"$WORK/cc" <<END
#!/bin/bash
[[ \$* != *' - '* ]] || source=\$(cat)
[[ \$*\$source =~ \${HIDDEN:-^\$} ]] || exec ${CC:-cc} "\$@" <<<"\$source"
exit 1
END
chmod +x "$WORK/cc"
export PKG_CONFIG_LIBDIR=$WORK/modules PKG_CONFIG_PATH='' CC=$WORK/cc

run_make() {
    make --no-print-directory BUILD="$WORK/build" "$@"
}
named() { # The Debian packages in the table on standard input.
    sed -nE '/MISSING/d; s/^    .*  +([a-z0-9-]+)$/\1/p' | sort | xargs
}

# ---- all that is essential is present ----

# MAKE=true skips the compilation.
HIDDEN=mimalloc ok 'the preparations of make demo and make test succeed without mimalloc' \
    run_make with-programs deps-test MAKE=true
is 'and call no package tool' "$(cat "$WORK/apt.calls")" ''
said=$(HIDDEN=mimalloc run_make can-build 2>&1)
like 'the first build mentions mimalloc' "$said" 'mimalloc was not found'
link=$(HIDDEN=mimalloc run_make -n "$WORK/build/assent-coordinator" CFLAGS=-DMINE | grep -e '-o .*\(r\|r/main.o\)$')
like "CFLAGS on the command line add to the build's own" "$link" '-DMINE -std=c23'
is 'the daemons link without mimalloc' "$(grep -c -e -luv <<<"$link") $(grep -c mimalloc <<<"$link")" '1 0'

[ -e "$WORK/modules/msgpack-c.pc" ] || mv "$WORK"/modules/msgpack{,-c}.pc
rm -f "$WORK/modules/msgpack.pc"
like 'msgpack is found under its new name' \
    "$(run_make can-build && run_make -n "$WORK/build/assent-coordinator" | grep -e '-o .*coordinator$')" -lmsgpack

printf '%s\n' {Name,Description}': curl' 'Version: 7.81.0' >"$WORK/modules/libcurl.pc"
fails 'a library that is too old is named' 2 'version 7.87 or later \(found 7.81.0\)' run_make has-libcurl
is 'and make leaves its programs out' "$(run_make -n all | grep -c participant/service/)" 0
sed -i s/7.81/7.87/ "$WORK/modules/libcurl.pc"

# ---- the compiler is too old ----

gcc_14="$CC -w -U__GNUC__ -D__GNUC__=14"
printf 'ID=debian\nVERSION_ID="%s"\n' 12 >"$WORK/debian-12"
printf 'ID=debian\nVERSION_ID="%s"\n' 13 >"$WORK/debian-13"
OS_RELEASE=$WORK/debian-12 fails 'make names the compiler to install' 2 'is GCC 14. Assent needs GCC 16' run_make CC="$gcc_14"
ok 'and compiles nothing' test ! -e "$WORK/build"
OS_RELEASE=$WORK/debian-12 ok 'make demo still does the other set-up' run_make with-programs MAKE=true CC="$gcc_14"
OS_RELEASE=$WORK/debian-13 ok "Debian 13's own compiler is accepted" run_make can-build CC="$gcc_14"
OS_RELEASE=$WORK/debian-13 fails 'an older one is not' 2 'is GCC 13' run_make can-build CC="${gcc_14/%14/13}"

# ---- libraries are missing ----

rm "$WORK"/modules/{libsodium,libzstd}.pc
export HIDDEN='uthash.h|-lcsv|mimalloc'
fails 'make fails' 2 'libsodium +pkg-config module libsodium +libsodium-dev' run_make
is 'it names exactly the missing libraries' "$(run_make 2>&1 | named)" 'libcsv-dev libsodium-dev libzstd-dev uthash-dev'
ok 'before it compiles anything' test ! -e "$WORK/build"
is 'and it calls no package tool' "$(cat "$WORK/apt.calls")" ''
is 'without pkg-config, no module is reported as missing' "$(HIDDEN='' run_make PKG_CONFIG=absent 2>&1 | named)" pkg-config

fails 'make demo names them if apt-get fails' 2 'header uthash.h' run_make demo
printf '#!/bin/sh\necho "$*" >"%s"\n' "$WORK/apt.calls" | tee "$WORK/no-apt/sudo" >"$WORK/no-apt/apt-get"
run_make with-programs MAKE=true >/dev/null
is 'apt-get is asked only for the missing packages' "$(sed 's/.*recommends //; s/ libjs-dygraphs//' "$WORK/apt.calls")" \
    'libsodium-dev uthash-dev libcsv-dev libmimalloc-dev libzstd-dev'

# The PATH of a system that has no package tools of Debian.
mkdir "$WORK/bin"
IFS=: read -ra folders <<<"$PATH"
for folder in "${folders[@]}"; do
    [ ! -d "$folder" ] || cp -sn "$folder"/* "$WORK/bin" 2>/dev/null
done
rm -f "$WORK"/bin/{apt*,dpkg*}
said=$(PATH=$WORK/bin run_make demo 2>&1)
is 'without apt-get, make demo names them' "$? $(named <<<"$said")" '2 libcsv-dev libsodium-dev libzstd-dev uthash-dev'
like 'and refers to the manual' "$said" "your system's package manager.*docs/guides/install.md"
finish
