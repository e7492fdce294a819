#!/bin/bash
# A key that the replicas may have is never deleted, and only the command that began with the key goes on with it.
# shellcheck source=tests/mount/pactctl/interrupted.common
. "$(dirname "$0")/interrupted.common"
ctl create -d /a >/dev/null && ctl create -d /b >/dev/null
killed_at_rename() { (strace -fo /dev/null -e trace=/^rename -e inject=/^rename:signal=KILL "${pactctl[@]}" "$@"; exit) 2>/dev/null; }

killed_at_rename grant --key-out key app /a r
exits 1 "key.pending is a key of app" ctl grant --key-out key other /a r
exits 1 "key.pending is a key of app" ctl rekey --key-out key mount
chown 1234 key.pending
exits 1 "belongs to another user" ctl grant --key-out key app /a r
chown 0 key.pending
check "a repeated grant may name another directory" ctl grant --key-out key app /b rw
check "  which the key can write" ctl -k key create /b/c 1
ctl revoke app
exits 1 "key: File exists" ctl grant --key-out key app /a r
check "a revoked key stays revoked" not ctl -k key ls /a

echo "# a revocation before the command is repeated"
killed_at_rename grant --key-out second web /a r
for copy in revoked third.pending fourth.pending; do cp -p second.pending $copy; done
ctl revoke web
check "the grant is repeated" ctl grant --key-out second web /a r
check "  its key works" ctl -k second ls /a
exits 2 "has a key already" ctl grant --key-out third web /a r
check "a rekey finds the revoked key" ctl rekey --key-out fourth web
check "  its key works" ctl -k fourth ls /a
check "no command has revived the revoked key" not ctl -k revoked ls /a

echo "# other files"
ctl keygen foreign >/dev/null && cp -p foreign/mount.key new.pending
exits 1 "not a granted key of this cluster" ctl grant --key-out new app /a r
check "  that file stays" rm new.pending
exits 2 "a name has at most" ctl grant --key-out new 'a b' /a r
check "a refused key is removed" not compgen -G 'new*'

killed_at_rename keygen half
cp -p foreign/mount.key half/
exits 1 "mount.key: File exists" ctl keygen half
check "keygen keeps a mount.key that it did not make" cmp foreign/mount.key half/mount.key
mkdir locked
check "keygen works in a directory that its caller has locked" timeout 60 flock locked "${pactctl[@]}" keygen locked

echo "# the replica does not answer"
strace -fo stopped -e trace=flock -e inject=flock:signal=STOP "${pactctl[@]}" grant --key-out late app /a r 2>complaint &
eventually grep -qs 'stopped by' stopped || fail "the command does not stop"
freeze "${REPLICA_PIDS[1]}"
pkill -CONT -P $!
wait $!
kill -CONT "${REPLICA_PIDS[1]}"
check "a key with an unknown outcome stays" grep 'the key stays in late.pending' complaint
check "  the command is repeated" eventually ctl grant --key-out late app /a r
check "  the key works" ctl -k late ls /a

echo "# invitations"
ctl invitations >before
ctl invite >/dev/full 2>complaint
check "invite fails without its output" test $? = 1
check "  and leaves no invitation" diff before <(ctl invitations)
mkdir 1/invited && exec {lock}<1/invited && flock "$lock"
"${pactctl[@]}" invite --grant team /a r >/dev/null {lock}<&- &
eventually grep -qE -- "-> FLOCK .* $! " /proc/locks || fail "invite does not wait"
rmdir 1/invited && exec {lock}<&-
check "invite goes on when a failed invite has removed the directory" wait $!
stop 1
finish
