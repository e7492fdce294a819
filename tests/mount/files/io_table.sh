#!/bin/bash
# Each way to write a file agrees with each way to read it, as on a local disk. This test runs a sample of the table in
# fsx/io_table.py, and io_table_all.sh runs all of it.
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/files/fsx/fsx.common
. "$(dirname "$0")/fsx/fsx.common"
needs shared_mappings || skip

start_pactd
start_mount "$WORK/a" -o "$PATIENT"
start_mount "$WORK/b" -o "$PATIENT"
mkdir "$WORK/local"
explore "each cell is as on the local disk" io_table.py "$WORK/local" "$WORK/a" "$WORK/b" "${CELLS-100}"

stop_mount "$WORK/a"
stop_mount "$WORK/b"
stop_pactd
finish
