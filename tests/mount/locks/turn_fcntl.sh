#!/bin/bash
# The fair lock by fcntl(2), between separate hosts: which locks take the turn, and which unlocks end it. turn_faults.sh has new
# workers and the last release.
# Label: default reloading delays
# shellcheck disable=SC2016  # The inner shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/locks/actors.common
. "$(dirname "$0")/actors.common"

start_pactd
boot_host a -o session_timeout=300s,commit=1h
boot_host b -o session_timeout=300s
actor a1 a && actor b1 b && actor b2 b
keeps_out() { gets b2 EAGAIN "join('$1') or attempt()" && gets b2 OK 'unlock() or close()'; } # QUEUE

echo "# programs that take the turn by flock(2)"
does a1 'hold("flock")'
check "an unlock by fcntl(2) leaves their turn" gets a1 OK 'lockf(LOCK_UN)'
check "  so that others stay out" keeps_out flock
check "a shared lock by fcntl(2) is refused" gets a1 ENOTSUP 'lockf(fcntl.LOCK_SH)'
check "a second descriptor can be unlocked and closed" gets a1 OK 'fcntl.lockf(open(entry + "/.pact/turn"), LOCK_UN)'
check "  and the turn stays" keeps_out flock
check "  until flock(2) unlocks it" gets a1 False 'unlock() or close() or os.path.exists(entry)'
check "an unlock by fcntl(2) before the lock leaves the entry" gets a1 OK 'join("flock") or lockf(LOCK_UN) or lock()'
fork_actor a1 flock-child
check "a child can unlock by flock(2)" gets flock-child False 'unlock() or os.path.exists(entry)'
does a1 'make("flock")'
check "a lock by fcntl(2) on the entry's data has ranges" gets a1 OK \
    'take(entry + "/.pact/data", os.O_RDWR) or lockf(LOCK_EX, 1, 5) or lockf(LOCK_UN) or close() or os.rmdir(entry)'
check "other control files cannot be opened for writing" gets a1 EACCES 'take("flock/.pact/stat", os.O_WRONLY)'

echo "# the order"
check "the first entry gets its turn" gets a1 OK 'join_to_write("order") or lockf()'
check "F_SETLK fails behind a holder" gets b1 EAGAIN 'join_to_write("order") or lockf(LOCK_EX | LOCK_NB)'
does b2 'join("order")'
does b1 'on_signal(restarts=False)'
begins b1 'lockf()'
signal_actor b1 USR1
check "a signal ends F_SETLKW" ends_with b1 EINTR
begins b2 'lock()'
begins b1 'lockf()'
check "both kinds of lock wait" still_waits b1 b2
check "the holder may ask again" gets a1 OK 'lockf(LOCK_EX | LOCK_NB)'
does a1 'globals().update(data=os.open(at("data"), os.O_WRONLY | os.O_CREAT)) or os.write(data, b"work") and None'
check "the unlock removes the entry" gets a1 False 'lockf(LOCK_UN) or os.path.exists(entry)'
check "the calls that ended early have kept the place" ends_with b1 OK
check "  and only one call goes on" still_waits b2
check "the next holder reads the buffered write" gets b1 work 'open(at("data")).read()'
check "an entry serves once" gets a1 ESTALE 'lockf()'
check "a second unlock is no error" gets a1 OK 'lockf(LOCK_UN) or close() or os.close(data)'
does b1 'close()'
check "the close frees the lock too" ends_with b2 OK
does b2 'unlock() or close()'
check "one thread can lock, and another unlock" gets a1 False \
    'in_thread(join_to_write, "order") or in_thread(lockf) or in_thread(lockf, LOCK_UN) or close() or os.path.exists(entry)'
check "an open file description lock takes the turn" gets a1 OK 'join_to_write("order") or lock_description(fcntl.F_WRLCK)'
check "  and keeps others out" keeps_out order
check "  until its unlock" gets a1 False 'lock_description(fcntl.F_UNLCK) or close() or os.path.exists(entry)'
does a1 'join_to_write("order") or lockf() or os.rmdir(entry)'
check "the unlock reports a lost entry" gets a1 ESTALE 'lockf(LOCK_UN)'

echo "# what is refused"
does a1 'join_to_write("refused")'
for arguments in fcntl.LOCK_SH 'LOCK_EX, 1' 'LOCK_EX, 0, 1'; do
    check "lockf($arguments) is refused" gets a1 ENOTSUP "lockf($arguments)"
done
check "  and the log says why" logs_refusal a 'must lock the whole file exclusively'
fork_actor a1 early-child
check "so is a lock of the opener's child" gets early-child ENOTSUP 'lockf()'
signal_actor early-child KILL
check "another host cannot take the turn" gets b1 EPERM \
    'os.fsync(os.open(at(""), os.O_RDONLY)) or take_turn_of("refused", 0, os.O_RDWR) or lockf()'
check "  nor unlock it" gets b1 OK 'lockf(LOCK_UN) or close()'
does a1 'lockf()'
for call in 'os.write(turn, b"x")' 'os.ftruncate(turn, 1)' 'os.posix_fallocate(turn, 0, 1)' \
    'os.copy_file_range(os.open(at("data"), os.O_RDONLY), turn, 1)' 'os.write(os.open(entry + "/.pact/turn", os.O_WRONLY | os.O_APPEND), b"x")'; do
    check "$call fails" gets a1 EINVAL "$call"
done
check "  and changes nothing" gets a1 "b''" 'open(entry + "/.pact/turn", "rb").read() + open(entry + "/.pact/data", "rb").read()'
check "  and the turn stays" keeps_out refused
check "  until the unlock" gets a1 False 'lockf(LOCK_UN) or close() or os.path.exists(entry)'
check "a shell can open the file for flock(1) by >" on a sh -ec 'mkdir "$0/{seq}{owner=$$}"; cd "$0"/0*; exec 9>.pact/turn; flock 9' "$WORK/a/refused"

# To a mount in a container, a caller and its child both have the pid 0.
new_host sidecar
mount_on sidecar -o session_timeout=300s
actor_in hidden "$WORK/sidecar"
actor visible a
for holder in visible hidden; do
    echo "# unlocks that leave the turn of a $holder caller"
    does $holder "join_to_write('$holder') or lockf()"
    fork_actor $holder $holder-child
    for row in "$holder lockf(LOCK_UN, 1, 100)" "$holder lockf(LOCK_UN, 1)" "$holder lockf(LOCK_UN, 0, 1)" "$holder unlock()" \
        "$holder os.close(os.dup(turn))" "$holder-child lockf(LOCK_UN)" "$holder-child unlock()"; do
        does "${row%% *}" "${row#* }"
        check "$row" keeps_out $holder
    done
    check "the child cannot lock" gets $holder-child ENOTSUP 'lockf()'
    check "the holder's own unlock ends the turn" gets $holder False 'lockf(LOCK_UN) or os.path.exists(entry)'
    signal_actor $holder-child KILL
done

echo "# both kinds on one descriptor"
for calls in 'lockf() or lock()' 'lock() or lockf()'; do
    does a1 "join_to_write('both') or $calls or lockf(LOCK_UN)"
    check "after $calls, fcntl(2) does not unlock" keeps_out both
    check "  but flock(2) does" gets a1 False 'unlock() or close() or os.path.exists(entry)'
done
finish
