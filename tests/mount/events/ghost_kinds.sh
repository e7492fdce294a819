#!/bin/bash
# What a watcher is told, event by event: of each kind of change another host makes, with the cases that are easy to
# get wrong; and of what its own host does, without anything twice.
# Label: default fast reloading delays
# Also by name: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

# told NAME EXPECTED: the events since the last call are these, one a line, as "DIRECTORY EVENT NAME"; the two of a
# rename have one cookie
told() {
    announced
    eventually quiet
    tail -n "+$((seen + 1))" "$WORK/events" >"$WORK/new"
    seen=$((seen + $(wc -l <"$WORK/new")))
    awk '{ print $2, $3, $5 }' "$WORK/new" >"$WORK/reported"
    awk '$3 ~ /^MOVED_TO/ && before ~ /^MOVED_FROM/ && $4 != cookie { exit 1 } { before = $3; cookie = $4 }' \
        "$WORK/new" || fail "$1: halves of renames without a common cookie"
    # The shell would not wait for a process substitution, which could then be the last to close a file of the test.
    sed '/^ *$/d; s/^ *//' <<<"$2" | diff - "$WORK/reported" >"$WORK/said" ||
        fail "$1: not as it should be: $(cat "$WORK/said")"
    pass "$1"
}

# quiet: all that was raised has been written down: the watcher sleeps in poll
quiet() { waits_in "$WATCHER" poll; }

# The watcher of the second mount sees four directories: a, b in it, and two files f and g. What is open is not committed
# while the test looks.
start_two -o commit=1h
mkdir "$A"/{a,b}
for file in f g h; do echo 1 >"$A/a/$file"; done
sync "$B"
ls "$B"/{a,b} >/dev/null
cat "$B"/a/{f,g,h} >/dev/null
watch "$B/a" "$B/b" "$B/a/f" "$B/a/g" "$B/a/h"
seen=0

mkdir "$A/a/dir"
told "mkdir" "0 CREATE,ISDIR dir"
echo content >"$A/a/new"
told "a new file: invisible until it has content" "
    0 CREATE new
    0 OPEN new
    0 MODIFY new
    0 CLOSE_WRITE new"
: >"$A/a/empty"
told "an empty file" "
    0 CREATE empty
    0 OPEN empty
    0 CLOSE_WRITE empty"
exec 5>"$A/a/unborn"
told "a file that is being written: nothing yet" ""
echo x >&5
told "a file that was written and not closed: nothing yet" ""
exec 5>&-
told "closed" "
    0 CREATE unborn
    0 OPEN unborn
    0 MODIFY unborn
    0 CLOSE_WRITE unborn"
ln -s target "$A/a/link"
told "symlink" "0 CREATE link"
ln "$A/a/f" "$A/b/hard"
told "a hard link: ATTRIB for who watches the file" "
    2 ATTRIB .
    1 CREATE hard"
rm "$A/b/hard"
told "of several names one goes: the file is still watched" "
    2 ATTRIB .
    1 DELETE hard"
ln "$A/a/f" "$A/b/hard"
rm "$A/a/f"
mv "$A/b/hard" "$A/a/f"
told "its first name goes, the other takes that: still the same file" "
    2 ATTRIB .
    1 CREATE hard
    2 ATTRIB .
    0 DELETE f
    1 MOVED_FROM hard
    0 MOVED_TO f
    2 MOVE_SELF ."
echo 22 >"$A/a/f"
told "data: on the file's own watch and its directory's" "
    0 OPEN f
    2 OPEN .
    0 MODIFY f
    2 MODIFY .
    0 CLOSE_WRITE f
    2 CLOSE_WRITE ."
[[ $(cat "$B/a/f") == 22 ]] || fail "the old content after MODIFY"
told "a local reader" "
    0 OPEN f
    2 OPEN .
    0 ACCESS f
    2 ACCESS .
    0 CLOSE f
    2 CLOSE ."
exec 5>>"$A/a/f"
echo 33 >&5
told "an append to a file that stays open" "
    0 MODIFY f
    2 MODIFY ."
exec 5>&-
closed() { tail -n "+$((seen + 1))" "$WORK/events" | grep -q CLOSE_WRITE; }
eventually closed
told "its close" "
    0 OPEN f
    2 OPEN .
    0 CLOSE_WRITE f
    2 CLOSE_WRITE ."
chmod 600 "$A/a/f"
told "mode" "
    0 ATTRIB f
    2 ATTRIB ."
chown 1:1 "$A/a/f"
told "owner" "
    0 ATTRIB f
    2 ATTRIB ."
touch -d yesterday "$A/a/f"
told "times" "
    0 ATTRIB f
    2 ATTRIB ."
chmod 700 "$A/b"
told "mode of a directory, on its own watch" "1 ATTRIB,ISDIR ."
mv "$A/a/new" "$A/a/newer"
told "rename" "
    0 MOVED_FROM new
    0 MOVED_TO newer"
mv "$A/a/f" "$A/b/f"
told "to another directory, with the file's own watch" "
    0 MOVED_FROM f
    1 MOVED_TO f
    2 MOVE_SELF ."
mv "$A/b/f" "$A/a/g"
told "onto another file, whose own watch ends" "
    1 MOVED_FROM f
    0 MOVED_TO g
    3 ATTRIB .
    2 MOVE_SELF .
    3 DELETE_SELF .
    3 IGNORED ."
mv "$A/a/dir" "$A/b/dir"
told "a directory" "
    0 MOVED_FROM,ISDIR dir
    1 MOVED_TO,ISDIR dir"
rm "$A/a/h"
told "delete, with the file's own watch" "
    4 ATTRIB .
    4 DELETE_SELF .
    4 IGNORED .
    0 DELETE h"
rmdir "$A/b/dir"
told "rmdir" "1 DELETE,ISDIR dir"

"$PACT_BIN/pactctl" -s "$SERVERS" create -s /a/seq- >/dev/null || fail "pactctl create"
told "a sequential directory, made by pactctl" "0 CREATE,ISDIR seq-0000000000"

# The session of a third mount ends: what was ephemeral goes, and its going is reported.
start_mount "$WORK/c"
mkdir "$WORK/c/a/{ephemeral}e"
told "an ephemeral, made elsewhere" "0 CREATE,ISDIR e"
stop_mount "$WORK/c"
told "its session has ended" "0 DELETE,ISDIR e"
mkdir "$A/a/{ttl=50ms}t"
eventually test ! -e "$A/a/t" || fail "the TTL does not run"
told "a node that lives 50 ms comes and goes" "
    0 CREATE,ISDIR t
    0 DELETE,ISDIR t"

# The kernel's own events of what is done on this mount, and nothing twice.
mkdir "$B/a/local"
rmdir "$B/a/local"
told "local mkdir and rmdir" "
    0 CREATE,ISDIR local
    0 DELETE,ISDIR local"
# The kernel merges equal events that nobody has read yet, so the writer closes only after the watcher has read its write.
has_read_write() { tail -n "+$((seen + 1))" "$WORK/events" | grep MODIFY; }
mkfifo "$WORK/close"
{ echo x && read -r <"$WORK/close"; } >"$B/a/file" &
writer=$!
eventually has_read_write || fail "a local file: the write is not told"
echo >"$WORK/close"
wait $writer
announced
eventually quiet
tail -n "+$((seen + 1))" "$WORK/events" >"$WORK/new"
seen=$((seen + $(wc -l <"$WORK/new")))
[[ $(awk '{ print $3 $5 }' "$WORK/new" | sort -u | tr '\n' ' ') == 'CLOSE_WRITEfile CREATEfile MODIFYfile OPENfile ' &&
    $(grep -c MODIFY "$WORK/new") == 2 ]] || fail "a local file: $(cat "$WORK/new")"
pass "a local file: MODIFY once more when it is committed, for those who read it then"
chmod 600 "$B/a/file"
mv "$B/a/file" "$B/b/file"
rm "$B/b/file"
told "local chmod, mv and rm" "
    0 ATTRIB file
    0 MOVED_FROM file
    1 MOVED_TO file
    1 DELETE file"
mkdir "$B/a/{seq}-x"
told "a name with a token becomes the true name" "
    0 CREATE,ISDIR {seq}-x
    0 MOVED_FROM,ISDIR {seq}-x
    0 MOVED_TO,ISDIR 0000000001-x"

# Where only one of two directories is known to the watcher's kernel.
mkdir -p "$A/unknown/deep"
echo x >"$A/b/traveller"
told "a file to be moved" "
    1 CREATE traveller
    1 OPEN traveller
    1 MODIFY traveller
    1 CLOSE_WRITE traveller"
mv "$A/b/traveller" "$A/unknown/deep/t"
told "to a directory nobody has looked at" "1 MOVED_FROM traveller"
mv "$A/unknown/deep/t" "$A/b/back"
told "and back" "1 MOVED_TO back"
rm -r "$A/b/back" "$A/unknown"
told "gone" "1 DELETE back"

# The kernel has dropped a directory's name from its cache; the watch keeps the directory.
forget_names
mkdir "$A/a/dropped"
told "after dropping the caches" "0 CREATE,ISDIR dropped"
forget_names
echo 44 >"$A/a/g"
told "the same with a file's: its directory's watch hears of its data" "
    0 OPEN g
    2 OPEN .
    0 MODIFY g
    2 MODIFY .
    0 CLOSE_WRITE g
    2 CLOSE_WRITE ."

end_watch
mkdir -p "$A/tree/x/y" && sync "$B"
ls -R "$B/tree" >/dev/null
watch "$B" "$B/tree" "$B/tree/x" "$B/tree/x/y" "$B/a/.pact/data" "$B/a"
seen=0
echo 'its own' >"$A/a/.pact/data"
told "the data of a directory, on its file in .pact" "
    4 OPEN .
    4 MODIFY .
    4 CLOSE_WRITE ."
rm -r "$A/tree"
told "a tree, from the leaves up" "
    3 DELETE_SELF .
    3 IGNORED .
    2 DELETE,ISDIR y
    2 DELETE_SELF .
    2 IGNORED .
    1 DELETE,ISDIR x
    1 DELETE_SELF .
    1 IGNORED .
    0 DELETE,ISDIR tree"

chmod 750 "$A"
told "the mount's root" "0 ATTRIB,ISDIR ."

# A running program cannot be opened for writing: its watchers learn by MODIFY alone.
cp /bin/sleep "$A/a/program"
told "a program" "
    5 CREATE program
    5 OPEN program
    5 MODIFY program
    5 CLOSE_WRITE program"
"$B/a/program" 1000 &
program=$!
running() { [[ $(readlink "/proc/$program/exe") == "$B/a/program" ]]; }
eventually running || fail "no program can be run"
eventually quiet
seen=$(wc -l <"$WORK/events")
echo >>"$A/a/program"
told "changed while it runs here" "5 MODIFY program"
kill "$program"
rm "$A/a/program"
announced
eventually quiet
end_watch

# Late ghosts, of a name that has got a new meaning: the new one's own watch hears nothing of the old one's end.
echo x >"$A/a/file"
mkdir "$A/a/name"
ls -R "$B/a" >/dev/null
hold open "$B/a/file"
echo y >"$A/a/file"
eventually grep -q held "$WORK/hold.1" || fail "the ghost does not meet the listener"
rmdir "$A/a/name"
mkdir "$A/a/name"
await_level
watch "$B/a" "$B/a/name"
seen=0
release
told "a directory made anew under the same name, and watched already" "
    0 OPEN file
    0 MODIFY file
    0 CLOSE_WRITE file
    0 DELETE,ISDIR name
    0 CREATE,ISDIR name"
mkdir "$A/a/name/below"
told "the new one's watch is alive" "1 CREATE,ISDIR below"
end_watch

# Late ghosts, of what somebody here has seen already as it is now.
mkdir "$A"/{from,to} "$A/from/dir"
for file in file name; do echo x >"$A/from/$file"; done
await_level
ls -R "$B"/{from,to} >/dev/null
announced
watch "$B"/{from,to} "$B"/from/{dir,name}
seen=0
hold open "$B/from/file"
echo y >"$A/from/file"
eventually grep -q held "$WORK/hold.1" || fail "the ghost does not meet the listener"
rm "$A/from/name"
mkdir "$A/from/name"
mv "$A/from/dir" "$A/to/dir"
await_level
stat "$B/from/name" "$B/to/dir" >/dev/null || fail "they are not there"
release
told "a file that has become a directory, a directory that has moved: both seen before they are told" "
    0 OPEN file
    0 MODIFY file
    0 CLOSE_WRITE file
    3 ATTRIB .
    3 DELETE_SELF .
    3 IGNORED .
    0 DELETE name
    0 CREATE,ISDIR name
    0 MOVED_FROM,ISDIR dir
    1 MOVED_TO,ISDIR dir
    2 MOVE_SELF ."
end_watch

# Late ghosts, of what has moved to a directory that nobody here has looked at and that is gone when they come.
mkdir "$A"/from/{moves,ends} "$A/unseen"
await_level
ls -R "$B/from" >/dev/null
announced
watch "$B"/{from,to} "$B"/from/{moves,ends}
seen=0
hold open "$B/from/file"
echo z >"$A/from/file"
eventually grep -q held "$WORK/hold.1" || fail "the ghost does not meet the listener"
mkdir "$A/unseen/gone"
mv "$A"/from/{moves,ends} "$A/unseen/gone"
mv "$A/unseen/gone/moves" "$A/to"
rm -r "$A/unseen/gone"
await_level
release
told "through a directory that is gone, and with it" "
    0 OPEN file
    0 MODIFY file
    0 CLOSE_WRITE file
    0 MOVED_FROM,ISDIR moves
    2 MOVE_SELF .
    0 MOVED_FROM,ISDIR ends
    3 MOVE_SELF .
    1 MOVED_TO,ISDIR moves
    2 MOVE_SELF .
    3 DELETE_SELF .
    3 IGNORED ."
mkdir "$B/to/moves/new" || fail "nothing can be made in what has moved"
told "what has moved is watched as before" "2 CREATE,ISDIR new"
end_watch

# A new program that runs before it is told of, and a file that has a lease: neither can be opened for writing.
echo x >"$A/from/leased"
announced
hold open "$B/from/file"
echo x >"$A/from/file"
eventually grep -q held "$WORK/hold.1" || fail "the ghost does not meet the listener"
cp /bin/sleep "$A/from/program"
await_level
"$B/from/program" 1000 &
program=$!
eventually waits_in $program nanosleep || fail "the new program does not run"
watch "$B/from"
seen=0
release
told "a new program that runs already" "
    0 OPEN file
    0 MODIFY file
    0 CLOSE_WRITE file
    0 CREATE program
    0 MODIFY program"
end_watch
kill "$program"
hold lease "$B/from/leased"
watch "$B/from"
seen=0
echo y >"$A/from/leased"
told "a file with a lease" "0 MODIFY leased"
end_watch
release

# A mount of a part of the tree: what comes in is new, what goes out has moved.
mkdir "$A/a/inside"
start_mount "$WORK/part" -o root=/a
B=$WORK/part
ls -R "$B" >/dev/null
watch "$B" "$B/inside"
seen=0
mkdir "$A/a/inside/below"
told "in a mount of /a" "1 CREATE,ISDIR below"
mv "$A/a/inside" "$A/moved-out"
told "moved out of it" "
    0 MOVED_FROM,ISDIR inside
    1 MOVE_SELF ."
mv "$A/moved-out" "$A/a/moved-in"
told "moved in" "0 CREATE,ISDIR moved-in"
mkdir "$B/moved-in/new" || fail "nothing can be made in what has come back"
told "what has come back is watched as before" "1 CREATE,ISDIR new"
chmod 711 "$A/a"
told "its root" "0 ATTRIB,ISDIR ."
[[ $(counter "$B" failed) == 0 ]] || fail "the kernel refused $(counter "$B" failed) ghosts"
end_watch
stop_mount "$B"
B=$WORK/b

stop_reloads # Each worker begins its own count.
announced
before=$(counter "$B" 'done')
cp -r /usr/include/linux "$A/copy"
announced
(($(counter "$B" 'done') - before == 1)) || fail "$(($(counter "$B" 'done') - before)) ghosts for a tree"
pass "a tree of $(find "$A/copy" | wc -l) names that nobody has looked at: one ghost, for its top"

[[ $(counter "$B" failed) == 0 ]] || fail "the kernel refused $(counter "$B" failed) ghosts"
stop_two
finish
