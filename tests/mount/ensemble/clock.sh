#!/bin/bash
# Clocks that jump or disagree. TTLs and history go by elapsed time. Files are dated by the clock that most members
# agree with, and the log, `status` and the metrics name a clock that is off.
# Label: unprivileged
. "$(dirname "$0")/../support/lib.sh"
preload=$(find /usr/lib -name libfaketimeMT.so.1 -print -quit)
check "libfaketime is there" test -n "$preload"
# AddressSanitizer normally demands to be loaded before libfaketime.
export ASAN_OPTIONS=${ASAN_OPTIONS:+$ASAN_OPTIONS:}verify_asan_link_order=0

set_clock() { echo "$2" >"$WORK/next" && mv "$WORK/next" "$WORK/clock-$1"; } # ID OFFSET
# with_clock ID COMMAND...: the programs that the command starts have that clock
with_clock() {
    local file=$WORK/clock-$1
    shift
    LD_PRELOAD=$preload FAKETIME_TIMESTAMP_FILE=$file FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1 "$@"
}
# new_file_is_dated DAYS: a new file is dated so many days from now, within a minute
new_file_is_dated() {
    local date off_s
    date=$(ctl stat "$(ctl create -s /dated- x)" | awk '$1 == "mtime" { print $2 }')
    off_s=$(($(date -d "$date" +%s) - EPOCHSECONDS - $1 * 86400))
    ((off_s > -60 && off_s < 60))
}
exists() { ctl stat "$1" >/dev/null 2>&1; }
# The leader has then looked for TTLs that ran out, and would have removed /lease with this znode.
short_ttl_ends() { ctl create -t 200ms /short x >/dev/null && eventually not exists /short; }
status_says() { [[ $(status_of "$1") == *"$2"* ]]; }
metrics_say() { curl -s "http://127.0.0.1:$((http + $1))/metrics" | grep -qE "$2"; }
value_at() { ctl export --at "$1" /config - | tar -xO ./value; }

# --- one replica has only its own clock to go by ---

set_clock 1 +0
with_clock 1 start_pactd
ctl create -t 1h /lease x
set_clock 1 +365d
check "files follow the only clock" new_file_is_dated 365
check "a short TTL ends while the clock is ahead" short_ttl_ends
check "a long TTL does not follow the jump" exists /lease
check "the log tells of the jump" eventually grep -q 'clock of this host has jumped 365.0 days ahead' "$WORK/pactd.log"
check "so does status" grep -q 'followed the clocks 365.0 days ahead' <(ctl status)
ctl create -d /config
ctl create /config/value old
check "an hour ago is still before the first write" not with_clock 1 value_at -1h
ctl create -t 1s /across x
set_clock 1 +0
check "the time returns with the clock" new_file_is_dated 0
check "a TTL that began before the jump back ends" eventually not exists /across
check "history by time is not misled by the dates of the jump" test "$(value_at -1ms)" = old

ctl create -t 300ms /meanwhile x
stop_pactd
set_clock 1 +365d
with_clock 1 start_pactd
check "a TTL runs on after a restart" eventually not exists /meanwhile
check "a restart with a wrong clock ends no TTL early" exists /lease
stop_pactd

# --- three replicas outvote one clock ---

base=$(free_ports 9) ENSEMBLE='' SERVERS=''
http=$((base + 5))
for i in 1 2 3; do
    CLIENT_PORTS[i]=$((base + 2 * i - 1))
    ENSEMBLE+=${ENSEMBLE:+,}$i=127.0.0.1:$((base + 2 * i - 2)):${CLIENT_PORTS[i]}
    SERVERS+=${SERVERS:+,}127.0.0.1:${CLIENT_PORTS[i]}
done
for i in 1 2 3; do
    set_clock $i +0
    with_clock $i start_replica $i --http "127.0.0.1:$((http + i))"
done
eventually all_follow || fail "the ensemble does not form"
ctl create -t 1h /lease x
first=$(leader)
set_clock "$first" +365d
for i in 1 2 3; do
    check "status of replica $i names the clock" \
        eventually status_says $i "the clock of member $first is 365.0 days ahead"
    check "so does its log" grep -q "the clock of member $first is 365.0 days ahead" "$WORK/replica-$i.log"
    check "and its metrics" metrics_say $i "^pactfs_member_clock_ahead_seconds.id=\"$first\". 3153[56][0-9]{3}[.]"
done
check "files are dated by the majority" new_file_is_dated 0
set_clock "$first" +0
check "the notice goes when the clock is right again" eventually status_says "$first" '"notice":""'

for i in 1 2 3; do ((i == first)) || set_clock $i -30d; done
check "files follow a majority that jumps" eventually new_file_is_dated -30
ctl create -t 1s /across x
for i in 1 2 3; do ((i == first)) || set_clock $i +365d; done
kill_replica "$first"
check "the next leader dates files by its clock" eventually new_file_is_dated 365
check "a TTL of the last leader's term ends" eventually not exists /across
check "and a long one does not" exists /lease
stop_ensemble
finish
