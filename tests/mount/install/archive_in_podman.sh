#!/bin/bash
# .package/archive-in-debian passes the sources into a real container, and the results out of it. A short script stands in for the
# build, which archive_in_debian.sh runs.
# Label: soak unsanitized
. "$(dirname "$0")/../support/lib.sh"
installed podman runc busybox || skip
mkdir -p "$WORK"/{src/.package,image/bin}
cp "$(dirname "$0")/../../../.package/archive-in-debian" "$WORK/src/.package"
cd "$WORK/src" || fail "no copy"
cat >.package/archive <<'END'
#!/bin/sh -e
test "$1" = arm64
mkdir build
cp input "build/pactfs-1-linux-$1.tar.xz"
END
chmod +x .package/archive
noise 1000000 >input

for directory in /run /var/lib /dev/shm; do mount -t tmpfs none $directory || fail "$directory cannot be hidden"; done
export CONTAINERS_CONF=$WORK/containers.conf STORAGE_DRIVER=vfs DEBIAN_IMAGE=localhost/sample
printf '%s\n' '[containers]' 'netns = "none"' 'cgroups = "no-conmon"' 'default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]' \
    '[engine]' 'runtime = "runc"' 'cgroup_manager = "cgroupfs"' >"$CONTAINERS_CONF"
for program in sh env mkdir tar cp; do cp "$(command -v busybox)" "$WORK/image/bin/$program"; done
tar -c -C "$WORK/image" . | podman import --quiet - $DEBIAN_IMAGE >/dev/null || skip "podman does not work here"

check "a failed build fails the command" not .package/archive-in-debian amd64
check "and leaves no result" rmdir build
check "the command names an archive with the right bytes" cmp input "$(.package/archive-in-debian arm64)"
check "no container remains" test -z "$(podman ps --all --quiet)"
finish
