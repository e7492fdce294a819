#!/bin/bash
# A copy of the sources in another directory gives the same archive. The sources of the archive's libraries can be collected.
# Label: soak unsanitized
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/archive.common
. "$(dirname "$0")/archive.common"
make_archive "$WORK/first"
mkdir "$WORK/copy"
umask 077
tar -c -C "$SOURCES" --exclude=./build --exclude=./.git . | tar -x --touch --no-same-permissions -C "$WORK/copy"
cd "$WORK/copy" || fail "no copy"
check "the manual's commands build the copy" env TZ=Asia/Tokyo sh -ec "$(example packaging.md .package/sources)"
check "both archives have the same bytes" cmp "$ARCHIVE" build/*.tar.xz
for library in glibc fuse3 libseccomp keyutils; do
    check "the source of $library is collected" grep "/${library}_.*orig" <(tar -tf build/*-sources.tar)
done

sources_with() { # NAME=VERSION: for an archive that has only this package
    install -D <(echo "package 0 $1") other/licenses/VERSIONS && tar -cJf other.tar.xz other && .package/sources other.tar.xz
}
check "a missing source with the LGPL is an error" not sources_with fuse3=0
check "that error leaves no result" test ! -e other-sources.tar
check "a missing source that needs no offer is named" grep 'warning: uthash=0 is left out' <<<"$(sources_with uthash=0 2>&1)"
check "the rest is still collected" grep launcher.c <(tar -tf other-sources.tar)
finish
