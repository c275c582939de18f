#!/usr/bin/env bash
# After any change, an incremental build gives the same program as a clean one. Without a change, it does nothing.
# shellcheck disable=SC2016 # The quoted texts are for make.
. "$(dirname "$0")/../lib.sh"

unset MAKEFLAGS MAKELEVEL
export ASSENT_BUILD_VERSION=test
mkdir "$WORK/tree"
git ls-files -z --cached --others --exclude-standard | xargs -0 cp --parents -t "$WORK/tree"
cd "$WORK/tree" && mkdir -p probe/parts system || exit 1

# The program prints the numbers of the files that are linked into it.
cat >probe/probe.mk <<'END'
$(call library,probe/parts)
$(BUILD)/probe/%.o: ALL_CFLAGS += -isystem system -w
$(BUILD)/probe/program: $(call objects,$(wildcard probe/*.c)) $(call archives,probe/parts)
	$(LINK)
END
echo '#define LOCAL 1' >probe/local.h
echo '#define SYSTEM 1' >system/system.h
cat >probe/main.c <<'END'
#include <stdio.h>
#include <system.h>
#include "probe/local.h"
#ifndef OPTION
#define OPTION 1
#endif
int part(void);
int main(void) { printf("local %d, system %d, option %d, part %d\n", LOCAL, SYSTEM, OPTION, part()); }
END
part() { echo "int part(void) { return $1; }"; }
part 1 >probe/parts/a.c
part 3 >old.c
echo '#define LOCAL 4' >old.h
touch -d '1 day ago' old.c old.h

# The check for the libraries is left out, because the program needs none.
build() { make -f Makefile -f probe/probe.mk -o can-build VARIANT=release "${@:-build/release/probe/program}" 2>&1; }
after_build() {
    build "$@" >"$WORK/made" || cat "$WORK/made"
    build/release/probe/program
}
commands() { build "$@" | awk '/^  [A-Z]/ { print $1 }' | xargs; }

is 'the first build works' "$(after_build)" 'local 1, system 1, option 1, part 1'
is 'the second does nothing' "$(commands)" ''
absolute=("BUILD=$PWD/build/release" "$PWD/build/release/probe/program")
is 'also if the build directory is given as an absolute path' "$(commands "${absolute[@]}")" ''
part 2 >probe/parts/a.c
is 'a change rebuilds only what depends on it' "$(commands)" 'CC AR LINK'

echo '#define LOCAL 2' >probe/local.h
like 'a changed header is noticed' "$(after_build "${absolute[@]}")" 'local 2'
echo '#define LOCAL 3' >probe/local.h
like 'also after a build with the other path' "$(after_build)" 'local 3'
mv old.h probe/local.h
like 'so is a header that was replaced by an older file' "$(after_build)" 'local 4'
echo '#define SYSTEM 2' >system/system.h && touch -d '1 day ago' system/system.h
like "and a library's header after an upgrade" "$(after_build)" 'system 2'
mv probe/local.h local.h
fails 'a deleted header stops the build' 2 'local.h: No such file' build
mv local.h probe/local.h

rm probe/parts/a.c && mv old.c probe/parts/b.c
like 'a source that was moved here is compiled, although it is old' "$(after_build)" 'part 3'
part 4 >probe/parts/a.c
like 'a new source is added to its archive' "$(after_build)" 'part 4'
rm probe/parts/a.c
like 'a deleted source leaves its archive' "$(after_build)" 'part 3'
part 5 >probe/direct.c
like 'a new source is added to its program' "$(after_build)" 'part 5'
rm probe/direct.c
like 'a deleted source leaves its program' "$(after_build)" 'part 3'
fails 'an object without its source is refused' 2 'probe/direct.c does not exist' build build/release/probe/direct.o

like 'an option on the command line takes effect' "$(after_build CFLAGS=-DOPTION=2 build/release/probe/program)" 'option 2'
printf 'nested: ; @$(MAKE) -f Makefile -f probe/probe.mk -o can-build build/release/probe/program\n' >>probe/probe.mk
is 'a nested make passes on the same options' "$(CFLAGS=-DOPTION=2 commands nested)" ''
printf 'install: $(BUILD)/probe/program\n' >>probe/probe.mk
is 'make install keeps the options of the build' "$(commands -o all INSTALLED= Q='@: ' install)" ''
like 'any other build drops them' "$(after_build)" 'option 1'
echo '$(BUILD)/probe/main.o: ALL_CFLAGS += -DOPTION=3' >>probe/probe.mk
like 'an option in a makefile takes effect' "$(after_build)" 'option 3'
mkdir other && echo '#define SYSTEM 3' >other/system.h
like "so does the compiler's search path" "$(CPATH=other after_build)" 'system 3'

# This compiler runs the script `meanwhile` once, after it has compiled b.c.
printf '%s\n' '#!/bin/bash' 'gcc "$@" || exit' '[[ $* = *b.c* && -e meanwhile ]] || exit 0' 'mv meanwhile now && . ./now' >cc
chmod +x cc
export CC=$PWD/cc
echo "echo '$(part 6)' >probe/parts/b.c; touch build/release/probe/parts/b.o" >meanwhile
build >/dev/null
like 'an edit during the compilation is noticed' "$(after_build)" 'part 6'
part 7 >probe/parts/b.c
echo ': >build/release/probe/parts/b.o; kill -9 $PPID' >meanwhile
build >/dev/null
like 'a killed command is repeated' "$(after_build)" 'part 7'
sed -i 's/^gcc "$@"/& -DOPTION=4/' cc
like 'a changed compiler is noticed' "$(after_build)" 'option 4'

unset CC
echo 'again: ; @+$(BUILD_NOW) $(BUILD)/probe/program' >>probe/probe.mk
echo 'include probe/probe.mk' >>tests/tests.mk
rm -r build
made=$(make -j4 VARIANT=release build/release/probe/program again 2>&1)
is 'two goals of make -j build each file once' "$? $(grep -cE '^  (CC|AR|LINK) ' <<<"$made")" '0 4'
finish
