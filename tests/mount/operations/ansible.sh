#!/bin/bash
# The role of examples/ansible on hosts with real systemd, with the Debian package. Through all steps, a writer sees no error, and a
# holder keeps its lock. STEPS may name the steps to run. Without the step set_up, pactctl makes the cluster, which is quicker.
# Label: soak
# shellcheck disable=SC2016,SC2317 # The hosts' shells expand what they are given, and the steps are called by name.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/ansible.common
. "$(dirname "$0")/ansible.common"

: "${STEPS:=set_up upgrade update_library change_settings refuse_settings crash_loop replace_replica move_replica revoke_host
    retire_replica}"
package=$WORK/pactfs.deb inventory=$WORK/ansible/inventory.ini replicas=(1 2 3)

run() { play "$package" "$@"; }
run_fails() { fails_with "$1" "$package" "${@:2}"; } # TEXT OPTION...
has_said() { grep -aq -- "$1" "$WORK/played"; }
set_variables() { # SETTINGS [LINE...]
    printf '%s\n' "pactfs_settings: {data: /data/pactfs, $1}" "${@:2}" | install -D /dev/stdin "$WORK/ansible/group_vars/all.yml"
}
runs_installed() { on "$1" sh -c 'test "/proc/$0/exe" -ef "/usr/bin/$1"' "$(property "$1" "$2" MainPID)" "${2%@*}"; } # H UNIT
replica_starts() { invocations pactd "${replicas[@]}"; }
restart_times() {
    for h in "${replicas[@]}"; do
        property "$h" pactd ActiveExitTimestampMonotonic && property "$h" pactd ActiveEnterTimestampMonotonic
    done
}
members_are() { diff <(printf '10.0.0.%s:7181\n' "$@" | sort) <(on 4 pactctl -j status | jq -r '.members[] | select(.votes).address' | sort); }
serves_metrics() { ip netns exec host4 curl -fsS --noproxy '*' --max-time 30 "http://10.0.0.$1:7381/metrics"; }

# The image's lists name a mirror that the hosts cannot reach, and are slow to read.
add_host() { new_host "$1" && rm -rf "$(disk "$1")"/{var/lib/apt/lists/*,etc/apt/sources.list} && boot "$1"; }

# Leaves host 4 without fuse3, which only a repository on its own disk has.
take_dependency_away() {
    local repository
    repository=$(disk 4)/srv
    put 4 /root/fuse3/DEBIAN/control <<<$'Package: fuse3\nVersion: 99\nArchitecture: all\nMaintainer: nobody\nDescription: a stand-in'
    put 4 /etc/apt/sources.list <<<'deb [trusted=yes] copy:/srv ./'
    on 4 dpkg --purge fuse3 && on 4 dpkg-deb --build /root/fuse3 /srv && env -C "$repository" dpkg-scanpackages . >"$repository/Packages"
}

set_up() {
    ! installed ansible-lint || check "ansible-lint accepts the role" \
        unshare --net env -C "$WORK/ansible" HOME="$WORK" NO_COLOR=1 ansible-lint --offline --strict site.yml </dev/null
    check "host 4 lacks a dependency, and has empty lists of packages" take_dependency_away
    check "one run sets up the hosts" run -vvvv --diff || finish
    check "three members vote" have_votes 1 2 3
    check "the replicas have the setting" on 3 test -s /data/pactfs/meta
    check "no output, command line or journal has an invitation" shows_no_secret 1 2 3 4
    check "no invitation is left" test -z "$(on 1 pactctl -j invitations)"
    survives_reboot "after the setup" 4 1 2 3
}

set_up_with_pactctl() {
    for h in 1 2 3 4; do
        on "$h" dpkg -i /root/pactfs.deb && on "$h" install -D -m 644 /root/pactfs.deb /var/lib/pactfs-ansible/installed &&
            on "$h" sed -i 's,^data = .*,data = /data/pactfs,' /etc/pactfs/pactd.conf || return
    done
    found_cluster && on 1 pactctl invite --once | on 4 pactctl join -
}

upgrade() {
    dpkg-deb --raw-extract "$package" "$WORK/rebuilt"
    touch "$WORK/rebuilt/usr/share/pactfs/rebuilt"
    dpkg-deb -Zgzip -z1 --build "$WORK/rebuilt" >/dev/null
    package=$WORK/rebuilt.deb
    check "a run with a rebuilt package of the same number succeeds" run
    check "the run has taken a backup" on 1 sh -c 'pactctl backup --check /var/backups/pactfs-upgrades/*'
    for h in "${replicas[@]}"; do check "replica $h runs the new program" runs_installed "$h" pactd; done
    check "the package has left the restart to the role" grep -a changed: <(grep -aA 1 'Restart the replica of a' "$WORK/played")
    check "the replicas were restarted one after another" sort -nc <(restart_times)
    for h in "${replicas[@]}" 4; do
        check "host $h has the rebuilt package" on "$h" test -e /usr/share/pactfs/rebuilt
        check "the mount of host $h runs the new program" runs_installed "$h" pactfs@mnt-pact
    done
}

replace_library() { on "$1" sh -ec 'file=$(realpath /usr/lib/*/libsodium.so.23); cp "$file" "$file.new"; mv "$file.new" "$file"'; }

update_library() {
    local second
    on 2 systemctl start pactfs@srv-second
    second=$(invocations pactfs@srv-second 2)
    replace_library 2
    check "a replaced library makes the units outdated" \
        status_is 2 'role replica outdated pactd.service outdated pactfs@mnt-pact.service outdated pactfs@srv-second.service'
    ON_SECONDS=300 check "needrestart runs" on 2 needrestart -l -r a
    check "nothing is outdated" status_is 2 'role replica'
    check "needrestart is content" not grep pact <(on 2 needrestart -l -b)
    check "the second mount was not restarted" test "$(invocations pactfs@srv-second 2)" = "$second"
    on 2 systemctl stop pactfs@srv-second
    replace_library 4
    check "host upgrade reloads a mount for a library" grep 'now runs' <(on 4 pactctl host upgrade mounts)
}

change_settings() {
    set_variables 'history: 48h, http-locks: true' 'pactfs_metrics: true' 'pactfs_daily_backup: true' \
        'pactfs_backup_settings: {DIRECTORY: /srv/daily backups}'
    check "a run with new settings succeeds" run
    check "the replicas were restarted one after another" sort -nc <(restart_times)
    for h in "${replicas[@]}"; do
        check "replica $h has the setting" on "$h" grep '^history = 48h' /etc/pactfs/pactd.conf
        check "replica $h serves metrics" serves_metrics "$h"
    done
    check "a mount's metrics are copied" eventually on 4 grep -r ^pactfs_ /var/lib/prometheus/node-exporter
    check "the timer for backups runs" unit_is 1 pactfs-backup.timer active
    check "the first backup is there" on 1 sh -c 'for file in "/srv/daily backups"/*; do pactctl backup --check "$file"; done'
    check "a second run succeeds" run
    check "that run reports no change" has_changed_nothing 4
}

refuse_settings() {
    local before config
    before=$(replica_starts) config=$(on 1 cat /etc/pactfs/pactd.conf)
    check "a setting that is wrong on one host fails the run" run_fails 'not a number of milliseconds' \
        -e "{pactfs_settings: {data: /data/pactfs, silence: '{{ 1 if inventory_hostname == \"b\" else 900 }}'}}"
    on 1 install -m 600 /dev/null /etc/pactfs/super
    check "a file that only root can read is refused" grep 'Permission denied' \
        <(on 1 pactctl host configure - <<<$'data = /data/pactfs\nzookeeper = 127.0.0.1:2181\nzookeeper-super = /etc/pactfs/super' 2>&1)
    check "no replica was restarted" test "$(replica_starts)" = "$before"
    check "a port in use stops the run at the first replica" run_fails 'has stopped at a' \
        -e '{pactfs_settings: {data: /data/pactfs, http: "0.0.0.0:7181"}}'
    check "that replica has its former settings" test "$(on 1 cat /etc/pactfs/pactd.conf)" = "$config"
    check "that replica works again" eventually have_votes "${replicas[@]}"
    check "the others were not restarted" test "$(replica_starts | sed 1d)" = "$(sed 1d <<<"$before")"
}

has_crashed() { (($(property "$1" pactd NRestarts) > 0)); }

crash_loop() {
    put 1 /etc/systemd/system/pactd.service.d/crash.conf <<<$'[Service]\nRuntimeMaxSec=10'
    on 1 sh -c 'systemctl daemon-reload && systemctl restart pactd'
    eventually has_crashed 1
    check "a replica that works between its crashes fails the run" run_fails '"msg": "The replica does not stay up' --limit a -e pactfs_wait=15s
    on 1 sh -c 'rm /etc/systemd/system/pactd.service.d/crash.conf && systemctl daemon-reload && systemctl stop pactd'
    check "a stopped replica fails a run that leaves its host out" run_fails 'replica a needs attention' --limit d -e pactfs_wait=15s
    check "no other replica restarts meanwhile" grep 'was not restarted' \
        <(on 2 pactctl host configure --wait 1s - <<<$'data = /data/pactfs\nhistory = 1h' 2>&1)
    on 1 systemctl start pactd
    eventually have_votes "${replicas[@]}"
}

replace_replica() {
    cut_power 3
    add_host 5
    sed -i 's/^c .*/e pactfs_address=10.0.0.5/' "$inventory"
    replicas=(1 2 5)
    check "a member outside the inventory fails the run, with the remedy" run_fails 'pactfs_remove=10.0.0.3' --limit d
    check "that run also misses the new replica" has_said 'replica e is no member'
    check "that run has removed nobody" members_are 1 2 3
    replace_library 1 # The restart for the library needs all voters, but must not hold up the replacement.
    COMMAND=pactfs_remove check "a run that names the dead member succeeds" run
    check "the new host has the dead host's vote" members_are 1 2 5
    check "the run has also loaded the new library" status_is 1 'role replica'
}

# Host 1 is the founder, whose pactd.conf lists no other member.
move_replica() {
    ip -n host1 address flush dev eth0 && ip -n host1 address add 10.0.0.11/24 dev eth0
    sed -i 's/^a .*/a pactfs_address=10.0.0.11/' "$inventory"
    check "a run with a new address succeeds" run
    check "the member has moved" members_are 11 "${replicas[@]:1}"
    check "all members vote" have_votes "${replicas[@]}"
    [[ $STEPS != *change_settings*move_replica* ]] || check "the metrics have moved too" serves_metrics 11
}

revoke_host() {
    local h=${replicas[2]} name
    name=$(tr 35 ce <<<"$h")
    check "a host is revoked" on 2 pactctl host revoke "host$h"
    check "the run says so" run_fails 'the host was revoked' --limit "$name"
    check "the printed command admits the host again" eval "$(grep -aom 1 'ssh . pactctl invite.*join -' "$WORK/played")"
    check "the next run succeeds, and switches the backup and the metrics off" run --limit "$name" \
        -e '{pactfs_settings: {data: /data/pactfs}, pactfs_metrics: false, pactfs_daily_backup: false}'
    check "the timer has stopped" unit_is "$h" pactfs-backup.timer inactive
    check "the port for metrics is closed" not serves_metrics "$h"
}

retire_replica() {
    local h=${replicas[2]}
    sed -i "/=10.0.0.$h\$/d; /^d\$/d; /^b /a d pactfs_address=10.0.0.4" "$inventory"
    replicas=(1 2 4)
    check "a client takes the place of a member that works" run -e "pactfs_remove=10.0.0.$h:7181,10.0.0.2"
    check "the named member has gone, but not the named replica of the inventory" have_votes 1 2 4
}

prepare_hosts
for h in 1 2 3 4; do add_host $h; done
set_variables ''
if [[ $STEPS == *set_up* ]]; then set_up; else check "pactctl sets up the hosts" set_up_with_pactctl || finish; fi

start_writer || fail "the writer does not start"
hold_lock 2 /mnt/pact/held || fail "host 2 gets no lock"
on 4 systemd-run --quiet --unit waiter flock /mnt/pact/held touch /root/got-lock
mounts=$(invocations pactfs@mnt-pact 1 2 4)
for step in ${STEPS/set_up/}; do
    echo "# $SECONDS s: $step"
    "$step"
    writer_goes_on "after $step"
    check "the lock was never free" on 4 test ! -e /root/got-lock
done

on 4 systemctl stop writer
check "the writer has seen no error in $(acknowledged) writes" diff <(seq "$(acknowledged)") "$(disk 4)/root/acknowledged"
on 1 sync /mnt/pact
ON_SECONDS=600 check "all its writes are there" has_all_writes 1
check "no mount was restarted" test "$(invocations pactfs@mnt-pact 1 2 4)" = "$mounts"
check "the holder still runs" unit_is 2 holder active
on 2 systemctl stop holder
check "the waiter gets the lock after the holder" eventually on 4 test -e /root/got-lock
echo "# $SECONDS s: the end"
finish
