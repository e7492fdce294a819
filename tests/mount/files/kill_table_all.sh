#!/bin/bash
# The whole table of kill_table.sh.
# Label: costly
CELLS=''
# shellcheck source=tests/mount/files/kill_table.sh
. "$(dirname "$0")/kill_table.sh"
