#!/bin/bash
# A mount receives changes only for the directories that its host uses. A directory is loaded at its first use, and then
# stays cached. Watches miss no event, wherever a name moves. Without a replica, the mount still serves what was used
# and what -o keep names.
# This test runs without reloads, because it reads counters, which start again with each worker.
# Label: default essential delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

# here MNT: how many names its tree has
here() { value_of "$1/.pact/session" names && echo "$VALUE"; }
few() { (($(here "$B") < ${1:-50})); }
told() { grep -q "$1" "$WORK/events"; }

start_two
mkdir -p "$A/used/below" "$A"/busy/{1,2,3} "$A/kept/below" "$A/deep/er/still"
for i in {1..300}; do echo "$i" >"$A/busy/1/$i"; done
echo "# what is not used"
check "is not here" few 10
check "what is looked at is" test "$(ls "$B/busy")" == "$(ls "$A/busy")"
check "with what is in it" test "$(cat "$B/busy/1/300")" == 300
check "and its times and counts" cmp <(stat -c '%n %h %s %y' "$A"/busy/*) <(cd "$B" && stat -c "$A/busy/%n %h %s %y" busy/* | sed 's,busy/busy,busy,')

echo "# watches on what nobody has looked at before"
missed=0
for i in {1..40}; do mkdir -p "$A/watched/$i/in"; done
for i in {1..40}; do
    watch "$B/watched/$i/in"
    echo x >"$A/watched/$i/in/first"
    eventually told first || missed=$((missed + 1))
    end_watch
done
check "are told of the first change" test $missed == 0

echo "# moves"
watch "$B/used/below"
mkdir -p "$A/far/away"
mv "$A/used/below" "$A/far/away/moved" # B has never seen far
check "away: MOVED_SELF" eventually told MOVE_SELF
echo x >"$A/far/away/moved/after"
check "and what comes after it" eventually told after
mv "$A/far/away/moved" "$A/used/back"
echo x >"$A/used/back/again"
check "back, too" eventually told again
check "where it is now" test "$(cat "$B/used/back/again")" == x
end_watch

echo "# letting go"
for i in {1..300}; do cat "$B/busy/1/$i"; done >"$WORK/read"
check "what was read is here" test "$(here "$B")" -gt 300
forgotten() {
    forget_names
    few 100
}
check "until the kernel has no use for it" eventually forgotten
check "it is found again" test "$(cat "$B/busy/1/7")" == 7
if needs pruning; then
    for i in {1..300}; do echo 0 >"$A/busy/2/$i"; done
    sync "$B"
    ls "$B/busy/2" >"$WORK/read"
    check "names that are listed are here" test "$(here "$B")" -gt 600
    changed_often() { # The kernel keeps the directories while a ghost announces one of the changes.
        for i in {1..64}; do echo "$i" >"$A/busy/2/$i"; done
        sync "$B" && few 400
    }
    check "until others have changed them often, and nobody here has looked" eventually changed_often
fi
begins() {
    for i in {1..5}; do
        start_mount "$WORK/c" -o root=/deep,memory=1
        [[ $(ls "$WORK/c") ]] || fail "it is empty"
        stop_mount "$WORK/c"
    done
}
check "a mount begins where its root alone takes more than it is to have" begins

echo "# reading ahead"
mkdir -p "$A"/walk/{1..20}
# These files are too large to be prefetched with the parent directory.
for i in {1..20}; do head -c 70000 /dev/zero >"$A/walk/$i/large"; done
start_mount "$WORK/c" -o root=/walk
# The count includes the 20 directories and their two ancestors.
has_files() { sync "$WORK/c" && (($(here "$WORK/c") == 22 + $1)); }
for i in 1 2; do ls "$WORK/c/$i" >"$WORK/read"; done
check "two programs that look into one directory each get no other" has_files 2
ls "$WORK/c"/{3..6} >"$WORK/read"
has_further_files() { sync "$WORK/c" && (($(here "$WORK/c") > 22 + 6)); }
check "one that goes from each to the next gets further ones" eventually has_further_files
check "and a walk finds every file once" test "$(find "$WORK/c" -type f -size 70000c | wc -l)" == 20
stop_mount "$WORK/c"

echo "# without a replica"
cat "$B/used/back/again" >"$WORK/read"
mount_at "$WORK/c" "$SERVERS" -o keep=/kept,keep=/deep
kill_hard "$PACTD_PID"
PACTD_PID=''
check "there is what was used" test "$(cat "$B/used/back/again")" == x
check "and what is to be kept" test "$(cd "$WORK/c" && find kept deep | wc -l)" == 5
check "the rest is not said to be gone" grep -q 'timed out' <(ls "$WORK/c/busy/1" 2>&1)
start_pactd
check "and is there again with the replica" eventually grep -qx 7 "$WORK/c/busy/1/7"
stop_mount "$WORK/c"
stop_two
finish
