#!/bin/bash
# The history gives way to the state: on a disk that is too small for it, and when one of its files is damaged. A member
# that cannot store the leader's snapshot pauses, says why, is not healthy, and catches up when it has space.
. "$(dirname "$0")/../support/lib.sh"

http=$(free_ports 1)
get() { curl -sS -m 20 "${@:2}" "http://127.0.0.1:$http$1"; }
health_is() { [[ $(get /health -o /dev/null -w '%{http_code}') == "$1" ]]; }
metric() { get /metrics | awk -v name="$1" '$1 == name { print $2 }'; }
small_disk() { # DIRECTORY SIZE
    mkdir -p "$1" && mount -t tmpfs -o "size=$2,mode=700" none "$1" || exit 1
    MOUNT_PIDS[$1]='' # It is unmounted at exit.
}
head -c 1000000 /dev/urandom >"$WORK/value"
set_value() { ctl set /large - <"$WORK/value"; }
write_mb() { for ((n = 0; n < $1; n++)); do eventually set_value || return; done; }
files() { find "$DATA" -name "$1-*" | sort; }
write_entries() { for _ in {1..17}; do ctl set /mark x || return; done; } # With their sessions, these are 51.
has_snapshots() { write_entries && (($(files snapshot | wc -l) >= $1)); }
damage() { printf damage | dd of="$1" bs=1 seek="$2" conv=notrunc status=none; }

echo "# damaged history"
start_pactd --history 24h --snapshot-every 100
ctl create /large >/dev/null && ctl create /mark >/dev/null
check "the history has several segments" write_mb 18
count=$(files snapshot | wc -l)
check "and snapshots after them" eventually has_snapshots $((count + 3))
ctl set /mark last
kill_hard "$PACTD_PID"
oldest=$(files log | head -n 1)
damage "$oldest" 2000100
start_pactd --history 24h
check "the replica starts with the last write" test "$(ctl get /mark)" = last
check "and names the file" grep -q "old history is dropped: ${oldest##*/}: corrupt" "$WORK/pactd.log"
for snapshot in $(files snapshot | head -n -2); do damage "$snapshot" 600000; done
check "the changes are listed in spite of damaged snapshots" grep -q /mark <(ctl log /mark)
check "the replica names them" eventually grep -q 'old history is dropped: snapshot-.*corrupt' "$WORK/pactd.log"
stop_pactd

echo "# history on a small disk"
DATA=$WORK/small
small_disk "$DATA" 40m
start_pactd --history 24h --http "$http"
ctl create /large >/dev/null
check "more is written than the disk holds" write_mb 45
check "the replica says what it gives up" grep -q 'old history is dropped: the disk is short of space' "$WORK/pactd.log"
check "and counts it" test "$(metric pactfs_history_drops_total)" -gt 0
check "the audit trail still has the first change" grep -q 'created /large' <(ctl log /large)
digest=$(ctl digest)
kill_hard "$PACTD_PID"
start_pactd
check "what is left is the whole state" test "$(ctl digest)" = "$digest"
stop_pactd

echo "# a member without space for the leader's snapshot"
start_ensemble 3 --snapshot-every 100
eventually all_follow || fail "the ensemble does not begin"
stop_replica 3
for i in {1..12}; do eventually ctl create "/file$i" - <"$WORK/value" >/dev/null; done
ctl create /mark >/dev/null
is_purged() { write_entries && [[ ! -e $WORK/data-1/log-0000000000000001 && ! -e $WORK/data-2/log-0000000000000001 ]]; }
check "the others purge their logs" eventually is_purged
small_disk "$WORK/data-3" 20m
start_replica 3 --http "$http"
pauses() { grep -q "cannot be stored: .*No space left on device; retrying in $1 s" "$WORK/replica-3.log"; }
check "the member names the cause, and pauses" eventually pauses 4
check "it is not healthy" health_is 503
check "and says why" grep -q 'snapshot.*disk is full' <(get /health)
check "the metrics show it" test "$(metric pactfs_disk_full) $(metric pactfs_snapshot_install_failing)" = '1 1'
check "the next pause is longer" eventually pauses 8
mount -o remount,size=100m "$WORK/data-3"
check "with space it follows" eventually follows 3
check "and is healthy" eventually health_is 200
check "all have the same" eventually same_digests
stop_ensemble
finish
