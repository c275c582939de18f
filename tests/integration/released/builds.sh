# Builds of released versions, for the tests in this folder. Source it after lib.sh.

# build_released COMMIT VERSION [MAKE'S ARGUMENT...]: into $RELEASED, once for all runs of this clone.
build_released() {
    RELEASED=$ROOT/build/released-$2
    local new=$RELEASED.$$
    [ ! -x "$RELEASED/build/release/assent" ] || return 0
    rm -rf "$new"
    mkdir -p "$new"
    # The releases know msgpack-c only under its old name, and demand mimalloc.
    pkg-config --exists msgpack || printf '%s\n' {Name,Description,Version}': 0' 'Requires: msgpack-c' >"$new/msgpack.pc"
    git archive "$1" | tar -x -C "$new" &&
        env -u MAKEFLAGS -u MAKELEVEL PKG_CONFIG_PATH="$new:${PKG_CONFIG_PATH-}" \
            make -C "$new" -j"$(nproc)" OPT_release=-O0 WARN= MALLOC_release= "${@:3}" \
            build/release/{assent,assent-coordinator,assent-participant,libassent.so."$2"} || return 1
    mv -T "$new" "$RELEASED" 2>/dev/null || rm -rf "$new" # another run was faster
}
