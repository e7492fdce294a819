#!/bin/bash
# pactctl export writes an archive that any tar can read, and import restores everything from that archive.
# Label: default essential
# shellcheck disable=SC2016  # ZooKeeper's and Python's text is meant literally
. "$(dirname "$0")/../support/lib.sh"

start_pactd
start_mount "$WORK/m"
m=$WORK/m
mkdir -p "$m/app/empty" "$m/app/jobs" "$m/elsewhere"
printf 'some\0bytes' >"$m/app/file"
ln "$m/app/file" "$m/app/same"
ln -s ../elsewhere "$m/app/link"
echo odd >"$m/app/"$'new\nline \xff\xfe'
echo text >"$m/app/Grüße"
chmod 640 "$m/app/file"
chown 12:34 "$m/app/empty"
touch -d '2001-02-03 04:05:06.789 UTC' "$m/app/file" "$m/app/empty"
touch -a -d '2002-02-03 UTC' "$m/app/Grüße"
setfattr -n user.note -v 'a note' "$m/app/file"
mkdir "$m/app/jobs/job-{seq}" "$m/app/jobs/job-{seq}"
rmdir "$m/app/jobs/job-0000000001"
echo '{owner}' >"$m/app/jobs/.pact/children"
echo 'bytes 5000000' >"$m/app/jobs/.pact/quota"
head -c 1000000 /dev/urandom >"$WORK/large"
cat "$WORK/large" >"$m/app/empty/.pact/data"
cat "$WORK/large" >"$m/app/large"
mkdir "$m/app/{ttl=1h}passing" "$m/app/{ephemeral}leader" "$m/app/{container}pool"
mkdir "$m/app/pool/one"

check "a directory is exported" ctl export /app "$WORK/app.tar"
mkdir "$WORK/plain"
check "GNU tar reads it" tar -C "$WORK/plain" -xf "$WORK/app.tar"
rmdir "$m/app/leader" # An ephemeral belongs to a session, and is not exported.
check "and gives the same files" diff -r --no-dereference "$m/app" "$WORK/plain"
attributes_in() { (cd "$1" && find . -mindepth 1 -printf '%P %M %U:%G %TY-%Tm-%Td %TT %l\0' | sort -z | tr '\0' '\n'); }
check "with their attributes" diff -a <(attributes_in "$m/app") <(attributes_in "$WORK/plain")
check "and hard links" test "$WORK/plain/file" -ef "$WORK/plain/same"
check "Python reads it" python3 -c '
import os, sys, tarfile
tar = tarfile.open(sys.argv[1])
names = {os.fsencode(os.path.normpath(member.name)) for member in tar}
there = {os.path.relpath(os.path.join(at, name), b"%s" % os.fsencode(sys.argv[2]))
         for at, some, others in os.walk(os.fsencode(sys.argv[2])) for name in some + others}
sys.exit(names - {b"."} != there)' "$WORK/app.tar" "$WORK/plain"

check "it is imported at another place" ctl import "$WORK/app.tar" /copy
ctl export /copy "$WORK/copy.tar" >/dev/null
check "and all of it is the same: data, attributes, counters, versions" cmp "$WORK/app.tar" "$WORK/copy.tar"
check "counters go on" test "$(ctl create -s /copy/jobs/job-)" = /copy/jobs/job-0000000002
check "data of directories is back" cmp "$WORK/large" "$m/copy/empty/.pact/data"
stop_mount "$m"

# ZooKeeper's znodes, with their ACL lists.
mkdir "$WORK/version-2"
"$PACT_TESTS/zk_sample" "$WORK/version-2" || fail "zk_sample"
ctl import "$WORK/version-2" /zk >/dev/null
ctl export /zk "$WORK/zk.tar" >/dev/null
ctl import "$WORK/zk.tar" /zk-copy >/dev/null
check "what ZooKeeper's clients made is the same" cmp "$WORK/zk.tar" <(ctl export /zk-copy -)

refused() { ctl_refuses "$1" "$2" import "${@:3}"; } # WORDS STATUS ARGUMENT...
check "what is here is not replaced unasked" refused 'it is here already' 1 "$WORK/app.tar" /copy
ctl create /copy/file-of-mine x >/dev/null
check "but if asked" ctl import -f "$WORK/app.tar" /copy
check "and what is not in the archive stays" test "$(ctl get /copy/file-of-mine)" = x

# Plain archives of other programs are imported. An archive with an unsupported member is refused whole.
cd "$WORK/plain" || fail "no directory"
tar -czf "$WORK/other.tar.gz" file jobs/job-0000000000
check "an archive of GNU tar, compressed" ctl import "$WORK/other.tar.gz" /other
check "has what it had" test "$(ctl get /other/file | tr '\0' ' ')" = 'some bytes'
check "its place may be written with a slash at the end" ctl import "$WORK/other.tar.gz" /slash/
before=$(ctl digest)
for size in 100 3000 1000000; do
    head -c "$size" "$WORK/app.tar" >"$WORK/half.tar"
    check "the first $size bytes of an archive are refused" refused '' 1 "$WORK/half.tar" /half
done
last=$(tar -tvRf "$WORK/app.tar" 2>/dev/null | sed -nE 's/^block ([0-9]+): h.*/\1/p') # the position of its header
head -c $((last * 512)) "$WORK/app.tar" >"$WORK/half.tar"
check "an archive that ends between two members, too" refused 'its end is missing' 1 "$WORK/half.tar" /half
head -c 600 "$WORK/app.tar" >"$WORK/half.tar"
check "and one that ends within a header" refused 'its end is missing' 1 "$WORK/half.tar" /half
ctl backup "$WORK/backup" >/dev/null
check "a backup is refused, with what takes it" refused 'pactctl restore' 1 "$WORK/backup" /half
mkfifo "$WORK/fifo"
head -c 16777217 /dev/zero >"$WORK/huge"
tar -cPf "$WORK/absolute.tar" "$WORK/large"
tar -cf "$WORK/fifo.tar" -C "$WORK" fifo
tar -cf "$WORK/huge.tar" -C "$WORK" huge
(cd "$WORK/plain/jobs" && tar -cPf "$WORK/up.tar" ../file)
check "an absolute path is refused" refused 'an absolute path' 1 "$WORK/absolute.tar" /bad
check "a path that leads out is refused" refused 'leads out of the archive' 1 "$WORK/up.tar" /bad
check "a fifo is refused" refused 'a device, fifo or socket' 1 "$WORK/fifo.tar" /bad
check "a file that is too large is refused" refused 'more than 16 MiB' 1 "$WORK/huge.tar" /bad
check "a missing file is refused" refused '' 1 "$WORK/none.tar" /bad
check "and nothing was changed" test "$(ctl digest)" = "$before"
cd /
stop_pactd
finish
