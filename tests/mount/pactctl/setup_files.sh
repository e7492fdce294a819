#!/bin/bash
# init, invite and join with --config-dir, which starts nothing: the files and the printed commands, granted keys, bad
# input that changes nothing, and the files of a host that was set up by hand.
. "$(dirname "$0")/../support/pactctl.common"
PATH=$PACT_BIN:$PATH
mount -t tmpfs none /mnt
mkdir "$WORK/hosts" && cd "$WORK/hosts" || exit 1

on() { pactctl --config-dir "$1" "${@:2}"; }
join_with() { on "$2" join "${@:3}" - <"$WORK/$1"; }
files() { find . \( -name data -o -name pactd.conf.saved \) -prune -o -type f -exec md5sum {} + -o -print | sort; }
# refuses STATUS TEXT COMMAND...: one line, and no file changes
refuses() {
    local before
    before=$(files)
    exits "$@"
    check "nothing has changed after: $2" test "$(files)" = "$before"
}
run_replica() { pactd --config "$1/pactd.conf" 2>>"$WORK/pactd.log" & }
json() { python3 -c "import json, sys; j = json.load(sys.stdin); print($1)"; }
has_voters() { [[ $(on a -j status | json '*(m["id"] for m in j["members"] if m["votes"])') == "$1" ]]; }

echo "# init"
refuses 2 "an address is HOST" on a init 127.0.0.1:7181
refuses 2 "an address is HOST" on a init 127.0.0.1:7000:7000
refuses 2 "an address is HOST" on a init $'127.0.0.1\nrecover = yes'
refuses 2 "at which other hosts reach" on a init 0.0.0.0
refuses 1 "not an address of this host" on deep/er/a init 10.9.9.9
refuses 2 "--config-dir needs a path" on a,b init 127.0.0.1
refuses 1 "run pactctl init or pactctl join first" on a invite
(umask 077 && on a init 127.0.0.1 >"$WORK/commands")
gives "the files and their modes" $'755 a\n600 a/mount.key\n644 a/pactd.conf\n600 a/replica.key\n644 a/servers' \
    stat -c '%a %n' a a/*
refuses 1 "already replica 1 of a cluster" on a init 127.0.0.2
eval "$(grep '^pactd' "$WORK/commands")" 2>>"$WORK/pactd.log"
check "the printed command starts the replica" eventually on a health
refuses 1 "port 7281 of 127.0.0.1 is already in use" on b init 127.0.0.1
mkdir -p old/data && touch old/data/meta
refuses 1 "already has the data of a replica" on old init 127.0.0.2
pactctl keygen keys >/dev/null
refuses 1 "replica.key already belongs to a cluster" on keys init 127.0.0.2
refuses 1 "another pactctl init or join is running" flock a pactctl --config-dir a init 127.0.0.1
mkdir small && mount -t tmpfs -o size=8k none small
refuses 1 "No space left" on small init 127.0.0.2
umount small
# shellcheck disable=SC2016  # The dollar sign is part of the name.
odd='it'\''s $odd #1'
on "$odd" init 127.0.0.9 >"$WORK/odd"
eval "$(grep '^pactd' "$WORK/odd")" 2>>"$WORK/pactd.log"
check "a directory with an odd name is quoted in the commands and in pactd.conf" eventually on "$odd" health
gives "-j" '1 False 3' json 'j["id"], j["started"], len(j["commands"])' < <(on ipv6 -j init ::1)
gives "a repeated init reports no change" False json 'j["changed"]' < <(on ipv6 -j init ::1)
gives "a first init reports a change" True json 'j["changed"]' < <(on first -j init 127.0.0.2)

echo "# host status and host upgrade"
mkdir client joining && cp a/mount.key client && cp a/mount.key joining/joining.key
for case in a:replica client:client missing:unused old:incomplete joining:incomplete; do
    gives "the role of $case" "${case#*:}" json 'j["role"]' < <(on "${case%:*}" -j host status)
done
refuses 1 "needs systemd" on a host upgrade replica --wait 1s
refuses 2 "host upgrade takes replica" on a host upgrade replica --force
refuses 2 "host upgrade takes replica" on a host upgrade
refuses 2 "takes a duration" on a host upgrade replica --wait soon
refuses 2 "the unit of a mount" on a host restart-paths cron.service

echo "# a killed init"
on killed init 127.0.0.2 >/dev/null
before=$(files)
mkdir killed/.staged && mv killed/{servers,pactd.conf} killed/.staged
check "init succeeds after a kill between two renames" on killed init 127.0.0.2
check "the committed files are in place" test "$(files)" = "$before"
mkdir -p early/.staging && echo half >early/.staging/replica.key
check "init succeeds after a kill before the commit" on early init 127.0.0.2
check "the uncommitted files are discarded" test ! -e early/.staging

echo "# bad invitations"
on a invite >"$WORK/mount"
on a invite --replica >"$WORK/replica"
on "$odd" invite >"$WORK/foreign"
: >"$WORK/empty"
refuses 1 "the input is empty" join_with empty b
cp a/mount.key "$WORK/key"
refuses 1 "not an invitation" join_with key b
for length in 19 20 60 -4 -2; do
    head -c "$length" "$WORK/replica" >"$WORK/cut"
    refuses 1 "incomplete or damaged" join_with cut b
done
sed -E 's/^(.{40}).{8}/\1AAAAAAAA/' "$WORK/mount" >"$WORK/mistyped"
refuses 1 "incomplete or damaged" join_with mistyped b
sed 's/-2:/-3:/' "$WORK/mount" >"$WORK/newer"
refuses 1 "newer pactctl" join_with newer b
sed 's/-2:/-1:/' "$WORK/mount" >"$WORK/older"
refuses 1 "run pactctl invite again" join_with older b
on b join "$(<"$WORK/mount")" 2>"$WORK/out"
check "an invitation as an argument is refused, and is not repeated" \
    test "$? $(grep -c pactfs-invitation "$WORK/out")" = "2 0"
refuses 1 "belongs to another cluster" join_with foreign a
refuses 1 "belongs to another cluster" join_with replica keys
refuses 1 "already in use" join_with replica b
refuses 1 "already has the data" join_with replica old --address 127.0.0.2
refuses 2 "--address needs" join_with mount b --address 127.0.0.2
mkdir listed && echo PACTFS_SERVERS=127.0.0.8:7181 >listed/mount
refuses 1 "names another cluster" join_with mount listed
kill %% && wait %%
refuses 1 "cannot join the cluster" join_with foreign b
check "no refused join has added a member" test "$(on a -j status | json 'len(j["members"])')" = 1

echo "# two hosts join at once"
fold -w 60 "$WORK/replica" | sed 's/$/\r/' >"$WORK/wrapped"
join_with wrapped b --address 127.0.0.2 >"$WORK/b" 2>&1 &
check "one join succeeds" join_with replica c --address 127.0.0.1:7283:7183
check "the other succeeds, with an invitation that was wrapped" wait $!
gives "each has an id of its own" $'id = 2\nid = 3' sort <(grep -h '^id' {b,c}/pactd.conf)
run_replica b
run_replica c
check "both vote once they run" eventually has_voters "1 2 3"
refuses 1 "this host is already replica" join_with replica b --address 127.0.0.4

echo "# granted keys"
refuses 1 "/web" on a invite --grant web /web rw
on a mkdir /web /other
refuses 2 "a name has at most" on a invite --grant ../web /web rw
refuses 2 "choose another name" on a invite --grant mount /web rw
refuses 2 "invite takes" on a invite --replica --grant web /web rw
on a invite --grant web /web rw >"$WORK/web"
status_is 0 on b invite --grant web /web rw
check "join with a granted key" join_with web web
check "the key may write its directory" on web create /web/f x
exits 1 "denied" on web create /other/f x
refuses 1 "only a member can invite a replica" on web invite --replica
refuses 1 "another key of this cluster; to use the invitation, run pactctl leave" join_with mount web
on a revoke web
refuses 1 "cannot join the cluster" join_with web late
on a invite --grant web /web r >"$WORK/web"
check "a revoked principal can be invited anew" join_with web late

echo "# the list of servers"
on a invite >/dev/null
gives "invite updates the list" 3 grep -c '^127' a/servers
echo 127.0.0.1:7181 >late/servers
on late invite >/dev/null
gives "a list without the first line is left alone" 127.0.0.1:7181 cat late/servers
mkdir by-hand && cp a/mount.key by-hand
cp b/pactd.conf by-hand
gives "without a list, pactctl asks the replica of pactd.conf" "$(grep '^id' b/pactd.conf)" \
    json '"id =", j["replica"]' < <(on by-hand -j status)
echo 'PACTFS_SERVERS="127.0.0.1:7181"' >by-hand/mount
gives "the servers of the units win over that replica" 1 json 'j["replica"]' < <(on by-hand -j status)
exits 0 healthy on by-hand -s "file:$PWD/a/servers" health
finish
