#!/bin/bash
# Each host has a key of its own: invitations with tokens, the list of hosts, revoking one host, and the change from a
# shared key.
# Label: default
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"

join_with() { on "$2" join "${@:3}" - <"$WORK/$1"; } # INVITATION HOST [OPTION...]
mount_host() { SERVERS=file:$WORK/$1/servers start_mount "$WORK/mnt-$1" -o "key=$WORK/$1/mount.key" "${@:2}"; }
row() { on 1 -j hosts | jq -r --arg name "$1" "select(.name == \$name) | $2"; } # NAME FILTER
row_is() { [[ $(row "$1" "$2") == "$3" ]]; }
session_of() { value_of "$WORK/mnt-$1/.pact/session" session && echo "$VALUE"; }
invitations() { on 1 -j invitations | wc -l; }
used="the invitation was used, has expired or was withdrawn"

on 1 init 127.0.0.1 >/dev/null || fail "init fails"
printf 'http = 127.0.0.1:7380\nhttp-locks = yes\n' >>"$WORK/1/pactd.conf"
start 1
eventually have_voters 1 || fail "the first replica does not lead"
has_tokens() { on 1 invitations >/dev/null && on 1 invite --once >"$WORK/once"; }
eventually has_tokens || fail "no invitation"

echo "# one invitation, many hosts"
on 1 invite >"$WORK/any"
name=$(on a -j join - <"$WORK/any" | jq -r .name)
check "a host gets its host name" test "$name" = "$(hostname)"
gives "the next host with that name gets a suffix" "$name-2" jq -r .name < <(on b -j join - <"$WORK/any")
check "each host has another key" test "$(cat "$WORK"/{1,a,b}/mount.key | sort -u | wc -l)" = 6
check "the token is no key of a host" not grep -qf <(sed -n 2p "$WORK/a/mount.key") <(cut -d: -f2 "$WORK/any" | basenc -d --base64url 2>/dev/null)
before=$(md5sum "$WORK"/a/*)
status_is 0 join_with any a
check "a second join changes nothing" test "$(md5sum "$WORK"/a/*)" = "$before"
exits 1 "has the name $name already" join_with any c --name "$name"
exits 2 "a host's name has at most" join_with any c --name 'a b'
check "a refused join leaves no file" test ! -e "$WORK/c"

echo "# --once, --expires and withdraw"
status_is 0 join_with once laptop --name laptop
exits 1 "$used" join_with once c
status_is 0 join_with once laptop
on 1 invite --expires 1ms >"$WORK/expired"
exits 1 "$used" join_with expired c
exits 2 "--expires takes a duration" on 1 invite --expires soon
on 1 -j invite --expires 1h >"$WORK/invited"
jq -r .invitation "$WORK/invited" >"$WORK/withdrawn"
id=$(jq -r .id "$WORK/invited")
gives "the list has the open invitations" 2 invitations
check "an invitation can be withdrawn" on 1 invitations withdraw "$id"
exits 1 "$used" join_with withdrawn c
exits 1 "no such invitation" on 1 invitations withdraw "$id"

echo "# a join that was interrupted"
on 1 invite --once --replica >"$WORK/member"
exits 1 "not an address of this host" join_with member 2 --address 10.9.9.9
check "an invitation for a member does not show replica.key" \
    not grep -qaf <(sed -n 2p "$WORK/1/replica.key") <(cut -d: -f2 "$WORK/member" | basenc -d --base64url 2>/dev/null)
# The disk has room for the new key, but not for the other files.
mkdir "$WORK/2" && mount -t tmpfs -o size=8k none "$WORK/2"
status_is 1 join_with member 2 --address 127.0.0.2 --name second
check "the message says how to go on" grep -q "run the command again with the same invitation" "$WORK/out"
mount -o remount,size=64m "$WORK/2"
status_is 0 join_with member 2 --address 127.0.0.2 --name second
check "the member has replica.key" cmp "$WORK"/{1,2}/replica.key
check "the pending key is gone" test ! -e "$WORK/2/joining.key"
start 2
eventually have_voters 1 2 || fail "host 2 gets no vote"
gives "the list knows the member" "member 2" row second '"\(.role) \(.replica)"'

echo "# names that the cluster has verified"
mount_host laptop -o session_timeout=120s # That is longer than `eventually` waits.
mount_host b
mount_host 1
echo data >"$WORK/mnt-laptop/file"
setsid flock --no-fork "$WORK/mnt-laptop/file" sleep 1000 &
holder=$!
eventually eval 'on 1 locks | grep /file' || fail "the file is not locked"
gives "sessions" true jq 'select(.host == "laptop") | .host_verified' < <(on 1 -j sessions)
# shellcheck disable=SC2016 # The fields are those of awk.
gives "the table of sessions" yes awk '$2 == "laptop" { print $NF }' < <(on 1 sessions)
gives "log" "laptop true" jq -r 'select(.event == "created") | "\(.host) \(.host_verified)"' < <(on 1 -j log /file)
check "the log has the join" grep -q ' joined laptop for mount ' <(on 1 log)
gives "hosts" "client own mount true true $("$PACT_BIN/pactctl" --version | cut -d" " -f2) 127. /file" row laptop \
    '"\(.role) \(.key) \(.principal) \(.full_access) \(.connected) \(.version) \(.address[:4]) \(.locks[])"'
check "hosts, as text" grep -qE '^laptop +client +own +full +127[.0-9]+ +[.0-9]+ +connected +/file$' <(on 1 hosts)
gives "a host without a session was last seen" "false true" row "$name" 'select(.key == "own") | "\(.connected) \(.last_seen_ns > 0)"'
page=$(python3 -c 'import urllib.request as u; print(u.build_opener(u.ProxyHandler({})).open("http://127.0.0.1:7380/").read().decode())')
check "the status page" grep -q '<bdi>laptop</bdi>.*connected' <<<"$page"
completes() {
    eval "$(on 1 completion bash)"
    PATH=$PACT_BIN:$PATH COMP_LINE="pactctl --config-dir $WORK/1 $1" COMP_POINT=999 _pactctl
    echo "${COMPREPLY[*]}"
}
gives "completion of actions" "renumber revoke rekey retire-shared-key restart-paths" completes "host re"
gives "completion of names" laptop completes "host revoke lap"

echo "# revoking a host"
on laptop invite >"$WORK/stolen"
session=$(session_of b)
check "revoke" on 1 host revoke laptop
check "its lock is free long before its session could expire" flock -w 5 "$WORK/mnt-b/file" true
has_fenced() { value_of "$WORK/mnt-laptop/.pact/session" fenced && ((VALUE > 0)); }
check "its mount fences the holder without waiting for the timeout" eventually has_fenced
kill $holder
wait $holder
exits 1 "the key does not match" on laptop ls /
exits 1 "$used" join_with stolen c
gives "its sessions have ended" "" jq 'select(.host == "laptop")' < <(on 1 -j sessions)
check "another host keeps its session" test "$(session_of b)" = "$session"
exits 1 "no host with a key of its own" on 1 host revoke laptop
status_is 0 join_with any laptop --name laptop
check "its mount works again after a new join" eventually mkdir "$WORK/mnt-laptop/again"

echo "# hosts of a granted principal"
on 1 mkdir /web
on 1 invite --grant web /web rw >"$WORK/web"
for host in w1 w2; do join_with web $host --name $host >/dev/null; done
gives "the list shows the principal" "web false" row w1 '"\(.principal) \(.full_access)"'
exits 1 "denied" on w1 create /outside
exits 1 "full access" on w1 host revoke w2
exits 1 "full access" on w1 hosts
exits 1 "full access" on w1 invitations withdraw "$(on 1 -j invitations | jq -rs '.[0].id')"
gives "such a host sees only the invitations of its principal" web jq -r .principal < <(on w1 -j invitations)
check "a host can revoke itself" on w1 host revoke --self
check "the other host of the principal goes on" on w2 create /web/file x
on 1 revoke web
exits 1 "the key does not match" on w2 ls /web

echo "# from the shared key to a key of its own"
mkdir "$WORK/old" && cp "$WORK"/1/{mount.key,servers} "$WORK/old"
exits 1 "still in use on this host" on 1 host retire-shared-key
session=$(session_of 1)
exec {held}<"$WORK/mnt-1/file" && flock "$held"
explains_rows() { on 1 hosts 2>&1 >/dev/null | grep 'has two lines until' >/dev/null; }
check "the list says why the first host has two lines" explains_rows
gives "rekey" "This host has its own key, under the name first." on 1 host rekey --name first
check "the running mount changes to the key, with its lock" eventually row_is first '"\(.role) \(.locks[])"' "member /file"
check "and with its session" test "$(session_of 1)" = "$session"
check "the list then has one line for it" not explains_rows
exec {held}<&-
status_is 0 on 1 host rekey
check "retire" on 1 host retire-shared-key
exits 1 "the key does not match" on old ls /
check "hosts with their own keys go on" mkdir "$WORK/mnt-1/one" "$WORK/mnt-b/two"
status_is 0 join_with any late
check "replica.key still works" on 1 -k "$WORK/1/replica.key" mkdir /three

echo "# a new replica.key"
on 1 keygen --after "$WORK/1/replica.key" "$WORK/next" >/dev/null
stop 1 2
for host in 1 2; do cp "$WORK/next/replica.key" "$WORK/$host"; done
start 1 2
eventually have_voters 1 2 || fail "no ensemble with the new key"
for host in 1 b; do on $host host rekey >/dev/null; done
stop 1 2
sed -i '/^[0-9a-f]/q' "$WORK"/{1,2}/replica.key
start 1 2
check "a mount whose host has run rekey goes on" eventually mkdir "$WORK/mnt-b/four"
status_is 1 on a ls /

for host in laptop b 1; do stop_mount "$WORK/mnt-$host"; done
stop 1 2
umount "$WORK/2"
finish
