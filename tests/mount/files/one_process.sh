#!/bin/bash
# Random calls of one process and its children, on several descriptors and names, give the results of tmpfs. Another
# mount then shows the same files. The calls are in fsx/one_process.py.
#
# SEEDS="N …" plays those sequences again, and COUNT=N plays so many from PACT_SEED on. COMMITS="TIME …" chooses the commit
# intervals. WITHOUT="NAME …" leaves calls out.
# Label: fast essential reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/files/fsx/fsx.common
. "$(dirname "$0")/fsx/fsx.common"

needs shared_mappings || export WITHOUT="${WITHOUT:-} mmap"
needs tmpfile || export WITHOUT="${WITHOUT:-} tmpfile"
allow_refusal 'locks a file that has no name' # The calls lock O_TMPFILE files.
mount_tmpfs
start_pactd
start_mount "$WORK/there" -o "$PATIENT"
for commit in ${COMMITS:-1h 100ms 0}; do
    case $commit in
    *ms) count=300 interval=("${commit%ms}") ;;
    0) count=500 interval=() ;;
    *) count=2000 interval=() ;;
    esac
    start_mount "$WORK/here" -o "$PATIENT,commit=$commit"
    explore "with commit=$commit, a process gets the results of tmpfs" \
        one_process.py "${COUNT:-$(repeated $count)}" "$WORK"/{tmpfs,here,there} "${interval[@]}"
    stop_mount "$WORK/here"
done
stop_mount "$WORK/there"
stop_pactd
finish
