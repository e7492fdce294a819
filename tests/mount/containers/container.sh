#!/bin/bash
# Builds the image and runs the container commands of docs/containers.md, first on one host and then on three. podman
# stands in for docker. Replicas do not run as root, stop cleanly, and keep their data. The host and other containers
# see a mount, also after the mount was restarted or killed.
#
# Each host is a set of namespaces with its own /run and /etc, so podman leaves nothing on the machine.
# Label: soak unsanitized
# shellcheck disable=SC2016  # what is given to `eval` and to hosts expands there
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/hosts.common
. "$(dirname "$0")/../support/hosts.common"
# shellcheck source=tests/mount/install/archive.common
. "$(dirname "$0")/../install/archive.common"
for tool in podman podman-compose runc iptables mmdebstrap; do command -v $tool >/dev/null || skip "there is no $tool"; done
[[ -x /usr/lib/podman/aardvark-dns ]] || skip "there is no aardvark-dns, by which podman's containers find each other"
cd "$(dirname "$0")/../../.." || exit 1

# --- the hosts ---

declare -a HOST_PIDS=()
cgroups() { find /sys/fs/cgroup -depth -type d -path '*/libpod_parent*'; }
cgroups >"$WORK/cgroups"

# boot H NETWORK: host H, in this network namespace
boot() {
    local host=$1 etc=$WORK/etc-$1
    cp -a /etc "$etc" && rm -rf "$etc/pactfs"
    mkdir -p "$etc/containers" "$WORK/images"
    printf '[engine]\nruntime = "runc"\ncgroup_manager = "cgroupfs"\n' >"$etc/containers/containers.conf"
    printf '[storage]\ndriver = "overlay"\nrunroot = "/run/containers"\ngraphroot = "%s"\n' \
        "$( ((host)) && echo /var/lib/containers || echo "$WORK/images")" >"$etc/containers/storage.conf"
    ((!host)) || printf '[storage.options]\nadditionalimagestores = ["%s"]\n' "$WORK/images" >>"$etc/containers/storage.conf"
    nsenter --net="$2" unshare --mount --propagation private --pid --uts --fork --kill-child --mount-proc bash -c '
        mount --bind "$1" /etc
        for directory in /run /mnt /var/lib /dev/shm; do mount -t tmpfs none $directory; done
        mount --make-rshared / # as systemd does
        hostname "host$2"
        touch /run/up
        exec sleep infinity' boot "$etc" "$host" 2>"$WORK/host-$host.log" &
    HOST_PIDS[host]=$!
    eventually on "$host" test -e /run/up || fail "host $host is not up"
}

# on H COMMAND...
on() { nsenter --target "$(pgrep -P "${HOST_PIDS[$1]}")" --mount --pid --uts --net --wdns="$PWD" "${@:2}"; }

clean_up_host() {
    kill -9 "$(pgrep -P "${HOST_PIDS[$1]}")" && wait "${HOST_PIDS[$1]}"
    cgroups | grep -vxFf "$WORK/cgroups" | xargs -r rmdir
}

# --- the image ---

mkdir "$WORK/image"
make_archive "$WORK/unpacked"
cp "$ARCHIVE" "$WORK/image"
mmdebstrap --quiet --variant=apt bookworm "$WORK/base.tar" || skip "mmdebstrap cannot make a Debian here"
begin_network
hosts_up+=(0) # Host 0 has the machine's network, for apt.
boot 0 /proc/self/ns/net
on 0 podman import --quiet "$WORK/base.tar" docker.io/library/debian:bookworm-slim >/dev/null || skip "podman does not work here"
check "the image is built" on 0 podman build --isolation chroot --format docker \
    -f examples/container/Containerfile -t pactfs "$WORK/image" || finish

# --- the page's commands ---

mkdir "$WORK/bin"
printf '#!/bin/sh\nexec podman "$@"\n' >"$WORK/bin/docker"
printf '#!/bin/sh\nexec podman-compose --podman-run-args=--pid=host "$@"\n' >"$WORK/bin/docker-compose" # passes over `pid:`
chmod +x "$WORK/bin"/*
export PATH=$WORK/bin:$PATH

# page N: the page's Nth block of commands
page() {
    awk -v n="$1" '/^```/{ code = /sh$/; block += code; next } code && block == n' docs/containers.md
}
quietly() { "$@" >/dev/null 2>&1; } # Without systemd, podman prints many warnings.
seen() { on "$1" grep -q '^state connected' /mnt/pact/.pact/session; }
reads() { [[ $(on "$@") == x ]]; } # H COMMAND...

for i in 1 2 3; do
    host_up $i
    in_host $i ip address add 10.0.0.$i/24 dev eth0
    boot $i "/run/netns/$(host_name $i)"
done

# One host: three replicas and a mount by one command.
compose() { on 1 docker-compose -f examples/container/compose.yaml "$@"; }
inspect() { on 1 docker inspect --format "$2" "container_$1_1"; }
healthy() { on 1 docker healthcheck run "container_$1_1"; }
check "one command starts all" on 1 bash -ec "$(page 1 | head -1)"
check "the host has the mount" eventually seen 1
check "another container sees it" on 1 bash -ec "$(page 1 | tail -1)"
for name in pact1 pact2 pact3 mount; do check "$name is healthy" eventually healthy $name; done
check "a replica is not root" eval '[[ $(on 1 docker exec container_pact1_1 id -u) == 718 ]]'
check "its log is the runtime's" eval 'on 1 docker logs container_pact1_1 2>&1 | grep -E "replica 1: (leads|follows)"'

quietly on 1 docker run -d --name user -v /mnt:/mnt:rslave pactfs sleep infinity
on 1 bash -c 'echo x >/mnt/pact/f'
check "it reads what the host writes" reads 1 docker exec user cat /mnt/pact/f
quietly on 1 docker restart container_mount_1
check "the mount is restarted, for the host" eventually reads 1 cat /mnt/pact/f
check "and for other containers" eventually reads 1 docker exec user cat /mnt/pact/f
quietly on 1 docker kill container_mount_1
eventually eval '[[ $(inspect mount "{{.State.Running}}") == false ]]' && quietly on 1 docker start container_mount_1
check "the mount is killed and started, for the host" eventually reads 1 cat /mnt/pact/f
check "and for other containers" eventually reads 1 docker exec user cat /mnt/pact/f

quietly on 1 docker stop container_pact2_1
check "a replica stops cleanly at the runtime's signal" eval '[[ $(inspect pact2 "{{.State.ExitCode}}") == 0 ]]'
cluster() { on 1 docker exec container_pact1_1 pactctl status | grep ^cluster; }
id=$(cluster)
check "all is taken down" compose down
check "and the mount with it" on 1 bash -c '! mountpoint -q /mnt/pact'
check "it begins again" compose up -d
check "with its data" eventually reads 1 cat /mnt/pact/f
check "as the same cluster" test "$(cluster)" = "$id"
quietly compose down -v

# Three hosts.
"$PACT_BIN/pactctl" keygen "$WORK/keys" >/dev/null
health() { on "$1" docker healthcheck run pactd; }
for i in 1 2 3; do
    cp -a "$WORK/keys" "$WORK/etc-$i/pactfs"
    check "a replica on host $i" on $i bash -ec "$(page 2 | sed "s/--id 1 /--id $i /")"
done
for i in 1 2 3; do check "host $i knows a leader" eventually health $i; done
for i in 1 2 3; do
    check "a mount on host $i" on $i bash -ec "$(page 3)"
    check "which answers" eventually seen $i
done
on 1 bash -c 'echo x >/mnt/pact/f'
check "what one host writes another reads" reads 2 bash -c 'sync /mnt/pact; cat /mnt/pact/f'
{ on 1 bash -c 'exec >/mnt/pact/f; kill -9 $$'; } 2>/dev/null
check "a writer on the host that is killed before its first write leaves the old file" reads 1 cat /mnt/pact/f
on 1 bash -c 'mkdir "/mnt/pact/{owner=$$}worker"'
check "what a process on the host owns goes with it" eventually on 1 bash -c '! ls /mnt/pact/worker'
on 2 inotifywait -qq -t 60 -e create /mnt/pact &
watcher=$!
makes_until_seen() { on 1 mkdir '/mnt/pact/{seq}' && ! kill -0 "$watcher"; }
eventually makes_until_seen
check "what one host makes is an event on another" wait $watcher
check "a mount for its own container needs less" reads 3 docker run --rm --network host --user root --device /dev/fuse \
    --cap-add SYS_ADMIN -v /etc/pactfs:/etc/pactfs pactfs sh -c \
    'pactfs -o key=/etc/pactfs/mount.key 10.0.0.1:7181 /mnt 2>/dev/null && cat /mnt/f'
for i in 1 2 3; do quietly on $i docker restart pactd; done
check "all replicas are restarted, with their data" eventually reads 3 bash -c 'sync /mnt/pact && cat /mnt/pact/f'
for i in 1 2 3; do
    check "nothing is left on host $i" on $i bash -c 'docker stop pactfs pactd && umount pactfs-placeholder && ! mountpoint -q /mnt/pact'
done
finish
