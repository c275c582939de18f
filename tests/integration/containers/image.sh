#!/usr/bin/env bash
# Builds the image with Podman, by the command in docs/guides/containers.md, and checks it. The base system and Debian's
# packages are downloaded first, because the engine has no network. They and all images are kept in $IMAGES, for later
# runs and for the other tests in this folder. `make test-image` sets PACKAGES to the requirements of the build.
#
#     tests/integration/containers/image.sh DIR
. "$(dirname "$0")/isolate.sh"
. "$(dirname "$0")/podman.sh"

bootstrap() {
    mmdebstrap --variant=minbase --dpkgopt='path-exclude=/usr/share/'{doc,info,locale,man}'/*' \
        trixie "$IMAGES/new.tar" ${MIRROR:+"$MIRROR"} && mv "$IMAGES"/{new,trixie}.tar
}

# download PACKAGES: fills the repository that the builds install from.
download() {
    local root=$IMAGES/root
    rm -rf "$root" "$IMAGES/debs" && mkdir "$root" && tar -xf "$IMAGES/trixie.tar" -C "$root" &&
        cp /etc/{hosts,resolv.conf} "$root/etc" &&
        chroot "$root" sh -c "apt-get update -qq && apt-get install -qq --download-only --no-install-recommends $1" &&
        mv "$root/var/cache/apt/archives" "$IMAGES/debs" && rm -rf "$root" &&
        (cd "$IMAGES/debs" && dpkg-scanpackages . >Packages 2>/dev/null) && echo "$1" >"$IMAGES/debs/wanted"
}

if ! is_isolated; then
    mkdir -p "$IMAGES"
    wanted="${PACKAGES:?} ca-certificates curl openssl postgresql mariadb-server"
    [ -e "$IMAGES/trixie.tar" ] || bootstrap || exit 1
    grep -sqxF "$wanted" "$IMAGES/debs/wanted" || download "$wanted" || exit 1
fi
isolate "$@"
. "$(dirname "$0")/../lib.sh"
configure_podman "$IMAGES/storage"
echo 'deb [trusted=yes] file:/mnt ./' >/run/sources.list

docker() { # build ARGUMENT...
    podman "$1" --pull=never --network none --volume "$IMAGES/debs:/mnt:ro" --volume /run/sources.list:/etc/apt/sources.list:ro "${@:2}"
}
inside() { podman run --rm --network none assent "$@" 2>"$WORK/inside.err"; }

podman image exists debian:13-slim || ok 'the base image is imported' \
    podman import --change 'ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin' "$IMAGES/trixie.tar" debian:13-slim || finish
version=$(packaging/version)
line=$(commands_of containers 'Build the image')
ok "$line" eval "${line:?}" || finish
ok 'an image with another version is built, for upgrades' \
    docker build -f packaging/container/Containerfile -t assent:next --build-arg ASSENT_BUILD_VERSION="${version%+*}+dev.next" .
for image in postgres:15 mariadb:10.11 pause:1; do
    ok "a replacement for $image is built" docker build --build-context programs=/usr/bin --target "${image%:*}" \
        -t "docker.io/library/$image" tests/integration/containers/images
done

is 'its processes do not run as root' "$(inside id -un)" assent
for program in assent assent-{coordinator,participant,gateway,postgresql,mariadb,service,service-check}; do
    ok "$program runs" inside "$program" --help
done
is 'it knows its version' "$(inside assent --version)" "assent $version"
is 'it has no compiler and no sources' "$(inside sh -c 'command -v cc make; find / -maxdepth 1 -name source; echo end')" end
megabytes=$(inside du -smx --apparent-size / | cut -f1)
ok "it has $megabytes MiB, which is less than 170" test "$megabytes" -lt 170
finish
