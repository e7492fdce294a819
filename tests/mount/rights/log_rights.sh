#!/bin/bash
# pactctl log shows only what the key may read: within its grants, with the modes of then and of now, and also with --follow.
# Every name that a limited key must not learn contains "secret".
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/log.common
. "$(dirname "$0")/../support/log.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

KEYS=$WORK/keys m=$WORK/m port=$(free_ports 1)
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1 --zookeeper "$port" --zookeeper-as writer
start_mount "$m"
grant() { ctl grant --key-out "$WORK/$1.key" "$@" >/dev/null || fail "grant $*"; }
with() { "$PACT_BIN/pactctl" -s "$SERVERS" -k "$WORK/$1.key" "${@:2}"; }

mkdir -m 777 "$m/team" "$m/secret"
echo x >"$m/team/secret-before-the-grant"
rm "$m/team/secret-before-the-grant"
grant reader /team r
grant writer /team rw
grant user --as 1234:1234 /team r
grant auditor / r
"$PACT_BIN/pactctl" -s "$SERVERS" -k "$WORK/reader.key" log --follow >"$WORK/followed" 2>"$WORK/follow.log" &
follower=$!

echo "# the border of a grant"
echo x >"$m/team/config"
eventually grep -q /team/config "$WORK/followed" || fail "--follow does not print a new change"
echo x >"$m/secret/file"
echo x >"$m/secret/arriving"
mv "$m/secret/arriving" "$m/team/arrived"
echo x >"$m/team/leaving"
mv "$m/team/leaving" "$m/secret/left"
echo y >"$m/secret/left"
ln "$m/secret/file" "$m/team/link"
echo y >"$m/secret/file"
ln "$m/team/config" "$m/secret/link"
ctl limits tree=64M >/dev/null
for key in reader writer user; do
    lists "$key sees its directory, and a move across the border as a creation or a deletion" with $key log <<'END_OF_LIST'
created /team/config
created /team/arrived
deleted /team/leaving
created /team/link
changed /team/link
END_OF_LIST
done
is_denied() { [[ $(with reader log -r "$1" 2>&1) == "pactctl: $1: permission denied" ]]; }
for path in /secret /secret/file /secret/none; do check "$path is denied, whether it exists or not" is_denied $path; done
check "JSON has no other name" not grep secret <(with reader -j log)
check "a key for the root sees all files" diff <(ctl log -r /secret) <(with auditor log -r /secret)
check "that key sees the grants" grep 'granted writer /team rw' <(with auditor log)
check "that key does not see the limits" not grep ' limits ' <(with auditor log)
check "full access sees the limits" grep ' limits ' <(ctl log)

echo "# modes"
since=$(newest_zxid)
mkdir -m 700 "$m/team/closed" "$m/team/opened-later"
mkdir -m 711 "$m/team/unlisted"
mkdir "$m/team/closed-later" "$m/team/open"
for directory in closed opened-later unlisted closed-later open; do echo x >"$m/team/$directory/file"; done
chmod 755 "$m/team/opened-later"
chmod 700 "$m/team/closed-later"
files() { with "$1" log --since "$since" | grep '/file '; }
lists "a key that acts as a user needs to list a directory, then and now" files user <<<'created /team/open/file'
check "a key that acts as no user is not bound by modes" test "$(files reader | wc -l)" = 5

echo "# authors"
with writer create /team/by-key x >/dev/null
check "a granted key is named" grep 'created /team/by-key principal=writer ' <(with reader log /team/by-key)
mount_at "$WORK/writer" "$SERVERS" -o "key=$WORK/writer.key"
mkdir "$WORK/writer/team/by-mount"
check "a mount with a granted key is named" grep 'principal=writer .* uid=0 .* command=mkdir' <(with reader log /team/by-mount)
stop_mount "$WORK/writer"
begin client
zk client connect "$port" >/dev/null
zk client create /team/by-client x >/dev/null
check "a ZooKeeper client is named with the principal that it acts for" \
    grep 'principal=writer address=127.0.0.1' <(with reader log /team/by-client)

echo "# changed grants"
eventually grep -q by-client "$WORK/followed"
check "--follow has printed nothing from outside the grant" not grep secret "$WORK/followed"
mkdir "$m/other"
ctl grant reader /other r >/dev/null
ctl revoke reader /team >/dev/null
echo x >"$m/team/secret-after-the-revocation"
echo x >"$m/other/new"
check "--follow takes a new grant into account" eventually grep -q /other/new "$WORK/followed"
check "--follow takes a revocation into account" not grep secret "$WORK/followed"
lists "a revocation hides the earlier changes too" with reader log <<<'created /other/new'
if [[ ${PACT_SOAK:-} ]]; then # A client whose key is refused keeps trying for ten seconds.
    ctl revoke reader >/dev/null
    check "--follow ends when its key is revoked" eventually has_exited $follower
    check "--follow then fails" not wait $follower
fi
stop_mount "$m"
stop_ensemble
finish
