#!/bin/bash
# Old copies of data directories are put back while the replicas are stopped, and new writes get the zxids of the lost
# ones. A mount that has seen those is refused, and says why; a replica that has them gives them up for what the others
# have. Who only comes back, after a restart, a kill or a change of leaders, is never refused.
# shellcheck disable=SC2016  # checks are evaluated later
. "$(dirname "$0")/../support/lib.sh"

mnt=$WORK/mnt other=$WORK/other
log_says() { grep -qsE "$1" "$WORK"/{pactd,replica-?}.log; }
refused() { log_says 'a mount is refused: the mount has seen another history of this cluster'; }
connected() { grep -qx 'state connected' "$mnt/.pact/session"; }
shows() { sync "$mnt" && [[ -e $mnt/$1 ]]; }
put_back() { rm -rf "$1" && cp -a "$2" "$1"; } # DATA COPY
write_lost() { for i in {1..5}; do echo lost >"$mnt/lost$i" || fail "a write"; done; }
# Through another mount; more entries than were lost.
write_new() { # NAME
    start_mount "$other"
    for i in {1..60}; do mkdir "$other/$1$i" || fail "a write"; done
    stop_mount "$other"
}

# After write_lost, another start, and write_new: nothing of the new history is mixed with what the mount shows.
mount_is_refused() {
    check "the mount is refused, though this history is longer" eventually refused
    check "it shows what it did" eval '[[ $(<"$mnt/lost5") == lost && ! -e $mnt/new60 ]]'
    check "its log says why" eventually grep -q 'no replica takes this mount: another cluster, or another history' "$mnt.log"
    stop_mount "$mnt"
    start_mount "$mnt"
    check "mounted again, it has what there is now" eval 'shows new60 && [[ ! -e $mnt/lost5 ]]'
}

echo "# one replica that comes back"
start_pactd
start_mount "$mnt"
echo kept >"$mnt/kept"
stop_pactd
cp -a "$DATA" "$WORK/copy"
start_pactd
check "after a restart the mount goes on" eventually connected
worker=$(worker_of "$(mount_pid "$mnt")")
freeze "$worker"
kill_hard "$PACTD_PID"
start_pactd
write_new meanwhile
kill -CONT "$worker"
check "after a kill, when others were there first, too" eventually shows meanwhile60
if needs resent_calls; then
    kill -9 "$worker"
    check "and its next worker" eventually shows meanwhile60
fi
check "it was not refused" not refused

# In the same epoch the new entries have the zxids of the lost ones; in another there is none at the last of those.
for epochs in same other; do
    echo "# one replica with its old data, in the $epochs epoch"
    stop_mount "$mnt"
    stop_pactd
    put_back "$DATA" "$WORK/copy"
    start_pactd
    start_mount "$mnt"
    write_lost
    kill_hard "$PACTD_PID"
    put_back "$DATA" "$WORK/copy"
    start_pactd
    [[ $epochs == same ]] || { stop_pactd && start_pactd; }
    write_new new
    mount_is_refused
done
stop_mount "$mnt"
stop_pactd
rm "$WORK/pactd.log"

echo "# most of three with their old data"
start_ensemble 3
start_mount "$mnt"
echo kept >"$mnt/kept"
stop_ensemble
for i in 1 2 3; do cp -a "$WORK/data-$i" "$WORK/copy-$i"; done
for i in 1 2 3; do start_replica $i; done
check "they come back, the mount goes on" eventually connected
check "nobody was refused, no history was another" not log_says 'another (history|entry)'
write_lost
check "all have what will be lost" eventually same_digests
for i in 1 2 3; do kill_replica $i; done
put_back "$WORK/data-1" "$WORK/copy-1"
put_back "$WORK/data-2" "$WORK/copy-2"
for i in 1 2; do start_replica $i; done
eventually leader || fail "nobody leads"
write_new new
mount_is_refused
start_replica 3
check "the third takes what the others have" eventually follows 3
check "and says why" grep -qE 'member [12] has another entry at zxid .*older copies' "$WORK/replica-3.log"
check "all have the same" eventually same_digests
stop_mount "$mnt"
stop_ensemble

# The replica of the other mount ends after the refusal. So the refused mount has been without an answer for longer.
echo "# a refusal is not logged as silence"
after_refusal() { sed -n '/no replica takes this mount/,$p' "$mnt.log"; }
KEYS=$WORK/own-keys DATA=$WORK/silent PORT=0
for keys in "$KEYS" "$WORK/other-keys"; do "$PACT_BIN/pactctl" keygen "$keys" >/dev/null; done
start_pactd --key "$KEYS/replica.key"
silent=$PACTD_PID
start_mount "$other"
DATA=$WORK/replaced PORT=0
start_pactd --key "$KEYS/replica.key"
start_mount "$mnt"
stop_pactd
rm -r "$DATA"
start_pactd --key "$WORK/other-keys/replica.key"
eventually grep -q 'no replica takes this mount' "$mnt.log" || fail "the mount is not refused"
eventually grep -q 'writes fail with' "$mnt.log" || fail "the mount logs no outage"
check "a refused mount does not blame the majority" not grep 'a majority answers' <(after_refusal)
kill_hard "$silent"
check "a mount without a replica says that none answers" eventually grep -q 'no replica answers: see whether' "$other.log"
check "the refused mount does not" not grep 'no replica answers: see whether' <(after_refusal)
stop_mount "$other"
stop_mount "$mnt"
stop_pactd
finish
