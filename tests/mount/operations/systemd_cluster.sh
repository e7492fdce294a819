#!/bin/bash
# Three hosts with real systemd go from the package to a cluster with two commands each. Then all lose power, and boot in
# the worst order: the last member comes first and stays without a majority for longer than any timeout of a mount, and
# the host that founded the cluster comes last.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"

joins() { on 1 pactctl invite --replica | on "$1" pactctl join -; }
all_vote() { [[ $(on "$1" pactctl --json status | grep -oE '"role":"(leader|follower)"' | wc -l) == 3 ]]; }
logged() { on "$1" pactctl log /app/config | tee /dev/stderr | grep -qE "$2"; }

prepare_hosts
for h in 1 2 3; do
    new_host $h
    boot $h
    check "host $h installs the package" on $h dpkg -i /root/pactfs.deb
done
check "host 1 founds the cluster" on 1 pactctl init 10.0.0.1 || finish
for h in 2 3; do check "host $h joins" joins $h || finish; done
check "the cluster has three voting members" all_vote 3

on 1 install -d -o nobody /mnt/pact/app
check "a user of host 2 writes the configuration" eventually on 2 sh -c \
    'echo first | setpriv --reuid nobody --regid nogroup --clear-groups tee /mnt/pact/app/config'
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
