#!/bin/bash
# What keeps two hosts from doing the same at once. Each row takes the lock on A, is refused on B, and gets it once A has
# let go; with the locks that a process holds, also when it is killed.
# Label: reloading delays
. "$(dirname "$0")/lib.sh"
start_hosts
mkdir "$A/l"
sync_b

# hold NAME COMMAND...: a process that takes a lock, says so, and keeps it
hold() {
    start "$@"
    eventually says "$1" '^held$' || { cat "$WORK/$1.out" && return 1; }
}

with_flock() {
    hold flock flock "$A/l/flock" bash -c 'echo held; exec sleep 1000' || return 1
    ! on_b flock -n "$B/l/flock" true && ! on_b flock -w 0.3 "$B/l/flock" true || return 1
    ! on_b flock -s -n "$B/l/flock" true || return 1
    stop "$STARTED"
    on_b timeout 60 flock "$B/l/flock" true
}
flock_shared() {
    hold shared flock -s "$A/l/shared" bash -c 'echo held; exec sleep 1000' || return 1
    on_b flock -s -n "$B/l/shared" true && ! on_b flock -n "$B/l/shared" true
    local status=$?
    stop "$STARTED"
    return "$status"
}
flock_killed() {
    hold killed flock -o "$A/l/killed" bash -c 'echo held; exec sleep 1000' || return 1
    ! on_b flock -n "$B/l/killed" true || return 1
    pkill -9 -P "$STARTED"
    kill -9 "$STARTED"
    wait "$STARTED" 2>/dev/null
    on_b timeout 60 flock "$B/l/killed" true
}
# As a cron job on two hosts: one of them runs.
cron_job() {
    rm -f "$A/l/ran"
    # shellcheck disable=SC2016  # for the shell that runs it
    local job='echo ran >>"$0/l/ran"; until [[ -e "$0/l/go" ]]; do sleep 0.05; done'
    flock -n "$A/l/cron" bash -c "$job" "$A" &
    eventually test -e "$B/l/ran" && ! on_b flock -n "$B/l/cron" bash -c "$job" "$B" && on_b touch "$B/l/go"
    local status=$?
    touch "$A/l/go"
    wait $!
    [[ $status == 0 && $(<"$A/l/ran") == ran ]]
}
row "flock(1)" "-n and -w are refused, then it is free" with_flock
row "flock(1)" "-s: shared" flock_shared
row "flock(1)" "its holder killed" flock_killed
row "flock -n" "a cron job on one host only" cron_job

# It is opened for writing, which cuts it, and written through another descriptor; closing the first changes nothing.
pid_in_lock() {
    bash -c 'exec 9>"$0"; flock 9; echo $$ >"$0"; [[ $(cat "$0") == "$$" ]] && echo $$ >"$1"' "$A/l/pid" "$WORK/pid" &&
        sync_b && on_b cmp "$B/l/pid" "$WORK/pid"
}
row bash 'exec 9>lock; flock 9; echo $$ >lock' pid_in_lock

posix_lock() { # FUNCTION
    cat >"$WORK/lock.py" <<'END'
import fcntl, sys, time
file = open(sys.argv[1], "a+")
if len(sys.argv) > 3:
    getattr(fcntl, sys.argv[2])(file, fcntl.LOCK_EX)
    print("held", flush=True)
    time.sleep(1000)
try:
    getattr(fcntl, sys.argv[2])(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
except BlockingIOError:
    sys.exit(11)
END
    hold "python-$1" /usr/bin/python3 "$WORK/lock.py" "$A/l/python-$1" "$1" hold || return 1
    local status=0
    on_b /usr/bin/python3 "$WORK/lock.py" "$B/l/python-$1" "$1" || status=$?
    stop "$STARTED"
    [[ $status == 11 ]] && eventually on_b /usr/bin/python3 "$WORK/lock.py" "$B/l/python-$1" "$1"
}
row "python fcntl.lockf" "refused, then free" posix_lock lockf
row "python fcntl.flock" "refused, then free" posix_lock flock
with_perl() {
    # shellcheck disable=SC2016  # perl's own
    hold perl perl -e 'use Fcntl ":flock"; $| = 1; open F, ">>", $ARGV[0]; flock F, LOCK_EX; print "held\n"; sleep' "$A/l/perl" ||
        return 1
    # shellcheck disable=SC2016  # perl's own
    ! on_b perl -e 'use Fcntl ":flock"; open F, ">>", $ARGV[0]; exit !flock F, LOCK_EX | LOCK_NB' "$B/l/perl"
    local status=$?
    stop "$STARTED"
    return "$status"
}
row "perl flock" "refused" with_perl

echo "# by names"
create() (set -C && echo "$1" >"$2") # TEXT FILE
with_noclobber() {
    create a "$A/l/excl" && ! on_b create b "$B/l/excl" && text_on_b l/excl a
}
with_mkdir() { mkdir "$A/l/dir" && ! on_b mkdir "$B/l/dir" && on_b rmdir "$B/l/dir" && on_b mkdir "$B/l/dir"; }
with_symlink() {
    ln -s "a:$$" "$A/l/link" && ! on_b ln -s "b:$$" "$B/l/link" && [[ $(on_b readlink "$B/l/link") == "a:$$" ]] && on_b rm "$B/l/link" &&
        on_b ln -s "b:$$" "$B/l/link"
}
# 200 times both hosts at once: one wins.
race() { # MOUNT: a line for each win
    local i
    for i in {1..200}; do (set -C && : >"$1/l/won/$i") 2>/dev/null && echo won; done
}
contested() {
    local wins
    mkdir "$A/l/won" && sync_b
    race "$A" >"$WORK/won" &
    wins=$(on_b race "$B" | wc -l)
    wait $!
    wins=$((wins + $(wc -l <"$WORK/won")))
    ((wins == 200)) || { echo "$wins wins of 200" && return 1; }
}
row "set -C" "open(O_EXCL): the second host is refused" with_noclobber
row mkdir "the second host is refused, until it is removed" with_mkdir
row "set -C" "200 races of two hosts: one wins each" contested
row "ln -s" "a lock that says whose it is" with_symlink

# In the background it still has to write its pid, and to become the program, when start-stop-daemon has returned.
sleeps() { [[ -s $1 && $(readlink "/proc/$(<"$1")/exe") == "$(readlink -f /bin/sleep)" ]]; }
start_daemon() { start-stop-daemon --start --background --make-pidfile --pidfile "$1" --startas "$2" -- "${@:3}"; } # PIDFILE COMMAND...
stop_daemon() { start-stop-daemon --stop --remove-pidfile --retry 10 --pidfile "$1"; }
with_daemon() {
    start_daemon "$A/l/daemon.pid" /bin/sleep 60 && eventually sleeps "$A/l/daemon.pid" && ! start_daemon "$A/l/daemon.pid" /bin/sleep 60 &&
        stop_daemon "$A/l/daemon.pid" && [[ ! -e $A/l/daemon.pid ]]
}
# The other host has used few pids, so none of its processes has the first daemon's pid.
daemon_on_both() {
    echo 30000 >/proc/sys/kernel/ns_last_pid
    start_daemon "$A/l/both.pid" /bin/sleep 60 && eventually sleeps "$A/l/both.pid" && sync_b || return 1
    local first
    first=$(<"$A/l/both.pid")
    on_b start_daemon "$B/l/both.pid" /bin/sleep 60 && eventually on_b sleeps "$B/l/both.pid" && on_b stop_daemon "$B/l/both.pid" && kill "$first"
}
with_logrotate() {
    mkdir "$A/rotate" && echo line >"$A/rotate/log" && chmod 755 "$A/rotate" && sync_b
    local mnt name
    for mnt in "$A" "$B"; do
        # shellcheck disable=SC2016  # for the shell that logrotate runs
        printf '%s {\n size 1\n rotate 2\n postrotate\n echo held; n=600; until [ -e %s/rotate/go ] || [ $n = 0 ]; do n=$((n - 1)); sleep 0.1; done\n endscript\n}\n' \
            "$mnt/rotate/log" "$mnt" >"$WORK/logrotate.${mnt##*/}"
    done
    hold logrotate logrotate -f -s "$A/rotate/state" "$WORK/logrotate.a" || return 1
    ! on_b logrotate -f -s "$B/rotate/state" "$WORK/logrotate.b" >"$WORK/second" 2>&1 && on_b touch "$B/rotate/go" && wait "$STARTED" &&
        grep -q 'state file .* is already locked' "$WORK/second" && text_on_b rotate/log.1 line
}
row "start-stop-daemon --pidfile" "on one host: started once, stopped by the pid" with_daemon
row_unsafe "start-stop-daemon --pidfile" "on two hosts" "both hosts start the daemon" daemon_on_both
# shellcheck disable=SC2086  # Each argument is a command with its options.
by_link() { # LOCK UNLOCK: one by lockfile-progs or dotlockfile, which make a file and link it to the lock's name
    $1 "$A/l/linked" && sync_b && ! on_b $1 "$B/l/linked" && $2 "$A/l/linked" && sync_b && on_b $1 "$B/l/linked" && on_b $2 "$B/l/linked"
}
row lockfile-progs "lockfile-create: the second host is refused, until lockfile-remove" by_link "lockfile-create -r 0" lockfile-remove
row dotlockfile "the second host is refused, until it is unlocked" by_link "dotlockfile -r 0 -l" "dotlockfile -u"
# With -p, the lock file has the pid of the caller, which is a new subshell with a high pid.
by_link_with_pid() {
    (dotlockfile -p -r 0 -l "$A/l/with-pid" && ! dotlockfile -p -r 0 -l "$A/l/with-pid" && sync_b && on_b dotlockfile -p -r 1 -l "$B/l/with-pid")
}
row_unsafe "dotlockfile -p" "on two hosts" "the second host takes the lock for stale" by_link_with_pid
row logrotate "its state file is locked: the second host does not rotate" with_logrotate
copytruncate() {
    local line
    mkdir -m 755 "$A/copied" && mkfifo "$WORK/lines" || return 1
    printf '%s {\n copytruncate\n rotate 9\n}\n' "$A/copied/log" >"$WORK/copytruncate"
    # shellcheck disable=SC2016  # for the daemon's shell
    start daemon bash -c 'exec 3>"$0" <>"$1"; while read -r line && [[ $line ]]; do echo "$line" >&3; echo "$line"; done' \
        "$A/copied/log" "$WORK/lines"
    for line in {1..6}; do
        echo "$line" >"$WORK/lines" && eventually says daemon "^$line\$" || return 1
        ((line % 2)) || logrotate -f -s "$WORK/copytruncate.state" "$WORK/copytruncate" || return 1
    done
    printf '7\n\n' >"$WORK/lines" && wait "$STARTED" && sync_b
    # The daemon writes on at its old offset, which leaves a hole, as on a local disk.
    diff <(seq 7) <(on_b cat "$B"/copied/log{.3,.2,.1,} | tr -d '\0')
}
row logrotate "copytruncate of a log that is written without O_APPEND: each line is kept once" copytruncate

echo "# databases"
sql() { sqlite3 -cmd '.timeout 60000' "$@"; }
with_sqlite() {
    sql "$A/l/db" 'create table t (host text, n integer)' || return 1
    local i
    for i in {1..20}; do sql "$A/l/db" "insert into t values ('a', $i)"; done &
    for i in {1..20}; do on_b sql "$B/l/db" "insert into t values ('b', $i)"; done
    wait $!
    sync_b
    [[ $(on_b sql "$B/l/db" 'select count(*), count(distinct host) from t; pragma integrity_check') == $'40|2\nok' ]]
}
sqlite_transaction() {
    hold sqlite bash -c "(echo \"begin exclusive; insert into t values ('c', 1); select 'held';\"; sleep 1000) | exec sqlite3 '$A/l/db'" ||
        return 1
    ! on_b sqlite3 "$B/l/db" "insert into t values ('d', 1)" 2>"$WORK/sqlite.err" && grep -q locked "$WORK/sqlite.err"
    local status=$?
    stop "$STARTED"
    [[ $status == 0 && $(on_b sql "$B/l/db" "select count(*) from t where host = 'c'") == 0 ]]
}
row sqlite3 "two hosts insert into one table at once" with_sqlite
row sqlite3 "a transaction keeps the other host out; it is rolled back when its process is killed" sqlite_transaction
finish_rows
