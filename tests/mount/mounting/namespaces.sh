#!/bin/bash
# Programs in other mount, user and pid namespaces keep their mounts, have their usual rights, and can be fenced.
# Label: delays
# shellcheck disable=SC2016  # What is given to a shell expands there.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
a=$WORK/a b=$WORK/b
chmod 755 "$WORK"
start_pactd
start_mount "$a"
start_mount "$b"

echo "# names expire one by one"
mkdir -p "$a/app/private" "$a/jobs"
unshare --mount sh -c 'mount -t tmpfs own "$0/private" && : >"$0/private/mark" && cd "$0" && exec sleep 1000' "$a/app" &
container=$!
eventually grep -qx sleep /proc/$container/comm || fail "the container does not start"
# The sync holds the lock of the directory while the removal arrives.
check "a name is gone after a sync that has held up its expiry" python3 -c 'import os, signal, sys, threading
here, there, worker = *sys.argv[1:3], int(sys.argv[3])
directory = os.open(here, os.O_RDONLY)
for name in range(100):
    os.makedirs(f"{there}/{name}")
    os.fsync(directory)
    os.stat(f"{here}/{name}")
    os.kill(worker, signal.SIGSTOP)
    os.rmdir(f"{there}/{name}")
    threading.Timer(0.005, os.kill, (worker, signal.SIGCONT)).start()
    os.fsync(directory)
    assert not os.path.exists(f"{here}/{name}"), name' "$a/jobs" "$b/jobs" "$(worker_of "$(mount_pid "$a")")"
if needs resent_calls; then
    kill -9 "$(worker_of "$(mount_pid "$a")")"
    eventually grep -q 'new worker' "$a.log"
fi
check "the host does not see the container's file" test ! -e "$a/app/private/mark"
check "the container still has its tmpfs" test -e "/proc/$container/root$a/app/private/mark"
check "and its working directory" test "$(readlink /proc/$container/cwd)" = "$a/app"
kill_hard $container

echo "# root of a user namespace"
# as_container_root DIRECTORY: prints what each call gives, on files of a user inside and of one outside the namespace
as_container_root() {
    install -d -m 1777 "$1"
    install -m 600 -o 100033 -g 100033 /dev/null "$1/inside"
    install -m 600 -o 33 -g 33 /dev/null "$1/outside"
    install -m 600 -o 100033 -g 33 /dev/null "$1/half"
    nsenter --user --target $container sh -c 'cd "$0" && for f in inside outside half; do
        for call in cat "tee -a" "truncate -s 1" "touch -d 2020-01-01" "setpriv --bounding-set -all --inh-caps -all chmod 666" \
            "chmod 2640" "chown 44" "sed -i s/a/b/" "cp -pt .. " "mv -t ../moved"; do
            $call $f </dev/null >/dev/null 2>&1
            echo "$call $f: $? $(stat -c "%a %u %g" $f ../$f 2>/dev/null | xargs)"
        done
    done' "$1"
}
unshare --user sleep 1000 &
container=$!
if happens_within 5 grep -qx sleep /proc/$container/comm && echo '0 100000 65536' | tee /proc/$container/{u,g}id_map >/dev/null; then
    install -d -o 100000 -g 100000 {"$WORK","$a"}/volume{,/moved}
    check "has the results of a local disk" diff <(as_container_root "$WORK/volume/d") <(as_container_root "$a/volume/d")
    check "which let it move its own user's file" test -e "$a/volume/moved/inside" -a ! -e "$a/volume/moved/outside"
else
    leave_out "user namespaces cannot be made here"
fi
kill_hard $container

echo "# a mount inside a container"
cat >"$WORK/application" <<'END'
exec 9<"$1/c/lock" && flock 9 && : >"$1/held"
read -r <"$1/gate"
until grep -q '^state connected' "$1/c/.pact/session" && ! grep -q '^holders [1-9]' "$1/c/.pact/session"; do sleep 0.05; done
"$2" mkdir "$1/c/late" >"$1/verdict"
END
mkdir "$WORK/c"
mkfifo "$WORK/gate"
: >"$b/lock"
fenced_inside() { # NAME HOW-TO-START UNSHARE-OPTION
    rm -f "$WORK"/{held,verdict}
    unshare --pid --fork --kill-child "$3" setsid sh -c 'mount -t tmpfs run /run &&
        "$1/pactfs" "$2" "$0/c" -o session_timeout=3s && $3 bash "$0/application" "$0" "$4/op"; exit' \
        "$WORK" "$PACT_BIN" "$SERVERS" "$2" "$PACT_TESTS" &
    eventually test -e "$WORK/held" || fail "the application gets no lock"
    worker=$(pgrep -f "pactfs-worker $WORK/c ")
    freeze "$worker"
    flock -w 60 "$b/lock" true
    kill -CONT "$worker"
    echo >"$WORK/gate"
    wait $!
    check "$1" diff - "$WORK/verdict" <<<ESTALE
}
fenced_inside "fences the container's first process" exec --mount-proc
fenced_inside "fences a process that its /proc does not show" setsid --mount
stop_mount "$a"
stop_mount "$b"
stop_pactd
finish
