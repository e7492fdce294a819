#!/bin/bash
# The role of examples/ansible on four hosts with real systemd, with the Debian package: the setup, a second run, a reboot and an
# upgrade. During the upgrade a writer sees no error, and a holder keeps its lock.
# Label: soak
# shellcheck disable=SC2016 # The hosts' shells expand what they are given.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/ansible.common
. "$(dirname "$0")/ansible.common"

runs_installed() { on "$1" sh -c 'test "/proc/$0/exe" -ef "/usr/bin/$1"' "$(property "$1" "$2" MainPID)" "${2%@*}"; } # H UNIT
restart_times() { for h in 1 2 3; do property $h pactd ActiveExitTimestampMonotonic && property $h pactd ActiveEnterTimestampMonotonic; done; }

! installed ansible-lint || check "ansible-lint accepts the role" \
    unshare --net env -C "$WORK/ansible" HOME="$WORK" NO_COLOR=1 ansible-lint --offline --strict </dev/null
prepare_hosts
make_next_package
for h in 1 2 3 4; do new_host $h && boot $h; done

echo "# $SECONDS s: the setup"
check "one run sets up the hosts" play "$WORK/pactfs.deb" -vvvv --diff -e '{"pactfs_settings": {"data": "/data/pactfs"}}' || finish
check "three members vote" have_votes 1 2 3
check "the replicas have the setting" on 3 test -s /data/pactfs/meta
check "no output, command line or journal has an invitation" shows_no_secret 1 2 3 4
check "a second run succeeds" play "$WORK/pactfs.deb"
check "that run reports no change" has_changed_nothing 4
check "no invitation is left" test -z "$(on 1 pactctl -j invitations)"
survives_reboot "after the setup" 4 1 2 3

echo "# $SECONDS s: the upgrade"
start_writer || fail "the writer does not start"
hold_lock 2 /mnt/pact/held || fail "host 2 gets no lock"
on 3 systemd-run --quiet --unit waiter flock /mnt/pact/held touch /root/got-lock
mounts=$(invocations pactfs@mnt-pact 1 2 3 4)
check "a run with a newer package succeeds" play "$WORK/next.deb"
check "the run has taken a backup" on 1 sh -c 'pactctl backup --check /var/backups/pactfs-upgrades/*'
for h in 1 2 3; do check "replica $h runs the new program" runs_installed $h pactd; done
check "the replicas were restarted one after another" sort -nc <(restart_times)
for h in 1 2 3 4; do check "the mount of host $h runs the new program" runs_installed $h pactfs@mnt-pact; done
check "no mount was restarted" test "$(invocations pactfs@mnt-pact 1 2 3 4)" = "$mounts"
writer_goes_on "after the upgrade"
on 4 systemctl stop writer
check "the writer has seen no error in $(acknowledged) writes" diff <(seq "$(acknowledged)") "$(disk 4)/root/acknowledged"
check "all its writes are there" eventually has_all_writes 1
check "the holder still runs" unit_is 2 holder active
check "the lock was never free" on 3 test ! -e /root/got-lock
on 2 systemctl stop holder
check "the waiter gets the lock after the holder" eventually on 3 test -e /root/got-lock
echo "# $SECONDS s: the end"
finish
