#!/bin/bash
# A new worker goes on with a mount whose control files are open. After a kill, that worker makes their texts anew, before it serves.
# Label: default essential delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

needs resent_calls || skip
a=$WORK/a
start_pactd
is_replaced() { [[ $(worker_of "$(mount_pid "$a")") =~ ^[0-9]+$ && ${BASH_REMATCH[0]} != "$1" ]]; }
kill_worker() {
    local worker
    worker=$(worker_of "$(mount_pid "$a")")
    kill -9 "$worker"
    eventually is_replaced "$worker"
}
reload() { "$PACT_BIN/pactfs" --reload "$a"; }
lacks() { sed -n '/^kernel_lacks/p'; }

for options in rw ro,versions consistency=open; do
    start_mount "$a" -o $options
    for replace in kill_worker reload; do
        declare -A held=()
        for file in "$a"/.pact/*; do
            [[ -f $file ]] || continue
            { exec {fd}<"$file"; } 2>/dev/null && held[${file##*/}]=$fd
        done
        check "$options, $replace: the worker is replaced while ${#held[@]} control files are open" $replace
        check "$options, $replace: the mount serves" grep -qx 'state connected' "$a/.pact/session"
        if [[ $options,$replace != *versions,kill_worker ]]; then # The versions end with their worker.
            text=$(cat <&"${held[session]}")
            check "$options, $replace: the open .pact/session has a text" grep -q '^session 0x' <<<"$text"
            # Nobody would wait for a process substitution, whose inherited files could keep the mount busy.
            check "$options, $replace: that text names what the kernel lacks" \
                test "$(lacks <<<"$text")" == "$(lacks <"$a/.pact/session")"
        fi
        for fd in "${held[@]}"; do exec {fd}<&-; done
    done
    stop_mount "$a"
done
stop_pactd
finish
