#!/bin/bash
# On the way back, one host has an entry that no majority has stored, and its ZooKeeper comes too late for the election. That ZooKeeper
# exits when it is told to truncate. `to-zookeeper --unit` must start it again, and the entry must be gone on all hosts.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"
# shellcheck source=tests/mount/zookeeper/user_systemd.common
. "$(dirname "$0")/user_systemd.common"

# systemd never restarts this unit by itself. Each end adds its status to a file, and a start waits while the file `held` exists.
write_zookeeper_unit() { # I
    : >"$WORK/ends-$1"
    write_unit "zookeeper-$1" '[Service]' "ExecStart=$(zookeeper_command "$1")" TimeoutStartSec=infinity \
        "ExecStartPre=/bin/sh -c 'while [ -s $WORK/ends-$1 -a -e $WORK/held ]; do sleep 0.1; done'" \
        "ExecStopPost=/bin/sh -c 'echo \$\$EXIT_STATUS >>$WORK/ends-$1'"
}
go_back_with_unit() { convert to "$1" --unit "zookeeper-$1" &>>"$WORK/command.log"; } # I
epoch_of() { cat "$WORK/zoo-$1/data/version-2/currentEpoch"; }
has_new_epoch() { (($(epoch_of "$1") > given_epoch)); }

configure_hosts 3 initLimit=150
PACTD_OPTIONS+=(--silence 10000)
for i in 1 2 3; do write_zookeeper $i && write_zookeeper_unit $i; done
switch_hosts from 1 2 3
eventually ctl set /app stored || fail "pactd does not serve"
eventually same_digests
late=$(leader)
first=$((late % 3 + 1))
second=$((first % 3 + 1))

stop_members $first
check "the command of the rehearsal does not wait for a leader" go_back_with_unit $first
check "and restarts nothing" test ! -s "$WORK/ends-$first"

# The second host gets its files back from before the last entries, as if these had never arrived.
ctl set /app acknowledged >/dev/null
freeze "${REPLICA_PIDS[second]}"
cp -a "$WORK/data-$second" "$WORK/earlier"
kill -CONT "${REPLICA_PIDS[second]}"
ctl set /app dropped >/dev/null
stop_members $second "$late"
rm -r "$WORK/data-$second" && mv "$WORK/earlier" "$WORK/data-$second"

# The leader cannot serve while its follower hangs in the open of this fifo.
obstacle=$WORK/zoo-$first/data/version-2/currentEpoch.tmp
mkfifo "$obstacle"
check "without a unit, the command says what to do" prints 0 'exits with status 13, start it again' convert to $second
given_epoch=$(epoch_of $second)
start_zookeepers $second
eventually has_new_epoch $second || fail "the first two hosts elect no leader"

touch "$WORK/held"
go_back_with_unit "$late" &
command=$!
check "the late ZooKeeper exits" eventually grep -x 13 "$WORK/ends-$late"
# The leader starts again too. A new follower may get no vote from a leader that is already elected, and both then wait for initLimit.
stop_zookeepers $second
systemctl kill --signal KILL zookeeper-$first && eventually test -s "$WORK/ends-$first"
rm "$obstacle" "$WORK/ends-$first" && systemctl restart zookeeper-$first
start_zookeepers $second
check "the others serve" eventually all_serve $first $second
rm "$WORK/held"
check "the command starts the late ZooKeeper again, which serves then" eventually all_serve "$late"
check "the command succeeds" wait "$command"

systemctl stop zookeeper-{$first,"$late"}
switch_hosts from 1 2 3
check "pactd serves again, with the last acknowledged write" eventually app_is acknowledged
check "on all hosts" eventually same_digests
finish
