#!/bin/bash
# Another host's watcher gets IN_CLOSE_WRITE once for each writer, when the file is complete: not for a timed commit, an
# fsync or an append, and also if nothing is left to commit at the close.
# Label: default fast reloading delays races
# shellcheck source=tests/mount/support/lib.sh disable=SC2016  # The writers' scripts are for the shells that run them.
. "$(dirname "$0")/../support/lib.sh"

start_pactd
start_mount "$WORK/a" -o commit=100ms
start_mount "$WORK/b"
a=$WORK/a b=$WORK/b
inotifywait -m -e close_write,modify,create --format '%e %f' "$b" >"$WORK/events" 2>"$WORK/watching" &
watcher=$!
eventually grep -q established "$WORK/watching" || fail "nobody watches"
"$PACT_BIN/pactctl" -s "$SERVERS" watch / >"$WORK/changes" &
changes=$!
marks=0

# Waits until the watcher has heard all that was committed before.
settle() {
    mkdir "$a/mark-$((++marks))"
    eventually grep -q "mark-$marks\$" "$WORK/events"
}
closes() { grep -c "^CLOSE_WRITE.* $1\$" "$WORK/events"; }
has_closed() { (($(closes "$1") > 0)); }
says() { [[ $(<"$b/$1") == "$2" ]]; }

# closes_once NAME SCRIPT: the script writes "part" to $0, and ends once it has read a line.
closes_once() {
    local name=$1 go early
    exec {go}> >(exec bash -c "$2" "$a/$name")
    eventually says "$name" part || return
    settle
    early=$(closes "$name")
    echo >&"$go"
    exec {go}>&-
    eventually has_closed "$name"
    settle
    grep " $name\$" "$WORK/events"
    ((early == 0 && $(closes "$name") == 1)) && grep -qx "MODIFY $name" "$WORK/events"
}

check "a timed commit, and more at the close" closes_once more 'exec 3>"$0"; echo part >&3; read -r; echo rest >&3'
check "a timed commit, and nothing left at the close" closes_once timed 'exec 3>"$0"; echo part >&3; read -r'
check "appends" closes_once appended 'exec 3>>"$0"; echo part >&3; read -r'
check "O_SYNC and fsync" closes_once synced '{ echo part; read -r; } | dd of="$0" bs=5 oflag=sync conv=fsync status=none'
check "a lock on a new file" closes_once locked 'exec 3>"$0"; flock 3; echo part >&3; read -r'
check "a writer that is killed" closes_once killed 'exec 3>"$0"; echo part >&3; read -r; kill -9 $$'
check "a child that goes on after the opener's close" closes_once inherited \
    'exec 3>"$0" 4<&0; echo part >&3; { read -ru4; /bin/echo rest >&3; /bin/true; } & exec 3>&-; wait'
if needs resent_calls; then
    check "a worker that is replaced before the close" closes_once replaced \
        "exec 3>\"\$0\"; echo part >&3; read -r; kill -9 $(worker_of "$(mount_pid "$a")")"
fi
check "pactctl watch shows no change for a close" test "$(grep -c 'timed$' "$WORK/changes")" -le 2

position() { getfattr --absolute-names --only-values -n user.pact.mzxid "$a/$1"; }
stop_reloads # Each reload takes a transaction of its own.
echo one >"$a/plain"
before=$(position plain)
echo two >"$a/plain"
echo three >"$a/plain"
check "an ordinary write is still one transaction" test "$(position plain)" == $((before + 2))

# A slow machine may pause between two lines for longer than a close is held, so only the larger part is counted on.
echo 0 >"$a/log"
before=$(position log)
for i in {1..40}; do echo "$i" >>"$a/log"; done
check "lines that follow each other take one transaction each" test "$(position log)" -le $((before + 50))
is_closed_last() { [[ $(grep " $1\$" "$WORK/events" | tail -1) == CLOSE_WRITE* ]] && says "$1" "$2"; }
check "the last close of such lines is reported without a later change" eventually is_closed_last log "$(seq 0 40)"
for i in 1 2 3; do echo "$i" >>"$a/ordered"; done
mkdir "$a/after"
settle
check "that close precedes the writer's next change" \
    test "$(grep -E ' (ordered|after)$' "$WORK/events" | tail -2 | cut -d, -f1 | xargs)" = 'CLOSE_WRITE CREATE'
for i in 1 2 3; do echo "$i" >>"$a/unmounted"; done
stop_mount "$a"
check "an unmount reports that close too" eventually is_closed_last unmounted "$(seq 3)"

kill $watcher $changes
stop_mount "$b"
stop_pactd
finish
