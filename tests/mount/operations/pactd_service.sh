#!/bin/bash
# pactd under a service manager or in a container: options in the environment, the id from the host name, a key that root
# owns, --check, the notification of readiness, and the levels of lines in the journal.
. "$(dirname "$0")/../support/lib.sh"
pactd=$PACT_BIN/pactd
one=1=127.0.0.1:0:0
"$PACT_BIN/pactctl" keygen "$WORK/keys" >/dev/null || fail "no keys are made"

# ends_with STATUS TEXT COMMAND...: the command exits with this status and prints one line, which contains the text
ends_with() {
    local said status=0
    said=$(timeout 60 "${@:3}" 2>&1) || status=$?
    echo "status $status: $said"
    ((status == $1)) && [[ $said == *"$2"* && $said != *$'\n'* ]]
}

echo "# --check"
valid=("$pactd" --check --id 1 --data "$DATA" --ensemble "$one")
check "a valid configuration passes" ends_with 0 'valid: replica 1, in an ensemble of 1' "${valid[@]}"
check "--check makes no data directory" test ! -e "$DATA"
check "a missing key is found" ends_with 2 "--key: $WORK/none" "${valid[@]}" --key "$WORK/none"
check "a data path that is a file is found" ends_with 2 'Not a directory' "$pactd" --check --id 1 --data /etc/passwd --ensemble "$one"
start_pactd
check "--check passes beside the running replica" ends_with 0 valid "$pactd" --check --id 1 --data "$DATA" --ensemble "1=127.0.0.1:0:$PORT"
stop_pactd
chown 718 "$DATA"
check "--check passes on another user's directory" ends_with 0 valid "${valid[@]}"
check "--check gives no file to that user" test "$(stat -c %u "$DATA/meta")" = 0
rm -r "$DATA"

echo "# the environment"
three=1=127.0.0.1:1:2,2=127.0.0.1:3:4,3=127.0.0.1:5:6
printf 'id = 1\ndata = %s\nensemble = %s\n' "$DATA" $three >"$WORK/pactd.conf"
configured=(env PACTD_CONFIG="$WORK/pactd.conf")
check "a variable overrides the file" ends_with 0 'replica 2,' "${configured[@]}" PACTD_ID=2 "$pactd" --check
check "the command line overrides a variable" ends_with 0 'replica 3,' "${configured[@]}" PACTD_ID=2 "$pactd" --check --id 3
check "an empty variable is not set" ends_with 0 'replica 1,' "${configured[@]}" PACTD_ID= "$pactd" --check
check "the variables of a Kubernetes Service are ignored" ends_with 0 valid \
    "${configured[@]}" PACTD_PORT=tcp://10.0.0.1:7181 PACTD_SERVICE_HOST=10.0.0.1 "$pactd" --check
check "an error names the variable" ends_with 2 'PACTD_LOG_LEVEL: not error' "${configured[@]}" PACTD_LOG_LEVEL=loud "$pactd"
check "a flag takes yes or no" ends_with 2 'PACTD_HTTP_LOCKS: not yes or no' "${configured[@]}" PACTD_HTTP_LOCKS=2 "$pactd"
: >"$WORK/pactd.log"
PACTD_ID=1 PACTD_DATA=$WORK/from-environment PACTD_ENSEMBLE=$one "$pactd" 2>"$WORK/pactd.log" &
PACTD_PID=$!
started "$WORK/pactd.log" $PACTD_PID 'serving on port' pactd
stop_pactd
check "a replica starts from variables alone" test -e "$WORK/from-environment/meta"

echo "# the id"
# named HOST-NAME STATUS TEXT OPTION...
named() {
    # shellcheck disable=SC2016  # the inner shell expands it
    ends_with "$2" "$3" unshare --uts sh -c 'echo "$0" >/proc/sys/kernel/hostname && exec "$@"' "$1" \
        "$pactd" --check --data "$DATA" --key "$WORK/keys/replica.key" "${@:4}"
}
pods=1=pact-1.pact.svc:1:2,2=pact-10.pact.svc:1:2,3=Pact-2:1:2
check "the host name selects a member" named pact-1 0 'replica 1,' --ensemble $pods
check "the whole first label counts" named pact-10 0 'replica 2,' --ensemble $pods
check "the domain and the case do not count" named pact-2.example.org 0 'replica 3,' --ensemble $pods
check "--id overrides the host name" named pact-1 0 'replica 3,' --ensemble $pods --id 3
check "a name that no member has is refused" named pact 2 '--id is missing, and no member' --ensemble $pods
check "a name that two members have is refused" named a 2 'members 1 and 2 both' --ensemble 1=a.x:1:2,2=a.y:1:2,3=b:1:2
check "an address is not a name" named 127 2 '--id is missing' --ensemble $three
check "the ordinal 0 is the id 1" named my-pact-0 0 'replica 1,' --ensemble $three --id ordinal
check "the ordinal 2 is the id 3" named pact-2.pact.svc 0 'replica 3,' --ensemble $three --id ordinal
for name in pact pact- pact-x pact-255; do
    check "$name has no usable ordinal" named $name 2 'does not end with a dash and a number' --ensemble $three --id ordinal
done

echo "# the owner and the mode of the key"
with_key() { # OWNER MODE STATUS TEXT
    chown "$1" "$WORK/keys/replica.key" && chmod "$2" "$WORK/keys/replica.key" &&
        ends_with "$3" "$4" setpriv --reuid 718 --regid 718 --clear-groups "$WORK/pactd" "${valid[@]:1}" --key "$WORK/link.key"
}
cp "$pactd" "$WORK" && ln -s keys/replica.key "$WORK/link.key" && chmod 755 "$WORK" "$WORK/keys"
for mode in 440 640; do
    check "root's key may have the mode $mode" with_key 0:718 $mode 0 valid
done
for mode in 444 660 650; do
    check "root's key may not have the mode $mode" with_key 0:718 $mode 2 'chmod 600'
done
check "the group may not read another user's key" with_key 718:718 640 2 'chmod 600'

echo "# readiness and the journal"
# supervised SOCKET OPTION...: prints the first notification of pactd, or its exit status if it sends none.
# The replica logs meanwhile, and one of its lines could divide that answer. So the log has a file of its own.
supervised() {
    python3 - "$1" "$pactd" --id 1 --data "$DATA" "${@:2}" 2>>"$WORK/supervised.log" <<'END_OF_MANAGER'
import os, select, socket, subprocess, sys
manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
manager.bind(sys.argv[1].replace("@", "\0", 1))
child = subprocess.Popen(sys.argv[2:], env={**os.environ, "NOTIFY_SOCKET": sys.argv[1]})
while child.poll() is None and not select.select([manager], [], [], 0.05)[0]:
    pass
print(manager.recv(100).decode() if select.select([manager], [], [], 0)[0] else f"status {child.returncode}")
child.terminate()
child.wait()
END_OF_MANAGER
}
port=$(free_ports 6)
members=$(for i in 0 1 2; do echo "$((i + 1))=127.0.0.1:$((port + 2 * i)):$((port + 2 * i + 1))"; done | paste -sd,)
check "a member is ready without the other members" test "$(supervised "$WORK/notify" --ensemble "$members")" = READY=1
rm -r "$DATA"
check "the socket may have an abstract name" test "$(supervised "@$WORK/notify" --ensemble $one)" = READY=1
start_pactd
check "a replica that cannot start is never ready" test "$(supervised "$WORK/second" --ensemble $one)" = 'status 1'
stop_pactd

# The unit's SystemCallFilter=@system-service does not allow this call.
ASAN_OPTIONS=detect_leaks=0 strace -qq -e trace=seccomp -o "$WORK/calls" "${valid[@]}" >/dev/null || fail "strace does not run pactd"
check "pactd does not call seccomp(2)" not grep seccomp "$WORK/calls"

journal=$(stat -c %d:%i "$WORK/pactd.log")
JOURNAL_STREAM=$journal start_pactd
stop_pactd
check "a line in the journal has its level" grep -q '^<6>[^ ]* info .*serving on port' "$WORK/pactd.log"
JOURNAL_STREAM=$journal "$pactd" --id 0 2>"$WORK/pactd.log"
check "a refused option is an error in the journal" grep -q '^<3>pactd: --id' "$WORK/pactd.log"
JOURNAL_STREAM=$journal "$pactd" --id 0 2>"$WORK/other.log"
check "a redirected line has no prefix" grep -q '^pactd: --id' "$WORK/other.log"
finish
