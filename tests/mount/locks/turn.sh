#!/bin/bash
# The fair lock of docs/reference/locks.md, "The turn of an entry", between separate hosts: the order, the lifetime and the refusals.
# turn_fcntl.sh has fcntl(2), turn_faults.sh has outages and new workers, and turn_rights.sh has keys, users and containers.
# Label: default reloading delays races
# shellcheck disable=SC2016  # The inner shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/locks/actors.common
. "$(dirname "$0")/actors.common"
a=$WORK/a b=$WORK/b

start_pactd
boot_host a -o session_timeout=300s,commit=1h
boot_host b -o session_timeout=300s
actor a1 a && actor a2 a && actor b1 b && actor b2 b
entry_of() { gets "$1" '' entry >/dev/null; echo "${ANSWER#"$WORK"/?/}"; } # ACTOR: prints the path below the mount
on_b() { on b sync "$b" && on b env -C "$b" "$@"; }

echo "# the order"
check "the first entry gets its turn" gets a1 OK 'hold("order")'
does b1 'join("order")'
does a2 'join("order")'
does b2 'join("order")'
for name in b2 a2 b1; do begins $name 'lock()'; done
check "later entries wait" still_waits b1 a2 b2
check "the holder may ask again" gets a1 OK 'attempt()'
does a1 'unlock()'
check "the unlock has removed the entry" gets a1 False 'os.path.exists(entry)'
check "the order is that of the entries, and not of the calls" ends_with b1 OK
check "  and only one call goes on" still_waits a2 b2
check "an entry serves once" gets a1 ESTALE 'lock()'
check "a second unlock is no error" gets a1 OK 'unlock()'
does b1 'close()'
check "the last close frees the lock too" ends_with a2 OK
does a2 'close()'
check "the last entry follows" ends_with b2 OK
does b2 'unlock()'

echo "# what is ahead"
on a sh -ec 'mkdir "$0" && cd "$0" && touch README 0 123456789 2027-01-04.log 1700000000.bak .0000000000.swp' "$a/names"
check "names without a lower number of ten digits do not count" gets b1 OK 'join("names") or attempt()'
does b1 'unlock()'
for name in 'x-{seq}-ME' 'ME9{seq}9' 'ME{seq}{ttl=1h}' '9999999999-ME-{seq}{ephemeral}'; do
    does a1 "make('names', '$name')"
    check "$name is ahead" gets b1 EAGAIN 'join("names", "ME-0000000000-{owner=PID}{seq}") or attempt()'
    begins b1 'lock()'
    does a1 'os.rmdir(entry)'
    check "  until it is removed" ends_with b1 OK
    does b1 'unlock()'
done
on a touch "$a/names/file-{seq}"
check "a file is ahead too" gets b1 EAGAIN 'join("names") or attempt()'
on a sh -c 'rm "$0"/file-* && mkdir "$0/0000000000-later"' "$a/names"
on_b true
check "a lower number that was created later is not" gets b1 OK 'attempt()'

echo "# who may ask"
for name in '{seq}-ME' '{seq}{ephemeral}-ME' '{owner=PID}0000000000-ME' '.{seq}{owner=PID}-ME'; do
    check "$name gets no turn" gets a1 EPERM "join('who', '$name') or lock()"
    does a1 'os.rmdir(entry)'
done
check "  and the log says why" logs_refusal a 'not made on this mount with {seq} and {owner}'
check "  also for the dot" logs_refusal a 'begins with a dot'
check "the root has no turn" gets a1 EPERM 'take(".pact/turn") or lock()'
does a1 'make("who")'
on_b true
check "another host cannot take the turn" gets b1 EPERM 'take_turn_of("who") or lock()'
check "nor can another process" gets a2 EPERM 'take_turn_of("who") or lock()'
check "  and the log says why" logs_refusal a "neither the entry's owner nor"
check "nor can they unlock or close it" gets a2 OK 'unlock() or close()'
check "the file is empty, and a copy does not wait" on_b sh -ec 'cp who/*/.pact/turn "$0" && test ! -s "$0"' "$WORK/copy"
check "the owner's read and close mean nothing" gets a1 "b''" 'open(entry + "/.pact/turn", "rb").read()'
fork_actor a1 child
check "a child of the owner can take the turn" gets child OK 'take_turn_of("who") or lock()'
check "a second open cannot" gets child EBUSY 'fcntl.flock(open(entry + "/.pact/turn"), LOCK_EX)'
check "  and the log says why" logs_refusal a 'another descriptor'
check "the first open still has its turn" gets child OK 'attempt() or unlock()'
on a sh -c 'mkdir "$0" && echo "{seq}{owner}" >"$0/.pact/children"' "$a/defaults"
check "the tokens may come from the directory's defaults" gets a1 OK 'hold("defaults", "ME") or unlock()'
check "the entry may come from a transaction" on a bash -ec 'exec 8<>"$0/.pact/txn"; echo "create -s -o $$ job-" >&8; cat <&8
    flock "$0"/job-*/.pact/turn true' "$a/who"

echo "# what else fails"
does a1 'join("modes")'
check "a shared lock is refused" gets a1 ENOTSUP 'lock(fcntl.LOCK_SH)'
check "  and the log says why" logs_refusal a 'cannot be shared'
for row in 'ro EROFS' 'ro,versions ENOLCK'; do
    read -r options error <<<"$row"
    host=${options/,/-}
    boot_host "$host" -o "$options"
    actor "$host-1" "$host"
    check "a mount with $options refuses" gets "$host-1" "$error" 'take_turn_of("modes") or lock()'
    check "  and the log says why" logs_refusal "$host" 'read-only'
done
does a1 'close()'
check "even a refused call hands the entry to its descriptor" eventually has_entries b modes 0

echo "# calls that end early"
does a1 'hold("early")'
check "LOCK_NB fails behind a holder" gets b1 EAGAIN 'join("early") or attempt()'
does b2 'join("early")'
does b1 'on_signal(restarts=False)'
begins b1 'lock()'
signal_actor b1 USR1
check "a signal ends the call" ends_with b1 EINTR
does b2 'on_signal(restarts=True)'
begins b2 'lock()'
for _ in 1 2 3; do signal_actor b2 USR1; done
does a1 'unlock()'
on_b true
check "both calls have kept the place" gets b1 OK 'attempt()'
check "  ahead of a call that signals restart" still_waits b2
lasting_owner='me=$(cat /proc/sys/kernel/random/uuid); mkdir -p "$0/{seq}{owner=$$}-$me" && flock $1 "$0"/*-"$me"/.pact/turn true'
for option in -n '-w 0.1'; do
    check "flock $option fails, and leaves nothing although its script lives" on a timeout 60 sh -c \
        "! { $lasting_owner; } && until [ \$(ls \$0 | wc -l) = 2 ]; do sleep 0.02; done" "$a/early" "$option"
done
does b1 'unlock()'
check "the restarted call gets its turn" ends_with b2 OK
does b2 'unlock()'
check "a close is not overtaken by the next attempt" gets a1 OK \
    'next((i for i in range(20) if join("early") or attempt() or close()), None)'

echo "# children"
actor parent a
does parent 'hold("family")'
fork_actor parent heir
does b1 'join("family")'
begins b1 'lock()'
signal_actor parent KILL
check "a child keeps the lock of a killed holder" still_waits b1
check "  and may work" gets heir OK 'change()'
signal_actor heir KILL
check "  until it ends" ends_with b1 OK
actor waiter a
does waiter 'join("family")'
begins waiter 'lock()'
signal_actor waiter KILL
check "a killed waiter leaves the queue" eventually has_entries b family 1
does b1 'unlock()'

echo "# what the next holder reads"
for release in 'unlock()' 'close()'; do
    on a sh -c 'echo old >"$0"' "$a/data"
    on_b true
    does a1 'hold("fresh")'
    does b1 'globals().update(early=os.open(at("data"), os.O_RDONLY))'
    check "a waiter reads the old content" gets b1 "b'old'" 'os.pread(early, 3, 0)'
    does b1 'join("fresh")'
    begins b1 'lock()'
    does a1 "globals().update(data=os.open(at('data'), os.O_WRONLY)) or os.write(data, b'newer') and $release"
    ends_with b1 OK || fail "$release frees nothing"
    check "after $release it reads the buffered write, through its old descriptor" gets b1 "b'newer'" 'os.pread(early, 9, 0)'
    does a1 'os.close(data)'
    does b1 'unlock()'
done

echo "# removed and renamed entries"
for how in rmdir 'mv -t away'; do
    on_b mkdir -p away
    does a1 'hold("moves")'
    for name in a2 b1; do does $name 'join("moves")'; done
    lost=$(entry_of a2)
    for name in a2 b1; do begins $name 'lock()'; done
    # shellcheck disable=SC2086  # The command has several words.
    on_b $how "$lost"
    check "after $how, the waiter fails" ends_with a2 ESTALE
    check "  and the next one still waits for the holder" still_waits b1
    # shellcheck disable=SC2086
    on_b $how "$(entry_of a1)"
    check "  but moves up if the holder's entry goes" ends_with b1 OK
    check "  That holder is not fenced" gets a1 OK 'change()'
    check "  Its unlock fails" gets a1 ESTALE 'unlock()'
    check "  each time" gets a1 ESTALE 'unlock()'
    does b1 'unlock()'
    does a2 'close()'
done
check "the log says why" logs_refusal a 'removed or renamed'
check "the moved entries have gone with their descriptors" eventually has_entries b away 0
does a1 'make("back") or os.chmod(entry, 0o700)'
path=$(entry_of a1)
on_b mv "$path" away
does b1 'hold("back")'
on_b mv "away/${path#*/}" back
on a sync "$a"
check "an entry that comes back does not pass the holder" gets a1 ESTALE 'os.chmod(entry, 0o755) or take(entry + "/.pact/turn") or lock()'
does a1 'close() or make("elsewhere")'
does a2 'os.sync()'
does a1 'os.rename(entry, at("back/{seq}{owner=%d}-again" % os.getpid()))'
check "nor does an old entry with a new number" gets a1 ESTALE 'take_turn_of("back", -1) or lock()'
does a1 'close()'
does b1 'unlock()'
does a1 'make("back") or os.chmod(entry, 0o700) or open(entry + "/.pact/data", "w").write("who") and None'
check "other changes of an entry do no harm" gets a1 OK 'take(entry + "/.pact/turn") or lock() or os.chmod(entry, 0o755) or unlock()'

echo "# tokens and commits"
token() { does "$1" 'hold("tokens")' && gets "$1" '' 'int(os.getxattr(entry, "user.pact.czxid"))' >/dev/null; TOKEN=$ANSWER; }
token a1 && first=$TOKEN
does a1 'unlock() or os.rmdir(at("tokens"))'
on_b true
token b1
check "the token rises, even in a directory that was made again" test "$TOKEN" -gt "$first"
does b1 'unlock()'
stop_reloads
zxid() { ctl --json status | grep -o '"zxid":[0-9]*' | sed -n '1s/.*://p'; }
before=$(zxid)
does b1 'next((i for i in range(10) if hold("tokens") or unlock() or close()), None)'
check "a job takes two commits" test $((($(zxid) - before) / 10)) = 2
finish
