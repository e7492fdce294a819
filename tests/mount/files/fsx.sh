#!/bin/bash
# Random calls of four processes on two hosts obey the rules for open files, as a third host sees them. The model of the
# rules is fsx/model.py, and the calls are in fsx/hosts.py.
#
# SEEDS="N …" plays those sequences again, and COUNT=N plays so many from PACT_SEED on. WITHOUT="NAME …" leaves calls out.
# Label: fast essential reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/files/fsx/fsx.common
. "$(dirname "$0")/fsx/fsx.common"

start_pactd
for host in observer a b; do start_mount "$WORK/$host" -o "$PATIENT,commit=1h"; done # The model has no clock.
explore "processes on several hosts obey the rules" hosts.py "${COUNT:-$(repeated 600)}" "$WORK"/{observer,a,b}
for host in observer a b; do stop_mount "$WORK/$host"; done
stop_pactd
finish
