#!/usr/bin/env bash
# Only an unmodified release commit, or its archive, builds programs that report a plain version.
. "$(dirname "$0")/../lib.sh"

unset MAKEFLAGS MAKELEVEL ASSENT_BUILD_VERSION
mkdir "$WORK/tree"
git ls-files -z | xargs -0 cp --parents -t "$WORK/tree"
cd "$WORK/tree" && git init -q || exit 1

commit() {
    git add -A && git -c user.name=test -c user.email=test@example.org commit -q --no-gpg-sign --allow-empty -m "$1"
    id=$(git rev-parse HEAD | cut -c 1-8)
}
built() {
    make -s VARIANT=release build/release/lib/base/version.a >/dev/null && strings build/release/lib/base/version.a | grep '^7\.'
}
# The archive is unpacked inside the repository, whose own commit must not count.
archived() {
    rm -rf build/archive && git archive --prefix=build/archive/ "$1" Makefile packaging | tar -x && build/archive/packaging/version
}

old=$(packaging/version | cut -d+ -f1)
is 'a copy without a history is not a release' "$(packaging/version)" "$old+dev.unknown"
fails 'a malformed version is refused' 64 usage packaging/version --set 7.8
ok 'a new version is set' packaging/version --set 7.8.9
is 'no client package keeps the old one' "$(grep -rE "(assent.*v|version.{1,4})${old//./\\.}" clients examples)" ''
is 'the check asks for both changelogs' "$(packaging/version --check | cut -d: -f1 | xargs)" 'CHANGELOG.md debian/changelog'

commit 'Prepare the release'
is 'another commit names itself' "$(built)" "7.8.9+dev.$id"
is 'so does its archive' "$(archived HEAD)" "7.8.9+dev.$id"
commit 'Release 7.8.9'
is 'the release commit has the plain version' "$(built)" 7.8.9
echo >>README.md
is 'but not after a modification' "$(built)" "7.8.9+dev.$id.modified"
commit 'Continue'
is 'or after the next commit' "$(built)" "7.8.9+dev.$id"
is "the release's archive has the plain version" "$(archived HEAD^)" 7.8.9
finish
