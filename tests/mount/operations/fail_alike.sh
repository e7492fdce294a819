#!/bin/bash
# "All replicas fail alike" in damage.md brings back every acknowledged write. Three replicas and pactctl meet two bugs of
# buggy/bugs.c: an entry that aborts, and a znode that the loader refuses.
# Label: unsanitized
# shellcheck source=tests/mount/operations/procedures.common
. "$(dirname "$0")/procedures.common"
ulimit -c 0
SOUND=$PACT_BIN PACT_BIN=$PACT_TESTS/buggy
export PACTD_SNAPSHOT_EVERY=100 PACTD_SILENCE=1000 PACTD_HTTP=0.0.0.0:7381
SEE='see "All replicas fail alike" in pactfs-operations\(7\)'

write_some() { # DIRECTORY
    local i
    ctl mkdir "$1" >/dev/null || fail "$1 is not created"
    for i in {1..50}; do
        ctl create "$1/$i" "$(printf '%2000d' "$i")" >/dev/null || fail "$1/$i is not created"
        echo "$1/$i" >>"$WORK/acknowledged"
    done
}
has_all_writes() { ! ctl ls -R / | grep -vxFf - "$WORK/acknowledged"; }
have_snapshots() { for id in 1 2 3; do status_of "$id" | jq -e '.snapshot_zxid > 0' || return; done; }
snapshots() { ls "$WORK"/host-[123]/var/lib/pactfs/snapshot-*; }
kill_all() { for id in "${!REPLICA_PIDS[@]}"; do kill_replica "$id"; done 2>/dev/null; }
forget_logs() { for id in 1 2 3; do : >"$WORK/replica-$id.log"; done; }
zxid_of() { ctl -j backup --check "$1" | grep -oP '"zxid":\K\d+'; }

restore_the_highest() {
    local file highest
    highest=$(for file in "$WORK"/backup/host-?; do echo "$(zxid_of "$file") $file"; done | sort -n | tail -n 1)
    page_says 'the backup with the highest zxid on all members'
    for host in 1 2 3; do check "host $host gets the backup" on $host "pactctl restore --force ${highest#* }"; done
    start 1 2 3
    page_says 'keeps the old files'
    check "the old log is kept" compgen -G "$(data 1)/former-*/log-*"
    check "the restored cluster is well" eventually ctl health --strict
    check "it has all $(wc -l <"$WORK/acknowledged") acknowledged writes" has_all_writes
    rm "$WORK"/backup/host-?
}

found 1=1 2=2 3=3

echo "# an entry aborts"
HEADING='No replica starts'
write_some /before-poison
eventually have_snapshots
ctl create /poison x &>/dev/null &
writer=$!
eventually grep -qh 'has crashed' "$WORK"/replica-?.log
poison=$(grep -hoP -m 1 'has crashed in the entry at zxid \K0x[0-9a-f]+' "$WORK"/replica-?.log | head -n 1)
# A replica that has not learnt of the commit has no majority any more, and crashes only at its next start.
kill_hard $writer
kill_all
for id in 1 2 3; do
    : >"$WORK/replica-$id.log"
    start $id
    eventually grep -qE 'has crashed|serving on port' "$WORK/replica-$id.log"
    if grep -qE "has crashed in the entry at zxid $poison\\..*$SEE" "$WORK/replica-$id.log"; then crashed[id]=$id; fi
    kill_all
done
check "a majority names that entry and the manual at each start" test ${#crashed[@]} -ge 2
for host in 1 2 3; do
    if [[ ${crashed[host]:-} ]]; then
        said=$(on $host "$(fill_in "$(command_of "$HEADING" 'backup --data')" NAME=host-$host)" 2>&1)
        check "host $host: the plain backup names the entry" grep -F -- "--before $poison leaves out" <<<"$said"
        check "  and leaves no file" not compgen -G "$WORK/backup/host-$host*"
        follow_block $host "$HEADING" --before NAME=host-$host "ZXID=$poison"
    else
        follow_block $host "$HEADING" 'stop pactd' NAME=host-$host
    fi
done
restore_the_highest

echo "# a snapshot does not load"
HEADING='A snapshot does not load'
all_are_named() { ctl -j health | jq -e '.healthy and [.attention[] | select(.problem == "snapshot does not load").id] == [1, 2, 3]'; }
metric_is() { curl -sf "http://$(address 1):7381/metrics" | grep -x "pactfs_snapshot_unloadable $1"; }
check "the metric is 0" metric_is 0
ctl create /web/unloadable precious >/dev/null
spoilt=$(printf %#x "$(ctl -j stat /web/unloadable | grep -oP '"czxid":\K\d+')")
write_some /after-unloadable
check "health names each member" eventually all_are_named
before=$(snapshots)
check "health --strict fails" not ctl health --strict
check "status says so too" grep 'the last snapshot of replica 2 does not load' <(ctl status)
check "the metric is 1" metric_is 1
page_says "names the znode that was refused"
check "the log names the znode" log_says 1 "does not load, which is a bug: .* /web/unloadable, last changed at zxid $spoilt\\..*$SEE"
check "a backup warns of a restart" ctl_refuses 'does not load, which is a bug. Restart no replica' 1 backup "$WORK/backup/none"
write_some /later
check "the older snapshots stay" diff <(snapshots) - <<<"$before"
stop 3
check "so does a backup while a member is down" ctl_refuses 'Restart no replica' 1 backup "$WORK/backup/none"
check "a backup from the directory names the znode" \
    ctl_refuses 'would not load, which is a bug: the cause is the znode /web/unloadable' 1 backup --data "$(data 3)" "$WORK/backup/none"
kill_all
start 1 2 3
eventually ctl health
check "a restart of all replicas loses nothing" has_all_writes

page_says "Undo that znode's last change"
check "the znode's data is saved" ctl create /web/saved "$(ctl get /web/unloadable)"
check "the znode is removed" ctl rm /web/unloadable
echo /web/saved >>"$WORK/acknowledged"
check "a backup works again" ctl backup "$WORK/backup/again"
kill_all
HEADING='No replica starts'
for host in 1 2 3; do follow_block $host "$HEADING" 'stop pactd' NAME=host-$host; done
restore_the_highest

echo "# a release without the check has purged all that loads"
stop 1 2 3
sed -i '/^history =/d' "$(etc 3)/pactd.conf"
PACT_BIN=$SOUND start 1 2 3
eventually ctl health --strict
ctl create /unloadable x >/dev/null
spoilt=$(ctl -j stat /unloadable | grep -oP '"czxid":\K\d+')
has_only_later_snapshots() { # The first snapshot is that of the restore.
    for _ in {1..10}; do ctl set /web/page "$(printf '%100000d' 1)"; done
    for file in "$(data 3)"/snapshot-*; do ((0x${file##*-} > spoilt)) || return; done
}
eventually has_only_later_snapshots
kill_replica 3
forget_logs
start 3
ends_with_1 3 "the replica does not start"
check "it advises keeping the directory" log_says 3 "This is a bug: keep the directory, restart no other replica, and $SEE"
rm -r "$(data 3)"
start 3
check "an empty replica says why it cannot join" log_says 3 "from the leader cannot be stored: it does not load, which is a bug.*$SEE"
check "no message advises an empty directory" not grep -i empty "$WORK"/replica-?.log
finish
