#!/bin/bash
# A service's maintenance, and the records and messages of cron-once.
# Label: default
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
exits_with() { "${@:2}"; (($? == $1)); }

echo "# maintenance"
registry() { pactfs-service-registry "$b/web" "$@"; }
serve() { pactfs-service-registry "$a/web" run --check true "$1" "$1:80" sleep 1000 2>"$1.said" & }
listed() { [[ $(registry list 2>/dev/null | cut -d ' ' -f 1 | xargs) == "$*" ]]; }
serve web2
serve web1
service=$!
eventually listed web1 web2
check "remove says that the entry returns" grep disable <(registry remove web1 2>&1)
eventually listed web1 web2
check "disable succeeds in silence" test "$(registry disable web1 'new disk' 2>&1; echo $?)" = 0
check "  and the service is out at once" listed web2
check "  with its reason" holds "$b/web/.web1.disabled" 'new disk'
check "the service says why it is not listed" eventually grep -q 'not listed while' web1.said
kill $service && wait $service 2>/dev/null
serve web1
check "  also after its restart" eventually grep -q 'not listed while' web1.said
check "  and stays out" listed web2
check "register fails meanwhile" exits_with 1 registry register web1 web1:80
check "enable lists the service again" eval 'registry enable web1 && eventually listed web1 web2'
check "a mistyped name gets a warning" grep 'check the name' <(registry disable wbe1 2>&1)
check "  from enable too" grep 'check the name' <(registry enable wbe2 2>&1)

echo "# cron-once"
has_time_left() { ((10#$(date +%S) < 40)); } # All starts must fall into one minute.
eventually has_time_left
job=(sh -c 'cat "$0" >during; exit 7' "$a/cron/last")
check "a job has its status" exits_with 7 pactfs-cron-once "$a/cron" "${job[@]}"
check "its start is recorded" grep -x "2...-..-..T..:..Z $(uname -n) started" during
check "another host skips in silence, whatever its arguments" test "$(pactfs-cron-once "$b/cron" false 2>&1; echo $?)" = 0
check "  and so does the same line on the first host" test "$(pactfs-cron-once "$a/cron" "${job[@]}" 2>&1; echo $?)" = 0
check "the record has the status" grep -x "2.*Z $(uname -n) 7" "$b/cron/last"
check "a second job in that directory fails" exits_with 1 pactfs-cron-once "$a/cron" touch second
check "  with a message" grep 'own directory' <(pactfs-cron-once "$a/cron" touch second 2>&1)
check "  and has not run" test ! -e second
mkdir -p "$a/race/runs/earlier"
flock "$a/race/lock" pactfs-cron-once "$a/race" touch first
check "a second job that wins the lock tells of the skipped one" grep 'is skipped' <(pactfs-cron-once "$a/race" touch second 2>&1)
check "  and runs" eventually test -e second -a ! -e first
for host in "$a" "$b"; do pactfs-cron-once "$host/dump" sh -c 'seq 1000 | gzip >"$0"' "$host/dump.gz"; done
check "with sh -c, the host that skips leaves the dump alone" test "$(zcat "$b/dump.gz" | wc -l)" = 1000
check "  and the help teaches that" grep 'sh -c' <(pactfs-cron-once --help)
finish
