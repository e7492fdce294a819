#!/bin/bash
# A failed test may be run again only if each check that failed is marked as timed. ctest runs small tests of every kind
# here, and tests/may_run_again judges its report.
# shellcheck disable=SC2016  # the small tests expand their own text
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/small_tests.common
. "$(dirname "$0")/small_tests.common"

# judged TEST...: prints what becomes of a run of these tests: "passes", "again" with the tests' names, or "fails".
judged() {
    local names
    if run_small "$WORK/report.xml" "$@"; then
        echo passes
    elif names=$("$tests/may_run_again" "$WORK/report.xml"); then
        echo "again ${names//$'\n'/ }"
    else
        echo fails
    fi
}

# outcome NAME EXPECTED TEST...
outcome() { check "$1" diff <(echo "$2") <(judged "${@:3}"); }

late='timed check late false'
outcome "a timed check that holds passes" passes 'timed check soon true; finish'
outcome "a plain check is never run again" fails 'check wrong false; finish'
outcome "nor a plain failure" fails 'fail wrong'
outcome "a timed check is" 'again t1' "check right true; $late; finish"
outcome "and a timed failure" 'again t1' 'timed fail late'
outcome "not after a plain check has failed" fails 'check wrong false; timed fail late'
outcome "nor before one" fails "$late; check wrong false; finish"
outcome "nor after one in a subshell" fails "(check wrong false); $late; finish"
outcome "the mark does not cover what the check's command fails" fails 'timed check late fail wrong'
outcome "nor a script that breaks off" fails "$late; echo \$not_set; finish"
outcome "nor a sanitizer's report" fails "echo 'ERROR: AddressSanitizer' >\$WORK/pactd.log; $late; finish"
outcome "nor a program's failed assertion" fails "echo 'Assertion x failed' >\$WORK/pactd.log; $late; finish"
outcome "only the late tests of a run are named" 'again t2 t4' 'pass right; finish' "$late; finish" skip "$late; finish"
outcome "none is if another test fails" fails "$late; finish" 'fail wrong'
MORE_TESTS='add_test(absent /absent)' outcome "or cannot be started" fails "$late; finish"
outcome "a timed row of a legacy test is run again" 'again t1' 'legacy:timed row program late false; finish'
outcome "a plain row is not" fails 'legacy:row program wrong false; finish'

unit() { MORE_TESTS="add_test(unit $PACT_TESTS/timed_sample $3)" outcome "$1" "$2"; } # NAME EXPECTED ARGUMENTS
unit "a unit test whose checks hold passes" passes ''
unit "one with a timed failure is run again" 'again unit' timed
unit "one with a plain failure is not" fails plain
unit "nor one with both" fails 'timed plain'
finish
