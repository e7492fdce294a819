#!/bin/bash
# No test passes by accident, and tests/summarize-results gives each outcome its own number. ctest runs small tests of every kind here.
# shellcheck disable=SC2016  # the small tests expand their own text
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/harness/small_tests.common
. "$(dirname "$0")/small_tests.common"
reports=$WORK/reports
mkdir "$reports"

closing_lines() { "$tests/summarize-results" "$reports" "$@" || echo "status $?"; }
closes_with() { check "$1" diff <(echo "$2") <(closing_lines "${@:3}"); } # NAME LINES [FAILED-STEP...]
fails() { # NAME TEST
    run_small "$reports/suite.xml" "$2"
    closes_with "$1 fails" $'FAILED: t1 (suite)\n0 passed, 1 failed, 0 skipped\nstatus 1' 'suite tests'
}
passing='check right true; finish'

echo "# what must not pass"
fails "a test that ends early" 'check right true; exit 0'
fails "a test without a check" finish
fails "a failed check in a pipeline" "echo | check wrong false; $passing"
fails "a failure in a command substitution" ": \"\$(fail wrong)\"; $passing"
fails "a skip after a failed check" 'check wrong false; skip late'
fails "a command that does not exist" 'check refused not no-such-command; finish'
fails "a sanitizer's report" "echo 'WARNING: ThreadSanitizer: data race' >\$WORK/pactd.log; $passing"
fails "a mount without replicas" 'mount_at $WORK/m 127.0.0.1:$(free_ports 1) -o op_timeout=1s; '"$passing"
if needs resent_calls; then
    crash='start_pactd; start_mount $WORK/m; kill -ABRT "$(worker_of "$(mount_pid $WORK/m)")"
        check "the mount goes on" mkdir $WORK/m/d; stop_mount $WORK/m'
    fails "a crash that the mount survives" "$crash; finish"
    fails "a crash of an earlier mount at that place" "$crash; start_mount \$WORK/m; finish"
    run_small "$reports/suite.xml" "ABORTS_WORKERS=1; $crash; finish"
    closes_with "a crash on purpose passes" '1 passed, 0 failed, 0 skipped'
fi
MORE_TESTS='add_test(absent /absent)' run_small "$reports/suite.xml"
closes_with "a test that cannot be started fails" $'FAILED: absent (suite)\n0 passed, 1 failed, 0 skipped\nstatus 1'

echo "# the count"
MORE_TESTS="add_test(unit \"$PACT_TESTS/timed_sample\" skip)" run_small "$reports/suite.xml" \
    "$passing" 'skip "no moon"' 'installed no-such-program || skip' "leave_out 'no sun'; $passing"
closes_with "skipped tests and parts are listed with their reasons" 'left out of t4 (suite): no sun
left out of unit (suite): the case test_both_kinds
SKIPPED: t2 (suite): no moon
SKIPPED: t3 (suite): no-such-program is not installed
3 passed, 0 failed, 2 skipped'
run_small "$reports/suite.xml" "$passing"
closes_with "a failed step counts" $'FAILED: format\n1 passed, 1 failed, 0 skipped\nstatus 1' format
closes_with "so does a suite that fails outside its tests" $'FAILED: suite tests\n1 passed, 1 failed, 0 skipped\nstatus 1' 'suite tests'
run_small "$reports/other.xml" "$passing" 'fail wrong' 'skip "no moon"' 'skip "no moon"'
closes_with "suites add up, and tests that are skipped for one reason share a line" 'SKIPPED: 2 tests: no moon
FAILED: t2 (other)
2 passed, 1 failed, 2 skipped
status 1' 'other tests'

echo "# the seed"
choices() { PACT_SEED=$1 run_small "$reports/suite.xml" "echo \$RANDOM \$(noise 9 | cksum) >$WORK/choices; $passing" && cat "$WORK/choices"; }
check "one seed gives the same choices" test "$(choices 5)" == "$(choices 5)"
check "another seed gives other choices" test "$(choices 5)" != "$(choices 6)"
finish
