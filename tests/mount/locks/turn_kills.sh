#!/bin/bash
# Nine programs on three hosts take one fair lock, while holders, workers and leaders are killed, and mounts are reloaded. No jobs
# may overlap or read an old count, and no session's lock may be reported as lost. The test has 300 jobs, or 10,000 with PACT_SOAK.
# This test runs without reloads, because it replaces its workers by itself.
# Label: delays
# shellcheck disable=SC2016  # The inner shell expands these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
here=$(realpath "$(dirname "$0")")
jobs=$(limit 10000 300) calm=$(limit 80 20) hosts=(a b c) troubles=(reload kill_leader)
! needs resent_calls || troubles+=(kill_worker kill_worker)
cd "$WORK" || exit 1

reload() { on "$1" "$PACT_BIN/pactfs" --reload "$WORK/$1" 2>/dev/null; } # A busy mount may refuse.
kill_worker() { kill -KILL "$(worker_on "$1")" && on "$1" sync "$WORK/$1"; }
kill_leader() {
    local leader
    leader=$(leader) || fail "nobody leads"
    kill_replica "$leader"
    start_replica "$leader"
    eventually all_follow
}
has_jobs() { (($(wc -l <job-list) >= $1)); }

start_ensemble 3
for host in "${hosts[@]}"; do boot_host "$host" -o session_timeout=300s; done
on a sh -c 'echo 00000000 >"$0/count" && mkdir "$0/queue"' "$WORK/a"
touch least job-list deaths faults
loops=()
for host in "${hosts[@]}"{,,}; do
    on "$host" sync "$WORK/$host"
    PYTHONPATH=$here/../../../examples/basic spawn "$host" sh -c \
        'until [ -e stop ]; do /usr/bin/python3 -SB "$0" "$1"; done 2>/dev/null; true' "$here/turn_kills.py" "$WORK/$host"
    loops+=("$SPAWNED")
done

declare -A counts=()
for ((round = 0; ; round++)); do
    done=$(wc -l <job-list)
    ((done < jobs || round < ${#troubles[@]})) || break
    eventually has_jobs $((done + calm + RANDOM % calm)) || fail "the queue stands still: $(on a ls "$WORK/a/queue" | head -1)"
    trouble=${troubles[round % ${#troubles[@]}]}
    ! "$trouble" "${hosts[RANDOM % 3]}" || counts[$trouble]=$((${counts[$trouble]:-0} + 1))
done
touch stop
for loop in "${loops[@]}"; do eventually has_exited "$loop" || fail "a program hangs"; done
echo "# $(wc -l <job-list) jobs, $(wc -l <deaths) killed holders, ${counts[*]@K}"
check "no job has overlapped another, read an old count, or lost its lock" not grep . faults
is_empty() { on a sync "$WORK/a" && [[ ! $(on a ls "$WORK/a/queue") ]]; }
check "no entry stays" eventually is_empty
finish
