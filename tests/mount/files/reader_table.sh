#!/bin/bash
# Real readers get whole versions of a file that is being rewritten, wherever the manual promises that. This test runs a sample of the
# table in readers/table.py, and reader_table_all.sh runs all of it. CASES=REGEX chooses cells, and CELL_SECONDS=N sets their length.
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/files/fsx/fsx.common
. "$(dirname "$0")/fsx/fsx.common"

start_pactd
start_mount "$WORK/here" -o "$PATIENT"
start_mount "$WORK/there" -o "$PATIENT"
start_mount "$WORK/versions" -o "$PATIENT,ro,versions"
mkdir "$WORK/local"
export HTTP_PORT PATH=${READERS_PATH:-$PATH}
while read -r program reader column; do
    installed "$program" || continue
    HTTP_PORT=$(free_ports 1)
    explore "$reader, $column" ../readers/table.py play "$WORK" "$reader" "$column" "${CELL_SECONDS:-$(repeated 10)}"
done < <(python3 -B "$FSX/../readers/table.py" cells "${CELLS-10}" | grep -E "${CASES:-.}")

for mount in here there versions; do stop_mount "$WORK/$mount"; done
stop_pactd
finish
