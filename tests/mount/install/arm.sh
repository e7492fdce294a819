#!/bin/bash
# The programs compile without a warning for arm64 and armhf. A replica of each build then runs under QEMU in an ensemble with a
# replica of this machine. All three must reach the same state and count the same memory, whatever the size of a pointer.
# Label: soak
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/debian.common
. "$(dirname "$0")/debian.common"
[[ $(uname -m) == x86_64 ]] || skip "the cross compilers are run on x86-64 only"

new_root cross bookworm
add_sources cross
inside cross 'dpkg --add-architecture arm64; dpkg --add-architecture armhf; apt-get update
    apt-get install -y --no-install-recommends cmake ninja-build lowdown protobuf-c-compiler uthash-dev qemu-user-static' >"$WORK/said" ||
    skip "the tools cannot be installed: $(tail -n 1 "$WORK/said")"

# compile ARCHITECTURE TRIPLET QEMU: also makes $WORK/ARCHITECTURE, with scripts that run the programs under QEMU
compile() {
    local program libraries
    libraries=$("$SOURCES/examples/packages" --list | sed -nE "s/^(lib.*-dev|zlib1g-dev|pkg-config)$/&:$1/p" | xargs)
    inside cross "apt-get install -y --no-install-recommends gcc-$2 $libraries
        PKG_CONFIG=$2-pkg-config cmake -S . -B build/$1 -G Ninja -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_C_COMPILER=$2-gcc \
            -DPACT_TESTS=OFF -DPACT_WERROR=ON
        cmake --build build/$1 -j2 -- -k 0 --quiet" || return
    # apt may remove these libraries when it installs those of the next architecture.
    mkdir -p "$WORK/$1/lib"
    cp -a "$WORK/cross/usr/lib"/{"$2",ld-linux-*} "$WORK/$1/lib"
    for program in pactd pactctl; do
        printf '#!/bin/sh\nexec %s -L %s %s "$@"\n' "$WORK"/{"cross/usr/bin/qemu-$3-static","$1","cross/src/build/$1/$program"} |
            install /dev/stdin "$WORK/$1/$program"
    done
}
check "the programs compile for arm64" compile arm64 aarch64-linux-gnu aarch64
check "the programs compile for armhf" compile armhf arm-linux-gnueabihf arm
((FAILURES == 0)) || finish

on() { PACT_BIN=$WORK/$1 "${@:2}"; }
memory_of() { SERVERS=127.0.0.1:${CLIENT_PORTS[$1]} ctl --json limits | grep -oE '"used":[0-9]+'; }
KEYS=$WORK/keys
ctl keygen "$KEYS" >/dev/null
start_ensemble 3 --snapshot-every 100
for i in 2 3; do stop_replica $i; done
on arm64 start_replica 2 --snapshot-every 100
on armhf start_replica 3 --snapshot-every 100
check "the three builds form an ensemble" eventually all_follow
start_mount "$WORK/mnt"
check "a mount writes" cp -a "$SOURCES/examples" "$SOURCES/proto" "$WORK/mnt"
stop_mount "$WORK/mnt"
check "all replicas have the same state" eventually same_digests
check "all replicas count the same memory" test "$(memory_of 2) $(memory_of 3)" = "$(memory_of 1) $(memory_of 1)"

stop_ensemble
on arm64 start_replica 2
on armhf start_replica 3
check "the two ARM replicas restart from their disks, and elect a leader" eventually all_follow
for architecture in arm64 armhf; do
    check "pactctl for $architecture writes" on $architecture ctl create "/$architecture" x
    check "pactctl for $architecture reads" cmp "$SOURCES/proto/pact.proto" <(on $architecture ctl get /proto/pact.proto)
done
check "both have the same state" eventually same_digests
stop_ensemble
finish
