#!/usr/bin/env bash
# Builds packaging/container/Containerfile with buildah, on a Debian 12 that mmdebstrap creates, and checks the
# image. It leaves the image's files in DIR/root and its settings in DIR/image.json, for compose.sh. As root.
#
#     tests/integration/packages/image.sh DIR
[ "$(id -u)" = 0 ] || { echo "$0: building the image needs root" >&2 && exit 1; }
. "$(dirname "$0")/../lib.sh"

# Isolation by chroot needs no container runtime. The storage is kept, so that a second run reuses the layers.
export BUILDAH_ISOLATION=chroot
store() {
    buildah --root "$BUILD/storage" --runroot "$WORK/run" "$@"
}

bootstrap() {
    mmdebstrap --variant=minbase --dpkgopt='path-exclude=/usr/share/'{doc,info,locale,man}'/*' \
        bookworm "$WORK/base.tar" ${MIRROR:+"$MIRROR"} &&
        store add "$(store from --name base scratch)" "$WORK/base.tar" / &&
        store config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin base &&
        store commit --rm base localhost/base
}

store rm --all >/dev/null
store inspect --type image localhost/base >/dev/null 2>&1 || ok 'Debian is bootstrapped' bootstrap || finish
ok 'the Containerfile builds' store build --layers --pull-never --network host --ulimit "nofile=$(ulimit -Hn):$(ulimit -Hn)" \
    --build-arg ASSENT_BUILD_VERSION="$(packaging/version)" \
    --build-arg BASE=localhost/base -f packaging/container/Containerfile -t localhost/assent . || finish

store from --pull-never --name assent localhost/assent >/dev/null
inside() {
    store run --network host assent -- "$@" 2>&1
}
is 'its processes do not run as root' "$(inside id -un)" assent
for program in assent assent-{coordinator,participant,gateway,postgresql,mariadb,service,service-check}; do
    ok "$program runs" inside "$program" --help
done
is 'it knows its version' "$(inside assent --version)" "assent $(packaging/version)"
is 'it has no compiler and no sources' "$(inside sh -c 'command -v cc make; find / -maxdepth 1 -name source')" ''

rm -rf "$BUILD/root"
cp -a "$(store mount assent)" "$BUILD/root"
store inspect --type image localhost/assent | jq .OCIv1.config >"$BUILD/image.json"
store rm assent >/dev/null
megabytes=$(du -sm --apparent-size "$BUILD/root" | cut -f1)
ok "it has $megabytes MiB, which is less than 170" test "$megabytes" -lt 170
finish
