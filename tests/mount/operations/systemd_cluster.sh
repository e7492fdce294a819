#!/bin/bash
# Three hosts with real systemd go from the package to a cluster with two commands each, which are those of the
# README. Then all lose power, and boot in the worst order: the last member comes first and stays without a majority for
# longer than any timeout of a mount, and the host that founded the cluster comes last. A fourth host only mounts.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"

# The README's hosts a, b and c are hosts 1, 2 and 3.
ssh() { on "$(tr abc 123 <<<"$1")" sh -c "cd /root && ${*:2}"; }
readme_commands() {
    local commands
    commands=$(awk '/^## /{ section = /^## Three hosts/ } /^```/{ code = /sh$/; block += section && code; next }
        section && code && block == 1' "$(dirname "$0")/../../../README.md")
    [[ $commands == *'pactctl init'* ]] && (eval "${commands//$'\n'/ || exit$'\n'}")
}
state_of() { on "$1" sh -c 'md5sum /etc/pactfs/*; systemctl show --property MainPID,UnitFileState pactd pactfs@mnt-pact' 2>&1; }
all_vote() { [[ $(on "$1" pactctl --json status | grep -oE '"role":"(leader|follower)"' | wc -l) == 3 ]]; }
logged() { on "$1" pactctl log /app/config | tee /dev/stderr | grep -qE "$2"; }

prepare_hosts
for h in 1 2 3 4; do
    new_host $h
    mv "$(disk $h)"/root/pactfs{,_test}.deb
    boot $h
done
began=$SECONDS
check "the README's commands make a cluster" readme_commands || finish
echo "# that took $((SECONDS - began)) s"
check "the cluster has three voting members" all_vote 3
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
for h in 1 2 3; do check "the application starts on host $h" add_application $h; done

on 4 dpkg -i /root/pactfs_test.deb >/dev/null
before=$(state_of 4)
on 4 systemctl --quiet mask pactd
check "a join fails if its replica cannot start" not on 4 pactctl join - < <(ssh a pactctl invite --replica)
on 4 systemctl --quiet unmask pactd
check "that join leaves no file and no unit" test "$(state_of 4)" = "$before"
check "that join leaves no member" not grep '"id":4' <(on 1 pactctl --json status)
check "host 4 joins with a granted key" on 4 pactctl join - < <(ssh a pactctl invite --grant app /app r)
check "host 4 reads the configuration" test "$(on 4 cat /mnt/pact/app/config)" = first
check "host 4 cannot change it" not on 4 sh -c 'echo mine >/mnt/pact/app/config'
shut_down 4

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
check "the cluster has three voting members again" eventually all_vote 1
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
sed 's/^/# /' "$WORK/said"
finish
