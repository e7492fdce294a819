#!/bin/bash
# A link fails without a sign, and other hosts go on. A write on the cut-off host then waits, and obeys what has happened
# meanwhile: a removal, a replacement or a withdrawn permission. If the session is lost first, the write arrives or fails.
# This test runs without reloads, because it stops the link.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

near=$WORK/near far=$WORK/far USER_ID=65534
user=(setpriv "--reuid=$USER_ID" "--regid=$USER_ID" --clear-groups)
# shellcheck disable=SC2016  # The inner shell expands these.
declare -A CALLS=([rewrite]='echo changed >$0' [append]='echo changed >>$0' [update]='echo changed 1<>$0'
    [truncate]='exec perl -e "truncate(shift, 0) or die qq(\$!\n)" $0' [touch]='exec touch -c $0' [mode]='exec chmod 600 $0'
    [create]='echo changed >$0.2' [mkdir]='exec mkdir $0.2' [remove]='exec rm -f $0' [rename]='exec mv $0 $0.2'
    [no-create]='exec dd if=/etc/passwd of=$0 conv=nocreat status=none' [inherited]='echo changed >&3')
declare -A callers

# The mount trusts its view for 100 ms after an answer, and nothing shows the end of that time.
cut_link() { eventually sync "$far" && cut_ms=$(date +%s%3N) && freeze "$relay" && sleep 0.1; }
mend_link() { kill -CONT "$relay"; }
launch() { # CALL PATH [PREFIX...]
    "${@:3}" sh -c "${CALLS[$1]}" "$far/$2" 2>"$WORK/${2//\//-}.error" &
    callers[$2]=$!
}
begin() { launch "$@" && eventually waits_or_has_exited $!; }
succeeds() { wait "${callers[$1]}" && sync "$near"; }
fails_with() { ! wait "${callers[$1]}" && cat "$WORK/${1//\//-}.error" && grep -q "$2" "$WORK/${1//\//-}.error"; } # PATH TEXT
# On a busy machine, the cut can last the 2 seconds after which a change of names fails with EROFS.
is_denied() { # PATH
    local said=$WORK/${1//\//-}.error
    fails_with "$1" 'Permission denied' ||
        { grep -q 'Read-only file system' "$said" && (($(date -r "$said" +%s%3N) - cut_ms > 1900)); }
}
has() { sync "$near" && [[ $(<"$near/$1") == "$2" ]]; }

check_withdrawn() { # DIRECTORY
    local case cases=(file/{rewrite,append,update,truncate,touch} above/{rewrite,append,update,truncate,touch,create,mkdir,remove,rename})
    for case in "${cases[@]}"; do
        install -d -m 777 "$near/$1/$case" && echo old >"$near/$1/$case/f" && chmod 666 "$near/$1/$case/f"
    done
    sync "$far"
    "${user[@]}" cat "$far/$1"/*/*/f >/dev/null || fail "the user cannot read"
    cut_link
    chmod 644 "$near/$1"/file/*/f
    chmod 700 "$near/$1/above"
    for case in "${cases[@]}"; do launch "${case#*/}" "$1/$case/f" "${user[@]}"; done
    for case in "${cases[@]}"; do eventually waits_or_has_exited "${callers[$1/$case/f]}"; done
    mend_link
    for case in "${cases[@]}"; do
        check "$1: $case is denied" is_denied "$1/$case/f"
        check "  and changes nothing" test "$(cat "$near/$1/$case"/*)" == old
    done
}

chmod 755 "$WORK"
KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
start_mount "$near"
python3 "$(dirname "$0")/../support/slow_link.py" "${SERVERS##*:}" 1000000000 >"$WORK/relay" &
relay=$!
eventually test -s "$WORK/relay" || fail "the relay does not start"
mount_far() { mount_at "$far" "127.0.0.1:$(<"$WORK/relay")" "$@"; }
mount_far -o session_timeout=300s,op_timeout=300s

echo "# a removal"
echo old >"$near/removed"
cut_link
cat "$far/removed" >/dev/null
rm "$near/removed"
begin no-create removed
mend_link
check "an open without O_CREAT fails" fails_with removed 'No such file'
check "the file stays away" test ! -e "$near/removed"

echo "# a withdrawn permission"
check_withdrawn full

if needs resent_calls; then
    echo "# a replaced name of a file with two names, and a new worker"
    mkdir "$near"/{live,backup}
    for call in rewrite append truncate mode; do echo old >"$near/live/$call" && ln "$near"/{live,backup}/$call; done
    sync "$far"
    cat "$far"/{backup,live}/* >/dev/null
    cut_link
    for call in rewrite append truncate mode; do
        echo new >"$near/next" && mv "$near/next" "$near/live/$call"
        begin $call "live/$call"
    done
    kill -9 "$(worker_of "$(mount_pid "$far")")"
    mend_link
    for call in rewrite append truncate mode; do
        wait "${callers[live/$call]}"
        check "$call leaves the other name's content" has "backup/$call" old
        check "  and its mode" test "$(stat -c %a "$near/backup/$call")" == 644
    done
fi
stop_mount "$far"

echo "# a granted key"
mkdir "$near/team"
ctl grant --key-out "$WORK/team.key" team /team rw >/dev/null
KEYS='' mount_far -o "key=$WORK/team.key,session_timeout=300s,op_timeout=300s"
check_withdrawn team
install -d -m 777 "$near/team/open"
sync "$far"
value_of "$far/.pact/calls" mkdir
before=$VALUE
"${user[@]}" mkdir "$far/team/open"/{1..20}
value_of "$far/.pact/calls" mkdir
check "the kernel need not repeat an allowed call" test $((VALUE - before)) -lt 25
stop_mount "$far"

echo "# a call that the kernel holds up"
mount_far -o session_timeout=300s,op_timeout=300s
install -d -m 777 "$near"/held{,/in}
sync "$far"
"${user[@]}" ls "$far/held/in" >/dev/null
cut_link
chmod 700 "$near/held"
sync "$near"
# Root's call keeps the directory locked, so the user's call waits with a path that it has followed already.
begin mkdir held/in/root
launch mkdir held/in/f "${user[@]}"
waits_for_directory() { has_exited "$1" || { [[ $(<"/proc/$1/comm") == mkdir ]] && grep -q '^State:.D' "/proc/$1/status"; }; }
eventually waits_for_directory $!
freeze "${REPLICA_PIDS[1]}"
mend_link
sleep 0.5 # A new mode puts the paths in doubt for 250 ms, and nothing shows the end of that time.
kill -CONT "${REPLICA_PIDS[1]}"
check "a withdrawn permission stops it" is_denied held/in/f
wait "${callers[held/in/root]}"
eventually sync "$far"
# shellcheck disable=SC2016  # The inner shell expands it.
check "a path that begins below that directory is allowed" sh -c 'cd "$0" && "$@" mkdir below' "$far/held/in" "${user[@]}"
# shellcheck disable=SC2016  # The inner shell expands it.
check "  also from a descriptor" sh -c 'exec 3<"$0" && "$@" rmdir /proc/self/fd/3/below' "$far/held/in" "${user[@]}"

echo "# removals that the kernel repeats while the new mode arrives"
removals_are_denied() { # DIRECTORY
    local name status=0
    install -d -m 777 "$near/$1"/{1..8} && touch "$near/$1"/{1..8}/f && eventually sync "$far" && cat "$far/$1"/*/f || return
    cut_link
    chmod 700 "$near/$1"
    for name in {1..8}; do launch remove "$1/$name/f" "${user[@]}"; done
    sleep "0.0$((RANDOM % 10))"
    mend_link
    for name in {1..8}; do is_denied "$1/$name/f" || status=1; done
    return "$status"
}
for round in {1..20}; do check "round $round" removals_are_denied "round-$round"; done
stop_mount "$far"

echo "# a lost session"
mount_far -o session_timeout=2s
echo old | tee "$near"/{opened,kept} >/dev/null
sync "$far"
exec 3<>"$far/kept"
cat "$far/opened" >/dev/null
cut_link
begin rewrite opened
begin inherited kept
exec 3>&-
eventually grep -q 'session was lost' "$far.log"
mend_link
arrives_or_fails() { if succeeds "$1"; then eventually has "$1" changed; else has "$1" old; fi; }
check "a rewrite that has succeeded is not lost" arrives_or_fails opened
check "nor is the first write to a file that was open" arrives_or_fails kept
kill "$relay"
finish
