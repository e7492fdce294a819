#!/bin/bash
# A lost lock ends the jobs of real cron and systemd, but neither of those daemons nor another unit. A unit with Restart=always
# then takes its lock again.
# Label: soak
# shellcheck disable=SC2016 # The hosts' shells expand what they are given.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"

add_unit() { # NAME RESTART COMMAND
    put 1 "/etc/systemd/system/$1.service" <<<"[Service]"$'\n'"Restart=$2"$'\n'"ExecStart=$3"
    on 1 systemctl start "$1" || fail "the unit $1 does not start"
}
pid_of() { on 1 pgrep -fx "sleep $1"; }
has_new_pid() { local pid && pid=$(pid_of "$1") && [[ $pid != "$2" ]]; }

HOST_PACKAGES=cron prepare_hosts
new_host 1
boot 1
check "the host installs the package" on 1 dpkg -i /root/pactfs.deb
check "the host founds a cluster" on 1 pactctl init 10.0.0.1 || finish

add_unit always always '/usr/bin/flock /mnt/pact/always.lock sleep 1001'
add_unit on-failure on-failure '/usr/bin/flock /mnt/pact/on-failure.lock sleep 1002'
add_unit reader no '/usr/bin/flock -s /mnt/pact/reader.lock sleep 1003'
put 1 /etc/cron.d/jobs <<'END'
* * * * * root [ -e /run/locked ] || { touch /run/locked; flock /mnt/pact/cron.lock sleep 1004; }
* * * * * root [ -e /run/plain ] || { touch /run/plain; sleep 1005; }
END
declare -A pids
for job in 100{1..5}; do PATIENCE=130 eventually pid_of "$job" >/dev/null && pids[$job]=$(pid_of "$job"); done
cron=$(property 1 cron MainPID)

on 1 sh -c 'pactctl sessions end "$(sed -n "s/^session //p" /mnt/pact/.pact/session)"' || fail "the session cannot be ended"
check "the job of cron ends" eventually not pid_of 1004
check "a unit with Restart=always takes the lock again" eventually has_new_pid 1001 "${pids[1001]}"
check "a unit with Restart=on-failure stays down" eventually unit_is 1 on-failure inactive
check "a reader's unit runs on" test "$(pid_of 1003)" == "${pids[1003]}"
check "so does another job of cron" test "$(pid_of 1005)" == "${pids[1005]}"
check "so does cron" test "$(property 1 cron MainPID)" == "$cron"
finish
