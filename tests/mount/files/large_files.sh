#!/bin/bash
# Files that are larger than one log entry, up to 16 MiB, through mounts. The single cases are in large_files.py.
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

MIB=$((1 << 20))
KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1 --history 1h
a=$WORK/a b=$WORK/b
start_mount "$a" -o commit=1h # Nothing is committed by the clock, however slow the machine is.
mkdir "$a"/{team,cases}
ctl grant --key-out "$WORK/team.key" team / r >/dev/null || fail "grant"
ctl grant team /team rw >/dev/null || fail "grant"
start_mount "$b" -o "key=$WORK/team.key,memory=1M"
head -c $((16 * MIB)) /dev/urandom >"$WORK/largest"
head -c $((3 * MIB + 1)) /dev/urandom >"$WORK/first"
head -c $((5 * MIB - 1)) /dev/urandom >"$WORK/second"
on() { python3 "$(dirname "$0")/large_files.py" "$1" "$a/cases" "$b/cases" "${@:2}"; }
has() { sync "$a" "$b" && cmp "$WORK/$1" "$2"; } # SAMPLE FILE
answers() { [[ $("$PACT_TESTS/op" "${@:2}") == "$1" ]]; }
used_bytes() { echo $(($(stat -f -c '(%b - %f) * %S' "$a"))); }
view_is_small() { value_of "$b/.pact/session" bytes && ((VALUE < MIB)); }

echo "# the largest file"
before=$(used_bytes)
check "a file of 16 MiB is written" cp "$WORK/largest" "$a/team/largest"
check "statfs counts the file" test $((($(used_bytes) - before + MIB / 2) / MIB)) == 16
check "a mount with a granted key and little memory reads the file" has largest "$b/team/largest"
check "that mount drops the content after the close" eventually view_is_small
check "an append beyond 16 MiB fails with EFBIG" answers EFBIG append "$a/team/largest" 1
rm "$a/team/largest"

echo "# writing and reading"
check "writes, appends, holes and truncations give what they give on a local disk" on edits
! needs shared_mappings || check "stores through a mapping reach a mapping on another host" on mapped
! needs tmpfile || check "a file without a name is published whole" on unnamed
check "another host reads the old or the new version of a file that is rewritten" on whole in_place
check "another host reads the old or the new version of a file that is replaced" on whole by_rename
check "SQLite's write-ahead log grows beyond 1 MiB" on write_ahead_log
check "a granted key writes a large file" cp "$WORK/first" "$b/team/file"
check "the other host has the file of the granted key" has first "$a/team/file"
check "the content is dropped although its directory is small" eventually view_is_small
moment=$(digest_of 1 | cut -d' ' -f1)
ln "$a/team/file" "$a/link"
cp "$WORK/second" "$a/link"
check "a write through a hard link shows under the other name" has second "$b/team/file"
check ".pact/at shows the earlier version" has first "$a/team/.pact/at/$moment/file"
cp "$WORK/first" "$a/cases/.pact/data"
check "a directory's own data can be large" has first "$b/cases/.pact/data"

git_() { git -c user.name=test -c user.email=test@example.com -c init.defaultBranch=main "$@"; }
git_ init -q "$WORK/repository"
cp "$WORK/first" "$WORK/repository"
git_ -C "$WORK/repository" add first
git_ -C "$WORK/repository" commit -qm first
check "git clones a repository with a pack of 3 MiB" git_ clone -q --no-local "$WORK/repository" "$a/clone"
sync "$b"
check "the clone is sound on another host" git_ -C "$b/clone" fsck --no-progress

echo "# failures"
check "a mount stages 256 MiB, and then fails a write with ENOSPC" on full_mount
! needs resent_calls || check "a worker that is killed during a commit leaves the old version or the new one" \
    on killed_worker "$(worker_of "$(mount_pid "$a")")" "${REPLICA_PIDS[1]}"
mkfifo "$WORK/go"
# This shell must have no file open on a stopped mount, or each of its children would wait for the mount at its end.
cp "$b/team/file" "$WORK/before"
(exec 5<"$b/team/file" && : >"$WORK/opened" && read -r <"$WORK/go" && cat <&5 >"$WORK/kept" &&
    python3 -c 'import os; os.lseek(5, 0, 0)' && cat <&5 >"$WORK/read") &
reader=$!
eventually test -e "$WORK/opened" || fail "the file is not opened"
worker=$(worker_of "$(mount_pid "$b")")
freeze "$worker"
stop_replica 1
start_replica 1 --history 1h
eventually cp "$WORK/first" "$a/team/file" || fail "no write after the restart"
kill -CONT "$worker"
eventually sync "$b" || fail "the mount does not reconnect"
echo >"$WORK/go"
wait "$reader"
check "a file that was open during a reconnect keeps its version" cmp "$WORK/before" "$WORK/kept"
check "and shows the new version when it is read again" cmp "$WORK/first" "$WORK/read"

echo "# a lowered limit"
ctl limits file=2M >/dev/null || fail "the limit is not set"
sync "$a" "$b"
for mount in a b; do
    small=$WORK/$mount/team/small-$mount
    check "$mount: a file may reach the limit" answers OK write "$small" $((2 * MIB))
    for call in write append truncate fallocate; do
        check "$mount: $call beyond the limit fails with EFBIG" answers EFBIG $call "$small" $((2 * MIB + 1))
    done
    check "$mount: the refused calls have changed nothing" test "$(stat -c %s "$small")" == $((2 * MIB))
done
check "a file above the limit can be changed and shortened, but cannot grow" on above_limit "$a/team/file"

stop_mount "$a"
stop_mount "$b"
stop_ensemble
finish
