# Builds of released versions, for the tests in this folder. Source it after lib.sh.

# build_released COMMIT VERSION [MAKE'S ARGUMENT...]: into $RELEASED, once for all clones on this machine.
build_released() {
    RELEASED=${XDG_CACHE_HOME:-$HOME/.cache}/assent/released-$1
    mkdir -p "${RELEASED%/*}" && { flock 9 && compile_released "$@"; } 9>"$RELEASED.lock"
}

# Builds the latest release, unless RELEASE names another commit and its version.
build_release_with_databases() {
    # shellcheck disable=SC2086
    build_released ${RELEASE:-a2ef2e89 0.5.0} build/release/assent-{gateway,postgresql,mariadb}
}

compile_released() {
    local new=$RELEASED.new
    ! "$RELEASED/build/release/assent" --version 2>/dev/null || return 0 # An upgrade of the system may have broken it.
    rm -rf "$new" "$RELEASED"
    mkdir -p "$new"
    # The releases know msgpack-c only under its old name, and demand mimalloc.
    pkg-config --exists msgpack || printf '%s\n' {Name,Description,Version}': 0' 'Requires: msgpack-c' >"$new/msgpack.pc"
    # They also rely on {0} to clear a whole union, as compilers did before GCC 15.
    local zero=-fzero-init-padding-bits=unions
    ${CC:-cc} $zero -fsyntax-only -x c /dev/null 2>/dev/null || zero=
    git archive "$1" | tar -x -C "$new" &&
        env -u MAKEFLAGS -u MAKELEVEL PKG_CONFIG_PATH="$new:${PKG_CONFIG_PATH-}" \
            make -C "$new" -j"$(nproc)" OPT_release="-O0 $zero" WARN=-Wno-error=implicit-function-declaration \
            MALLOC_release= "${@:3}" \
            build/release/{assent,assent-coordinator,assent-participant,libassent.so."$2"} || return 1
    mv -T "$new" "$RELEASED"
}
