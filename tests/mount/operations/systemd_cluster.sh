#!/bin/bash
# The life of a cluster under real systemd, with the commands of the README and the manual:
#
# - Three members and two other hosts join. One of those hosts is revoked.
# - The first host loses its disk.
# - New members replace the first three, which leave.
# - A backup is restored over the running cluster.
#
# Until the restore a writer runs on host 4, and none of its acknowledged writes may be lost.
#
# With PACT_SOAK, the first members also lose power and boot in the worst order. The last member comes first, and stays
# without a majority for longer than any timeout of a mount. The host that founded the cluster comes last.
# Label: costly
# Also after a change of: ^\.package/scripts/|\.service$|/nspawn\.common$
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"
SOURCES=$(dirname "$0")/../../..

readme_commands() {
    local commands
    commands=$(awk '/^## /{ section = /^## Three hosts/ } /^```/{ code = /sh$/; block += section && code; next }
        section && code && block == 1' "$SOURCES/README.md")
    [[ $commands == *'pactctl init'* ]] && (eval "${commands//$'\n'/ || exit$'\n'}")
}
# manual PATTERN: prints the command of pactfs-operations(7) that matches
manual() { grep -h -m1 -E -- "$1" "$SOURCES"/docs/{members.md,keys.md,backup.md} || echo "false # the page lacks $1"; }
state_of() { on "$1" sh -c 'md5sum /etc/pactfs/*; systemctl show --property MainPID,UnitFileState pactd pactfs@mnt-pact' 2>&1; }
logged() { on "$1" pactctl log /app/config | tee /dev/stderr | grep -qE "$2"; }
stage() { echo "# $SECONDS s: $1"; }

# shellcheck disable=SC2016 # The host's shell expands the command.
has_left() {
    on "$1" sh -ec '! mountpoint -q /mnt/pact && test "$(ls /etc/pactfs)" = pactd.conf' &&
        [[ $(on "$1" systemctl show --value --property ActiveState,UnitFileState pactd pactfs@mnt-pact | xargs) == \
            'inactive disabled inactive disabled' ]]
}

# replace OLD NEW INVITER, as letters
replace() {
    local join leave
    join=$(manual '^ssh b .* ssh d pactctl join') leave=$(manual '^ssh a pactctl leave')
    join=${join/ssh b/ssh $3}
    check "host $2 becomes a member" eval "${join/| ssh d/| ssh $2}" || finish
    check "host $1 leaves" eval "${leave/ssh a/ssh $1}" || finish
    check "the output says how to change replica.key" grep -q 'keygen --after' <<<"$(<"$WORK/said")"
}

lose_power() {
    for h in 1 2 3; do check "the application starts on host $h" add_application $h; done
    cut_power 1 2 3
    boot 3
    check "host 3 starts its replica" eventually unit_is 3 pactd active
    check "without a majority, the application's start waits" not on 3 timeout 20 systemctl start app
    check "the application is not running yet" unit_is 3 app inactive
    check "nothing can be written meanwhile" not on 3 timeout 1 touch /mnt/pact/early
    boot 2
    for h in 3 2; do check "without the founder, the application runs on host $h" eventually unit_is $h app active; done
    boot 1
    check "the application runs on host 1" eventually unit_is 1 app active
    check "the cluster has three voting members again" eventually have_votes 1 2 3
    for h in 1 2 3; do
        check "the application of host $h has read its configuration" app_has $h first
        check "the bare directory of host $h is empty" bare_directory_is_empty $h
        check "host $h has booted without a failed unit" on $h systemctl is-system-running --wait
    done
    check "host 3 changes the configuration" on 3 sh -c 'echo second >/mnt/pact/app/config'
    for h in 1 2 3; do check "the .path unit of host $h sees the change" eventually app_has $h second; done
    check "the log names the host, the user and the command of the write before the power failure" \
        logged 1 'host2.*(65534|nobody).*tee'
    check "the log names the host of the later write" logged 1 'host3.*sh'
    for h in 1 2 3; do on $h systemctl --quiet disable --now app.service reload.path; done
}

prepare_hosts
for h in 1 2 3 4 5; do
    new_host $h
    mv "$(disk $h)"/root/pactfs{,_test}.deb
    boot $h
done

stage "the first day"
for h in 1 2 3 4 5; do on $h sh -c "cd /root && $(example install.md 'apt-get install')" >/dev/null; done
check "the README's commands make a cluster" readme_commands || finish
check "the manual has the same commands" diff <(example cluster.md 'pactctl init') <(grep '^ssh a pactctl' "$SOURCES/README.md")
check "the cluster has three voting members" have_votes 1 2 3
for h in 1 2 3; do
    check "the unit lets replica $h save the members" eventually on $h grep -q ",3=.*/voter" /etc/pactfs/pactd.conf.saved/members
done
for host in a b; do ssh $host pactctl invite >/dev/null; done # This brings the lists of servers up to date.
before=$(for h in 1 2; do state_of $h; done)
check "init can be run again" ssh a pactctl init 10.0.0.1
check "join can be run again" ssh b pactctl join - < <(ssh a pactctl invite --replica)
check "init is refused on a member" not ssh b pactctl init 10.0.0.2
check "no file has changed, and no unit has restarted" diff <(echo "$before") <(for h in 1 2; do state_of $h; done)
on 1 install -d -o nobody /mnt/pact/app
check "a user of host 2 writes the configuration" eventually on 2 sh -c \
    'echo first | setpriv --reuid nobody --regid nogroup --clear-groups tee /mnt/pact/app/config'

stage "two hosts that only mount"
before=$(state_of 4)
on 4 systemctl --quiet mask pactd
check "a join fails if its replica cannot start" not on 4 pactctl join - < <(ssh a pactctl invite --replica)
on 4 systemctl --quiet unmask pactd
check "that join leaves no file and no unit" test "$(state_of 4)" = "$before"
check "that join leaves no member" not grep '"id":4' <(on 1 pactctl --json status)
check "host 5 joins with a granted key" on 5 pactctl join - < <(ssh a pactctl invite --grant app /app r)
check "host 5 reads the configuration" test "$(on 5 cat /mnt/pact/app/config)" = first
check "host 5 cannot change it" not on 5 sh -c 'echo mine >/mnt/pact/app/config'
check "host 5 leaves" on 5 pactctl leave
for h in 4 5; do check "host $h joins" on $h pactctl join - < <(ssh a pactctl invite --once) || finish; done
start_writer || fail "the writer does not start"
writer_goes_on "at first"
[[ ! ${PACT_SOAK:-} ]] || lose_power

on 5 systemctl restart pactfs 2>/dev/null
check "the other unit for /mnt/pact stacks no second mount" test "$(on 5 grep -c ' /mnt/pact ' /proc/self/mounts)" = 1
check "the first mount still serves" on 5 sync /mnt/pact/app
on 5 systemctl reset-failed pactfs
on 5 systemctl start plocate-updatedb
check "updatedb lists the host's files" on 5 plocate /etc/pactfs/servers
check "updatedb leaves the mount out" not on 5 plocate /mnt/pact/app

stage "a host is revoked"
revoke=$(manual '^pactctl host revoke')
# shellcheck disable=SC2029 # The command comes from the manual on this side.
check "the cluster lists host 5" grep -q '^host5 ' <(ssh b "$(manual '^pactctl hosts')")
check "host 5 is revoked" ssh b "${revoke/laptop/host5}"
check "host 5 can no longer write" not on 5 timeout 3 mkdir /mnt/pact/revoked
writer_goes_on "after the revocation"
is_said_revoked() { journal 5 --unit pactfs@mnt-pact | grep 'no replica takes this mount: .*revoked' >/dev/null; }
is_read_only() { [[ $(on 5 mkdir /mnt/pact/revoked 2>&1) == *'Read-only file system' ]]; }
check "its mount says why" eventually is_said_revoked
check "its changes come to fail with EROFS" eventually is_read_only
check "a new invitation admits it, and it can write at once" \
    on 5 sh -c 'pactctl join - && mkdir /mnt/pact/admitted' < <(ssh a pactctl invite --once)
check "host 5 is revoked again" ssh b "${revoke/laptop/host5}"
check "the revoked host leaves" on 5 pactctl leave
check "nothing of pactfs runs there" has_left 5

stage "the first host loses its disk"
cut_power 1
rm -r "$(disk 1)/var/lib/pactfs"
boot 1
check "the first host rejoins" eventually have_votes 1 2 3
check "the first host has the tree" eventually on 1 test -s /mnt/pact/app/config
writer_goes_on "after the loss of the disk"

stage "all members are replaced"
replace a e b
replace b d e
check "a second leave is harmless" ssh b pactctl leave
replace c a e
check "the new members vote" eventually have_votes 1 4 5
for h in 2 3; do check "nothing of pactfs runs on host $h" has_left $h; done
# The mount that host 1 had before its power was cut has a line of its own until its session expires.
lists_hosts() { [[ $(ssh e pactctl hosts | awk 'NR > 1 { print $1 }' | sort | xargs) == "$*" ]]; }
check "the cluster lists only those hosts" eventually lists_hosts host1 host4 host5
check "host 3 has kept its data" on 3 sh -c 'test -s /var/lib/pactfs/former-*/meta'
writer_goes_on "with the new members"
on 4 systemctl stop writer
check "all $(acknowledged) acknowledged writes are there" eventually has_all_writes 5

stage "the backup timer"
check "the timer is off by default" not on 5 systemctl is-enabled pactfs-backup.timer
check "the timer starts" on 5 systemctl enable --now pactfs-backup.timer
on 5 sh -c 'echo RETAIN=1 >/etc/pactfs/backup'
for _ in 1 2; do check "its service succeeds" on 5 systemctl start pactfs-backup.service; done
check "one good backup is kept" on 5 sh -c 'pactctl backup --check /var/backups/pactfs/*'
check "the metric is written" on 5 grep -q 'seconds [1-9]' /var/lib/prometheus/node-exporter/backup-pactfs.prom

stage "the restore"
on 5 pactctl backup - >"$WORK/backup" || fail "no backup is made"
on 4 touch /mnt/pact/regretted
restore=$(manual '^pactctl restore')
is_restored() { on "$1" sh -c 'cd /mnt/pact && test -d written && test ! -e regretted && hostname >>restored'; }
for h in 1 4 5; do
    install -D -m 600 "$WORK/backup" "$(disk $h)/backup/pact"
    check "host $h: $restore" on $h sh -c "$restore"
done
for h in 1 4 5; do
    check "host $h mounts the restored tree by itself" on $h sh -c "$(manual '^until sync')"
    check "and then has the backup's files" is_restored $h
done
check "all members vote" eventually have_votes 1 4 5
check "the restored tree has the writer's files" has_all_writes 1
before=$(state_of 4)
check "a second restore succeeds" on 4 sh -c "$restore"
check "that restore restarts nothing" diff <(echo "$before") <(state_of 4)
check "the writes since the first restore stay" on 4 grep -q host1 /mnt/pact/restored
survives_reboot "after the restore" 1 4 5
stage "the end"
finish
