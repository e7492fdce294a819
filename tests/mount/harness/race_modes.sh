#!/bin/bash
# The two modes that look for races have their effect, and no test passes in a mode that had none.
# shellcheck disable=SC2016  # The small tests expand their own text.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/harness/small_tests.common
. "$(dirname "$0")/small_tests.common"

passes() { run_small "$WORK/report.xml" "$1" || { cat "$WORK/report.xml" && false; }; }       # TEST
fails_with() { ! run_small "$WORK/report.xml" "$2" && grep -F "$1" "$WORK/report.xml"; } # WORDS TEST
mounted='start_pactd; start_mount $WORK/m; check "the mount works" mkdir $WORK/m/d'

echo "# reloading"
export PACT_RELOADING=1
check "a mount is reloaded again and again" passes "$mounted"'
    is_reloaded() { (($(grep -c "is reloaded" $WORK/m.log) >= 3)); }
    eventually is_reloaded; stop_mount $WORK/m; finish'
check "a worker stays once the test has its pid" passes "$mounted"'
    worker=$(worker_of "$(mount_pid $WORK/m)"); check "it stays" not happens_within 2 has_exited "$worker"; finish'
check "a test without a reload fails" fails_with 'not ok 3 - the mounts were reloaded 0 times' 'check right true; finish'
check "a failed reload fails the test" fails_with 'not ok 2 - no reload has failed' '
    cp "$PACT_BIN/pactfs" $WORK; start_pactd; PACT_BIN=$WORK PACT_RELOADING= start_mount $WORK/m; rm $WORK/pactfs
    start_reloads $WORK/m; check right true; finish'
unset PACT_RELOADING

echo "# delays"
# Sets SLEEPS to how often a mount with this seed sleeps while it makes directories. Only the delays call nanosleep itself.
count_sleeps() { # SEED
    local WITHIN=(strace -D -f -qq -e trace=nanosleep -o "$WORK/sleeps") m=$WORK/m$1
    PACT_LOCK_DELAYS=$1 start_mount "$m"
    mkdir "$m/$1-"{1..50}
    stop_mount "$m"
    SLEEPS=$(grep -c 'nanosleep(' "$WORK/sleeps")
}

if grep -q '"command": .* -DPACT_CHECKS=0 .*/lock_delay.c' "$PACT_BIN/compile_commands.json"; then
    check "a build without checks has no code for delays" not grep -w lock_delay <(nm "$PACT_BIN/pactfs")
    PACT_LOCK_DELAYS=1 check "and fails in that mode" fails_with 'needs a build with PACT_CHECKS' "$mounted; finish"
elif [[ ! ${PACT_SANITIZED:-} ]] && installed strace; then # LeakSanitizer cannot run under strace.
    start_pactd
    count_sleeps 0
    check "without a seed, a mount does not sleep" test "$SLEEPS" = 0
    count_sleeps "$PACT_SEED"
    check "with a seed, it has slept $SLEEPS times" test "$SLEEPS" -gt 0
    stop_pactd
fi
finish
