# The build of the latest release, for the tests that upgrade from it. Source it after lib.sh.

RELEASE_COMMIT=de3fa6e7 RELEASE_VERSION=0.6.0

# Builds the release into $RELEASED, once for all clones on this machine.
build_release() {
    RELEASED=${XDG_CACHE_HOME:-$HOME/.cache}/assent/released-$RELEASE_COMMIT
    mkdir -p "${RELEASED%/*}" && { flock 9 && compile_release; } 9>"$RELEASED.lock"
}

compile_release() {
    local new=$RELEASED.new
    ! "$RELEASED/build/release/assent" --version 2>/dev/null || return 0 # An upgrade of the system may have broken it.
    rm -rf "$new" "$RELEASED"
    mkdir -p "$new"
    git archive "$RELEASE_COMMIT" | tar -x -C "$new" &&
        env -u MAKEFLAGS -u MAKELEVEL make -C "$new" -j"$(nproc)" OPT_release=-O0 WARN= \
            build/release/{assent,assent-{coordinator,participant,gateway,postgresql,mariadb},libassent.so."$RELEASE_VERSION"} ||
        return 1
    mv -T "$new" "$RELEASED"
}
