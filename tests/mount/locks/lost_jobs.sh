#!/bin/bash
# A lost session ends the jobs under exclusive locks, and no other process. The option lost=none spares those jobs too.
# This test runs without reloads, because it ends sessions.
# Label: delays
# shellcheck disable=SC2016  # The inner shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
cd "$WORK" || exit 1
chmod 755 "$WORK"
install -d -m 777 pids
declare -a groups=()
trap 'kill -9 -- "${groups[@]/#/-}" $(cat "$WORK"/pids/* 2>/dev/null) 2>/dev/null; cleanup' EXIT

# A process that works outside the mount. Each has a child, which must share its fate.
cat >work <<'END'
#!/bin/sh
sleep 600 &
echo $! >pids/$1.child
echo $$ >pids/$1
wait
END
chmod +x work

begin() { # NAME COMMAND...
    setsid "${@:2}" </dev/null >>jobs.log 2>&1 &
    groups+=($!)
    disown
    eventually test -s "pids/$1" || fail "$1 does not start: $(<jobs.log)"
}
script() { begin "$1" "${AS[@]}" sh -c "$2"; } # NAME TEXT
python() { begin "$1" "${AS[@]}" python3 -c "import fcntl, os, subprocess"$'\n'"$2"$'\n'"subprocess.run(['./work', '$1'])"; }
has_ended() { has_exited "$(<"pids/$1")" && has_exited "$(<"pids/$1.child")"; }
# A signal has either ended its process by now, or is pending.
is_unharmed() {
    local pid
    for pid in "$(<"pids/$1")" "$(<"pids/$1.child")"; do
        ! has_exited "$pid" && ! grep -E '^(Shd|Sig)Pnd:.*[1-9a-f]' "/proc/$pid/status" || return
    done
}
end_all() {
    # shellcheck disable=SC2046  # Each file has one pid.
    kill -9 -- "${groups[@]/#/-}" $(cat pids/*) 2>/dev/null
    groups=()
    rm pids/*
}
# The mount has sent all signals before it makes a new session.
has_new_session() { value_of a/.pact/session session && [[ $VALUE != "$1" && $VALUE != 0 ]] && mkdir -p "a/$D/after-$1"; }
lose_session() {
    value_of a/.pact/session session
    ctl sessions end "$VALUE" >/dev/null || fail "the session cannot be ended"
    eventually has_new_session "$VALUE" || fail "the mount has no new session"
}

JOBS=(command descriptor heir lockf upgraded turn first linked)
begin_jobs() {
    script command "exec flock a/$D/command ./work command"
    script descriptor "exec 9>a/$D/descriptor; flock 9 && ./work descriptor; : >pids/went-on"
    script heir "exec 9>a/$D/heir; flock 9 && setsid -f ./work heir"
    python lockf "lock = open('a/$D/lockf', 'w'); fcntl.lockf(lock, fcntl.LOCK_EX)"
    script upgraded "exec 9>a/$D/upgraded; flock -s 9 && flock 9 && exec ./work upgraded"
    script turn "mkdir -p a/$D/turn/{seq}{owner=\$\$} && exec flock a/$D/turn/0*/.pact/turn ./work turn"
    script first "mkdir -p a/$D/first/{seq}{owner=\$\$} && ls a/$D/first && exec ./work first"
    script linked ": >a/$D/one && ln a/$D/one a/$D/two && exec flock a/$D/two ./work linked"
}

BYSTANDERS=(reader downgraded unlocked range split launcher registered peer neighbour standby daemon earlier)
begin_bystanders() {
    script reader "exec flock -s a/$D/shared ./work reader"
    script downgraded "exec 9>a/$D/downgraded; flock 9 && flock -s 9 && exec ./work downgraded"
    script unlocked "exec 9>a/$D/unlocked; flock 9 && flock -u 9 && exec ./work unlocked"
    python range "lock = open('a/$D/range', 'w'); fcntl.lockf(lock, fcntl.LOCK_EX, 1, 5)"
    python split "lock = open('a/$D/split', 'w'); fcntl.lockf(lock, fcntl.LOCK_EX); fcntl.lockf(lock, fcntl.LOCK_UN, 1, 5)"
    script launcher "{ flock 9 && setsid -f ./work handed; } 9>a/$D/handed; exec ./work launcher"
    script registered "mkdir -p a/$D/web/{seq}{owner=\$\$} && exec ./work registered"
    script peer "mkdir a/$D/web/peer{owner=\$\$} && ls a/$D/web && exec ./work peer"
    script beside "./work neighbour & flock a/$D/beside ./work beside; wait"
    script standby "./work standby & flock a/$D/beside true; wait"
    script deploy "exec 9>a/$D/deploy; flock 9 && setsid -f ./work daemon 9>&- && exec ./work deploy"
    # An interactive shell takes a lock after it has started a job.
    begin terminal "${AS[@]}" python3 -c 'import pty, sys
pty.spawn(["bash", "--norc", "-ic", sys.argv[1]])' "./work earlier & exec 9>a/$D/terminal; flock 9; ./work terminal; :"
    for name in neighbour daemon earlier handed; do eventually test -s pids/$name || fail "$name does not start"; done
}

check_loss() { # WHEN [COMMAND...]
    local name
    begin_jobs
    begin_bystanders
    "${@:2}" || fail "$1: ${*:2} has failed"
    lose_session
    for name in "${JOBS[@]}" beside deploy terminal handed; do check "$1: the job '$name' ends" eventually has_ended "$name"; done
    check "$1: a script does not go on to its next command" test ! -e pids/went-on
    for name in "${BYSTANDERS[@]}"; do check "$1: '$name' lives on" is_unharmed "$name"; done
    end_all
}
replace_worker() { kill -9 "$(worker_of "$(mount_pid "$WORK/a")")" && sync a; }

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
start_mount "$WORK/a"
stop_reloads
install -d -m 777 a/{plain,reloaded,replaced,team,spared}
AS=()
D=plain check_loss "by default" true
check "the log says why" grep 'lost exclusive lock get SIGTERM' a.log
D=reloaded check_loss "after a reload" "$PACT_BIN/pactfs" --reload "$WORK/a"
! needs resent_calls || D=replaced check_loss "after the worker's death" replace_worker
stop_mount "$WORK/a"

ctl grant --key-out team.key team /team rw >/dev/null
KEYS='' start_mount "$WORK/a" -o "key=$WORK/team.key"
AS=(setpriv --reuid=65534 --regid=65534 --clear-groups)
D=team check_loss "for a user under a granted key" true
AS=()
stop_mount "$WORK/a"

# An unlock commits earlier writes first, so the mount still has these locks when it gives the session up.
start_mount "$WORK/a" -o session_timeout=8s,commit=1h
mkfifo go
for way in unlock close; do
    script "before-$way" "exec 8>a/$way.log 9>a/$way.lock; flock 9 && echo text >&8 || exit; ./work before-$way 8>&- 9>&- &
        read -r _ <go; [ $way = close ] || flock -u 9; exec 9>&-; wait"
done
freeze "${REPLICA_PIDS[1]}"
exec 7<>go
printf '\n\n' >&7
eventually grep -q 'session was lost' a.log
kill -CONT "${REPLICA_PIDS[1]}"
for way in unlock close; do check "a holder that has begun to $way lives on" is_unharmed "before-$way"; done
end_all
stop_mount "$WORK/a"

start_mount "$WORK/a" -o lost=none
D=spared
begin_jobs
lose_session
for name in "${JOBS[@]}"; do check "with lost=none, the job '$name' lives on" is_unharmed "$name"; done
end_all
finish
