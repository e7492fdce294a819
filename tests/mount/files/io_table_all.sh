#!/bin/bash
# The whole table of io_table.sh.
# Label: costly
CELLS=''
# shellcheck source=tests/mount/files/io_table.sh
. "$(dirname "$0")/io_table.sh"
