#!/bin/bash
# Tests -o ro,versions without root, and with a granted key. The mount gets no request at an open, but the rights must
# still be enforced.
# Label: essential reloading delays
# shellcheck disable=SC2016  # what is given to `eval` expands there
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/versions/versions.common
. "$(dirname "$0")/versions.common"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
start_mount "$A"

echo "# a granted key"
mkdir -p "$A"/team/moves "$A/away"
echo one | tee "$A"/team/{file,secret,moves/file} "$A/away/file" >/dev/null
chmod 600 "$A/team/secret"
ctl grant --key-out "$WORK/team.key" --as 1000:1000 team /team r >/dev/null || fail "no grant"
KEYS='' start_mount "$B" -o "ro,versions,key=$WORK/team.key"
check "the key reads what it is granted, and nothing else" eval 'shows "$B/team/file" one && [[ ! -e $B/away ]]'
check "a file that the key's user may not read is not read as empty" fails_with 'Permission denied' cat "$B/team/secret"
chmod 644 "$A/team/secret" && chmod 600 "$A/team/file" && sync "$B"
check "chmod opens a file to the key" shows "$B/team/secret" one
check "chmod closes a file that was cached" fails_with 'Permission denied' cat "$B/team/file"
exec 3<"$B/team/moves/file"
mv "$A/team/moves" "$A/away" && put away/moves/file two
check "a directory that has left the grant is gone" test ! -e "$B/team/moves/file"
mv "$A/away/moves" "$A/team" && sync "$B"
check "it comes back with its new content, although the old version is open" shows "$B/team/moves/file" two
exec 3<&-
stop_mount "$B"

echo "# without CAP_DAC_READ_SEARCH"
PACT_NO_HANDLES=1 start_mount "$B" -o ro,versions
check_events walked
stop_mount "$B"

echo "# without root"
echo mine >"$A/mine" && chown 65534 "$A/mine"
mount_as_user "$SERVERS"
check "the user reads" shows <("${user[@]}" cat "$B/mine") mine
echo changed >"$A/mine" && "${user[@]}" sync "$B/.pact"
check "the user sees a change" shows <("${user[@]}" cat "$B/mine") changed
check "a file of mode 600 is closed" fails_with 'Permission denied' "${user[@]}" cat "$B/team/file"
held_allows() { # TEST COMMAND...: runs access(2) on a version that is open, after the command
    "${user[@]}" bash -c 'exec 3<"$1" && echo >&4 && read -r && sync "${1%/*}/.pact" && test "$2" /proc/self/fd/3' _ "$B/held" "$1" \
        <"$WORK/go" 4>"$WORK/opened" &
    { read -r <"$WORK/opened" && "${@:2}" && echo; } >"$WORK/go"
    wait $!
}
mkfifo -m 666 "$WORK"/{go,opened}
hold() { replace_file "$A/held" held && "${user[@]}" sync "$B/.pact"; }
hold && check "access allows a version whose file was replaced" held_allows -r replace_file "$A/held" next
hold && check "access allows a version whose file was removed" held_allows -r rm "$A/held"
hold && check "access goes by the version's own mode" held_allows -r chmod 600 "$A/held"
check "access refuses the new version" not "${user[@]}" test -r "$B/held"
hold && check "access refuses what the version's mode lacks" not held_allows -x chmod 755 "$A/held"
check "access refuses writing" not "${user[@]}" test -w "$B/mine"
for redirection in '>' '>>' '1<>'; do
    check "a write with $redirection fails" fails_with 'Read-only' "${user[@]}" bash -c "echo x $redirection $B/mine"
    check "the file is as it was" shows <("${user[@]}" cat "$B/mine") changed
done
"${user[@]}" python3 -c 'import mmap, sys
with open(sys.argv[1], "r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:
    mapped[0:1] = b"x"' "$B/mine"
check "a store into a shared mapping does not last" eventually eval 'shows <("${user[@]}" cat "$B/mine") changed'
: >"$WORK/watching.log"
"${user[@]}" inotifywait -m -e modify "$B/mine" >"$WORK/events" 2>"$WORK/watching.log" &
watcher=$!
started "$WORK/watching.log" $watcher 'Watches established' "the watcher"
for i in 1 2; do
    echo "$i" >"$A/mine"
    check "the user's watch hears change $i" eventually has_event_after $((i - 1)) MODIFY
done
kill_hard $watcher
stop_mount "$B"
stop_mount "$A"
stop_ensemble
finish
