#!/bin/bash
# pactctl apply and its undo beside other work, and the options for a review.
# Label: essential
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"
installed jq python3 || skip

cd "$WORK" || exit 1
PATH=$PACT_BIN:$PATH
start_pactd
start_mount "$WORK/m"
names() { sync m && find "m/$1" -mindepth 1 -printf '%P\n' | LC_ALL=C sort | paste -sd' '; }

echo "# an undo inverts only its own change"
mkdir src && echo one >src/config && echo old >src/other
ctl apply src /app >/dev/null
mkdir src/new && echo two >src/config && : >src/new/ours
undo=$(ctl apply src /app | tail -1)
ctl create /app/new/theirs x >/dev/null && ctl set /app/other later
exits 1 "/app/new/theirs: somebody has changed" sh -c "$undo"
sync m && mv m/app/new/theirs m/app
status_is 0 sh -c "$undo"
gives "a later file stays" "config other theirs" names app
gives "  and so does a later change" $'one\nlater' cat m/app/{config,other}
undo=$(ctl apply src /app | tail -1)
ctl set /app/config later
exits 1 "/app/config: somebody has changed this znode since" sh -c "$undo"
check "  nothing is undone then" ctl stat /app/new/ours
exits 1 "the change was made in cluster" ctl revert --undo 0123456789abcdef:0x100000005 /app
mkdir many && touch many/{1..1500}
undo=$(ctl apply --steps many /many | tail -1)
status_is 0 sh -c "$undo"
exits 1 "no such" ctl ls /many

echo "# two at once"
mkdir left right empty && touch left/l{1,2} right/r{1,2}
for round in {1..15}; do
    ctl apply --delete empty /race >/dev/null
    ctl apply --delete left /race &>/dev/null &
    ctl apply --delete right /race &>/dev/null
    wait $!
    check "round $round leaves one of the two trees" grep -qxE 'l1 l2|r1 r2' <(names race)
done

echo "# a review"
ctl apply --delete src /app >/dev/null
status_is 0 ctl apply -n --exit-code src /app
echo secret >src/key && chmod 600 src/key
status_is 3 ctl apply -n --exit-code src /app
check "the diff hides a private file" not grep -q secret out <(ctl -j apply -n src /app)
check "  unless asked" grep -qx +secret <(ctl apply -n --show-private src /app 2>&1)
plan() { ctl -j apply -n --delete src /app | jq -r .plan; }
for change in 'ctl create /app/stray x' 'ctl set /app/stray y' 'cp src/config src/key'; do
    reviewed=$(plan)
    $change >/dev/null
    exits 1 "has changed since the review" ctl apply --delete --if-plan "$reviewed" src /app
done
reviewed=$(plan)
ctl mkdir /elsewhere
status_is 0 ctl apply --delete --if-plan "$reviewed" src /app
exits 2 "hexadecimal" ctl apply --if-plan '' src /app
exits 2 "needs -n" ctl apply --exit-code src /app

echo "# exclusions"
mkdir -p repo/{tests,lib/tests} && touch repo/{a.md,a,tests/t,lib/tests/t,lib/b.md}
ctl create -p /repo/gone/kept.md x >/dev/null && ctl create /repo/gone/too x >/dev/null
status_is 0 ctl apply --delete --exclude '*.md' --exclude /tests repo /repo
gives "an excluded name is neither copied nor deleted" "a gone gone/kept.md lib lib/tests lib/tests/t" names repo
exits 2 "a pattern" ctl apply --exclude '!a' repo /repo
truncate -s 1T repo/image
exits 1 "too large" ctl apply repo /repo
status_is 0 ctl apply --exclude image repo /repo

echo "# a running program survives its replacement"
mkdir bin && cp /bin/cat bin/tool && mkfifo input
ctl apply bin /bin >/dev/null && sync m
m/bin/tool input >output &
exec 8>input
cp /bin/true bin/tool && ctl apply bin /bin >/dev/null && sync m
echo alive >&8 && exec 8>&-
check "the program ends normally" wait $!
gives "  with its output" alive cat output

echo "# a reader sees files and links at once"
deploy() { rm -rf release && mkdir release && echo "$1" >release/version && ln -s "/$1/"{100..199} release && ctl apply release /release; }
deploy 0 >/dev/null && sync m
timeout 100 python3 - <<'END' &
import os
version = 0
while version < 40:
    with open('m/release/version', 'rb', 0) as file:
        version = int(file.read(32))
        for name in range(199, 99, -1):
            try:
                assert int(os.readlink(f'm/release/{name}').split('/')[1]) >= version
            except OSError:  # The link was replaced during the call.
                pass
END
for version in {1..40}; do deploy "$version" >/dev/null; done
check "no link is older than the file" wait $!
finish
