#!/bin/bash
# A key that fills the history cannot push the changes of others out of pactctl log, because the audit trail keeps them.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/log.common
. "$(dirname "$0")/../support/log.common"

KEYS=$WORK/keys mnt=$WORK/mnt data=$WORK/data-1 options=(--history 24h --history-size 1M --snapshot-every 100)
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1 "${options[@]}"
as() { "$PACT_BIN/pactctl" -s "$SERVERS" -k "$WORK/$1.key" "${@:2}"; } # KEY ARGUMENT...
restart() { start_replica 1 "$@" && eventually leads 1; }
cp "$KEYS/mount.key" "$WORK/mount.key"

start_mount "$mnt"
{
    ctl mkdir -p /guest /pay/sub /payroll && ctl create /guest/file x && ctl create /pay/rates 1 &&
        ctl create /payroll/other 1 && ctl create /pay/sub/deep 1 &&
        sync "$mnt" && ln "$mnt/pay/sub/deep" "$mnt/pay/link" &&
        middle=$(newest_zxid) && seconds=$(date +%s.%N) && ctl set /pay/rates 2 && ctl set /pay/sub/deep 2 &&
        mv "$mnt/pay/sub" "$mnt/pay/moved" && ctl rm /pay/link && ctl limits tree=64M &&
        ctl grant --key-out "$WORK/guest.key" guest /guest rw && ctl grant --key-out "$WORK/clerk.key" clerk /pay rw &&
        ctl grant --key-out "$WORK/auditor.key" auditor / r && ctl rekey --key-out "$WORK/next.key" clerk &&
        as clerk set /pay/rates 3
} >/dev/null || fail "the setup"
stop_mount "$mnt"

not_of_guest() { grep -v '"principal": *"guest"'; }
# Prints the answers to many queries, without the guest's own changes.
answers() {
    local query
    for query in '' '/' '/pay' '-r /pay' /pay/rates /pay/link /pay/sub/deep /pay/moved/deep /never \
        "--since $middle" "--since @$seconds /pay/rates"; do
        echo "log $query"
        # shellcheck disable=SC2086
        ctl -j log $query
    done 2>&1 | not_of_guest
    as auditor -j log 2>&1 | not_of_guest
}
answers >"$WORK/answers"
check "the history has the changes" test "$(grep -c '"/pay/rates"' "$WORK/answers")" -ge 15

# flood COMMAND...: repeats the command until all of the present log is dropped.
flood() {
    local last n
    last=$(newest_zxid)
    for ((n = 0; n < 300; n++)); do
        "$@" &>/dev/null
        ((n % 5)) || ! ctl_refuses 'does not go back so far' 1 export --at "$last" /payroll - &>/dev/null || return 0
    done
    return 1
}
head -c 250000 /dev/urandom >"$WORK/value"
head -c 1100000 /dev/urandom >"$WORK/large"
accepted() { as guest set /guest/file - <"$WORK/value"; }
refused() { as guest set /pay/rates - <"$WORK/large"; }

echo "# a flood of data"
check "accepted writes cut the history" flood accepted
check "all answers are as before" diff "$WORK/answers" <(answers)
as clerk set /pay/rates 4
answers >"$WORK/answers"
kill_replica 1
restart "${options[@]}"
check "large refused writes cut the history" flood refused
check "the answers outlast a crash" diff "$WORK/answers" <(answers)
as guest log >"$WORK/seen" 2>"$WORK/warnings"
check "a limited key sees nothing of the trail" not grep -E 'pay|clerk|principal mount' "$WORK/seen" "$WORK/warnings"
check "and is told that changes are missing" grep -q 'cut short: changes may be missing' "$WORK/warnings"

echo "# a flood of changes"
deep=/guest$(printf '/%0250d' {1..15}) # 2,500 such paths exceed LIMIT_TRAIL_BYTES.
as guest mkdir -p "$deep"
for batch in {0..9}; do seq -f "create $deep/$batch%03g x" 0 249 | as guest txn - >/dev/null; done
check "the history is cut again" flood accepted
stop_replica 1
restart "${options[@]}"
ctl log >"$WORK/seen" 2>"$WORK/warnings"
check "the guest has lost its oldest changes" not grep -q "$deep/0000 " "$WORK/seen"
check "and has kept its newest" grep -q "$deep/9249 " "$WORK/seen"
check "the only warning names the guest" test "$(sed 's/.*cut short: //; s/ after zxid.*//' "$WORK/warnings")" = \
    'changes by principal guest may be missing'
check "the others have lost nothing" diff <(sed -n '2,/^log/p' "$WORK/answers" | sed '$d') \
    <(ctl -j log 2>/dev/null | not_of_guest)
check "the file is within its limit" test "$(stat -c %s "$data/audit-trail")" -le $((8 << 20))

echo "# a damaged trail"
kill_replica 1
printf damage | dd of="$data/audit-trail" bs=1 seek=100 conv=notrunc status=none
check "the replica starts" restart "${options[@]}"
check "and names the file" eventually grep -q 'the file audit-trail is ignored.*damaged' "$WORK/replica-1.log"
check "the list says that changes are missing" grep -q 'cut short: changes may be missing' <(ctl log /pay/rates 2>&1)
stop_replica 1
restart
check "without --history the file is removed" test ! -e "$data/audit-trail"
stop_ensemble
finish
