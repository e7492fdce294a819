#!/bin/bash
# Refusals name their cause and the next step.
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"
installed python3 script || skip

cd "$WORK" || exit 1
chmod 755 . && cp "$PACT_BIN/pactctl" .
exits 2 "did you mean apply" ./pactctl aply

echo "# addresses and keys"
exits 1 "127.0.0.1:9 refuses connections" ./pactctl -s 127.0.0.1:9 ls
python3 -u -m http.server -b 127.0.0.1 80 &>http.out &
eventually grep -q Serving http.out
exits 1 "another service" ./pactctl -s 127.0.0.1:80 ls
kill $!
KEYS=/etc/pactfs
./pactctl keygen $KEYS >/dev/null && ./pactctl keygen wrong >/dev/null
start_ensemble 1
exits 1 "may not read /etc/pactfs/mount.key" setpriv --reuid 1234 ./pactctl -s "$SERVERS" ls
status_is 1 ./pactctl -s "$SERVERS" -k wrong/mount.key ls
check "the replica names the client with the wrong key" eventually grep -q 'turned away.*from 127.0.0.1' replica-1.log

echo "# progress"
mkdir src && noise 8000000 >src/large
for command in 'apply src /app' 'export /app app.tar' 'import app.tar /copy' 'backup all'; do
    script -qec "./pactctl -s $SERVERS $command" /dev/null >terminal </dev/null
    check "$command shows its progress on a terminal" grep -qE $'\r[a-z]+ing, [A-Za-z]+: [0-9]' terminal
done

echo "# a mount"
start_mount "$WORK/m"
mkdir -p m/small/deep m/top && echo 'nodes 1' >m/small/.pact/quota
exits 1 "/small has 1 of 1 nodes" ctl create /small/deep/more x
mkdir 'm/{braces}' 'm/{Ephemeral}x' 'm/job-{sequence}'
check "a mistyped token stays literal" ctl stat '/{Ephemeral}x'
check "  with a warning" eventually grep -qF '{Ephemeral}x looks like a mistyped token' m.log
while IFS='|' read -r name reason; do
    check "$name is refused" not mkdir "m/$name"
    check "  because $reason" eventually grep -qF " is refused: $reason" m.log
done <<'END'
{seq}{owner}-x|{owner=PID} needs a process id
{seq}{seq}|a token is given twice
{seq=1}|only {owner=PID} and {ttl=TIME} take a value
{ttl=soon}x|{ttl=TIME} needs a time
{ttl=1s|a token lacks its closing brace
{ttl=1s}{ephemeral}x|a name can have only one lifetime
{ephemeral}|no name is left
{owner=2147483647}x|{owner=PID} names neither the caller
END
check "the log has the refused name" grep -qF 'the name {seq}{owner}-x is refused' m.log
check "the close of a transaction that was not run fails" not python3 -c '
with open("m/.pact/txn", "r+") as txn:
    txn.write("create /unread\n")' 2>/dev/null
check "  and the log says so" eventually grep -q 'transaction that was not committed' m.log
gives "other names got no warning" 1 grep -c 'mistyped token' m.log
PACTFS_UNIT=1 exits 2 "another pactfs serves" "$PACT_BIN/pactfs" -o key=$KEYS/mount.key "$SERVERS" "$WORK/m"
start_mount "$WORK/part" -o root=/top
rmdir m/top && mkdir m/top
check "a mount whose root is gone says so" eventually grep -q 'root=/top was removed or replaced' part.log
mkdir daemon
flock held "$PACT_BIN/pactfs" -o key=$KEYS/mount.key "$SERVERS" "$WORK/daemon" 2>/dev/null
check "a mount in the background keeps no descriptor of its caller" flock -n held true
check "  and was mounted" umount daemon
finish
