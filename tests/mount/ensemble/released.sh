#!/bin/bash
# Today's programs open the data that released programs wrote, and lose nothing. The data comes from one replica and
# from three, which SIGKILL ended with sessions, locks and a torn log. Its snapshots, and its whole log under the old rules,
# must each give the recorded digest. The tree is then served, also after a restart. tests/released/make writes the data.
. "$(dirname "$0")/../support/lib.sh"
. "$(dirname "$0")/../../released/describe.sh"
released=$(realpath "$(dirname "$0")/../../released")

# same WHEN: the mount shows the tree that was recorded with the data
same() {
    start_mount "$WORK/m"
    describe "$WORK/m" >"$WORK/now"
    check "$1: $(grep -c '^== ' "$WORK/description") parts are as they were written" diff "$WORK/description" "$WORK/now"
}
version_is() { [[ $(status_of 1 | sed -E 's/.*"state_version":([0-9]+).*/\1/') == "$1" ]]; }

KEYS=$WORK
sets=0
for archive in "$released"/*/*.tar.xz; do
    sets=$((sets + 1))
    echo "# ${archive#"$released/"}"
    tar -C "$WORK" -xJf "$archive"
    replicas=$(find "$WORK" -maxdepth 1 -name 'data-*' | wc -l)
    check "its last entry is torn" grep -qa user.torn "$WORK/data-1"/log-*

    digest=$(<"${archive%.tar.xz}.digest")
    cp -r "$WORK/data-1" "$WORK/copy"
    check "its last snapshot and the later entries give the digest" test "$("$released/digest" "$WORK/copy")" = "$digest"
    rm "$WORK"/copy/snapshot-*
    check "so does its whole log" test "$("$released/digest" "$WORK/copy")" = "$digest"
    rm -r "$WORK/copy"

    start_ensemble "$replicas"
    check "raised to today's" eventually version_is "$(newest_version)"
    same "raised"
    stop_mount "$WORK/m"
    stop_ensemble

    start_ensemble "$replicas"
    same "started again"
    check "a counter goes on" mkdir "$WORK/m/queue/{seq}-new"
    check "from where it was" test -d "$WORK/m/queue/0000000005-new"
    check "what a quota counts is known" not bash -c "echo 'nodes 5' >'$WORK/m/config/.pact/quota'"
    check "a lock holds" not flock -n -x "$WORK/m/locks/file" true
    check "all replicas agree" eventually same_digests
    stop_mount "$WORK/m"
    stop_ensemble
    rm -r "$WORK"/data-*
done
check "there are sets of one replica and of three ($sets)" test "$sets" -ge 2
finish
