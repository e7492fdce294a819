#!/bin/bash
# A timed check is judged only with PACT_TIMED, and its mark hides no other failure. ctest runs small tests of every kind here.
# Label: unprivileged
# shellcheck disable=SC2016  # the small tests expand their own text
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/harness/small_tests.common
. "$(dirname "$0")/small_tests.common"

result() { if run_small "$WORK/report.xml" "$@"; then echo passes; else echo fails; fi; } # TEST...

# outcome NAME BESIDE-OTHERS ALONE TEST...
outcome() { check "$1" test "$(PACT_TIMED='' result "${@:4}") $(PACT_TIMED=1 result "${@:4}")" == "$2 $3"; }

late='timed check late false'
outcome "a timed check that holds" passes passes 'timed check soon true; finish'
outcome "a late check" passes fails "$late; finish"
outcome "a timed failure" passes fails 'timed fail late; finish'
outcome "a plain check before a timed failure" fails fails 'check wrong false; timed fail late; finish'
outcome "a plain check after a timed failure" fails fails 'timed fail late; check wrong false; finish'
outcome "a plain check in a subshell" fails fails "(check wrong false); $late; finish"
outcome "a failure within a timed check's command" fails fails 'timed check late fail wrong; finish'
outcome "a wait whose status is ignored" fails fails 'PATIENCE=0 eventually false; check right true; finish'
outcome "a wait that may be in vain" passes passes 'check absent not happens_within 0 false; finish'
outcome "a script that breaks off" fails fails "$late; echo \$not_set; finish"
outcome "a sanitizer's report" fails fails "echo 'ERROR: AddressSanitizer' >\$WORK/pactd.log; $late; finish"
outcome "a program's failed assertion" fails fails "echo 'Assertion x failed' >\$WORK/pactd.log; $late; finish"
outcome "a timed check in a test that never runs alone" fails fails 'PACT_LABELS=mount; timed check soon true; finish'
outcome "a late row of a legacy test" passes fails 'legacy:timed row program late false; finish'
outcome "a plain row" fails fails 'legacy:row program wrong false; finish'

unit() { MORE_TESTS="add_test(unit \"$PACT_TESTS/timed_sample\" $4)" outcome "${@:1:3}"; } # NAME BESIDE-OTHERS ALONE ARGUMENTS
unit "a unit test whose checks hold" passes passes ''
unit "a unit test with a timed failure" passes fails timed
unit "a unit test with both kinds of failure" fails fails 'timed plain'
finish
