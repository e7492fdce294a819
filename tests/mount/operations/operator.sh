#!/bin/bash
# An operator's routine tasks, on separate hosts with the Debian package's programs, while others write through a mount
# from fstab. The replicas are upgraded one by one (with PACT_SOAK from the last release). Three members become five, a
# backup is taken, a disk is lost, and a host is replaced by one with another address. All keys are changed, and the
# backup is restored elsewhere. No acknowledged write is lost or applied twice, and no write takes a second.
# Label: timed
# shellcheck source=tests/mount/support/members.common
. "$(dirname "$0")/../support/members.common"
# shellcheck source=tests/mount/support/hosts.common
. "$(dirname "$0")/../support/hosts.common"
# shellcheck source=tests/mount/support/keys.common
. "$(dirname "$0")/../support/keys.common"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
# shellcheck source=tests/mount/install/package.common
. "$(dirname "$0")/../install/package.common"

check "the package is made" make_package "$WORK"
check "and unpacked" dpkg-deb -x "$WORK"/pactfs_*.deb "$WORK/installed"
PACT_BIN=$WORK/installed/usr/bin
mount --bind "$PACT_BIN" /usr/local/bin || fail "a place where mount(8) looks"

# Mounts come from a line of fstab, and are in the background.
mount_at() { # MNT SERVERS
    mkdir -p "$1"
    echo "$2 $1 fuse.pactfs key=$KEYS/mount.key,_netdev 0 0" >>"$WORK/fstab"
    check "mount(8) mounts what fstab has" mount -T "$WORK/fstab" "$1" || finish
    MOUNT_PIDS[$1]=$(pgrep -f -x -- "pactfs $2 $1( .*)?") || fail "nobody serves $1"
    [[ /proc/$(mount_pid "$1")/exe -ef $PACT_BIN/pactfs ]] || fail "mount(8) has found another pactfs"
}
stop_mount() {
    umount "$1" || fail "cannot unmount $1"
    eventually has_exited "$(mount_pid "$1")" || fail "the mount at $1 does not end"
    unset "MOUNT_PIDS[$1]"
}

http=$(free_ports 1) hosts=0
place() { # a new host
    hosts=$((hosts + 1))
    host_up $hosts
    PLACE=$(place_on $hosts)
}
start_newcomer() { # The new replica starts at its address in the list.
    local address
    address=$(tr , '\n' <<<"$ENSEMBLE" | sed -n "s/^$1=\([^:]*\):.*/\1/p")
    NETNS[$1]=$(host_name "${address##*.}")
    start_replica "$1" --http "$address:9100"
    urls[$1]=$address:9100
    watch_all
}

# Prometheus scrapes all replicas twice a second.
urls=()
watch_all() { # Prometheus reads the file again when the file is replaced.
    printf '%s\n' "${urls[@]}" | paste -sd, | sed 's/.*/[{"targets": ["&"]}]/; s/,/", "/g' >"$WORK/new.json"
    mv "$WORK/new.json" "$WORK/targets.json"
}
begin_watching() {
    installed prometheus || return 0
    cat >"$WORK/prometheus.yml" <<END
scrape_configs:
  - job_name: pactd
    scrape_interval: 500ms
    scrape_timeout: 500ms
    file_sd_configs: [{files: [$WORK/targets.json], refresh_interval: 1s}]
END
    prometheus --config.file="$WORK/prometheus.yml" --storage.tsdb.path="$WORK/prometheus" \
        --web.listen-address=127.0.0.1:"$http" 2>"$WORK/prometheus.log" &
    prometheus=$!
}
query() { curl -sS "http://127.0.0.1:$http/api/v1/query" --data-urlencode "query=$1"; }
figures() { query "$1" | grep -o '"value":\[[^]]*]' | sed -E 's/.*"([^"]*)"]/\1/'; }
sees_five() { [[ $(figures 'count(up == 1)') == 5 && $(figures 'max(znode_count)') -gt 0 ]]; }

KEYS=$WORK/keys
ctl keygen "$KEYS" >/dev/null
begin_network
for i in 1 2 3; do
    place
    replica_on $i $hosts
done
found() {
    local i
    for i in 1 2 3; do start_replica $i; done
    eventually leader || fail "nobody leads"
}
if [[ ${PACT_SOAK:-} ]] && find_released; then
    PACT_BIN=$RELEASED found
else
    found
fi
start_mount "$mnt"
begin_writing

in_service() { leads "$1" || follows "$1"; }
for i in 1 2 3; do
    stop_replica $i
    start_newcomer $i
    check "replica $i is upgraded" eventually in_service $i
done
is_newest() { grep -q "\"state_version\":$(newest_version)," <(ctl --json status); }
check "with the last one all are at the newest state version" eventually is_newest

begin_watching
add 4
add 5
check "all five follow or lead" eventually all_follow

team() { "$PACT_BIN/pactctl" -s "$SERVERS" -k "$@"; }
ctl mkdir -p /team
check "a team gets a key of its own" ctl grant --key-out "$WORK/team.key" team /team rw
check "with which it writes" team "$WORK/team.key" create /team/note before
check "a backup is taken" ctl backup "$WORK/backup"
team "$WORK/team.key" set /team/note after

lost=$(leader)
kill_replica "$lost"
rm -rf "$WORK/data-$lost"
start_newcomer "$lost"
check "the leader loses its disk, and comes back" eventually all_follow
replace "$lost"
check "its host is replaced by another" eventually all_follow

# The keys of the replicas, the mounts and the team are changed. The old keys stay valid until all have the new ones.
all_take() { # WORDS
    local i
    for i in "${!REPLICA_PIDS[@]}"; do takes "$i" "$1" || return; done
}
cp -p "$KEYS/mount.key" "$WORK/old.key"
check "other keys are made for all" ctl keygen --after "$KEYS/replica.key" "$WORK/next"
for i in "${!REPLICA_PIDS[@]}"; do put "$i" "$WORK/next/replica.key"; done
check "each replica takes its own while it runs" all_take 'its key counts, and still the one before'
mv "$WORK/next"/*.key "$KEYS" # The mounts read their keys from this directory too.
check "the team gets another key" ctl rekey --key-out "$WORK/new.key" team
check "and its old one ends" ctl rekey --end-old team
check "it opens nothing more" not team "$WORK/team.key" get /team/note
for i in "${!REPLICA_PIDS[@]}"; do end_old_key "$i"; done
check "the replicas' old one ends" all_take 'its key alone counts'
check "and so does that of the mounts, which came of it" not team "$WORK/old.key" ls /
check "the team's new one does" test "$(team "$WORK/new.key" get /team/note)" == after
check "all five follow or lead" eventually all_follow

elsewhere() { # Restores the backup in a separate ensemble.
    local SERVERS
    start_pactd --key "$KEYS/replica.key" --restore "$WORK/backup"
    check "the backup is restored elsewhere" test "$(ctl get /team/note)" == before
    check "with what was written until then" grep -q . <(ctl ls /load/queue)
    stop_pactd
}
elsewhere

if [[ ${prometheus:-} ]]; then
    check "Prometheus sees all five" eventually sees_five
    check "and has no complaint" not grep -E 'level=(warn|error)' "$WORK/prometheus.log"
    kill "$prometheus"
    wait "$prometheus"
fi

judge
check "all have the same" eventually same_digests
stop_mount "$mnt"
stop_ensemble
finish
