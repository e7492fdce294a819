#!/bin/bash
# pactd --history keeps the past for the given time, also across a restart, and stays within --history-size.
. "$(dirname "$0")/../support/lib.sh"
mnt=$WORK/m

snapshots() { find "$DATA" -name 'snapshot-*' | sort; }
snapshot_is_new() { [[ $(snapshots | tail -n 1) != "$1" ]]; }
# fill TIMES: each round writes more than one segment of the log, and causes a snapshot
fill() {
    local round i newest
    for ((round = 0; round < $1; round++)); do
        for _ in {1..9}; do head -c 1000000 /dev/urandom >"$mnt/large"; done
        newest=$(snapshots | tail -n 1)
        for i in {1..110}; do echo "$i" >"$mnt/count"; done
        eventually snapshot_is_new "$newest" || fail "there is no snapshot"
    done
}
mark() { echo "$1" >"$mnt/mark" && getfattr --absolute-names --only-values -n user.pact.mzxid "$mnt/mark"; }
was() { [[ $(ctl export --at "$1" / - | tar -xO ./mark) == "$2" ]]; }
is_gone() { ctl_refuses 'does not go back so far' 1 export --at "$1" / -; }
takes_less() { (($(du -sm "$DATA" | cut -f1) < $1)); }
restart() { stop_pactd && start_pactd --snapshot-every 100 "$@"; }

start_pactd --snapshot-every 100 --history 1h
start_mount "$mnt"
first=$(mark first)
fill 4
check "what is older than four snapshots is there" was "$first" first
second=$(mark second)
restart --history 1h
fill 3
check "also after a start and three more" was "$first" first
check "and on a mount" test "$(<"$mnt/.pact/at/$second/mark")" = second
check "no limit is told" not grep 'less far' "$WORK/pactd.log"

restart --history 1h --history-size 45M
third=$(mark third)
fill 3
check "with a size the oldest goes" eventually is_gone "$second"
check "and what fits stays" was "$third" third
check "the log tells of it, once" test "$(grep -c 'less far than --history says' "$WORK/pactd.log")" = 1
check "the directory has that, a snapshot, and segments that are begun or made ahead" takes_less $((45 + 2 + 3 * 8))

restart --history 1ms
fill 2
check "what is older than the time goes" eventually is_gone "$third"
check "two snapshots stay, as without the option" test "$(snapshots | wc -l)" = 2
stop_mount "$mnt"
stop_pactd

DATA=$WORK/embedded
start_embedded "$mnt" -o history=1h,history_size=1G
first=$(mark first)
three_snapshots() { (($(snapshots | wc -l) >= 3)); }
write_on() { head -c 8000000 /dev/urandom | split -b 1000000 - "$mnt/large" && three_snapshots; }
eventually write_on || fail "there are no three snapshots"
check "an embedded replica keeps it, too" test "$(<"$mnt/.pact/at/$first/mark")" = first
stop_mount "$mnt"
finish
