#!/bin/bash
# Checks the table "What works while releases differ" in docs/reference/releases.md, and the messages of an unfinished upgrade.
# Label: costly
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/quotes.common
. "$(dirname "$0")/../support/quotes.common"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
find_released 07443086 || skip "$RELEASED"
cd "$WORK" && mkdir site || exit

old() { PACT_BIN=$RELEASED "$@"; }
new() { "$@"; }
upgrade() { stop_replica "$1" && start_replica "$1" && eventually all_follow; }
has_switched() { ctl --json status | grep "\"state_version\":$(newest_version)"; }
daily_work() {
    echo "$RANDOM" >site/file
    ctl apply site /site && ctl set /site/file x && ctl get /site/file && ctl lock /lock true && ctl status && ctl log /site &&
        ctl export /site site.tar
}
check_daily_work() {
    for release in old new; do
        check "$1, the $release pactctl works" $release daily_work
        check "$1, the $release mount works" flock $release/lock mkdir "$release/{seq}"
    done
}
export_past() { ctl export --at "$(ctl --json digest | jq .zxid)" / past.tar; }

old start_ensemble 3
for release in old new; do $release start_mount "$WORK/$release"; done
for id in 1 2; do check "replica $id is upgraded" upgrade $id; done
check_daily_work "before the switch"
for release in old new; do check "the $release pactctl takes a backup" $release ctl backup before; done
check "the old pactctl exports an earlier state" old export_past
check "status names the old replica" eventually output_has_quote 'replica … knows no later' ctl status
prints_quote 'too old for this command' ctl sessions end 0x1
ctl set /site/file changed
prints_quote 'goes unnoticed' ctl revert --from before /site

"$RELEASED/pactctl" -s "${SERVERS%%,*}" watch -r / >watched 2>&1 &
watch=$!
eventually grep watching watched
check "replica 3 is upgraded" upgrade 3
check "status names the old client" eventually output_has_quote 'a mount or pactctl at' ctl status
kill $watch
check "the ensemble switches" eventually has_switched
eventually same_digests

check_daily_work "after the switch"
prints_quote 'not understood' old ctl backup after
prints_quote 'not understood' old export_past
prints_quote 'not understood' old ctl watch -r /
check "the new pactctl takes a backup" ctl backup after
prints_quote 'the backup has a newer' old ctl backup --check after
stop_replica 3
old start_replica 3
logs_quote replica-3.log 'its ensemble moved'
finish
