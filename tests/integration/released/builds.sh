# Builds of released versions, for the tests in this folder. Source it after lib.sh.

# build_released COMMIT VERSION [MAKE'S ARGUMENT...]: into $RELEASED, once for all runs of this clone.
build_released() {
    RELEASED=$ROOT/build/released-$2
    local new=$RELEASED.$$
    [ ! -x "$RELEASED/build/release/assent" ] || return 0
    rm -rf "$new"
    mkdir -p "$new"
    git archive "$1" | tar -x -C "$new" &&
        env -u MAKEFLAGS -u MAKELEVEL make -C "$new" -j"$(nproc)" OPT_release=-O1 WARN= "${@:3}" \
            build/release/{assent,assent-coordinator,assent-participant,libassent.so."$2"} || return 1
    mv -T "$new" "$RELEASED" 2>/dev/null || rm -rf "$new" # another run was faster
}
