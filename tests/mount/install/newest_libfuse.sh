#!/bin/bash
# pactfs builds with the newest libfuse that Debian has. Such a mount serves, waits for its first tree, is reloaded and taken over.
# Label: soak unsanitized downloads
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/debian.common
. "$(dirname "$0")/debian.common"

new_root build sid
add_sources build
# shellcheck disable=SC2016  # The root's shell expands what it is given.
check "the programs are built" inside build 'examples/packages libcmocka-dev python3 perl iproute2 procps
    cmake --preset default; cmake --build --preset default -j "$(nproc)" --target mount_programs' || finish
echo "# libfuse $(inside build 'pkg-config --modversion fuse3')"
check "the mounts pass their tests" inside build 'ctest --preset ci -j2 --output-on-failure --no-tests=error \
    -R "^mount[.](posix|caches|early|unprivileged|reload|takeover)$"'
finish
