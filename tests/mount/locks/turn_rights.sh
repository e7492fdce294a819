#!/bin/bash
# The fair lock with a granted key, for an ordinary user, on a mount without root, in a container, and beside a container.
# Label: reloading delays
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/locks/actors.common
. "$(dirname "$0")/actors.common"
AS_USER=(setpriv --reuid=65534 --regid=65534 --clear-groups)
AS_OTHER=(setpriv --reuid=65533 --regid=65533 --clear-groups)

KEYS=$WORK/keys
mkdir "$KEYS" && "$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
boot_host b -o session_timeout=300s
actor b1 b
on b mkdir -m 1777 "$WORK/b/"{team,team/lock,team/other}

# The actor takes turns with another host, in both directions, and then by fcntl(2).
takes_turns() { # ACTOR
    does b1 'hold("team/lock")'
    gets "$1" EAGAIN 'join("team/lock") or attempt()' || return
    begins "$1" 'lock()'
    does b1 'unlock() or close()'
    ends_with "$1" OK && gets b1 EAGAIN 'join("team/lock") or attempt()' || return
    begins b1 'lock()'
    gets "$1" OK 'close()' && ends_with b1 OK || return
    gets "$1" EAGAIN 'join_to_write("team/lock") or lockf(LOCK_EX | LOCK_NB)' && gets b1 OK 'unlock() or close()' || return
    gets "$1" False 'lockf() or lockf(LOCK_UN) or close() or os.path.exists(entry)'
}

echo "# a granted key"
ctl grant --key-out "$WORK/team.key" team /team rw >/dev/null || fail "there is no key"
KEYS='' boot_host team -o "key=$WORK/team.key,session_timeout=300s"
actor granted team
check "a granted key takes turns" takes_turns granted
does granted 'hold("team/lock")'
on b sh -c "sync $WORK/b && mv $WORK/b/team/lock/* $WORK/b"
check "an entry that has left the grants is lost" gets granted ESTALE 'unlock()'
ctl grant --key-out "$WORK/user.key" --as 65534:65534 user /team rw >/dev/null || fail "there is no key"
on b mkdir -m 1777 "$WORK/b/team/closed"
KEYS='' boot_host blind -o "key=$WORK/user.key,session_timeout=300s"
does b1 'hold("team/closed")'
PWD=/ enter_host blind
actor_in blind1 "$WORK/blind" "${WITHIN[@]}" "${AS_USER[@]}"
WITHIN=()
on blind sync "$WORK/blind"
does blind1 'join("team/closed")'
on b chmod 1733 "$WORK/b/team/closed"
on blind sync "$WORK/blind"
check "a key that may not list the queue gets no turn" gets blind1 EACCES 'lock()'

echo "# users and containers on one host"
boot_host a -o session_timeout=300s
PWD=/ enter_host a
ON_A=("${WITHIN[@]}") WITHIN=()
actor_in user "$WORK/a" "${ON_A[@]}" "${AS_USER[@]}"
check "an ordinary user takes turns" takes_turns user
actor_in contained "$WORK/a" "${ON_A[@]}" unshare --pid --fork --mount-proc
ACTOR_PIDS[contained]=$(child_of "${ACTOR_PIDS[contained]}")
check "the first process of a container takes turns" takes_turns contained
does contained 'hold("team/lock")'
signal_actor contained KILL
check "  and the container's end frees the lock" gets b1 OK 'hold("team/lock") or unlock()'

echo "# a mount in a container, which cannot see its callers"
new_host sidecar
mount_on sidecar -o session_timeout=300s
actor_in outside "$WORK/sidecar" "${AS_USER[@]}"
actor_in stranger "$WORK/sidecar" "${AS_OTHER[@]}"
check "a caller outside takes turns" takes_turns outside
does outside 'make("team/other")'
check "another user cannot take its turn" gets stranger EPERM 'take_turn_of("team/other") or lock()'
check "  and the log says why" logs_refusal sidecar 'another user'
check "an {ephemeral} entry still gets none" gets stranger EPERM 'join("team/other", ".{seq}{ephemeral}ME") or lock()'
stop_reloads
check "the mount is reloaded" on sidecar "$PACT_BIN/pactfs" --reload "$WORK/sidecar"
check "the entry still gets its turn" gets outside OK 'take(entry + "/.pact/turn") or lock()'
check "the mount is reloaded again" on sidecar "$PACT_BIN/pactfs" --reload "$WORK/sidecar"
check "the holder keeps others out" gets b1 EAGAIN 'join("team/other") or attempt()'
signal_actor outside KILL
check "  until it ends" gets b1 OK 'lock() or unlock()'

echo "# a mount without root"
home=$WORK/home
install -d -o 65534 -g 65534 "$home" "$home/mnt"
install -o 65534 -m 600 "$KEYS/mount.key" "$home"
cp "$PACT_BIN/pactfs" "$home"
mknod -m 666 /run/fuse c 10 229 && mount --bind /run/fuse /dev/fuse
WITHIN=("${AS_USER[@]}" env XDG_RUNTIME_DIR="$home")
PACT_RELOADING='' KEYS=$home PACT_BIN=$home PACT_NO_HANDLES='' start_mount "$home/mnt" -o session_timeout=300s
WITHIN=()
actor_in rootless "$home/mnt" "${AS_USER[@]}"
check "its user takes turns" takes_turns rootless
finish
