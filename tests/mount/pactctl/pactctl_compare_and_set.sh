#!/bin/bash
# A script gets a value with its version, and tells a conflict from a missing znode and from an outage. The moments have words.
# Label: default
. "$(dirname "$0")/../support/lib.sh"
cd "$WORK" || exit 1
start_pactd
export PATH=$PACT_BIN:$PATH PACTFS_SERVERS=$SERVERS
gives() { pactctl "${@:2}" >/dev/null; (($? == $1)); } # STATUS ARGUMENT...

eventually pactctl create /count 0
check "get has the version" test "$(pactctl -j get /count | jq .version)" = 0
while read -r status line; do
    eval "check \"\$line gives $status\" gives $status $line"
done <<'END'
3 set --exit-code --if-version 7 /count 1
3 rm --exit-code --if-version 7 /count
3 create --exit-code /count 1
3 txn --exit-code - <<<'check --if-version 7 /count'
3 txn --exit-code - <<<'check --absent /count'
4 txn --exit-code - <<<'set /none 1'
4 get --exit-code /none
4 get /none --exit-code
4 stat --exit-code /none
4 set --exit-code /none 1
4 rm --exit-code /none
4 create --exit-code /none/below
0 get --exit-code /count
1 get /none
1 set --if-version 7 /count 1
1 txn - <<<'check --absent /count'
END

example reference/pactctl.md 'tonumber + 1' >count-up
for _ in 1 2 3; do (for _ in 1 2 3 4 5; do sh count-up 2>/dev/null || echo >>failed; done) & scripts+=($!); done
wait "${scripts[@]}"
check "three copies of the manual's script lose no update" test "$(pactctl get /count)" = 15 -a ! -e failed

start_mount "$WORK/m"
for since in yesterday '1 hour ago' '10m ago'; do check "log takes --since '$since'" grep -q /count <(pactctl log --since "$since" /count); done
for since in today 00:00; do check "  and $since" pactctl log --since $since /count; done
check "  but not a month" gives 2 log --since '1 month ago' /count
check ".pact/at takes such words too" eventually grep -qx 15 'm/.pact/at/1 second ago/count'
stop_mount "$WORK/m"
stop_pactd
check "without a replica, the status is 1" gives 1 get --exit-code /none
finish
