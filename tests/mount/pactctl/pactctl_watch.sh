#!/bin/bash
# pactctl watch PATH -- COMMAND runs the command after changes. Runs never overlap, and the last change is never missed.
# Label: default
. "$(dirname "$0")/../support/pactctl.common"
start_pactd
ctl create /app >/dev/null

# begin ARGUMENT...: starts a watcher in the background, waits until it is ready, and sets PID
begin() {
    : >"$WORK/watching"
    "$PACT_BIN/pactctl" -s "$SERVERS" watch "$@" >>"$WORK/log" 2>"$WORK/watching" &
    PID=$!
    eventually grep -q '^watching' "$WORK/watching"
}
ends() {
    local got=0
    wait "$2" || got=$?
    check "  its exit status is $1 (is $got)" test "$got" = "$1"
}
logged() { [[ $(<"$WORK/log") == "$1" ]]; }
# logs NAME TEXT: the runs have printed exactly this text since the last call
logs_now() {
    check "$1" eventually logged "$2" || sed 's/^/#   got: /' "$WORK/log"
    : >"$WORK/log"
}

# shellcheck disable=SC2016  # for the command's shell
tell='echo "$PACTFS_EVENT $PACTFS_PATH${PACTFS_TO:+ to $PACTFS_TO}"'
begin /app -r -- sh -c "$tell"
ctl create /app/a one >/dev/null
logs_now "a create" "created /app/a"
ctl set /app/a two
logs_now "a change" "changed /app/a"
# shellcheck disable=SC2016  # it is a name
name='$(touch gone) `x` "y"'
ctl create "/app/$name" >/dev/null
logs_now "a name is no more than that" "created /app/$name"
start_mount "$WORK/mnt"
mv "$WORK/mnt/app/a" "$WORK/mnt/app/$name/b"
logs_now "a rename" "renamed /app/a to /app/$name/b"
ctl rm "/app/$name/b"
logs_now "a delete, which leaves nothing of the rename" "deleted /app/$name/b"
ctl create /other >/dev/null
kill "$PID"
ends 0 "$PID"
logs_now "nothing else" ""

echo "# locks"
ctl create /locked >/dev/null
begin /locked
ctl lock /locked true
ctl set /locked after
logs_now "a lock is no change of its znode" "changed /locked"
kill "$PID"
ends 0 "$PID"

echo "# many changes"
mkfifo "$WORK/go"
# shellcheck disable=SC2016
begin /app -- sh -c 'echo "$PACTFS_CHANGES $PACTFS_PATH"; cat "$0"' "$WORK/go"
ctl create /app/1 >/dev/null
check "the first runs" eventually logged "1 /app/1"
for i in 2 3 4; do ctl create "/app/$i" >/dev/null; done
ctl sync >/dev/null
check "  alone" logged "1 /app/1"
echo >"$WORK/go"
check "one more for the others" eventually logged $'1 /app/1\n\n3 /app/4'
kill "$PID"
ends 0 "$PID"
: >"$WORK/log"

echo "# commands that fail"
begin /app -- sh -c 'echo ran; exit 3'
ctl create /app/5 >/dev/null
logs_now "it runs" ran
check "  how it ended is told" eventually grep -qx 'pactctl: sh ended with status 3' "$WORK/watching"
ctl create /app/6 >/dev/null
logs_now "  and it runs again" ran
kill "$PID"
ends 0 "$PID"
begin /app -- nowhere
ctl create /app/7 >/dev/null
ends 127 "$PID"

echo "# the end of what is watched"
begin /app/7 -- sh -c "$tell"
ctl rm /app/7
ends 1 "$PID"
logs_now "the last change has its run" "deleted /app/7"
check "  and it is said" grep -qx 'pactctl: /app/7 is gone' "$WORK/watching"
exits 2 "[PATH] [-- COMMAND" ctl watch /app true
exits 2 "[PATH] [-- COMMAND" ctl watch /app --

# A watch follows the path over its first connection, and the znode over its second. Either can be the late one.
for delays in 0,200 200,0; do
    echo "# connections with delays of $delays ms"
    python3 "$(dirname "$0")/../support/slow_link.py" "$PORT" 1000000000 $delays >"$WORK/port-$delays" &
    link=$!
    eventually test -s "$WORK/port-$delays" || fail "the slow link does not start"
    ctl create /late >/dev/null
    # shellcheck disable=SC2016  # for the command's shell
    SERVERS=127.0.0.1:$(<"$WORK/port-$delays") begin /late -- sh -c 'echo "$PACTFS_CHANGES $PACTFS_EVENT"'
    ctl rm /late
    ends 1 "$PID"
    gives "a deletion is one change, and has one run" "1 deleted" cat "$WORK/log"
    : >"$WORK/log"
    kill $link
done

echo "# a path that leads nowhere, although its znode stays"
ln -s other "$WORK/mnt/current"
begin /current -- sh -c "$tell"
rm "$WORK/mnt/current"
logs_now "the removal of a symlink has its run" "deleted /current"
ln -s other "$WORK/mnt/current"
logs_now "  and so has its return" "changed /current"
kill "$PID"
ends 0 "$PID"
stop_mount "$WORK/mnt"
stop_pactd
finish
