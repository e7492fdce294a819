#!/bin/bash
# Directed cases for the rules of WRITING in pactfs-semantics(7). The cases are in fsx/cases_*.py. With LOCAL=1 or
# PACT_SOAK, those that hold on a local disk run on tmpfs too, which checks the cases themselves.
#
# CASES=REGEX runs only the cases whose titles match, as in CASES='rule 6.*sendfile'.
# This test runs without reloads, because its cases find the workers by themselves, and kill or measure them.
# Label: essential sample delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/files/fsx/fsx.common
. "$(dirname "$0")/fsx/fsx.common"

export LACKS='' RELAY
for feature in shared_mappings tmpfile descriptor_counts resent_calls; do needs $feature || LACKS+=" $feature"; done
chmod 755 "$WORK" # Some cases read as another user.
mount_tmpfs
start_pactd
port=$(free_ports 1)
"$PACT_TESTS/fsx_relay" "$port" "$PORT" &
RELAY=$!

# Only the mount `timed` commits by the clock. A mount gives up if its worker dies too often, so two share the kills.
for mount in here there killed_reader killed_writer; do start_mount "$WORK/$mount" -o "$PATIENT,commit=1h"; done
mount_at "$WORK/relayed" "127.0.0.1:$port" -o "$PATIENT,commit=1h"
start_mount "$WORK/timed" -o "$PATIENT,commit=100ms"
start_mount "$WORK/brief" -o session_timeout=1s,commit=1h
for mount in "${!MOUNT_PIDS[@]}"; do export "SUPERVISOR_${mount##*/}=$(mount_pid "$mount")"; done

says_nothing() { echo "$1" && [[ ! $1 ]]; }
run_cases() { # PREFIX [local]
    local title fault
    while IFS=$'\t' read -r title fault; do
        check "$1$title" says_nothing "$fault"
    done < <(python3 -B "$FSX/run_cases.py" "$WORK" "${@:2}" </dev/null || printf 'all cases run\tstatus %d\n' $?)
}
[[ ! ${LOCAL:-}${PACT_SOAK:-} ]] || run_cases 'on tmpfs, ' local
run_cases ''

for mount in "${!MOUNT_PIDS[@]}"; do stop_mount "$mount"; done
kill_hard "$RELAY"
stop_pactd
finish
