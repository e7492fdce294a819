#!/bin/bash
# pactctl backup writes a consistent copy of a running ensemble. The file is either complete or absent. pactctl export
# --from takes one directory out of such a file.
# Label: default unprivileged essential
. "$(dirname "$0")/../support/lib.sh"

backup=$WORK/backup
KEYS=$WORK/keys
ctl keygen "$KEYS" >/dev/null
start_ensemble 3
ctl create /busy 0 >/dev/null

(for ((i = 1;; i++)); do [[ ! -e $WORK/stop ]] && ctl set /busy "$i" || exit; done) >/dev/null 2>&1 &
writer=$!
check "a backup is taken while others write" ctl backup "$backup"
check "and checked" ctl backup --check "$backup"
fact() { ctl --json backup --check "$1" | sed -nE "s/.*\"$2\":\"?([0-9a-f]*).*/\1/p"; }
touch "$WORK/stop" # A signal would leave the writer's last pactctl running.
wait "$writer"
ctl create /done yes >/dev/null
check "what was written before it is in it" ctl backup "$backup"
check "with the cluster's id" test "$(fact "$backup" cluster)" = "$(ctl --json status | sed -E 's/.*"cluster":"([^"]*).*/\1/')"
check "and all znodes" test "$(fact "$backup" znodes)" = 3
check "to a pipe, too" test "$(ctl backup - | ctl --json backup --check - | sed 's/"taken_ns":[0-9]*//')" = \
    "$(ctl --json backup --check "$backup" | sed 's/"taken_ns":[0-9]*//')"
check "nobody else may read it" test "$(stat -c %a "$backup")" = 600

refused() { ctl_refuses "$1" "$2" backup "${@:3}"; } # WORDS STATUS ARGUMENT...
before=$(sha256sum <"$backup")
is_untouched() { [[ $(sha256sum <"$backup") == "$before" && ! -e $backup.partial ]]; }
head -c 400 "$backup" >"$WORK/half"
check "half a backup is refused" refused 'the rest is missing' 1 --check "$WORK/half"
check "a file of a data directory is none" refused 'of a data directory' 1 --check "$WORK/data-1/meta"
check "a directory is no place for one" refused 'Is a directory' 1 "$WORK"
check "a missing directory is named as the cause" refused 'none/file: its directory does not exist' 1 "$WORK/none/file"

ctl create /large - >/dev/null < <(head -c 500000 /dev/urandom)
full() { (ulimit -f 100 && refused 'File too large' 1 "$backup"); }
check "without space it fails" full
check "and leaves the last one as it was" is_untouched

# This backup is killed halfway. No replica answers, so the backup has begun and is waiting.
for pid in "${REPLICA_PIDS[@]}"; do freeze "$pid"; done
"$PACT_BIN/pactctl" -s "$SERVERS" --key "$KEYS/mount.key" backup "$backup" &
killed=$!
has_draft() { find "/proc/$1/fd" -lname "$WORK/#*" -o -lname "$backup.partial" | grep .; }
eventually has_draft "$killed" || fail "it does not begin"
kill_hard "$killed"
check "a killed one leaves the last one as it was" test "$(sha256sum <"$backup")" = "$before"
"$PACT_BIN/pactctl" -s "$SERVERS" --key "$KEYS/mount.key" backup "$backup" 2>"$WORK/slow" &
slow=$!
eventually has_draft "$slow" || fail "it does not begin"
echo newer >"$WORK/newer" && mv "$WORK/newer" "$backup"
for pid in "${REPLICA_PIDS[@]}"; do kill -CONT "$pid"; done
check "a slow one does not replace a newer file" not wait "$slow"
check "and says so" grep 'another process has written it' "$WORK/slow"
cp "$WORK/half" "$backup.partial"
check "the next one replaces the file" eventually ctl backup "$backup"
check "with what is there now" test "$(fact "$backup" znodes)" = 4
check "and nothing is left over" test ! -e "$backup.partial"

# Dirty pages would be written in one burst, which delays the syncs of a replica on the same disk.
cached() { fincore --bytes --noheadings --output RES "$1"; }
for i in {1..4}; do ctl create "/large$i" - >/dev/null < <(head -c 1000000 /dev/urandom); done
ctl backup "$backup" >/dev/null
dd if=/dev/zero of="$WORK/probe" bs=1M count=1 conv=fsync status=none && dd if="$WORK/probe" iflag=nocache count=0 status=none
if (($(cached "$WORK/probe") == 0)); then
    check "a large one goes to the disk as it is written" test "$(cached "$backup")" -le $((512 * 1024))
else
    leave_out "this file system keeps what is written in memory"
fi
check "a large one is whole" test "$(fact "$backup" znodes)" = 8

echo "# export --from"
ctl mkdir -p /app/sub
ctl create /app/sub/config old >/dev/null
ctl export /app "$WORK/live.tar" >/dev/null
ctl backup "$backup" >/dev/null
ctl rm -r /app >/dev/null
check "a deleted directory comes back from a backup" ctl import - /app < <(ctl export --from "$backup" /app -)
check "the directory has its old content" test "$(ctl get /app/sub/config)" = old
stop_ensemble
KEYS=''
check "without a replica and a key, the archive is that of the live tree" cmp "$WORK/live.tar" <(ctl export --from "$backup" /app -)
check "the backup may come through a pipe" cmp "$WORK/live.tar" <(ctl export --from - /app - <"$backup")
before=$(sha256sum <"$backup")
check "a missing path is refused" ctl_refuses 'no such znode' 1 export --from "$backup" /none "$WORK/x.tar"
check "half a backup gives no archive" ctl_refuses 'the rest is missing' 1 export --from "$WORK/half" /app "$WORK/x.tar"
check "--at is refused beside --from" ctl_refuses 'either --at or --from' 2 export --from "$backup" --at -1m /app "$WORK/x.tar"
check "a refusal leaves no file" test ! -e "$WORK/x.tar" -a ! -e "$WORK/x.tar.partial"
check "the archive cannot replace the backup" ctl_refuses 'the backup itself' 2 export --from "$backup" /app "$backup"
check "the backup is as it was" is_untouched
finish
