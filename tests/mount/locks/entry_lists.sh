#!/bin/bash
# pactctl locks, .pact/locks and the status page show the queue of a fair lock, with the hosts. A typo makes no entry.
# Label: default
# shellcheck disable=SC2016  # The inner shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
PATH=$PACT_BIN:$PATH
"$(dirname "$0")/fair_script" >"$WORK/script"
cd "$WORK" || exit 1
page=127.0.0.1:$(free_ports 1)
start_pactd --http "$page" --http-locks
for host in a b c; do boot_host $host -o session_timeout=300s; done

in_tool() { [[ $(ctl locks | awk '$1 == "entry" { print $2, $3, $4, $5 }' | xargs) == "$1" ]]; }
in_file() { on c sync "$WORK/c" && [[ $(on c cut -d ' ' -f "$1" "$WORK/c/lock/.pact/locks" | xargs) == "$2" ]]; } # FIELDS TEXT
on_page() { curl -fsS "http://$page/" | sed 's/<[^>]*>/ /g' | tr -s ' ' | grep -E "$1"; }

check "the page begins without locks" on_page 'Nobody holds a lock'
spawn a sh script "$WORK/a/lock" sleep 1000
holder=$PROGRAM_PID
eventually in_tool 'exclusive first a 0'
spawn b pactfs-shared-lock "$WORK/b/lock" read sh -c 'echo $PACTFS_LOCK_ZXID >number; exec sleep 1000'
check "pactctl locks has the queue" eventually in_tool 'exclusive first a 0 shared later b 0'
check "  also as JSON" test "$(ctl -j locks | jq -r '"\(.kind) \(.waits) \(.host)"' | xargs)" = 'entry false a entry true b'
check "a third host's .pact/locks has the queue" in_file 2-4 'entry exclusive first entry shared later'
check "  with the hosts" in_file 5 'a b'
check "the status page has the first entry" on_page '/lock/0000000000-.* first exclusive a '
check "  and not the later one" not on_page '/lock/0000000001'
kill -KILL -- "-$holder"
check "the next entry becomes the first" eventually in_tool 'shared first b 0'
eventually test -s number
check "  and its job has the listed fencing number" test "$(ctl -j locks | jq .zxid)" = "$(<number)"

check "a mistyped owner is refused" grep 'Invalid argument' <(on a sh -c 'mkdir "$0/{seq}{Owner=$$}-me"' "$WORK/a/lock" 2>&1)
check "  and the log says why" eventually grep 'is mistyped' a.log
on a sh -c 'mkdir "$0" && echo "{seq}" >"$0/.pact/children"' "$WORK/a/defaults"
check "  also if the directory gives the number" not on a sh -c 'mkdir "$0/{Owner=$$}me"' "$WORK/a/defaults"

many=12000
on a mkdir "$WORK/a/many"
for ((i = 0; i < many; i += 500)); do
    printf 'create -e -s e- x\n%.0s' {1..500} | on a sh -c 'exec 3<>"$0" && cat >&3 && cat <&3' "$WORK/a/many/.pact/txn" >/dev/null ||
        fail "the entries are not made"
done
check "all of a session's $many entries are listed" test "$(ctl locks | grep -c ' /many/')" = $many
check "  and one is the first" test "$(ctl locks | grep ' first .* /many/' | grep -o '/many/.*')" = /many/e-0000000000
check "  but the page stops early, and says so" on_page 'There may be more numbered entries'
finish
