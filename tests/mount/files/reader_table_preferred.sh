#!/bin/bash
# The rows of reader_table.sh for Python, Java and Node, with the releases that the machine prefers to Debian's. A newer release can
# read a file with other calls.
# Label: costly
READERS_PATH=$PATH CELLS='' CASES=${CASES:-^(python3|javac|node) }
# shellcheck source=tests/mount/files/reader_table.sh
. "$(dirname "$0")/reader_table.sh"
