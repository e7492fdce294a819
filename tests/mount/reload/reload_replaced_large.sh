#!/bin/bash
# Another host replaces a large file during a reload. An open of the old file then gets ESTALE, and the kernel repeats the open only
# once. So the first open must fetch the new file, or a further replacement would fail the repetition.
# Label: delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/reload.common
. "$(dirname "$0")/reload.common"

SIZE=$((3 << 20))
replace() { head -c $SIZE /dev/urandom >"$B/new" && mv "$B/new" "$B/file"; }
has_content() { value_of "$A/.pact/session" bytes && ((VALUE >= SIZE)); }

start_pactd
start_mount "$B" -o "$PATIENT"
replace
install_program "$PACT_BIN/pactfs"
mount_installed "$A" "$SERVERS" -o "$PATIENT"
cmp "$A/file" "$B/file" || fail "the file is not read"

# A descriptor with O_PATH stands for a call that has looked the name up before the reload.
mkfifo "$WORK/gate"
python3 -c 'import os, sys
fd = os.open(sys.argv[1], os.O_PATH)
print(fd, flush=True)
sys.stdin.readline()' "$A/file" >"$WORK/fd" <>"$WORK/gate" &
finder=$!
eventually test -s "$WORK/fd" || fail "the file is not found"

begin_reload "$A" start
replace
continue_reload || fail "the reload has failed"
sync "$A"
check "the reload has not fetched the new file" not has_content
check "the old file cannot be opened" not cat "/proc/$finder/fd/$(<"$WORK/fd")"
check "that open has fetched the new file" has_content
replace
sync "$A"
check "the content of a further replacement comes without an open" has_content

echo >"$WORK/gate"
wait $finder
stop_mount "$A"
stop_mount "$B"
stop_pactd
finish
