#!/bin/bash
# A change would outlast a power failure at the moment of its answer. A killed replica cannot show that, because the kernel keeps
# what was not synced. So strace records the real calls, and durable.py judges them. Each sync begins late, so that an answer
# that does not wait for its sync comes first.
# Label: default
. "$(dirname "$0")/../support/lib.sh"
installed strace || skip
judge=$(dirname "$0")/durable.py

mkdir "$WORK/traced" "$WORK/calls" "$WORK/answered"
ln -s "$PACT_BIN/pactctl" "$WORK/traced"
cat >"$WORK/traced/pactd" <<END
#!/bin/sh
exec strace -D -f -qq -z -y -s 4096 -o "$WORK/calls/\$2" -e trace='/^(pwrite64|f(data)?sync|renameat2?|mkdir(at)?)$' \
    -e inject=fsync,fdatasync:delay_enter=60ms "$PACT_BIN/pactd" "\$@"
END
chmod +x "$WORK/traced/pactd"

by_pactctl() { ctl create "/$1" ''; }
by_mkdir() { mkdir "$mnt/$1"; }
by_close() { cp <(echo "$1") "$mnt/file"; }

is_durable_at_answer() { # MAJORITY WAY TEXT
    "$2" "$3" && cp "$WORK"/calls/* "$WORK/answered" && python3 "$judge" kept "$3" "$1" "$WORK"/answered/*
}

check_changes() { # WHERE MAJORITY
    local way
    for way in by_pactctl by_mkdir by_close; do
        check "$1, $way: the change is durable before its answer" is_durable_at_answer "$2" $way "change-$CHECKS-$way"
    done
}

mnt=$WORK/mnt DATA=$WORK/new/parents/data
PACT_BIN=$WORK/traced start_pactd --snapshot-every 100
start_mount "$mnt"
check_changes "one replica" 1
seq -f /%g 120 | xargs -P 20 -n 1 "$PACT_BIN/pactctl" -s "$SERVERS" mkdir >/dev/null
for file in meta log- snapshot-; do
    check "$file* is synced before it gets its name, and the name is synced" eventually python3 "$judge" named $file "$WORK/calls/1"
done
stop_mount "$mnt"
kill_hard "$PACTD_PID"
PACTD_PID=''
rm "$WORK/calls/1"

PACT_BIN=$WORK/traced start_ensemble 3
eventually all_follow
for i in 1 2 3; do
    start_mount_on $i "$mnt"
    check_changes "replica $i of three" 2
    stop_mount "$mnt"
done
finish
