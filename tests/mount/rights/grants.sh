#!/bin/bash
# Teams share an ensemble. Each team's key gives access only to what was granted, even for root. Keys are changed and
# revoked while the other teams keep working.
# Label: default fast
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
start_mount "$WORK/mnt"
cd "$WORK/mnt" || exit 1
mkdir web other
echo mine >web/file
echo theirs >other/file

gives() { # ERRNO CALL ARGUMENT...
    local wanted=$1 got
    shift
    got=$("$PACT_TESTS/op" "$@")
    [[ $got == "$wanted" ]] || fail "$*: $got instead of $wanted"
    pass "$*: $wanted"
}

refuses_to_open() { [[ $("$PACT_TESTS/op" openw "$1") == EACCES ]]; }

# with KEY ARGUMENT...: pactctl with another key
with() {
    local key=$1
    shift
    "$PACT_BIN/pactctl" -s "$SERVERS" -k "$key" "$@"
}

echo "# what a replica keeps of root's rights, and what a core would have of its memory"
replica=/proc/${REPLICA_PIDS[1]}
check "no new privileges" grep -q '^NoNewPrivs:.1$' "$replica/status"
[[ ${PACT_SANITIZED:-} ]] || check "what a replica never does is forbidden to it" grep -q '^Seccomp:.2$' "$replica/status"
# The replica keeps the capabilities for files, ports, priority and limits.
kept=$(sed -n 's/^CapEff:\t/0x/p' "$replica/status")
check "none of root's other rights" test $((kept & ~0x1800402)) == 0
check "nothing of a replica's memory" grep -q '^00000000$' "$replica/coredump_filter"
check "nor of a mount's" grep -q '^00000000$' "/proc/$(mount_pid "$WORK/mnt")/coredump_filter"
check "no key on a command line" not grep -qsf <(tail -qn +2 "$KEYS"/*.key) "$replica/cmdline" "/proc/$(mount_pid "$WORK/mnt")/cmdline"

echo "# who may read all, and change one directory"
check "a key to read" ctl grant --key-out "$WORK/team.key" team / r
check "and to change one directory" ctl grant team /web rw
[[ $(stat -c %a "$WORK/team.key") == 600 ]] || fail "others can read the key"
check "a key is not written over" not ctl grant --key-out "$WORK/team.key" more / r
check "and nobody is made then" not grep -q more <(ctl principals)
start_mount "$WORK/team" -o "key=$WORK/team.key"
cd "$WORK/team" || exit 1
gives OK open other/file
gives OK mkdir web/new
gives EACCES mkdir new
gives EACCES mkdir other/new
gives EACCES unlink other/file
gives EACCES rename other/file web/stolen
gives EACCES rename web/file other/given
gives EACCES rmdir web/../other
gives EACCES openw other/file
gives OK openw web/file
written_at() { echo mine >web/file && getfattr --only-values -n user.pact.mzxid web/file; }
before=$(written_at)
check "a write is one entry of the log, as with any key" test $(($(written_at) - before)) == 1
ctl grant team /web r
eventually refuses_to_open web/file || fail "the mount goes by a grant that has ended"
ctl grant team /web rw
eventually not refuses_to_open web/file || fail "the mount does not go by its new grant"
[[ $(cat "$WORK/mnt/other/file") == theirs ]] || fail "it was written"
check "what is refused is logged" grep -q 'warn team at .*may not make' "$WORK"/replica-1.log
check "the list says who may what" grep -qE '^team +1 - +rw +/web$' <(ctl principals)

echo "# who may not read all"
check "a key for one directory" ctl grant --key-out "$WORK/web.key" web /web rw
check "the tree is not sent to it" not with "$WORK/web.key" ls -R /
check "it can look at its own" test "$(with "$WORK/web.key" ls /web | head -1)" == file
check "and change it" with "$WORK/web.key" set /web/file $'mine\n'
check "and nothing else" not with "$WORK/web.key" set /other/file mine
check "nor look at it" not with "$WORK/web.key" get /other/file
check "nor is it a key to change rights" not with "$WORK/web.key" grant web / rw
[[ $(with "$WORK/web.key" whoami /web/file) == 'web, may read and change /web/file, by the grant of /web' ]] || fail "whoami"
[[ $(with "$WORK/web.key" whoami) == 'web, may neither read nor change /' ]] || fail "whoami above the grant"
[[ $(ctl whoami) == 'mount, may read and change /, and everything else' ]] || fail "whoami of mount.key"

echo "# a mount of what may be read"
cd / || exit 1
start_mount "$WORK/web" -o "key=$WORK/web.key,root=/web"
[[ $(cat "$WORK/web/file") == mine ]] || fail "the file is not there"
check "it can be changed" sh -c "echo more >>'$WORK/web/file' && sync '$WORK/web/file'"
[[ $(sync "$WORK/mnt" && cat "$WORK/mnt/web/file") == $'mine\nmore' ]] || fail "it was not changed"
start_mount "$WORK/all" -o "key=$WORK/web.key"
check "above it there is only the way to it" test "$(ls -A "$WORK/all")" == web
check "the rest cannot be found" not test -e "$WORK/all/other"
check "nor made" not mkdir "$WORK/all/other"
mkdir "$WORK/none"
check "another directory is refused" not timeout 20 "$PACT_BIN/pactfs" -o "key=$WORK/web.key,root=/other" "$SERVERS" "$WORK/none"
mv "$WORK/mnt/other/file" "$WORK/mnt/web/given"
check "what moves in is seen" eventually test -e "$WORK/web/given"
mv "$WORK/mnt/web/given" "$WORK/mnt/other/file"
check "what moves out is not" eventually not test -e "$WORK/web/given"
stop_mount "$WORK/all"
cd "$WORK/team" || exit 1

echo "# another key, while the mount goes on"
check "a second one" ctl rekey --key-out "$WORK/new.key" team
check "both are valid" with "$WORK/team.key" status
check "the new one, too" with "$WORK/new.key" status
gives OK mkdir web/still
check "the old one ends" ctl rekey --end-old team
check "it opens nothing" not with "$WORK/team.key" status
check "the new one does" with "$WORK/new.key" status

echo "# mount.key"
cd / || exit 1
check "a key cannot revoke its own rights" not ctl revoke mount
check "who has replica.key does" with "$KEYS/replica.key" revoke mount
check "mount.key opens nothing any more" not ctl status
check "and can be replaced" with "$KEYS/replica.key" grant --key-out "$WORK/mount.key" mount / rw
check "by a new one" with "$WORK/mount.key" ls /web
finish
