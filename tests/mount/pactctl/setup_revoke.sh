#!/bin/bash
# A revocation is complete, clones get their own keys, an unknown key is not a revoked one, and absent hosts are pruned.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"
installed jq curl || skip

cd "$WORK" || exit 1
admit() { on 1 invite --once | named "$1" join - >/dev/null; }
opens() { on 1 -k "$1" status >/dev/null 2>&1; }
open_secrets() { find "$1" -name '*.key' | while read -r key; do ! opens "$key" || echo "$key"; done; }
follow_advice() { sed -n 's/.*, run pactctl //p' out | while read -ra words; do on 1 "${words[@]}" || exit; done; }
on 1 init 127.0.0.1 >/dev/null || fail "init fails"
echo 'http = 127.0.0.1:7380' >>1/pactd.conf
start 1
eventually on 1 host rekey --name first || fail "the first host gets no key"

echo "# every secret of a revoked host"
admit plain
gives "a host that has only its own key needs no warning" "" on 1 host revoke plain
on 1 mkdir /web && on 1 invite >fleet
named admin join - <fleet >/dev/null && mkdir stolen && mv admin stolen/earlier
named admin join - <fleet >/dev/null && on admin invite --grant web /web rw >made && cp -a admin stolen/later
check "the copy has three keys that open the cluster" test "$(open_secrets stolen | wc -l)" = 3
status_is 0 on 1 host revoke admin-2
check "the commands of the warnings work" follow_advice
gives "no key of the copy is valid" "" open_secrets stolen
for invitation in fleet made; do check "the invitation $invitation has ended" not on thief join - <$invitation; done

echo "# one-time invitations and clones"
admit template
on 1 invite --once >once
check "a host that has joined reads a one-time invitation" named template join - <once
check "  and uses it up" not on thief join - <once
for clone in web1 web2; do cp -a template $clone; done
check "a clone joins" admit web1
check "a clone runs host rekey" named web2 host rekey
gives "each has an entry" "first template web1 web2" jq -rs 'map(.name) | join(" ")' < <(on 1 -j hosts)
check "a metric counts the hosts" grep -qx 'pactfs_hosts 4' <(curl -sS http://127.0.0.1:7380/metrics)
exits 0 "web1 has had the key of template" on 1 host revoke web1
cp -p web2/mount.key left.key && sed -i 's/$/\r/' web2/mount.key
check "a host with CRLF in its key leaves" named web2 leave
check "  and the key has ended" not opens left.key
check "the template still works" opens template/mount.key

echo "# the older shared key of a principal"
on 1 rekey --key-out old.key web && on 1 rekey --key-out new.key web && on 1 invite --once --grant web /web rw | named team join - >/dev/null
check "retire-shared-key --old" on 1 host retire-shared-key --old web
check "  ends the older key" not opens old.key
for key in new.key team/mount.key; do check "  and keeps $key" opens $key; done

echo "# a replica that has missed a join"
join_members 2 3
stop 3
admit late
stop 1 2
start 3
exits 1 "does not know the key" on late -s 127.0.0.3:7181 status
exits 1 "cannot ask" named late leave
start 1 2
check "the host's key is still valid" eventually opens late/mount.key

echo "# prune"
mount_host late
pruned() { on 1 -j host prune "$@" | jq -rs 'map(.name) | join(" ")'; }
gives "no host has been away for 30 days" "" pruned --unseen 30d
gives "-n lists neither members nor hosts with a session" "template team" pruned --unseen 1ms -n
check "  and revokes nothing" opens template/mount.key
last_seen() { on 1 -j hosts | jq 'select(.name == "template") | .last_seen_ns'; }
is_seen_after() { on template ls / && [[ $(last_seen) != "$1" ]]; }
check "a host that only reads counts as seen" eventually is_seen_after "$(last_seen)"
exits 1 "full access" on team host prune --unseen 1ms
gives "prune" "template team" pruned --unseen 1ms
check "  ends the keys" not opens template/mount.key
stop_mount "$WORK/late.mnt"

echo "# a series of backups"
mkdir series && : >series/notes
for _ in 1 2 3; do on 1 backup --retain 2 --metrics backup.prom series >/dev/null; done
kept=(series/*)
check "two backups and a foreign file are kept" test ${#kept[@]} = 3 -a -e series/notes
check "the metric has the time" grep -qE '^pactfs_backup_last_success_timestamp_seconds [0-9]{10}$' backup.prom
status_is 1 on template backup --retain 1 --metrics failed.prom series
check "a failure deletes nothing" test "$(echo series/*)" = "${kept[*]}"
check "  and shows in the metric" grep -q 'seconds 0$' failed.prom

echo "# a restore on a new host, after the shared key was retired"
stop 1 2 3
on 4 init --no-start 127.0.0.4 >/dev/null && cp 1/{replica,mount}.key 4
check "restore" on 4 restore "${kept[2]}"
start 4
check "the saved mount.key opens the restored cluster" eventually on 4 stat /web
check "the new host takes a name of its own" named 4 host rekey --name fourth
check "the lost host is revoked" on 4 host revoke first
check "the new host works on" on 4 stat /web
check "another host gets the new address" on late host renumber 127.0.0.1=127.0.0.4
check "  which is all that it needs" on late stat /web
check "  and its list still follows the members" grep -q '^# pactfs rewrites' late/servers
check "replica.key alone gives a new mount.key" on 4 -k 4/replica.key rekey --key-out rescue.key mount
check "  which can invite a host" on 5 join - < <(on 4 -k rescue.key invite)
stop 4
finish
