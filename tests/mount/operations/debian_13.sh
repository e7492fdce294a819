#!/bin/bash
# On a bare Debian 13, with its newer compiler and libfuse, the quickstart leads to a live mount, and everything builds without
# a warning. Names that another host removes must leave the kernel's cache there too, since libfuse's call for that differs.
# Label: soak
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
command -v mmdebstrap >/dev/null || skip "there is no mmdebstrap"
cd "$(dirname "$0")/../../.." || exit 1

root=$WORK/root
mmdebstrap --quiet --variant=apt --include=procps trixie "$root" || skip "mmdebstrap cannot make a Debian 13 here"
mkdir "$root/src"
tar -c --exclude=./build --exclude=./.git . | tar -x -C "$root/src" || fail "the sources cannot be copied"

# inside SCRIPT: runs it in the sources there. Its mounts and processes end with it. Only the end of its output is shown.
# shellcheck disable=SC2016  # the inner shell expands it
inside() {
    unshare --mount --pid --fork bash -ec 'mount --bind "$0" "$0"; mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"
        exec chroot "$0" env -i PATH=/usr/sbin:/usr/bin bash -ec "cd /src; $1"' "$root" "$1" 2>&1 | tail -n 20
}

check "the quickstart and its --stop pass" inside 'examples/quickstart; test -d /mnt/pact/tour; examples/quickstart --stop' || finish
check "everything builds with -Werror" inside 'examples/packages libcmocka-dev iproute2 python3
    cmake --preset release; cmake --build --preset release -j2' || finish
check "the programs are hardened, and the kernel's caches are kept right" \
    inside 'ctest --preset release -R "^(rules.hardening|mount.caches)$" --output-on-failure --no-tests=error'
finish
