#!/bin/bash
# With consistency=open, an open obeys every finished change of mode or owner: on the file and on a directory above it,
# whether it takes a right away or gives one. The reader is behind a slow link, so its view is old at each open. Its
# mount is made by root, and then by the user. With any consistency, an open for writing gets a right that a file's mode has
# just been given.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

W=$WORK/writer home=$WORK/home R=$WORK/home/reader USER_ID=65534
user=(setpriv "--reuid=$USER_ID" "--regid=$USER_ID" --clear-groups env "XDG_RUNTIME_DIR=$home")

reads() { "${user[@]}" cat "$R/top/in/file"; }
lists() { "${user[@]}" ls "$R/top/in"; }
lists_root() { "${user[@]}" ls "$R"; }
truncates() { "${user[@]}" dd if=/dev/null "of=$R/top/in/file" status=none; }
appends() { "${user[@]}" tee -a "$R/top/in/file" </dev/null; }
executes() { "${user[@]}" env "$R/top/in/program"; }
is_denied() { [[ $(! "$@" 2>&1) == *'Permission denied'* ]]; }

# obeys CALL PATH COMMAND CLOSED OPEN: the command with these arguments closes the path to the call, and opens it again
obeys() {
    "$1" || return
    "$3" "$4" "$W/$2" || return
    is_denied "$1" || { "$3" "$5" "$W/$2" && echo "the call was allowed after $3 $4" && return 1; }
    "$3" "$5" "$W/$2" && "$1"
}
replacement_opens() {
    chmod 0 "$W/top/in/file" && is_denied reads && install -m 600 -o "$USER_ID" /dev/null "$W/next" &&
        mv "$W/next" "$W/top/in/file" && reads
}

check_rights() { # WHOSE
    local call
    for call in reads truncates appends; do
        check "$1: $call after chmod of the file" obeys $call top/in/file chmod 0 600
    done
    check "$1: reads after chown of the file" obeys reads top/in/file chown 0 $USER_ID
    check "$1: executes after chmod of the file" obeys executes top/in/program chmod 644 755
    check "$1: lists after chmod of the directory" obeys lists top/in chmod 711 755
    check "$1: lists the root after its chmod" obeys lists_root . chmod 711 755
    for call in reads lists truncates; do
        check "$1: $call after chmod of a directory above" obeys $call top chmod 0 700
    done
    check "$1: reads after chown of a directory above" obeys reads top chown 0 $USER_ID
    check "$1: reads after chmod of the root" obeys reads . chmod 700 755
    check "$1: reads a file that has replaced a closed one" replacement_opens
}

may_write_at_once() { # CALL
    chmod 400 "$W/top/in/file" && "${user[@]}" sync "$R" && is_denied "$1" && chmod 600 "$W/top/in/file" && "$1"
}
check_writers() { # WHOSE
    local call
    for call in truncates appends; do check "$1, default consistency: $call after chmod of the file" may_write_at_once $call; done
}

# The user needs the program, and a /dev/fuse with udev's usual mode.
chmod 755 "$WORK"
install -d -o $USER_ID "$home" "$R"
cp "$PACT_BIN/pactfs" "$home"
mknod -m 666 "$WORK/fuse" c 10 229
mount --bind "$WORK/fuse" /dev/fuse || fail "/dev/fuse"

start_pactd
start_mount "$W"
install -d -m 700 -o $USER_ID "$W/top"
install -d -m 755 "$W/top/in"
install -m 600 -o $USER_ID /dev/null "$W/top/in/file"
echo '#!/bin/sh' >"$W/top/in/program" && chmod 755 "$W/top/in/program"
python3 "$(dirname "$0")/../support/slow_link.py" "$PORT" 1000000000 40 >"$WORK/port" &
eventually test -s "$WORK/port" || fail "the slow link does not start"
far=127.0.0.1:$(<"$WORK/port")

mount_at "$R" "$far" -o consistency=open,allow_other
check_rights "root's mount"
stop_mount "$R"

WITHIN=("${user[@]}")
PACT_BIN=$home mount_at "$R" "$far" -o consistency=open
WITHIN=()
check_rights "the user's mount"
stop_mount "$R"

mount_at "$R" "$far" -o allow_other
check_writers "root's mount"
stop_mount "$R"

WITHIN=("${user[@]}")
PACT_BIN=$home mount_at "$R" "$far"
WITHIN=()
check_writers "the user's mount"
stop_mount "$R"
stop_mount "$W"
stop_pactd
finish
