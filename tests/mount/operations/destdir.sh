#!/bin/bash
# cmake --install with DESTDIR puts all files below that directory. No installed file names DESTDIR or the sources.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/installed.common
. "$(dirname "$0")/installed.common"
stage=$WORK/stage prefix=$WORK/prefix

# Installing writes into the build directory, as making a package does.
check "it is installed" flock "$PACT_BIN" env DESTDIR="$stage" cmake --install "$PACT_BIN" --prefix "$prefix"
check "not at the prefix itself" test ! -e "$prefix"
check "the release notes are installed" test -s "$stage$prefix/share/doc/pactfs/RELEASES.md"
check "the unit names the prefix" grep -q "^ExecStart=$prefix/bin/pactd " "$stage$prefix/lib/systemd/system/pactd.service"
check "no text names the stage or the sources" not grep -rIlF -e "$stage" -e "$(realpath "$(dirname "$0")/../../..")/" "$stage"
mv "$stage$prefix" "$prefix"
check_installed "$prefix/bin"
finish
