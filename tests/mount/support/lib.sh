# Sourced by the mount tests: one pactd, any number of mounts of it, or embedded ones, and checks that count.
#
#   start_pactd [OPTION...]         on a free port, the same again after stop_pactd; sets PACTD_PID, SERVERS
#   start_mount MNT [OPTION...]     mounts $SERVERS; returns when it answers and announces
#   start_embedded MNT [OPTION...]  mounts embedded:$DATA
#   stop_mount MNT, stop_pactd      end cleanly; an exit status other than 0 fails the test
#   start_ensemble N [OPTION...]    replicas 1 to N on loopback, until one leads; sets SERVERS to all of them
#   start_replica I [OPTION...]     starts one of them (again); kill_replica I, stop_replica I, stop_ensemble
#   start_mount_on I MNT [OPTION...] a mount of all of them that begins at replica I
#   NETNS[I]=NAME, within I         the network namespace of replica I; WITHIN: what runs a command in it
#   PACT_NO_HANDLES=1               mounts lack CAP_DAC_READ_SEARCH, so their ghosts walk by name
#   PACT_RELOADING=1                each mount is reloaded again and again (reloading.common)
#   PACT_LOCK_DELAYS=SEED           the mounts' threads sleep at their locks (fs/client/lock_delay.h)
#   KEYS=DIR                        before start_ensemble: replicas, mounts and pactctl use the keys in there
#   ctl ARGUMENT...                 pactctl on $SERVERS; status_of I, role I: what replica I says, and of itself
#   same_digests, all_follow        of all replicas
#   leader, leader_now              who leads: waited for, or at this moment if anybody does; replica_of MNT: whom a mount is attached to
#   kill_hard PID, mount_pid MNT    mount_pid is the supervisor's: with it the mount dies
#   worker_of PID                   of a supervisor: who serves the mount, and comes again; what stops a mount for a while stops that
#   check NAME COMMAND...           counts; a failure prints its file and line, the command with its values, and what that said
#   pass TEXT, fail TEXT            one check by hand; `fail` ends the test
#   timed check …, timed fail …     marks a check that measures time, which a busy machine can fail. Such a check is judged only
#                                   with PACT_TIMED (tests/README.md); otherwise the test goes on
#   PACT_SEED, RANDOM, noise BYTES  the run's seed, and numbers and bytes that derive from it; a subshell must seed RANDOM again
#   forget_names                    makes the kernel forget the unused names and inodes of the test's mounts
#   waits_in PID FUNCTION           whether a process, or PID/task/TID, sleeps in that function of the kernel
#   eventually COMMAND...           waits until the command succeeds. After $PATIENCE seconds (60), it fails the test and returns 1
#   happens_within SECONDS COMMAND... the same for a wait that may be in vain: it only returns 1
#   limit STRICT LOOSE              what a time may be at most: STRICT with PACT_SOAK, on a quiet machine; else LOOSE
#   repeated N                      how often: N with PACT_SOAK, else a tenth; a fortieth under the sanitizers or in QEMU
#   needs FEATURE                   whether this kernel has it (kernel_can.c lists them); says so if not. For a part of a test:
#                                   `if needs …; then`, for all of it: `needs … || skip`
#   example PAGE TEXT               prints the code block of a page in docs/ that contains the text
#   installed PROGRAM...            the same for programs
#   leave_out REASON                says that a part of the test is not run; tests/run lists it
#   skip [REASON]                   ends the test, which counts as skipped; by default for the reason that was given last
#   finish                          prints the count and ends with 0 or 1
#
# A test also fails if it ends without `finish`, makes no check, calls a command that does not exist, or if a program's log
# reports a crash. With ABORTS_WORKERS=1 a worker may end by SIGABRT.
# Everything is in $WORK, logs are $WORK/pactd.log, replica-I.log and MNT.log; all that was started is ended at exit, by its pid.
# shellcheck shell=bash
set -uo pipefail
: "${PACT_BIN:?PACT_BIN must name the directory of the programs}"
export PACT_SEED=${PACT_SEED:-1}
RANDOM=$PACT_SEED
# Each test has its mounts for itself: a mount lives as long as any namespace has it, and those of tests that run beside this
# one would be copied into each namespace that this one makes. ctest gives the test's labels in PACT_LABELS.
[[ ${PACT_OWN_NAMESPACE:-} || ${PACT_LABELS:-} == *unprivileged* ]] ||
    PACT_OWN_NAMESPACE=1 exec unshare --mount --propagation private bash "$0" "$@"
export LC_ALL=C.UTF-8 # messages in English, and $'\u…' as UTF-8
# The programs that packages bring, and no wrappers before them, which may take longer than what they wrap.
export PATH=/usr/sbin:/usr/bin:/sbin:/bin:$PATH
# Debian's libraries need Debian's Python and JDK, whichever others the machine prefers.
unset PYTHONHOME
[[ ! -x /usr/lib/jvm/default-java/bin/javac ]] || export JAVA_HOME=/usr/lib/jvm/default-java PATH=/usr/lib/jvm/default-java/bin:$PATH
WORK=$(mktemp -d /tmp/pact-mount-XXXXXX)
DATA=$WORK/data
SERVERS='' PACTD_PID=''
declare -A MOUNT_PIDS=()
declare -a REPLICA_PIDS=() CLIENT_PORTS=() NETNS=() WITHIN=()
ENSEMBLE='' KEYS=''
CHECKS=0 FAILURES=0 PORT=0
UNJUDGED='' CONCLUDED='' LEFT_OUT=''
declare -A LOG_FILES=()
# A long run leaves a long log, which a sanitized replica can replay for more than a minute.
[[ ! ${PACT_SOAK:-} || ! ${PACT_SANITIZED:-} ]] || : "${PATIENCE:=300}"
# shellcheck source=tests/mount/support/reloading.common
. "$(dirname "${BASH_SOURCE[0]}")/reloading.common"

# The supervisor replaces a worker that has crashed, so the checks of a test may not notice the crash.
note_crashes() { # LOG...
    local log signals='SEGV|BUS|ILL|FPE|SYS' report
    [[ ${ABORTS_WORKERS:-} ]] || signals+='|ABRT'
    for log; do
        [[ -f $log && -s $log ]] || continue
        report=$(grep -aE -m 1 -A 60 "(ERROR|WARNING|FATAL): [A-Za-z]+Sanitizer|runtime error:|Assertion .* failed|worker was ended by SIG($signals)" "$log") ||
            continue
        not_ok "${log##*/} reports a crash"
        echo "#   ${report//$'\n'/$'\n'#   }"
    done
}

# Without this, `not misspelled` would pass.
command_not_found_handle() {
    not_ok "there is no command $1" >&2
    return 127
}

# The pid of a process that has ended long ago may be another test's by now.
export PACT_TEST_WORK=$WORK
is_of_other_test() { grep -asz '^PACT_TEST_WORK=' "/proc/$1/environ" | grep -qazvxF "PACT_TEST_WORK=$WORK"; }

cleanup() {
    local pid mnt log failed=''
    cd /
    abandon_reloads
    for mnt in "${!MOUNT_PIDS[@]}"; do
        command umount -l "$mnt" 2>/dev/null
    done
    for pid in ${MOUNT_PIDS[@]+"${MOUNT_PIDS[@]}"} $PACTD_PID ${REPLICA_PIDS[@]+"${REPLICA_PIDS[@]}"}; do
        is_of_other_test "$pid" || kill -9 "$pid" 2>/dev/null
    done
    for pid in $(jobs -p); do kill -9 "$pid" 2>/dev/null; done
    wait 2>/dev/null
    grep -lsF "mountpoint $WORK/" /run/pactfs/* | xargs -r rm # what killed mounts would tell their like
    for log in "$WORK"/*.log; do LOG_FILES[$log]=1; done
    note_crashes "${!LOG_FILES[@]}"
    [[ $CONCLUDED ]] || not_ok "the test has ended before its last line"
    [[ ! -e $WORK/.failures ]] || { failed=1 && sed 's/^/# failed: /' "$WORK/.failures"; }
    if [[ ${PACT_KEEP:-} ]]; then echo "# kept: $WORK"; else rm -rf --one-file-system "$WORK"; fi
    [[ ! $failed ]] || exit 1
}
trap cleanup EXIT

logs() {
    local log
    for log in "$WORK"/*.log; do
        [[ ! -s $log ]] || { echo "# ${log##*/}:" && tail -n 40 "$log" | sed 's/^/#   /'; }
    done
}

pass() {
    CHECKS=$((CHECKS + 1))
    echo "ok $CHECKS - $*"
}

# Failures are noted in a file, so that those of subshells count as well.
not_ok() { # TEXT
    echo "$1" >>"$WORK/.failures"
    echo "not ok $CHECKS - $1"
}

# Prints the file and line of each call that has led here, innermost first. The calls within this file are left out.
show_callers() {
    local depth
    for ((depth = 1; depth < ${#BASH_SOURCE[@]}; depth++)); do
        [[ ${BASH_SOURCE[depth]} == "${BASH_SOURCE[0]}" ]] || echo "#   at ${BASH_SOURCE[depth]}:${BASH_LINENO[depth - 1]}"
    done
}

# Prints a command with its values, as a shell would read it. A value can be a whole file, so a long line is cut.
show_command() {
    local line max_characters=1000
    printf -v line ' %q' "$@"
    ((${#line} <= max_characters)) || line="${line:0:max_characters}…"
    echo "#   command:$line"
}

timed() {
    [[ ${PACT_LABELS:-timed} == *timed* ]] || fail 'a test with a timed check needs the line "# Label: timed"'
    if [[ ${PACT_TIMED:-} ]]; then "$@"; else UNJUDGED=1 "$@"; fi
}

fail() {
    CHECKS=$((CHECKS + 1))
    [[ ! $UNJUDGED ]] || { echo "ok $CHECKS - $* # SKIP late, but not judged" && return; }
    CONCLUDED=1
    not_ok "$*"
    show_callers
    logs
    exit 1
}

check() {
    local name=$1 unjudged=$UNJUDGED UNJUDGED='' # The mark does not extend to checks within the command.
    shift
    CHECKS=$((CHECKS + 1))
    if "$@" >"$WORK/said" 2>&1; then
        echo "ok $CHECKS - $name"
        return 0
    fi
    [[ ! $unjudged ]] || { echo "ok $CHECKS - $name # SKIP late, but not judged" && return; }
    FAILURES=$((FAILURES + 1))
    not_ok "$name"
    show_callers
    show_command "$@"
    sed 's/^/#   /' "$WORK/said" | head -20
    return 1
}

not() { ! "$@"; }

EXAMPLE_SCRIPT=$(realpath "$(dirname "${BASH_SOURCE[0]}")")/example
example() { "$EXAMPLE_SCRIPT" "$@"; }

noise() { python3 -c "import random, sys; sys.stdout.buffer.write(random.Random($PACT_SEED).randbytes($1))"; }

limit() {
    if [[ ${PACT_SOAK:-} ]]; then echo "$1"; else echo "$2"; fi
}

repeated() {
    local divisor=10
    [[ ! ${PACT_SANITIZED:-}${PACT_EMULATED:-} ]] || divisor=40
    [[ ! ${PACT_SOAK:-} ]] || divisor=1
    echo $((($1 + divisor - 1) / divisor))
}

# pause MS: without another process, of which waiting tests would make hundreds a second
mkfifo "$WORK/.never"
pause() {
    local s
    printf -v s '%d.%03d' $(($1 / 1000)) $(($1 % 1000))
    read -rt "$s" <>"$WORK/.never" || true
}

# value_of FILE KEY: sets VALUE to what follows the key in its line; without another process, as pause
value_of() {
    local key
    while read -r key VALUE; do
        [[ $key != "$2" ]] || return 0
    done <"$1"
    VALUE=''
    return 1
}

# freeze PID...: stops the processes. All their threads run on until one thread has taken the signal, so it waits for that.
freeze() {
    local pid
    stop_reloads
    kill -STOP "$@"
    for pid; do eventually has_stopped_thread "$pid" || fail "process $pid does not stop"; done
}
# The first process of a container may never collect an orphan, which then stays as a zombie.
has_exited() { ! kill -0 "$1" 2>/dev/null || [[ $(grep -scE '^(State:.Z|Threads:.1$)' "/proc/$1/status") == 2 ]]; }
waits_or_has_exited() { has_exited "$1" || waits_in "$1" request_wait_answer; } # The wait is one for a mount.
has_stopped_thread() { grep -qs '^State:.[TtZ]' /proc/"$1"/task/*/status || [[ ! -e /proc/$1 ]]; }

happens_within() {
    local deadline=$((SECONDS + $1)) ms=10
    shift
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < deadline)) || return 1
        pause $ms
        ((ms = ms < 100 ? ms * 3 / 2 : 100))
    done
}

eventually() {
    happens_within "${PATIENCE:-60}" "$@" && return
    not_ok "${BASH_SOURCE[1]##*/}:${BASH_LINENO[0]} has waited in vain for: $*" >&2
    return 1
}

# User-mode Linux names any function there: where all sleep is on the stack.
waits_in() {
    local place stack
    place=$(<"/proc/$1/wchan") && stack=$(<"/proc/$1/stack") || return
    [[ $place == 0 || $stack == *$place+* ]] || place=$stack
    # Debian's Linux 5.10 always has 0 there.
    [[ $place != 0 || $(<"/proc/$1/stat") != *') '[SD]' '* ]] || place=$stack
    [[ $place == *$2* ]]
}

# says LOG PID PATTERN: the log says so, or the process that writes it has ended
says_or_ended() {
    local found_in_log
    mapfile -t found_in_log <"$1"
    [[ "${found_in_log[*]}" =~ ${3//\\|/|} ]] || ! kill -0 "$2" 2>/dev/null
}

# started LOG PID PATTERN WHAT
started() {
    eventually says_or_ended "$1" "$2" "$3"
    grep -q "$3" "$1" || fail "$4 does not start"
}

# ended PID WHAT: waits for it; its status must be 0
ended() {
    local status=0
    wait "$1" || status=$?
    ((status == 0)) || fail "$2 ended with status $status"
}

begin_log() { # FILE
    note_crashes "$1"
    LOG_FILES[$1]=1
    : >"$1"
}

start_pactd() {
    begin_log "$WORK/pactd.log"
    ((PORT)) || PORT=$(free_ports 1) # keeps it while it is down
    # Not from here, which may be in a mount.
    (cd / && exec "$PACT_BIN/pactd" --id 1 --data "$DATA" --ensemble "1=127.0.0.1:0:$PORT" "$@" 2>"$WORK/pactd.log") &
    PACTD_PID=$!
    started "$WORK/pactd.log" "$PACTD_PID" 'serving on port' pactd
    PORT=$(sed -n 's/.*serving on port \([0-9]*\).*/\1/p' "$WORK/pactd.log")
    SERVERS=127.0.0.1:$PORT
}

stop_pactd() {
    stop_reloads
    kill "$PACTD_PID"
    ended "$PACTD_PID" pactd
    PACTD_PID=''
}

# --- an ensemble ---

# So many ports in a row that nobody listens on, below those that connections are given. No port of a running test is given
# again, because its server may be down just now. The seed must not choose the ports, because all tests have the same seed.
free_ports() { # COUNT
    local base used
    touch "$WORK/.ports"
    used=$(ss -Htan | awk '{ print $4 }' | sed 's/.*://' | cat - /tmp/pact-mount-*/.ports 2>/dev/null)
    until base=$((10000 + SRANDOM % 20000)) && ! grep -qxFf <(seq "$base" $((base + $1 - 1))) <<<"$used"; do :; done
    seq "$base" $((base + $1 - 1)) >>"$WORK/.ports"
    echo "$base"
}

place_ensemble() { # N: chooses the ports, and sets ENSEMBLE and SERVERS
    local base i
    base=$(free_ports $((2 * $1)))
    ENSEMBLE='' SERVERS=''
    for ((i = 1; i <= $1; i++)); do
        CLIENT_PORTS[i]=$((base + 2 * i - 1))
        ENSEMBLE+=${ENSEMBLE:+,}$i=127.0.0.1:$((base + 2 * i - 2)):${CLIENT_PORTS[i]}
        SERVERS+=${SERVERS:+,}127.0.0.1:${CLIENT_PORTS[i]}
    done
}

start_ensemble() {
    local i
    place_ensemble "$1"
    for ((i = 1; i <= $1; i++)); do
        start_replica "$i" "${@:2}"
    done
    eventually leader || fail "nobody leads"
}

# within I: sets WITHIN to what runs a command in replica I's network namespace, if it has one
within() {
    WITHIN=()
    [[ ! ${NETNS[$1]:-} ]] || WITHIN=(nsenter --net="/run/netns/${NETNS[$1]}")
}

start_replica() {
    local i=$1
    shift
    [[ ! $KEYS ]] || set -- --key "$KEYS/replica.key" "$@"
    within "$i"
    (cd / && exec ${WITHIN[@]+"${WITHIN[@]}"} "$PACT_BIN/pactd" --id "$i" --data "$WORK/data-$i" --ensemble "$ENSEMBLE" "$@" 2>>"$WORK/replica-$i.log") &
    WITHIN=()
    REPLICA_PIDS[i]=$!
}

# Of a killed replica the status is no matter.
kill_replica() {
    kill_hard "${REPLICA_PIDS[$1]}"
    unset "REPLICA_PIDS[$1]"
}

stop_replica() {
    prepare_reloads_for_end_of "${REPLICA_PIDS[$1]}"
    kill "${REPLICA_PIDS[$1]}"
    ended "${REPLICA_PIDS[$1]}" "replica $1"
    unset "REPLICA_PIDS[$1]"
}

stop_ensemble() {
    local i
    for i in "${!REPLICA_PIDS[@]}"; do
        stop_replica "$i"
    done
}

# The state version that an ensemble of these programs goes on to by itself.
newest_version() { sed -nE 's/^ *STATE_VERSION = ([0-9]+),/\1/p' "$(dirname "${BASH_SOURCE[0]}")/../../../replica/state/state.h"; }

ctl() { ${WITHIN[@]+"${WITHIN[@]}"} "$PACT_BIN/pactctl" -s "$SERVERS" ${KEYS:+--key "$KEYS/mount.key"} "$@"; }
# pactctl ends with this status, and says so
ctl_refuses() { # WORDS STATUS ARGUMENT...
    local words=$1 status=$2 text code=0
    shift 2
    text=$(ctl "$@" 2>&1) || code=$?
    echo "status $code: $text"
    ((code == status)) && [[ $text == *"$words"* ]]
}
status_of() {
    local WITHIN
    within "$1"
    local list=",$SERVERS" server
    server=${list%":${CLIENT_PORTS[$1]}"*}
    SERVERS=${server##*,}:${CLIENT_PORTS[$1]} ctl --json status
}
role() { [[ $(status_of "$1") =~ \{\"id\":$1,\"role\":\"([a-z]*) ]] && echo "${BASH_REMATCH[1]}"; }
leads() { [[ $(status_of "$1") == *"{\"id\":$1,\"role\":\"leader\""* ]]; }
follows() { [[ $(status_of "$1") == *"{\"id\":$1,\"role\":\"follower\""* ]]; }

# Only one that runs and has not been stopped is asked.
leader_now() {
    local i state
    for i in "${!REPLICA_PIDS[@]}"; do
        { read -r _ _ state _ <"/proc/${REPLICA_PIDS[$i]}/stat"; } 2>/dev/null || continue
        [[ $state != T ]] && leads "$i" && echo "$i" && return
    done
    return 1
}

leader() {
    local deadline=$((SECONDS + ${PATIENCE:-60}))
    until leader_now; do
        ((SECONDS < deadline)) || return 1
        pause 20
    done
}

# The state of replica I as "zxid digest"; whether all that run have the same.
digest_of() { status_of "$1" | sed -nE 's/.*"zxid":([0-9]+),"digest":"([0-9a-f]+)".*/\1 \2/p'; }
same_digests() {
    local i all=()
    for i in "${!REPLICA_PIDS[@]}"; do all+=("$(digest_of "$i")"); done
    [[ ${all[0]} && $(printf '%s\n' "${all[@]}" | sort -u | wc -l) == 1 ]]
}
# Every replica leads or follows.
all_follow() {
    local i
    for i in "${!REPLICA_PIDS[@]}"; do leads "$i" || follows "$i" || return 1; done
}

replica_of() { value_of "$1/.pact/ensemble" replica && echo "$VALUE"; }
attached_to() { value_of "$2/.pact/ensemble" replica && [[ $VALUE == "$1" ]]; }

# A mount begins at a random one of its list: it is made until it is the right one.
start_mount_on() {
    local i=$1 mnt=$2
    shift 2
    start_mount "$mnt" "$@"
    until attached_to "$i" "$mnt"; do
        stop_mount "$mnt"
        start_mount "$mnt" "$@"
    done
}

# mount_at MNT SERVERS [OPTION...]
mount_at() {
    local mnt=$1 servers=$2
    shift 2
    [[ ! $KEYS ]] || set -- -o "key=$KEYS/mount.key" "$@"
    [[ -d $mnt ]] || mkdir -p "$mnt" 2>/dev/null # a dead mount is there and cannot be looked at
    begin_log "$mnt.log"
    (cd / && exec ${WITHIN[@]+"${WITHIN[@]}"} ${PACT_NO_HANDLES:+setpriv --bounding-set=-dac_read_search --inh-caps=-dac_read_search} \
        "$PACT_BIN/pactfs" "$servers" "$mnt" -f "$@" 2>"$mnt.log") &
    MOUNT_PIDS[$mnt]=$!
    started "$mnt.log" "${MOUNT_PIDS[$mnt]}" 'the mount answers' "the mount at $mnt"
    start_reloads "$mnt" "$@"
}

start_mount() {
    local mnt=$1
    shift
    mount_at "$mnt" "$SERVERS" "$@"
}

start_embedded() {
    local mnt=$1
    shift
    mount_at "$mnt" "embedded:$DATA" "$@"
}

forget_names() { "$PACT_TESTS/forget_names" "${!MOUNT_PIDS[@]}" || fail "the kernel does not forget the names"; }

mount_pid() { echo "${MOUNT_PIDS[$1]}"; }
worker_of() {
    stop_reloads "$1"
    pgrep -x -P "$1" pactfs-worker
}

stop_mount() {
    umount "$1" || fail "cannot unmount $1"
    ended "${MOUNT_PIDS[$1]}" "the mount at $1"
    unset "MOUNT_PIDS[$1]"
}

kill_hard() {
    prepare_reloads_for_end_of "$1"
    kill -9 "$1"
    wait "$1" 2>/dev/null
    return 0
}

leave_out() {
    LEFT_OUT=$1
    echo "# left out: $1" # tests/summarize-results looks for this line
}

installed() {
    local program
    for program; do
        command -v "$program" >/dev/null && continue
        leave_out "$program is not installed"
        return 1
    done
}

needs() {
    local missing status=0
    missing=$("$PACT_TESTS/kernel_can" "$1") || status=$?
    ((status < 2)) || fail "the kernel does not say whether it has $1"
    [[ ! $missing ]] || leave_out "$missing"
    return $status
}

skip() {
    CONCLUDED=1
    echo "1..0 # skipped: ${1:-$LEFT_OUT}"
    exit 77 # SKIP_RETURN_CODE
}

finish() {
    ((CHECKS)) || fail "the test has made no check"
    judge_reloads
    CONCLUDED=1
    [[ ! -e $WORK/.failures ]] || logs
    echo "1..$CHECKS"
    echo "# $((CHECKS - FAILURES)) of $CHECKS checks passed"
    exit $((FAILURES > 0))
}

[[ ! ${PACT_LOCK_DELAYS:-} ]] || grep -qF PACT_LOCK_DELAYS "$PACT_BIN/pactfs" || fail "PACT_LOCK_DELAYS needs a build with PACT_CHECKS"
