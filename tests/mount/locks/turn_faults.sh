#!/bin/bash
# The fair lock under faults, between separate hosts: reloads, dead workers, outages, lost sessions and a killed mount.
# This test runs without reloads, because it replaces its workers by itself.
# Label: delays
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/locks/actors.common
. "$(dirname "$0")/actors.common"
a=$WORK/a b=$WORK/b PROGRAM=$WORK/bin/pactfs
install_program() { install -D "$1/pactfs" "$PROGRAM.new" && mv "$PROGRAM.new" "$PROGRAM"; }
reload() { on "$1" "$PACT_BIN/pactfs" --reload "$WORK/$1"; }
kill_worker() {
    local worker
    worker=$(worker_on "$1")
    kill -KILL "$worker"
    eventually has_exited "$worker"
}
replace_worker() { kill_worker "$1" && on "$1" sync "$WORK/$1"; }
entry_of() { gets "$1" '' entry >/dev/null; echo "${ANSWER#"$WORK"/?/}"; } # ACTOR: prints the path below the mount
on_b() { on b sync "$b" && on b env -C "$b" "$@"; }

start_pactd
install_program "$PACT_BIN"
PACT_BIN=$WORK/bin boot_far_host a -o session_timeout=300s,op_timeout=300s,outage_wait=300s
boot_host b -o session_timeout=300s
for name in a1 a2 a3 b1 b2; do actor $name "${name:0:1}"; done
replacements=(reload)
! needs resent_calls || replacements+=(replace_worker)

for replace in "${replacements[@]}"; do
    echo "# $replace"
    actor "opener-$replace" a
    does "opener-$replace" "hold('$replace')"
    fork_actor "opener-$replace" "heir-$replace"
    signal_actor "opener-$replace" KILL
    for name in b1 a1 a2 b2; do does $name "join('$replace')"; done
    does a1 'os.chmod(entry, 0o700)'
    for name in b1 a1 a2 b2; do begins $name 'lock()'; done
    for _ in 1 2; do check "the worker is replaced while calls wait" "$replace" a; done
    check "the holder and the waiters stay" still_waits b1 a1 a2 b2
    check "a second open is still refused" gets a3 EBUSY "take_turn_of('$replace') or lock()"
    check "the holder can unlock" gets "heir-$replace" OK 'unlock()'
    for name in b1 a1 a2; do
        check "$name is next" ends_with $name OK
        "$replace" a
        check "  and alone" still_waits b2
        does $name 'close()'
    done
    check "b2 is the last" ends_with b2 OK
    does b2 'unlock()'

    does a1 "join_to_write('$replace') or lockf()"
    does a2 "join_to_write('$replace')"
    begins a2 'lockf()'
    fork_actor a1 "child-$replace"
    "$replace" a
    does "child-$replace" 'lockf(LOCK_UN) or unlock()'
    check "a turn by fcntl(2) stays, also after a child's unlock" still_waits a2
    does a1 'lockf(LOCK_UN)'
    check "  and its holder's unlock frees it" ends_with a2 OK
    does a2 'lockf(LOCK_UN)'
    signal_actor "child-$replace" KILL
done

if needs resent_calls; then
    echo "# changes while no worker runs"
    for name in b1 a1 a2; do does $name 'join("gap") or os.chmod(entry, 0o700)'; done
    moved=$(entry_of a1)
    for name in a1 a2; do begins $name 'lock()'; done
    does b1 'lock()'
    supervisor=$(supervisor_on a)
    freeze "$supervisor"
    kill_worker a
    on_b mv "$moved" away
    does b1 'unlock()'
    on_b mv away "$moved"
    kill -CONT "$supervisor"
    check "an entry that was away gets no turn" ends_with a1 ESTALE
    does a1 'close()'
    check "the next entry gets the turn that came meanwhile" ends_with a2 OK

    echo "# a worker dies during an unlock"
    is_in_flight() { ! on a grep -qx 'in_flight 0' "$a/.pact/session"; }
    die_in_unlock() { # ACTOR
        cut_link a
        begins "$1" 'unlock()'
        eventually is_in_flight
        kill_worker a
        mend_link a
    }
    die_in_unlock a2
    check "the unlock reports no false loss" ends_with a2 OK
    check "  and has removed the entry" has_entries b gap 0
    does a1 'hold("gap")'
    lost=$(entry_of a1)
    cut_link a
    on_b rmdir "$lost"
    die_in_unlock a1
    check "it reports a loss that the mount had not heard of" ends_with a1 ESTALE
fi

echo "# an outage that the session survives"
does b1 'hold("outage")'
does a1 'join("outage")'
begins a1 'lock()'
does a2 'join("first")'
does a3 'hold("held")'
cut_link a
eventually is_in_state a suspended
begins a2 'lock()'
does b1 'unlock()'
check "no turn is granted while the session is uncertain" still_waits a1 a2
check "an unlock is remembered" gets a3 OK 'unlock()'
mend_link a
check "the waiter has kept its place" ends_with a1 OK
check "the first entry gets its turn" ends_with a2 OK
check "the unlocked entry is removed" eventually has_entries b held 0
does a1 'unlock()'
does a2 'unlock()'

echo "# a lost session"
boot_far_host c -o session_timeout=6s,outage_wait=2s,lost=none
for name in opener waiter idle bystander writer; do actor $name c; done
does writer 'join_to_write("written") or lockf()'
does opener 'hold("lost")'
fork_actor opener heir
for name in waiter b1; do does $name 'join("lost")' && begins $name 'lock()'; done
does idle 'join("idle")'
signal_actor opener KILL
cut_link c
check "the other host gets its turn" ends_with b1 OK
check "the cut-off waiter has failed before" has_answered waiter
check "  with ESTALE" ends_with waiter ESTALE
check "an entry of the lost session gets no turn" gets idle ESTALE 'lock()'
check "the log says why" logs_refusal c 'the session was lost'
mend_link c
eventually is_in_state c connected
check "the process with the descriptor is fenced" gets heir ESTALE 'change()'
check "its unlock fails" gets heir ESTALE 'unlock()'
check "a holder by fcntl(2) is fenced" gets writer ESTALE 'change()'
check "  and its unlock fails" gets writer ESTALE 'lockf(LOCK_UN)'
check "the waiter is fenced" gets waiter ESTALE 'change()'
does b1 'unlock()'
check "other processes can take the lock" gets bystander OK 'hold("lost") or change() or unlock()'
fork_actor waiter successor
check "so can a new child of a fenced process" gets successor OK 'hold("lost") or change() or unlock()'
for name in heir waiter successor idle writer; do signal_actor $name KILL; done

echo "# a session that is lost after the opener has ended, and the worker has been replaced"
boot_host d -o session_timeout=6s,lost=none
for row in 'turn hold("orphan")' 'file take("file", os.O_CREAT) or lock()'; do
    read -r kind call <<<"$row"
    actor "$kind-opener" d
    does "$kind-opener" "$call"
    fork_actor "$kind-opener" "$kind-heir"
    signal_actor "$kind-opener" KILL
done
check "the mount is reloaded" reload d
does b1 'join("orphan")'
worker=$(worker_on d)
freeze "$worker"
does b1 'lock() or unlock()'
kill -CONT "$worker"
eventually grep -q 'the session was lost' "$WORK/d.log"
eventually is_in_state d connected
for kind in turn file; do check "the child that has inherited the $kind is fenced" gets $kind-heir ESTALE 'change()'; done

echo "# a killed mount"
actor survivor d
does survivor 'hold("killed")'
kill -KILL "$(supervisor_on d)"
wait "${MOUNT_PIDS[$WORK/d]}" 2>/dev/null
on d umount -l "$WORK/d"
mount_on d -o session_timeout=6s,lost=none
check "its restart frees the lock" gets b1 OK 'hold("killed")'
check "  and fences the holder" gets survivor ESTALE 'change()'

echo "# the end of a mount"
does bystander 'join("killed")'
begins bystander 'lock()'
kill "$(supervisor_on c)"
check "its waiter fails" not ends_with bystander OK
ended "${MOUNT_PIDS[$WORK/c]}" "the mount"
finish
