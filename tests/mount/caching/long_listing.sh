#!/bin/bash
# A long listing of a cold directory gets the attributes with the names. The kernel's copies still follow the tree.
# This test runs without reloads, because it reads counters, which start again with each worker.
# Label: delays
. "$(dirname "$0")/../support/lib.sh"
A=$WORK/a B=$WORK/b
start_pactd --history 1h
start_mount "$A"
mkdir "$A"/{long,names}
for i in {1..300}; do
    echo "$i" >"$A/long/file-$i"
    : >"$A/names/file-$i"
done
mkdir "$A/long/last-directory"
ln "$A/long/file-7" "$A/long/last-link"
ln -s file-8 "$A/long/last-symlink"
moment=$(getfattr --absolute-names --only-values -n user.pact.mzxid "$A/long/last-directory")
start_mount "$B"

lookups() { value_of "$B/.pact/calls" lookup && echo "$VALUE"; }
# shellcheck disable=SC2012 # The test is about ls.
listed() { ls -lin --full-time "$1" | tail -n +2; }
agree() { diff <(listed "$A/long") <(listed "$B/long"); }

before=$(lookups)
check "both mounts show the same listing" agree
if needs expiring_names; then
    check "most names need no lookup" test $(($(lookups) - before)) -lt 100
fi

ls "$B/names" >/dev/null
before=$(lookups)
stat "$B"/names/file-{100..199} >/dev/null
check "a listing of names alone leaves the kernel no inodes" test $(($(lookups) - before)) -ge 100

listed "$A/long" >"$WORK/old"
for i in {100..120}; do echo "a longer content" >"$A/long/file-$i"; done
chmod 600 "$A"/long/file-{130..140}
mv "$A/long/file-150" "$A/long/file-160"
rm "$A"/long/file-{170..180}
sync "$B"
check "another host's changes replace the listed attributes" agree
check "a removed name is gone" test ! -e "$B/long/file-175"
check "a replaced file has the new content" test "$(<"$B/long/file-160")" = 150
check "an earlier state lists all its names" \
    diff <(awk '{ print $6, $10 }' "$WORK/old" | grep file-) <(listed "$B/long/.pact/at/$moment/" | awk '{ print $6, $10 }' | grep file-)

stop_mount "$B"
stop_mount "$A"
stop_pactd
finish
