#!/bin/bash
# Events that come from a difference keep the order of each directory, and a replaced file or symlink arrives as MOVED_TO.
# One difference arises beyond the limit of pending changes. The others lie between a saved copy and the real tree.
# Also by name: costly
# This test runs without reloads, because events stay pending, and because it stops the replica.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"
EACH=50

prepare() { # ROUND
    top=$1
    mkdir -p "$A/$top"/{0,1,2}
    change write $EACH "$A/$top"/{0,1}
    cd "$A/$top/2" || fail "no directory"
    echo old | tee conf saved linked data marker >/dev/null
    ln linked other-name
    ln -s old link
    cd /
    sync "$B"
}

# Each name changes once in the directories 0 and 1, so nothing may be merged there.
work() { # KIND...
    local kind
    for kind; do change "$kind" $EACH "$A/$top"/{0,1} && cat "$WORK/changes"; done >"$WORK/all"
    mv "$WORK/all" "$WORK/changes"
    cd "$A/$top/2" || fail "no directory"
    echo new >conf.new && mv conf.new conf
    mv saved saved~ && echo new >saved && rm saved~
    echo new >linked.new && mv linked.new linked
    ln -s new link.new && mv -T link.new link
    echo first >marker
    echo new >data
    echo last >marker
    mkdir end
    cd /
}

heard() { awk '$2 == 2 && $5 != "brief" && $3 ~ /^(CREATE|DELETE|MOVED|CLOSE_WRITE)/ { print $3, $5 }' "$WORK/events" | paste -sd ';'; }
has_heard_all() { grep -q ' 2 CREATE,ISDIR 0 end$' "$WORK/events" && (($(grep -c " CREATE 0 s$((EACH - 1))\$" "$WORK/events") == 2)); }
has_ended() { grep -q " $1 DELETE_SELF " "$WORK/events"; }
begin_watch() { watch "$B/$top"/{0,1,2} "$B/$top"/2/{conf,other-name}; }

judge() { # WHAT EVENTS-OF-THE-WRITES
    eventually has_heard_all
    [[ $1 == *versions* ]] || check "$1: the old file's watch ends" eventually has_ended 3
    end_watch
    same_order 'CREATE|CREATE,ISDIR|DELETE|DELETE,ISDIR|MOVED_FROM|MOVED_TO' 2 "$1"
    pass "$1: each directory has its events once and in order"
    local replaced='MOVED_TO conf;CLOSE_WRITE conf;MOVED_TO saved;CLOSE_WRITE saved;MOVED_TO linked;CLOSE_WRITE linked;MOVED_TO link'
    check "$1: replaced files are moved into place, and the marker is last" test "$(heard)" = "$replaced;$2;CREATE,ISDIR end"
    check "$1: a file that keeps another name keeps its watch" not has_ended 4
    check "$1: the new content is there" test "$(cat "$B/$top"/2/{conf,saved,linked} && readlink "$B/$top/2/link")" = $'new\nnew\nnew\nnew'
    none_refused
}

start_pactd
start_mount "$A" -o session_timeout=300s
for options in keep=/copy keep=/versions,ro,versions; do
    start_mount "$B" -o "$options,cache=$WORK/saved"
    prepare "$(grep -oP '/\K\w+' <<<"$options")"
    stop_mount "$B"
    work mkdir rename create symlink
    stop_pactd
    start_mount "$B" -o "$options,cache=$WORK/saved"
    begin_watch
    start_pactd
    judge "a start from a copy with $options" 'CLOSE_WRITE data;CLOSE_WRITE marker'
    stop_mount "$B"
    rm "$WORK/saved"
    eventually mkdir -p "$A/back$top"
done

start_mount "$B" -o session_timeout=300s
mkdir "$A/ballast"
prepare limit
change mkdir $EACH "$A/limit"/{0,1}
announced
begin_watch
hold directory "$B/ballast"
for ((i = 0; i < 66000; i += 1000)); do seq -f 'create /ballast/%g' $i $((i + 999)) | ctl txn - >/dev/null || fail "txn"; done
sync "$B"
check "the limit is reached" test "$(counter "$B" overflows)" = 1
ballast=("${HOLDERS[@]}") HOLDERS=()
for directory in 0 1 2; do hold directory "$B/limit/$directory"; done
# A held directory takes this many changes out of the difference, and the later ones can merge there.
for _ in {1..8}; do ctl create /limit/2/brief >/dev/null && ctl rm /limit/2/brief; done
work rmdir rename create symlink
sync "$B"
release
judge "beyond the limit" 'CLOSE_WRITE marker;CLOSE_WRITE data;CLOSE_WRITE marker'
check "all that came while the stuck directory's events wait" test "$(counter "$B" pending)" -gt 65000
HOLDERS=("${ballast[@]}")
release
kill "$(mount_pid "$B")"
ended "$(mount_pid "$B")" "the second mount"
unset "MOUNT_PIDS[$B]"
stop_mount "$A"
stop_pactd
finish
