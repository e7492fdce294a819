#!/bin/bash
# On a minimal Debian 13, the quickstart and the default tests pass, and the package works on a second such system. Everything builds
# without a warning from the newer compiler. Names that another host removes must leave the kernel's cache there too, since
# libfuse's call for that differs.
# Label: soak unsanitized
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/debian.common
. "$(dirname "$0")/debian.common"

check_quickstart trixie
# shellcheck disable=SC2016  # the root's shell expands it
check "everything builds with -Werror" inside build '
    cmake --preset release ${CMAKE_BUILD_TYPE:+-DCMAKE_BUILD_TYPE=$CMAKE_BUILD_TYPE}
    cmake --build --preset release -j2 -- -k 0 | sed "/^\[/d"; exit "${PIPESTATUS[0]}"' || finish
check "the programs are hardened, and the kernel's caches are kept right" \
    inside build 'ctest --preset release -R "^(rules.hardening|mount.caches)$" --output-on-failure --no-tests=error'
finish
