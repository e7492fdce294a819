#!/bin/bash
# The mode, owner and times that a program sets on a new file go with the file's first commit. The single cases are in
# new_attributes.py.
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

FILES=40
KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
a=$WORK/a b=$WORK/b
start_mount "$a" -o commit=1h # Nothing is committed by the clock, however slow the machine is.
start_mount "$b"
chmod 755 "$WORK"
chmod 777 "$a"
zxid() { digest_of 1 | cut -d' ' -f1; }
listing() { (cd "$1" && find . -type f -printf '%p %m %U %G %T@ %s\n' | sort); }
user() { setpriv --reuid 1234 --regid 1234 --clear-groups "$@"; }

# copies DIRECTORY COMMAND...: The command fills a new directory. The directory itself may take a few transactions.
copies() {
    local directory=$1 before count
    shift
    install -d -m 777 "$directory" || return
    before=$(zxid)
    "$@" "$directory" || return
    count=$(($(zxid) - before))
    echo "$count transactions for $FILES files"
    [[ ! ${PACT_RELOADING:-} ]] || return 0 # A reload takes transactions too.
    ((count >= 2 * FILES && count <= 2 * FILES + 6))
}
arrived() { sync "$b" && diff -r "$WORK/source" "$b/$1" && diff <(listing "$WORK/source") <(listing "$b/$1"); }

mkdir "$WORK/source"
modes=(644 600 755 444 640 4755)
for ((i = 0; i < FILES; i++)); do
    head -c $((i * 500)) /dev/urandom >"$WORK/source/$i"
    chown $((i % 3 * 1000)):$((i % 2 * 50)) "$WORK/source/$i"
    chmod "${modes[i % 6]}" "$WORK/source/$i"
    touch -d "@$((1000000000 + i))" "$WORK/source/$i"
done
tar -C "$WORK/source" -cf "$WORK/source.tar" .
check "tar x takes two transactions for each file" copies "$a/tar" tar -xf "$WORK/source.tar" -C
check "another host has the content and attributes that tar has set" arrived tar
check "cp -a takes two transactions for each file" copies "$a/cp" cp -aT "$WORK/source"
check "another host has the content and attributes that cp has set" arrived cp

chown -R 1234:1234 "$WORK/source"
tar -C "$WORK/source" -cf "$WORK/source.tar" $(seq 0 $((FILES - 1)))
check "a user's tar x takes two transactions for each file" copies "$a/user" user tar -xpf "$WORK/source.tar" -C
check "another host has the user's files" arrived user

on() { python3 "$(dirname "$0")/new_attributes.py" "$1" "$a" "$b" "${@:2}"; }
check "this host shows and enforces the attributes before the commit" on shown_here
check "a change that takes access away is sent at once, and earlier changes do not undo it" on takes_access
check "a later write sets the modification time, and keeps the other attributes" on later_write
check "a later change by path comes after the staged ones" on by_path
check "a commit through another descriptor carries the attributes" on other_descriptor
check "a lock publishes the file with its attributes" on locked
check "a hard link publishes the file with its attributes" on linked
check "a removed file keeps the attributes" on removed
check "a watcher on another host gets no event for the attributes" on unannounced
check "a killed writer leaves its file with the attributes" on killed_writer
! needs resent_calls || check "attributes that are lost with a worker fail the close" on killed_worker "$(worker_of "$(mount_pid "$a")")"
stop_mount "$a"

mkdir -m 777 "$b/team"
ctl grant --key-out "$WORK/team.key" team /team rw >/dev/null || fail "grant"
ctl grant --key-out "$WORK/fixed.key" --as 1000:1000 fixed /team rw >/dev/null || fail "grant"
start_mount "$a" -o "key=$WORK/team.key,commit=1h"
check "tar x with a granted key takes two transactions for each file" copies "$a/team/tar" tar -xf "$WORK/source.tar" -C
check "another host has the files of the granted key" arrived team/tar
stop_mount "$a"
start_mount "$a" -o "key=$WORK/fixed.key,commit=1h"
check "a chown that the key may not make fails at once, and the file is still written" on refused_owner

stop_mount "$a"
stop_mount "$b"
stop_ensemble
finish
