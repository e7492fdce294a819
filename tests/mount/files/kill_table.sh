#!/bin/bash
# SQLite, LevelDB, LMDB and gdbm bear the kill of a writer, of a reader and of the mount's worker, a reload, and a failed export beside
# them. This test runs a sample of the table in fsx/kill_table.py, and kill_table_all.sh runs all of it. CASES=REGEX chooses cells, and
# ROUNDS=N sets their length.
# This test runs without the mode of reloads, because it kills and reloads the workers itself.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/files/fsx/fsx.common
. "$(dirname "$0")/fsx/fsx.common"
needs shared_mappings || skip
python3 -c 'import dbm.gnu, lmdb, plyvel' 2>/dev/null || skip "python3-gdbm, python3-lmdb or python3-plyvel is not installed"

table() { python3 -B "$FSX/kill_table.py" "$@" </dev/null; }
a=$WORK/a rounds=${ROUNDS:-$(repeated 20)}
start_pactd
while read -r store blow; do
    [[ $blow != worker ]] || needs resent_calls || continue
    if [[ $blow == writer || $blow == reader ]]; then
        mkdir "$WORK/$store-$blow"
        check "$store, $blow: the control on the local disk" table play "$WORK/$store-$blow" "$store" "$blow" 1
    fi
    # A mount gives up if its worker dies too often.
    for ((round = 0; round < rounds; round += 4)); do
        start_mount "$a" -o "$PATIENT"
        mkdir "$a/store"
        PACT_SEED=$PACT_SEED.$round check "$store, $blow" \
            table play "$a/store" "$store" "$blow" $((rounds - round < 4 ? rounds - round : 4)) "$(mount_pid "$a")"
        rm -r "$a/store"
        stop_mount "$a"
    done
done < <(table cells "${CELLS-6}" | grep -E "${CASES:-.}")

stop_pactd
finish
