#!/bin/bash
# The programs work when started by nohup, with blocked signals, and under a limit on the size of files.
# Label: delays
. "$(dirname "$0")/../support/lib.sh"
mnt=$WORK/mnt

# ended_by SIGNAL PID: it ends at once, and cleanly
ended_by() {
    local status=0
    kill "-$1" "$2"
    eventually eval "! kill -0 $2" || return 1
    wait "$2" || status=$?
    return "$status"
}

# started_by NAME STATEMENT: creates wrappers in $WORK/NAME that run this Python statement and then the program
started_by() {
    local program
    mkdir "$WORK/$1"
    for program in pactd pactfs; do
        cat >"$WORK/$1/$program" <<END
#!/usr/bin/python3
import os, signal, sys
$2
os.execv("$PACT_BIN/$program", sys.argv)
END
        chmod +x "$WORK/$1/$program"
    done
}

echo "# nohup"
started_by nohup 'signal.signal(signal.SIGHUP, signal.SIG_IGN)'
PACT_BIN=$WORK/nohup start_pactd
PACT_BIN=$WORK/nohup start_mount "$mnt"
kill -HUP "$PACTD_PID" "$(mount_pid "$mnt")" "$(worker_of "$(mount_pid "$mnt")")"
check "after a SIGHUP the mount writes" mkdir "$mnt/after"
check "and the same replica serves it" kill -0 "$PACTD_PID"
check "the mount ends by SIGTERM" ended_by TERM "$(mount_pid "$mnt")"
unset "MOUNT_PIDS[$mnt]"
check "so does the replica" ended_by TERM "$PACTD_PID"

echo "# blocked signals"
started_by blocked 'signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())'
for signal in TERM HUP; do
    PACT_BIN=$WORK/blocked start_pactd
    PACT_BIN=$WORK/blocked start_mount "$mnt"
    check "a mount ends by SIG$signal" ended_by $signal "$(mount_pid "$mnt")"
    unset "MOUNT_PIDS[$mnt]"
    check "and so does pactd" ended_by $signal "$PACTD_PID"
done
PACTD_PID=''
"$WORK/blocked/pactfs" "127.0.0.1:$PORT" "$mnt" 2>"$WORK/err" & # No replica is running, so the mount waits for one.
starting=$!
eventually pgrep -P $starting || fail "pactfs has not gone to the background"
status=0
ended_by TERM $starting || status=$?
check "a start can be broken off (status $status)" test $status = $((128 + 15))

echo "# a limit on the size of files"
status=0
(ulimit -f 1024 && exec timeout 60 "$PACT_BIN/pactfs" "embedded:$WORK/embedded" "$mnt" -f) 2>"$WORK/err" || status=$?
check "an embedded replica that has no room for its log ends with status 1 (is $status)" test $status = 1
check "and says why: $(tail -1 "$WORK/err")" grep -q 'File too large' "$WORK/err"
mkdir "$WORK/limited"
printf '#!/bin/bash\nulimit -f 10240\nexec %q "$@"\n' "$PACT_BIN/pactfs" >"$WORK/limited/pactfs"
chmod +x "$WORK/limited/pactfs"
DATA=$WORK/small PACT_BIN=$WORK/limited start_embedded "$mnt"
write_until_snapshot() { # Causes a snapshot of about 12 MB, after 32 MB of log.
    head -c 1000000 /dev/urandom >"$WORK/value" # The log would not get blocks that a file has already.
    cp "$WORK/value" "$mnt/$((n++ % 12))" && grep -q 'snapshot failed.*File too large' "$mnt.log"
}
n=0
check "one whose snapshot is too large says so" eventually write_until_snapshot
check "and goes on" cp "$WORK/value" "$mnt/after"
stop_mount "$mnt"
finish
