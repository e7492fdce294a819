#!/bin/bash
# The operator sees who uses the handshake of release 1.7.0, ends that handshake, and allows it again. Mounts that were reloaded
# from 1.7.0 keep their locks, and each refused program is told or logged.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/../reload/reload.common"

find_released 2d653258 || skip "$RELEASED"
KEYS=$WORK/keys NEW=$PACT_BIN HTTP=$(free_ports 4)
"$NEW/pactctl" keygen "$KEYS" >/dev/null

address_of() { echo "127.0.0.1:${CLIENT_PORTS[$1]}"; }
ctl_at() { SERVERS=$(address_of "$1") ctl "${@:2}"; }
old_ctl_at() { PACT_BIN=$RELEASED ctl_at "$@"; }
on_host() { "$NEW/pactctl" --config-dir "$WORK/$1" "${@:2}"; }
status_says() { ctl_at "$1" status | grep -E "$2"; } # I PATTERN
has_no_old_links() { ctl -j status | jq -e 'all(.members[]; .old_clients == 0 and (.old_link | not))'; }
old_hosts_are() { [[ $(ctl -j hosts | jq -r 'select(.old).name' | sort | xargs) == "$*" ]]; }
host_has() { ctl hosts | grep -E "^$1 .* $2 "; } # NAME VERSION
metric_is() { curl -fsS "http://127.0.0.1:$((HTTP + $1))/metrics" | grep -xE "pactfs_$2 $3"; } # I NAME PATTERN
is_locked() { ctl locks | grep "/lock-$1"; }
takes_write() { echo "$CHECKS" >"$WORK/$1.mnt/$1" && sync "$WORK/$1.mnt/$1"; }
restart() { # I OPTION...
    stop_replica "$1"
    start_replica "$1" --http $((HTTP + $1)) "${@:2}"
    eventually ctl health --strict || fail "replica $1 does not come back"
}
mount_old() { # NAME I OPTION...
    KEYS='' mount_installed "$WORK/$1.mnt" "$(address_of "$2")" -o "$PATIENT" "${@:3}"
    flock -F "$WORK/$1.mnt/lock-$1" sleep 1000 &
    holders+=($!)
    eventually is_locked "$1" || fail "$1 gets no lock"
}

echo "# replicas of both releases"
PACT_BIN=$RELEASED start_ensemble 3
restart 1
check "a new replica names the old ones" eventually status_says 1 'protocol 2: replica 3 has an earlier release'
check "so does an old replica, of itself" status_says 2 'protocol 2: replica 2 has an earlier release'
check "the metrics count both links" metric_is 1 old_links 2
SERVERS=$(address_of 1) check "the list of hosts marks both" eventually old_hosts_are "(replica-2)" "(replica-3)"
SERVERS=$(address_of 2) PACTFS_MIN_PROTOCOL=3 check "a strict pactctl says why an old replica refuses it" \
    ctl_refuses 'PACTFS_MIN_PROTOCOL=3 needs replicas of 1.8.0' 1 ls /
PACTFS_MIN_PROTOCOL=4 check "another value is refused" ctl_refuses 'must be 2 or 3' 2 ls /
mkdir "$WORK/strict" "$WORK/strict.mnt"
echo PACTFS_MIN_PROTOCOL=3 >"$WORK/strict/mount"
SERVERS=$(address_of 2) check "the file of the mounts counts too" ctl_refuses PACTFS_MIN_PROTOCOL=3 1 --config-dir "$WORK/strict" ls /
check "a strict mount says why too" grep PACTFS_MIN_PROTOCOL=3 \
    <(PACTFS_MIN_PROTOCOL=3 timeout 60 "$NEW/pactfs" -f "$(address_of 2)" "$WORK/strict.mnt" -o "key=$KEYS/mount.key" 2>&1)
stop_replica 1
start_replica 1 --min-protocol 3
check "a replica that ends version 2 too early says so" eventually grep 'member 2 .* min-protocol = 3' "$WORK/replica-1.log"
for i in 1 2 3; do restart $i; done
check "new programs have no old link" eventually has_no_old_links
check "  and the status has no word of it" not status_says 1 protocol

echo "# mounts of the old release"
for name in web late absent; do
    ctl invite --once | PACT_BIN=$RELEASED NEW=$RELEASED on_host $name join --name $name - >/dev/null || fail "$name cannot join"
done
install_program "$RELEASED/pactfs"
holders=()
mount_old web 2 -o "key=$WORK/web/mount.key"
mount_old late 3 -o "key=$WORK/late/mount.key"
mount_old shared 3 -o "key=$KEYS/mount.key"
"$RELEASED/pactctl" --config-dir "$WORK/absent" create /absent >/dev/null
for i in 1 2 3; do
    check "replica $i shows the old client of replica 2" eventually status_says $i 'protocol 2: replica 2 .* 127.0.0.1'
    check "replica $i shows the old clients of replica 3" eventually status_says $i 'protocol 2: replica 3 .* 127.0.0.1'
done
check "all old hosts are marked" eventually eval "old_hosts_are $(printf '%s\n' absent late web "$(hostname)" | sort | xargs)"
check "a note counts the absent one" grep '4 in all, 1 of them absent' <(ctl hosts 2>&1)
check "a new pactctl runs beside an old mount" on_host web create /beside
check "  and the host keeps the mount's version" host_has web 1.7.0,old
check "a new pactctl runs on a host without a mount" on_host absent create /alone
check "  and that host gets the new version" eventually host_has absent "$RELEASE"
ctl grant --key-out "$WORK/team.key" team / r >/dev/null
check "a limited key gets the numbers, but no addresses" jq -e 'any(.members[]; .old_clients > 0) and all(.members[]; .old_client_address == null)' \
    <("$NEW/pactctl" -s "$SERVERS" -k "$WORK/team.key" -j status)

echo "# reloads"
install_program "$NEW/pactfs"
mv "$WORK/late/mount.key" "$WORK/late/away"
for name in web late shared; do check "$name is reloaded" reload "$WORK/$name.mnt"; done
check "only the mount that could not read its key stays old" eventually old_hosts_are late
mv "$WORK/web/mount.key" "$WORK/web/away"
check "a later reload needs no key file" reload "$WORK/web.mnt"
check "  to stay new" eventually old_hosts_are late
mv "$WORK/web/away" "$WORK/web/mount.key"
check "an old command is served" old_ctl_at 1 ls /
check "  and the status remembers it" eventually status_says 2 'protocol 2: the last old client left replica 1 at .*127.0.0.1'
check "  and so do the metrics" metric_is 1 old_handshakes_accepted_total '[1-9][0-9]*'

echo "# the end of version 2"
for i in 1 2 3; do restart $i --min-protocol 3; done
check "the status shows the setting" status_says 1 'replica 1 has min-protocol = 3'
check "the mount without its secret says what it needs" eventually grep 'make the key file readable' "$WORK/late.mnt.log"
mv "$WORK/late/away" "$WORK/late/mount.key"
for name in web late shared; do
    check "$name writes" eventually takes_write $name
    check "$name has its lock" is_locked $name
done
PACT_BIN=$RELEASED check "an old pactctl is refused" ctl_refuses 'another format or version' 1 ls /
check "a replica logs whom it has refused, and why" \
    grep 'turned away: min-protocol = 3 .*(from 127.0.0.1)' "$WORK"/replica-?.log
check "the metrics count the refusal" metric_is 1 old_handshakes_refused_total '[1-9][0-9]*'
check "  and no old link" metric_is 1 old_handshakes_accepted_total 0
install_program "$RELEASED/pactfs"
check "a reload to the old release is refused" refuses "$WORK/web.mnt" 1 'another format or version'
check "  and the mount goes on" takes_write web

echo "# the way back"
for i in 1 2 3; do restart $i; done
for name in web late shared; do
    check "$name is reloaded with the old release" eventually reload "$WORK/$name.mnt"
    check "$name writes" takes_write $name
    check "$name has its lock" is_locked $name
done
kill "${holders[@]}"
wait "${holders[@]}"
for name in web late shared; do stop_mount "$WORK/$name.mnt"; done
stop_ensemble
finish
