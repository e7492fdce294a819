#!/bin/bash
# A daemon keeps its status file open. Both hosts read whole versions, and other calls keep their pace. A job's standard output
# stays open too, and must not hold up the next job. The cases are in status_files.py.
# Label: essential reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

start_pactd
start_mount "$WORK/a" -o session_timeout=300s,commit=300ms
start_mount "$WORK/b" -o session_timeout=300s
play() { python3 -B "$(dirname "$0")/status_files.py" "$1" "$WORK/a" "$WORK/b" "${@:2}"; }

for way in seek truncate header; do
    check "rewrites by $way are whole, with pauses" play whole $way 0.047
    check "and without pauses" play whole $way 0
done

# Makes the cgroup $group below the test's own, with 10 ms of a processor in each 100 ms.
make_cpu_quota() {
    local top
    if top=$(findmnt -nfo TARGET -t cgroup -O cpu); then
        group=$top$(awk -F: '$2 ~ /(^|,)cpu(,|$)/ { print $3 }' /proc/self/cgroup)/${WORK##*/}
        mkdir "$group" && echo 10000 >"$group/cpu.cfs_quota_us"
    elif top=$(findmnt -nfo TARGET -t cgroup2); then
        group=$top$(sed -n 's/^0:://p' /proc/self/cgroup)/${WORK##*/}
        mkdir "$group" && echo 10000 >"$group/cpu.max"
    else
        return 1
    fi
}
if make_cpu_quota 2>/dev/null; then
    check "rewrites under a CPU quota are whole" play throttled "$group"
else
    leave_out "the test cannot set a CPU quota below its own cgroup"
fi
[[ ! -d ${group:-} ]] || check "the cgroup is removed" eventually rmdir "$group"

timed check "a mkdir does not wait for a finished rewrite" play names_keep_pace
for stream in 1 2; do timed check "a silent descriptor $stream holds up no O_TRUNC" play silent_stream $stream; done

stop_mount "$WORK/a"
stop_mount "$WORK/b"
stop_pactd
finish
