#!/bin/bash
# pactctl backup --data reads a stopped replica's directory, changes nothing there, and names the cause of each refusal.
# A compressed backup is called that, and a failed backup shows in the metrics at once.
. "$(dirname "$0")/../support/pactctl.common"
cd "$WORK" || exit 1

czxid() { printf %#x "$(ctl -j stat "$1" | jq .czxid)"; }
names_in() { ctl export --from "$1" - | tar -t | grep -oP '^(\./)?\K[a-z]+' | sort | xargs; }
describe() { find "$1" -printf '%p %s %T@ %C@\n' -type f -exec cksum {} +; }
spoil() { printf damage | dd of="$1" bs=1 seek="$2" conv=notrunc status=none; }
copy_data() { rm -rf copy && cp -a "$DATA" copy; }
write_busily() { for _ in {1..10}; do ctl set /busy "$(printf '%100000d' 1)" || return; done; }
has_snapshot_since() { write_busily && (($(ctl -j status | jq .snapshot_zxid) >= $1)); }
is_purged() { write_busily && [[ ! -e $DATA/log-0000000000000001 ]]; }

start_pactd --snapshot-every 100
eventually ctl create /busy x
ctl create /early x >/dev/null
early=$(czxid /early)
exits 1 "a replica runs in $DATA: stop it" ctl backup --data "$DATA" none
stop_pactd
status_is 0 ctl backup --data "$DATA" --before "$early" first
gives "without a snapshot, the log is enough" busy names_in first

start_pactd --snapshot-every 100
eventually is_purged
stop_pactd
start_pactd --snapshot-every 100 --history 1h # The snapshots stay from here on.
eventually ctl create /middle x
middle=$(czxid /middle)
ctl create /unloadable x >/dev/null
eventually has_snapshot_since "$(czxid /unloadable)"
ctl backup --retain 1 --metrics backup.prom series >/dev/null
check "the metrics have no failure" grep -x 'pactfs_backup_failed 0' backup.prom
success=$(grep ^pactfs_backup_last_success backup.prom)
kill_hard "$PACTD_PID"
start_pactd --history 1h
eventually ctl rm /unloadable
ctl create /last x >/dev/null
last=$(czxid /last)
kill_hard "$PACTD_PID"
PACTD_PID=''
before=$(describe "$DATA")

echo "# backups"
status_is 0 ctl backup --data "$DATA" all
check "the last zxid is printed" test $(($(grep -oP 'at zxid \K\w+' out))) -ge $((last))
gives "the backup has all writes" 'busy early last middle' names_in all
status_is 0 ctl backup --data "$DATA" --before "$last" most
check "the backup ends just before that entry" grep -F "at zxid $(printf %#x $((last - 1)))," out
gives "only that write is missing" 'busy early middle' names_in most
ctl backup --data "$DATA" --before $((last)) - >piped 2>out
check "with standard output, the zxid is printed too" grep -F "ends at zxid $(printf %#x $((last - 1)))" out
check "that backup is whole" ctl backup --check piped
mkdir readonly && mount --bind -o ro "$DATA" readonly
status_is 0 ctl backup --data readonly again
umount readonly

echo "# an older snapshot"
snapshots=("$DATA"/snapshot-*)
newest=${snapshots[-1]##*/}
PACT_BIN=$PACT_TESTS/buggy status_is 0 ctl backup --data "$DATA" refused
check "a snapshot that does not load is named" grep 'warning: .*: the checksums are right, but the content does not load' out
gives "an older one has all writes" 'busy early last middle' names_in refused
status_is 0 ctl backup --data "$DATA" --before "$middle" older
gives "an entry before the newest snapshot can be left out" 'busy early' names_in older
copy_data && spoil "copy/$newest" 600 && rm copy/lock
status_is 0 ctl backup --data copy fallback
check "the damaged snapshot is named" grep "warning: copy: $newest: corrupt at offset" out
gives "an older one has all writes" 'busy early last middle' names_in fallback
check "no lock is created" not test -e copy/lock

echo "# refusals"
exits 1 "zxid $early is too old" ctl backup --data "$DATA" --before "$early" none
exits 1 "the log has no entry at zxid 0x900000001; it ends at zxid 0x4" ctl backup --data "$DATA" --before 0x900000001 none
exits 1 "the log has no entry at zxid 0x2ffffffff" ctl backup --data "$DATA" --before 0x2ffffffff none
for file in copy/snapshot-*; do spoil "$file" 600; done
exits 1 "no whole snapshot is left to start from" ctl backup --data copy none
copy_data && segments=(copy/log-*) && for file in "${segments[@]}"; do spoil "$file" 8000000; done
exits 1 "corrupt at offset" ctl backup --data copy none
exits 1 "missing has no data of a replica" ctl backup --data missing none
exits 1 "give --data $DATA" ctl backup --data "$WORK" none
exits 2 "--before takes a zxid" ctl backup --data "$DATA" --before -10m none
exits 2 "--before needs --data" ctl backup --before "$last" none
exits 2 "backup takes" ctl backup --data "$DATA" --stale none
check "no refusal leaves a file" not compgen -G 'none*'
check "the directory is unchanged" diff <(describe "$DATA") - <<<"$before"

echo "# a failed backup"
status_is 1 ctl -s nowhere backup --retain 1 --metrics backup.prom /proc/none
check "the metrics have the failure" grep -x 'pactfs_backup_failed 1' backup.prom
check "the time of the last success stays" grep -xF "$success" backup.prom

echo "# compressed backups"
for program in gzip xz zstd bzip2 lz4; do
    installed $program || continue
    $program -c <all >packed
    exits 1 "this file is compressed: unpack it first with \`$program -d\`" ctl backup --check packed
done
finish
