#!/bin/bash
# A copy of the sources in another directory gives the same archive. The sources of the archive's libraries can be collected.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/archive.common
. "$(dirname "$0")/archive.common"
make_archive "$WORK/first"
mkdir "$WORK/copy"
umask 077
tar -c -C "$SOURCES" --exclude=./build --exclude=./.git . | tar -x --touch --no-same-permissions -C "$WORK/copy"
cd "$WORK/copy" || fail "no copy"
check "the manual's commands build the copy" env TZ=Asia/Tokyo sh -ec "$(example install.md .package/sources)"
check "both archives have the same bytes" cmp "$ARCHIVE" build/*.tar.xz
check "libfuse's source is among them" grep 'fuse3_.*orig' <(tar -tf build/*-sources.tar)
finish
