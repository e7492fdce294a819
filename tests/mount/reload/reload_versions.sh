#!/bin/bash
# A request that a reload or a takeover holds may have locked its directory. That blocks the invalidation of another host's change.
# With -o ro,versions, neither worker may wait for that invalidation.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/reload/takeover.common
. "$(dirname "$0")/takeover.common"

OPTIONS=$PATIENT,ro,versions
replace_page() { printf %s "$1" >"$B/site/new" && mv "$B/site/new" "$B/site/page"; } # TEXT
has_not_given_up() { not grep 'old version' "$WORK"/*.log; }

# A lookup would first ask for the directory's attributes, without the lock, once they are a second old. An fsync always takes the lock.
open_directory() {
    python3 -c 'import os, sys; fd = os.open(sys.argv[1], os.O_RDONLY); open(sys.argv[2]).readline(); os.fsync(fd)' "$A/site" "$WORK/go" &
    syncer=$!
    exec 3>"$WORK/go"
}

# Call this while no worker runs. The kernel has cached the page, and the next worker has to invalidate it.
change_beside_request() { # TEXT
    echo >&3
    exec 3>&-
    eventually waits_in $syncer request_wait_answer || fail "the sync does not wait"
    replace_page "$1"
}

check_change() { # TEXT
    check "$1: the sync succeeds" wait $syncer
    check "$1: the new version is read" holds_text "$A/site/page" "$1"
    check "$1: no worker has waited in vain" has_not_given_up
}

start_pactd
start_mount "$B" -o "$PATIENT"
mkdir "$B/site"
replace_page first
take_over || fail "the first process does not mount"
holds_text "$A/site/page" first || fail "the page cannot be read"

first=$SERVING
open_directory
begin_takeover start
change_beside_request takeover
thaw
serves "$NEW" || fail "the takeover has failed"
end_process "$first"
check_change takeover

open_directory
begin_reload "$A" start
change_beside_request reload
continue_reload || fail "the reload has failed"
check_change reload

echo "# the old worker meets a change while it comes to rest"
install_program "$PACT_BIN/pactfs"
until [[ -e $WORK/end ]]; do replace_page again; done &
writer=$!
perl -e 'until (-e $ARGV[1]) { open(F, "$ARGV[0]/page") && <F> or die "$!\n"; -e "$ARGV[0]/missing" }' "$A/site" "$WORK/end" &
reader=$!
for _ in {1..10}; do reload "$A" || fail "a reload has failed"; done
touch "$WORK/end"
wait $writer
check "every read has succeeded" wait $reader
check "no worker has waited in vain" has_not_given_up
end_mount
stop_mount "$B"
finish
