#!/bin/bash
# A mistake is undone by the zxid that pactctl log prints. A wrong zxid, path or moment is named.
# Label: default
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"
installed jq || skip
cd "$WORK" || exit 1
start_pactd
start_mount "$WORK/m"
tree() { sync m && (cd m && grep -r . web | sort | paste -sd ' '); }
first_zxid() { ctl log -r --since "$1" /web | awk -v event="$2" '$3 == event { print $2; exit }'; } # SINCE EVENT
now() { ctl -j digest | jq .zxid; }
warns() { grep -F -- "$1" out; }
mkdir -p m/web/sub m/other && echo 1 | tee m/web/{a,b,sub/c} >/dev/null
whole=$(tree)

echo "# one bad write"
since=$(now)
ctl set /web/a bad
zxid=$(first_zxid "$since" changed)
status_is 0 ctl revert --to "$zxid" /web
check "--to with the mistake's zxid names --before" warns "use --before $zxid"
status_is 0 ctl revert -n --before "$zxid" /web
check "the plan has the file" grep /web/a out
gives "  and changes nothing" bad ctl get /web/a
status_is 0 ctl revert --before "$zxid" /web
gives "--before undoes the write" "$whole" tree
status_is 0 ctl revert --to "$(now)" /other
check "--to has no warning for a change elsewhere" not warns warning

echo "# rm -rf"
since=$(now)
rm -rf m/web
zxid=$(first_zxid "$since" deleted)
status_is 0 ctl revert --to "$zxid" /web
check "--to warns of the file that stays missing" warns "use --before $zxid"
status_is 0 ctl revert --before "$((zxid))" /web
gives "--before brings all files back, also by the number that JSON has" "$whole" tree

echo "# --undo"
since=$(now)
ctl set /web/a bad && ctl set /web/b later
zxid=$(first_zxid "$since" changed)
status_is 0 ctl revert --undo "$zxid" /other
check "a change of another path is named" warns "zxid $zxid has changed nothing in /other"
status_is 0 ctl revert --undo "$zxid" /web
gives "a plain zxid undoes only its change" "${whole/b:1/b:later}" tree
since=$(now)
rm m/web/a m/web/sub/c
status_is 0 ctl revert --undo "$(ctl log -r --since "$since" /web | awk '$3 == "deleted" { print $2 }' | paste -sd,)" /web
gives "so does a list" "${whole/b:1/b:later}" tree

echo "# what is wrong"
for option in --before --undo; do
    exits 1 "is in the future" ctl revert $option "$(($(now) + 1000))" /web
    for value in -10m 5 0x1 0x100000009,0x100000005 '0x100000005,'; do
        exits 2 "$option takes" ctl revert $option "$value" /web
    done
done
status_is 2 ctl revert --before "$zxid" --to "$zxid" /web
ctl backup backup >/dev/null
exits 1 "/wbe: no such znode in the backup" ctl revert --from backup /wbe
exits 1 "/wbe: no such znode in the backup" ctl export --from backup /wbe wbe.tar

echo "# pactctl log"
exits 0 "warning: /wbe does not exist" ctl log /wbe
exits 0 "warning: /web/a/below does not exist" ctl log /web/a/below
status_is 0 ctl log "$WORK/m/web"
check "a path of the mount gets the tree's path" warns "did you mean /web?"
gives "a path without new changes has no warning" '' ctl log --since "$(now)" /web
ctl rm -r /other
status_is 0 ctl log /other
check "neither has a removed path" not warns warning
"$PACT_BIN/pactctl" -s "$SERVERS" log --follow /later >followed 2>&1 &
follower=$!
check "--follow warns at its start" eventually grep -q '/later does not exist' followed
ctl mkdir /later
check "  and goes on" eventually grep -q 'created /later' followed
kill $follower
check "  without another warning" test "$(grep -c warning followed)" = 1

echo "# the end of the history"
stop_mount "$WORK/m"
for _ in {1..4}; do # With this much log, a replica writes a snapshot when it stops.
    for _ in {1..9}; do head -c 1000000 /dev/urandom | ctl set /web/b -; done
    stop_pactd && start_pactd --history 1ms
done
exits 1 "does not go back so far: it begins after zxid 0x" ctl revert -n --before "$zxid" /web
earliest=$(grep -o '0x[0-9a-f]*' out)
status_is 0 ctl revert -n --to "$earliest" /web
exits 1 "begins after zxid $earliest" ctl revert -n --before "$earliest" /web
exits 1 "begins after zxid $earliest" ctl revert -n --before "$earliest" /
stop_pactd
finish
