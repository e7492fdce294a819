#!/bin/bash
# Reading the past needs permission both then and now. This is checked for a user of a mount, for a key that acts as
# this user, and for that key's exports. The test then checks who can see .pact/locks and the digests of ACLs.
# shellcheck disable=SC2016  # what is given to `eval` expands there
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

KEYS=$WORK/keys m=$WORK/m port=$(free_ports 1)
chmod 755 "$WORK"
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1 --zookeeper "$port"
start_mount "$m"
user() { setpriv --reuid 1234 --regid 1234 --groups 55 "$@"; }
grant() { ctl grant --key-out "$WORK/$1.key" "$@" >/dev/null || fail "grant $*"; }
with() { "$PACT_BIN/pactctl" -s "$SERVERS" -k "$WORK/$1.key" "${@:2}"; }
now() { ctl digest | cut -d' ' -f1; }
denied() {
    local said
    said=$("$@" 2>&1) && return 1
    echo "$said"
    [[ ${said,,} == *'permission denied'* || $said == *'no such znode'* || $said == *'No such file'* ]]
}
gets_eacces() { [[ $("$@" 2>&1) == *'Permission denied' ]]; }

mkdir -p "$m/t" "$m/outside"
mkdir -m 700 "$m/t/safe"
grant fixed --as 1234:1234 /t r
grant reader /t r
grant writer /t rw
grant auditor / r
mount_at "$WORK/fixed" "$SERVERS" -o "key=$WORK/fixed.key"
mount_at "$WORK/reader" "$SERVERS" -o "key=$WORK/reader.key"

# Each case has the file CASE/d/f. The columns say whether it is read in the past by the user, by the key that acts as
# the user, and by a key without a user. Then come the commands before the moment and those after it.
cases=$(
    cat <<'TABLE'
unchanged        yes yes yes | :                         | :
rewritten        yes yes yes | :                         | echo new >d/f
removed          yes yes yes | :                         | rm d/f
closed-then      no  no  yes | chmod 600 d/f             | chmod 644 d/f
closed-now       no  no  yes | :                         | chmod 600 d/f
given-away       no  no  yes | chown 1234 d/f; chmod 600 d/f | chown 0 d/f
own              yes yes yes | chown 1234 d/f; chmod 600 d/f | :
other-group      yes no  yes | chgrp 55 d/f; chmod 640 d/f | :
replaced         yes yes yes | :                         | sed -i s/old/new/ d/f
replaced-closed  no  no  yes | :                         | sed -i s/old/new/ d/f; chmod 600 d/f
renamed          yes yes yes | :                         | mv d/f g
renamed-closed   no  no  yes | :                         | mv d/f g; chmod 600 g
moved-to-safe    no  no  yes | :                         | mv d/f ../safe/moved
moved-outside    yes no  no  | :                         | mv d/f ../../outside/moved
above-then       no  no  yes | chmod 700 .               | chmod 755 .
above-remade     no  no  yes | chmod 700 .               | rm -r d; chmod 755 .; mkdir d; chown 1234 d
directory-then   no  no  yes | chmod 700 d               | chmod 755 d
directory-now    no  no  yes | :                         | rm d/f; chmod 700 d
directory-moved  no  no  yes | :                         | mv d ../safe/directory; mkdir d
link-closed      no  no  yes | ln d/f d/g                | rm d/f; chmod 600 d/g
link-in-safe     no  no  yes | ln d/f ../safe/link       | rm d/f
link-left-open   yes yes yes | mv d/f ../safe/first; ln ../safe/first d/f | :
TABLE
)
# in_each_case FIELD: runs the commands in that field of the table
in_each_case() {
    local name fields
    while IFS='|' read -ra fields; do
        name=${fields[0]%% *}
        (cd "$m/t/$name" && eval "${fields[$1]}") || fail "$name: ${fields[$1]}"
    done <<<"$cases"
}
while read -r name _; do
    mkdir -p "$m/t/$name/d"
    echo old >"$m/t/$name/d/f"
done <<<"$cases"
in_each_case 1
then=$(now)

by_user() { user cat "$m/t/.pact/at/$then/$1/d/f"; }
by_user_below() { user cat "$m/t/$1/d/.pact/at/$then/f"; }
by_mount() { cat "$WORK/$2/t/.pact/at/$then/$1/d/f"; }
by_export() { with "$2" export --at "$then" "/t/$1/d/f" - | tar -xO; }
reads() { # yes|no COMMAND...
    if [[ $1 == yes ]]; then [[ $("${@:2}") == old ]]; else denied "${@:2}"; fi
}
# From now on the mounts cache this past state. They must still notice permissions that are withdrawn later.
check "the past is kept" eval 'by_user closed-now && by_mount closed-now fixed && by_mount moved-outside reader'
exec {held}<"$WORK/reader/t/.pact/at/$then/unchanged"
in_each_case 2
ctl grant reader /outside r >/dev/null && ctl revoke reader /outside >/dev/null
eventually sync "$WORK"/{fixed,reader} || fail "the mounts do not catch up"
# After ESTALE the kernel follows a path again. ENOENT would fail a path that is under way while the rights change.
check "a directory of the past is stale after a change of rights, and not empty" grep Stale <(cat "/dev/fd/$held/d/f" 2>&1)
exec {held}<&-
while read -r name as_user as_fixed as_reader _; do
    check "$name: the user: $as_user" reads "$as_user" by_user "$name"
    check "$name: the user, from below: $as_user" reads "$as_user" by_user_below "$name"
    check "$name: a mount that acts as the user: $as_fixed" reads "$as_fixed" by_mount "$name" fixed
    check "$name: an export as the user: $as_fixed" reads "$as_fixed" by_export "$name" fixed
    check "$name: a mount with a key to read: $as_reader" reads "$as_reader" by_mount "$name" reader
    check "$name: root" reads yes cat "$m/t/.pact/at/$then/$name/d/f"
done <<<"$cases"

echo "# names and attributes"
past=$m/t/.pact/at/$then
check "a directory that is closed now is not listed" gets_eacces user ls "$past/directory-now/d"
check "nor is a name in it confirmed" gets_eacces user stat "$past/directory-now/d/f"
check "nor is its own data read" gets_eacces user cat "$past/directory-now/d/.pact/data"
check "attributes are closed with their file" gets_eacces user getfattr -n user.color "$past/closed-now/d/f"
user mkdir "$m/t/above-remade/d/guess"
check "a closed directory of then does not say what it lacked" gets_eacces user ls "$m/t/above-remade/d/guess/.pact/at/$then"
chmod 644 "$m/t/closed-now/d/f"
check "a file that is opened again has its past again" reads yes by_user closed-now
start_mount "$WORK/sub" -o root=/t/above-then/d
check "directories above the root of a mount do not count" reads yes user cat "$WORK/sub/.pact/at/$then/f"

echo "# locks"
mkdir -m 711 "$m/t/drop"
touch "$m/t/drop/hidden" "$m/t/unchanged/shown"
exec 8<"$m/t/drop/hidden" 9<"$m/t/unchanged/shown"
flock 8
flock 9
check "root sees the locks of a directory" grep -q hidden "$m/t/drop/.pact/locks"
check "who may not list it does not" gets_eacces user cat "$m/t/drop/.pact/locks"
check "who may list one does" user grep -q shown "$m/t/unchanged/.pact/locks"
check "nor does pactctl name what the key may not list" eval '[[ $(with fixed locks) == *shown* && $(with fixed locks) != *hidden* ]]'
exec 8<&- 9<&-

echo "# ZooKeeper's lists"
digest=q8zdW5HZ2k7c0N0wzkvmQ2m1xZ0=
mkdir -m 777 "$m/t/zk"
begin client
is "a client connects" new client connect "$port"
zk client create /t/zk/file old >/dev/null
zk client create /t/zk/directory '' >/dev/null
ls "$WORK/reader/t/zk" >/dev/null # This mount gets the ACLs as changes, and the next mount gets them in a listing.
open=$(now)
check "the user reads the past of an open znode" reads yes user cat "$m/t/zk/.pact/at/$open/file"
for name in file directory; do
    is "a list closes the $name" "done" client restrict "/t/zk/$name" digest "bob:$digest"
done
closed=$(now)
check "and so its past" gets_eacces user cat "$m/t/zk/.pact/at/$open/file"
mount_at "$WORK/auditor" "$SERVERS" -o "key=$WORK/auditor.key"
mount_at "$WORK/writer" "$SERVERS" -o "key=$WORK/writer.key"
list_is() { [[ $(getfattr --absolute-names --only-values -n user.pact.acl "$1") == "digest:bob:$2:cdrwa" ]]; }
for name in file directory; do
    check "a key to change the $name has its digest" list_is "$WORK/writer/t/zk/$name" "$digest"
    check "a key to read it has not" eventually list_is "$WORK/reader/t/zk/$name" x
    check "nor has a key to read everything" list_is "$WORK/auditor/t/zk/$name" x
done
# lists_in KEY ARGUMENT...: the ids of the lists in an export
lists_in() {
    with "$1" export "${@:2}" - | python3 -c '
import re, sys, tarfile
for member in tarfile.open(fileobj=sys.stdin.buffer, mode="r|"):
    for key, value in member.pax_headers.items():
        if key.startswith("SCHILY"):
            print(*re.findall("digest:bob:[^\0]*", value), end="")'
}
for at in '' "--at=$closed"; do
    check "the export ${at:+of the past }by a key to change has the digests" \
        test "$(lists_in writer ${at:+"$at"} /t/zk)" == "digest:bob:${digest}digest:bob:$digest"
    for asked in 'reader /t/zk' 'auditor /t/zk' 'auditor /'; do
        check "that by $asked has not" test "$(lists_in "${asked% *}" ${at:+"$at"} "${asked#* }")" == digest:bob:xdigest:bob:x
    done
done
for mnt in "${!MOUNT_PIDS[@]}"; do stop_mount "$mnt"; done
stop_ensemble
finish
