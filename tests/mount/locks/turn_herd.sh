#!/bin/bash
# The handover of a fair lock costs the mount little more with 1,000 waiters than with 100, and a reload keeps all waiters in order.
# This test runs without reloads and delays, because it measures one worker.
# Label: costly
# Also after a change of: fs/mount/(locks/line|ops/turn|ops/common/turn_wait)
. "$(dirname "$0")/../support/lib.sh"

# Prints the worker's processor time for a handover, in microseconds. With a command, the waiters wait through that command.
cost_among() { # WAITERS [COMMAND...]
    python3 - "$WORK/a" "$(worker_of "$(mount_pid "$WORK/a")")" "$@" <<'END'
import fcntl, os, queue, resource, subprocess, sys, tempfile, threading, time
mount, worker, count, command = sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), sys.argv[4:]
resource.setrlimit(resource.RLIMIT_NOFILE, (2048, 2048))
os.chdir(tempfile.mkdtemp(dir=mount))
turns, granted, costs = [], queue.Queue(), []

def wait(number):
    fcntl.flock(turns[number], fcntl.LOCK_EX)
    granted.put(number)

def spent():
    return 0 if command else time.clock_gettime_ns(~worker << 3 | 2)

for number in range(count):
    os.mkdir(f'{{seq}}{{owner={os.getpid()}}}-{number}')
    turns.append(os.open(f'{number:010}-{number}/.pact/turn', os.O_RDONLY))
    threading.Thread(target=wait, args=[number], daemon=True).start()
assert granted.get(timeout=60) == 0
if command:
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
for number in range(41):
    before = spent()
    fcntl.flock(turns[number], fcntl.LOCK_UN)
    assert granted.get(timeout=60) == number + 1 and granted.empty()
    costs.append(spent() - before)
print(sorted(costs)[20] // 1000)
END
}
is_idle() { grep -qx 'owned 0' "$WORK/a/.pact/session" && grep -qx 'events_pending 0' "$WORK/a/.pact/session"; }

start_pactd
start_mount "$WORK/a" -o session_timeout=300s
few=$(cost_among 100) || fail "100 waiters are not served in order"
eventually is_idle
many=$(cost_among 1000) || fail "1,000 waiters are not served in order"
check "a handover costs $few us among 100 waiters, and not five times as much among 1,000: $many us" test "$many" -le $((5 * few))
eventually is_idle
check "a reload keeps 100 waiters" cost_among 100 "$PACT_BIN/pactfs" --reload "$WORK/a"
stop_mount "$WORK/a"
stop_pactd
finish
