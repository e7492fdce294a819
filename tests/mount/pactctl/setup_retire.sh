#!/bin/bash
# host retire-shared-key refuses while a program uses the key, but waits for a session that a reboot has left behind.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"
cd "$WORK" || exit

# shellcheck disable=SC2016 # The inner shell expands it.
laptop=(unshare --uts sh -c 'hostname laptop && exec "$@"' - "$PACT_BIN/pactctl" --config-dir "$WORK/laptop")

# This session never changes its key, because host rekey does not replace the session's file.
open_session() { # LOCK TIMEOUT
    "${laptop[@]}" -k shared.key lock -t "$2" "$1" tail --pid $$ -f /dev/null 2>/dev/null &
    holder=$!
    check "the laptop has a session with the shared key" eventually eval "on 1 locks | grep $1"
}

found
mkdir laptop && cp -p 1/{mount.key,servers} laptop && cp -p 1/mount.key shared.key
check "the first host gets its own key" eventually on 1 host rekey

echo "# a host without its own key is named long before its session's timeout"
open_session /long 300s
exits 1 "still in use on laptop" timeout 60 "$PACT_BIN/pactctl" --config-dir 1 host retire-shared-key
kill $holder && wait $holder

echo "# a host with its own key"
check "the laptop gets its own key" "${laptop[@]}" host rekey
open_session /short 6s
exits 1 "still in use on laptop" on 1 host retire-shared-key
kill_hard $holder
check "the session of a dead program only delays the command" on 1 host retire-shared-key
exits 1 "the key does not match" on 1 -k shared.key ls /
stop 1
finish
