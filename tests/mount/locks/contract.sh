#!/bin/bash
# Every way to take a lock keeps THE CONTRACT OF A LOCK in pactfs-semantics(7), under each kind of trouble. The table is
# in contract.py. COLUMNS_LIKE=REGEX runs only some of its columns.
# A process namespace ends all that the jobs leave behind.
# This test runs without reloads, because its cases find the workers by themselves, and stop them.
# Label: delays
[[ ${CONTRACT_INSIDE:-} ]] || CONTRACT_INSIDE=1 exec unshare --mount --pid --fork --kill-child --mount-proc "$0"
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"

start_pactd
boot_host b -o session_timeout=300s
PWD=/ enter_host b
export ON_B=${WITHIN[*]}
WITHIN=()
begin_log "$WORK/a.log"
is_kept() { echo "$1" && [[ $1 != broken* ]]; }
while IFS=$'\t' read -r cell outcome; do
    check "$cell: ${outcome%%:*}" is_kept "$outcome"
done < <(PATH=$PACT_BIN:$PATH PACTFS_SERVERS=$SERVERS python3 -B "$(dirname "$0")/contract.py" "$WORK" </dev/null ||
    printf 'the table\tbroken: status %d\n' $?)
kill "$(child_of "$(mount_pid "$WORK/b")")" # The last jobs may still have files open.
ended "$(mount_pid "$WORK/b")" "the mount"
stop_pactd
finish
