#!/bin/bash
# On the way back, one host has an entry that no majority has stored, and its ZooKeeper comes too late for the election. That ZooKeeper
# exits when it is told to truncate. `to-zookeeper --unit` must start it again, and the entry must be gone on all hosts.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"
installed java || skip
[[ -e ${ZK_CLASSPATH%%:*} ]] || skip "libzookeeper-java is not installed"

# This systemctl only lists the starts. The test runs the server, and never restarts it by itself.
mount -t tmpfs none /run && mkdir -p /run/systemd/system "$WORK/bin"
install /dev/stdin "$WORK/bin/systemctl" <<END
#!/bin/sh
case \$1 in
show) echo loaded ;;
start | restart) echo "\$1" >>"$WORK/starts" ;;
esac
END
PATH=$WORK/bin:$PATH

serve_unit() { # I VERB: waits for that request of the command in $command, and starts the server
    eventually says_or_ended "$WORK/starts" "$command" "$2" && grep -qx "$2" "$WORK/starts" && start_zookeepers "$1"
}
go_back_with_unit() { # I
    : >"$WORK/starts"
    convert to "$1" --unit zookeeper &>"$WORK/command.log" &
    command=$!
    serve_unit "$1" start || fail "the command does not start ZooKeeper $1"
}
exits_with() { eventually has_exited "${ZK_PIDS[$2]}" && { wait "${ZK_PIDS[$2]}"; (($? == $1)); }; } # STATUS I
epoch_of() { cat "$WORK/zoo-$1/data/version-2/currentEpoch"; }
has_new_epoch() { (($(epoch_of "$1") > given_epoch)); }

configure_hosts 3 initLimit=150
PACTD_OPTIONS+=(--silence 10000)
for i in 1 2 3; do write_zookeeper $i; done
switch_hosts from 1 2 3
eventually ctl set /app stored || fail "pactd does not serve"
eventually same_digests
late=$(leader)
first=$((late % 3 + 1))
second=$((first % 3 + 1))

stop_members $first
go_back_with_unit $first
check "the command of the rehearsal does not wait for a leader" wait "$command"
check "and restarts nothing" not grep restart "$WORK/starts"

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

go_back_with_unit "$late"
check "the late ZooKeeper exits" exits_with 13 "$late"
stop_zookeepers $first && rm "$obstacle" && start_zookeepers $first
check "the others serve" eventually all_serve $first $second
check "the command starts the late ZooKeeper again" serve_unit "$late" restart || finish
check "which serves then" eventually all_serve "$late"
check "the command succeeds" wait "$command"

switch_hosts from 1 2 3
check "pactd serves again, with the last acknowledged write" eventually app_is acknowledged
check "on all hosts" eventually same_digests
finish
