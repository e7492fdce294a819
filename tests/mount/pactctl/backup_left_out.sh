#!/bin/bash
# backup --data --before counts the entries that it leaves out, and names the first one's path and author. The checks that begin
# with "ordinary" show that scripts get the same output and the same signals as without those messages.
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"
installed jq || skip
cd "$WORK" || exit 1
declare -A ZXID=()
PROCESS="its author is host=$(hostname) uid=0 pid=[0-9]+ command"

note() { ZXID[$1]=$(ctl log -r / | awk 'END { print $2 }'); }
first_is() { # NAME PATTERN
    status_is 0 ctl backup --data "$DATA" --before "${ZXID[$1]}" cut
    check "$1: $2" grep -E "^pactctl: the entry at zxid ${ZXID[$1]} \\([0-9T:-]+Z\\) $2" out || cat out
}

zk_port=$(free_ports 1)
start_pactd --zookeeper "$zk_port" --history 1h
start_mount "$WORK/m"
mkdir -p m/app/sub && note mkdir
echo one >m/app/sub/config && sync m/app/sub/config
echo two >>m/app/sub/config && sync m/app/sub/config && note append
mv m/app/sub/config m/app/moved && note rename
chmod 600 m/app/moved && note chmod
rm m/app/moved && note delete
ctl create $'/app/new\nline' x >/dev/null && note control
printf 'check /app\ncreate /app/one 1\ncreate /app/two 2\n' | ctl txn - >/dev/null && note multi
noise 3000000 | ctl set /app/one - && note large
begin a
zk a connect "$zk_port" >/dev/null
zk a create /client >/dev/null && note client
stop_mount "$WORK/m"
stop_pactd
last=$(printf %#x "$(ctl -j backup --data "$DATA" whole 2>whole.err | jq .zxid)")

echo "# the first entry"
first_is mkdir "creates /app/sub; $PROCESS=mkdir"
check "all entries are counted" grep -E "warning: .* out $((last - ZXID[mkdir] + 1)) entries, up to zxid $last .*acknowledged" out
exec {unread}> >(:) && wait $!
ctl backup --data "$DATA" --before "${ZXID[mkdir]}" unread.backup >/dev/null 2>&"$unread"
exec {unread}>&-
check "ordinary: the backup is written although nobody reads the messages" ctl backup --check unread.backup
first_is append "changes /app/sub/config.*; $PROCESS="
first_is rename "renames /app/sub/config.*; $PROCESS=mv"
first_is chmod "changes /app/moved.*; $PROCESS=chmod"
first_is delete "deletes /app/moved.*; $PROCESS=rm"
first_is control 'creates /app/new\\012line;'
first_is multi "creates /app/one, as the first of 2 changes; $PROCESS=pactctl"
first_is large "changes /app/one; $PROCESS=pactctl"
first_is client 'creates /client; its author is host=zk 127.0.0.1:[0-9]+ session=0x'
status_is 0 ctl backup --data "$DATA" --before "$last" cut
check "a single entry gets the warning too" grep -F 'leaves out 1 entry,' out
is_described() { ctl backup --data "$DATA" --before "$1" cut 2>err && grep 'its author is' err; }
all_are_described() { for ((zxid = 0x100000002; zxid <= last; zxid++)); do is_described "$zxid" || return; done; }
check "each entry of the log has a description" all_are_described

echo "# the output"
check "ordinary: a whole backup has no message" test ! -s whole.err
check "ordinary: --before prints one line of JSON" jq -se "map(.zxid) == [$((last - 1))]" <(ctl -j backup --data "$DATA" --before "$last" cut 2>err)
check "ordinary: --before writes an intact backup to a pipe" ctl backup --check <(ctl backup --data "$DATA" --before "$last" - 2>err)

echo "# signals"
# The backup is larger than a pipe, so the command waits for its reader when the first byte has arrived.
signal_while_writing() { # SIGNAL OPTION-OF-ENV
    rm -f pipe && mkfifo pipe
    env "$2" "$PACT_BIN/pactctl" backup --data "$DATA" - >pipe 2>err &
    { head -c 1 && kill "-$1" $! && cat; } <pipe >piped
    wait $! 2>/dev/null
    status=$?
}
for signal in INT TERM; do
    signal_while_writing $signal --default-signal
    check "ordinary: SIG$signal ends the command, which names no entry" test "$(kill -l $status) $(<err)" = "$signal "
done
for signal in HUP INT; do
    signal_while_writing $signal --ignore-signal=$signal
    check "ordinary: an ignored SIG$signal leaves a whole backup" ctl backup --check piped
done
finish
