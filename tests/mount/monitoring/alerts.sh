#!/bin/bash
# The alert rules of examples/monitoring pass their own tests, and every alert fires in one of those tests.
# Label: unprivileged
. "$(dirname "$0")/../support/lib.sh"
command -v promtool >/dev/null || skip "promtool, from the package prometheus, is not installed"
cd "$(dirname "$0")/../../../examples/monitoring" || exit 1

alerts() { sed -n 's/^ *- alert: //p' alerts.yml | sort; }
tested_alerts() { grep -oP 'alertname="\K\w+' alerts_test.yml | sort -u; }

check "the configuration and the rules are valid" promtool check config prometheus.yml
check "the rules pass their tests" promtool test rules alerts_test.yml
check "every alert has a test" diff <(alerts) <(tested_alerts)
check "every alert says what to do" test "$(grep -c '^ *description:' alerts.yml)" == "$(alerts | wc -l)"
finish
