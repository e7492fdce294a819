#!/bin/bash
# The whole table of reader_table.sh.
# Label: costly
CELLS=''
# shellcheck source=tests/mount/files/reader_table.sh
. "$(dirname "$0")/reader_table.sh"
