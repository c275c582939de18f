#!/usr/bin/env bash
# Builds, runs, tests and installs Assent with the compiler and the libraries of packaging/conda-toolchain, while
# Debian's package tools are unusable. `make test-conda` runs it.
#
#     tests/integration/packages/conda.sh BUILD_DIR
toolchain=$(packaging/conda-toolchain) && mkdir -p "${1:?usage: bash $0 BUILD_DIR}" || exit 1
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/no_apt.sh"

build=${BUILD#"$ROOT"/}
conda_make() {
    micromamba run -p "$toolchain" make --no-print-directory BUILD="$build" WERROR=1 "$@"
}

ok 'make demo builds Assent without a warning, and runs' conda_make demo || finish
ok 'the compiler is from conda-forge' grep -qa 'GCC: (conda-forge' "$BUILD/lib/wire.a"
is "no object is from Debian's compiler" "$(grep -rla 'GCC: (Debian' --include='*.[oa]' "$BUILD")" ''
loaded=$(ldd "$BUILD"/assent* "$BUILD/libassent.so" | awk '$2 == "=>" { print $3 }' | sort -u)
like 'the programs load the libraries of the environment' "$loaded" "^$toolchain/lib/lib"{uv,sqlite3,sodium,cyaml,csv}.so
is 'and of the system only the C library' "$(grep -vE "^$toolchain/|/lib(c|m|dl|rt|pthread)\.so" <<<"$loaded")" ''
is 'mimalloc is not needed' "$(grep mimalloc <<<"$loaded")" ''

mapfile -t units < <(find tests/unit -name 'test_*.c' | sed "s|^|$build/|; s/\.c\$//")
ok 'the unit tests, the scenarios and the simulator build' \
    conda_make -j"$(nproc)" deps-test "${units[@]}" "$build"/tests/{scenario/scenario,sim/sim} || finish
ok 'the unit tests and the scenarios pass' tests/run "$build" unit scenario
ok 'so do 20 seeds of the simulator' "$BUILD/tests/sim/sim" --seeds 20 --quiet

ok 'make install' conda_make install prefix="$WORK/usr"
like 'the installed CLI runs outside the environment' "$("$WORK/usr/bin/assent" --version)" '^assent [0-9]'
ok 'make uninstall' conda_make uninstall prefix="$WORK/usr"
ok 'nothing is left' test ! -e "$WORK/usr"
is 'no package tool was called' "$(cat "$WORK/apt.calls")" ''
finish
