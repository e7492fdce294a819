#!/bin/bash
# pactctl import copies the znodes of a ZooKeeper from files that this test writes. If Debian's libzookeeper-java is
# installed, it also copies them from a real ZooKeeper while clients write to it.
. "$(dirname "$0")/../support/lib.sh"

files=$WORK/version-2 jar=/usr/share/java/zookeeper.jar
mkdir "$files"
"$PACT_TESTS/zk_sample" "$files" || fail "zk_sample"
start_pactd
start_mount "$WORK/m"

said=$(ctl -j import -n "$files")
check "what would be taken over is told" test "$said" = \
    '{"znodes":5,"ephemerals_left_out":1,"zxid":21474836488,"first_epoch":6}'
check "and nothing is made" test -z "$(ctl ls /)"
check "files are taken over" ctl import "$files"
sync "$WORK/m"
check "with what the log had last" test "$(cat "$WORK/m/config")" = new
check "but not what belongs to a session, nor /zookeeper" test "$(ctl ls / | tr '\n' ' ')" = 'config queue secret '
version_of() { ctl stat "$1" | awk -v name="$2" '$1 == name { print $2 }'; }
check "versions stay" test "$(version_of /config version)$(version_of /secret aversion)$(version_of /queue cversion)" = 7323
check "sequence numbers go on" test "$(ctl create -s /queue/job-)" = /queue/job-0000000012
check "a secret stays one" test "$(stat -c %a "$WORK/m/secret")" = 640

refused() { ctl_refuses "$1" "$2" import "${@:3}"; } # WORDS STATUS ARGUMENT...
check "what is here is not replaced unasked" refused 'it is here already' 1 "$files"
check "but if asked" ctl import -f "$files"
check "all goes below a path" ctl import "$files" /old
check "also twice" test "$(ctl get /old/queue/job-0000000011)" = work
check "a directory without snapshots is refused" refused 'no snapshot.*' 1 "$WORK/m/queue"
check "a path that is none" refused 'no absolute path' 2 "$files" old
check "pactd's own port is no ZooKeeper" refused 'does not answer as a ZooKeeper' 1 "$SERVERS"
mkdir -p "$WORK/logs/version-2"
mv "$files/log.500000001" "$WORK/logs/version-2"
check "-l names the dataLogDir" test "$(ctl -j import -n -l "$WORK/logs" "$WORK")" = "$said"
check "a log that stands elsewhere is missed" refused 'dataLogDir' 1 "$files"
head -c 300 "$files/snapshot.500000007" >"$WORK/half" && mv "$WORK/half" "$files/snapshot.500000007"
check "half a snapshot is refused" refused 'it ends too early' 1 "$files"

# ZooKeeper's own shell, which reads commands from standard input.
shell() { java -cp "$jar" org.apache.zookeeper.ZooKeeperMain -server "127.0.0.1:$port" >"$WORK/shell.log" 2>&1; }

if [[ -e $jar ]] && command -v java >/dev/null; then
    port=$(free_ports 1)
    mkdir "$WORK/zookeeper"
    printf '%s\n' "dataDir=$WORK/zookeeper" "clientPort=$port" clientPortAddress=127.0.0.1 admin.enableServer=false \
        >"$WORK/zoo.cfg"
    java -cp "$jar" org.apache.zookeeper.server.quorum.QuorumPeerMain "$WORK/zoo.cfg" >"$WORK/zookeeper.log" 2>&1 &
    zookeeper=$!
    # ZooKeeper opens its port a while before it serves.
    serves() { (exec 3<>"/dev/tcp/127.0.0.1/$port" && printf srvr >&3 && timeout 2 grep -q ^Mode <&3) 2>/dev/null; }
    eventually serves || fail "ZooKeeper does not start"
    { echo 'create /live' && printf 'create /live/%d text-%d\n' {1..50}{,} && echo 'set /live/7 again'; } | shell
    printf 'set /live/%d later\n' {1..50} | shell &
    writer=$!
    check "a running ZooKeeper is taken over" ctl import "127.0.0.1:$port" /copy
    wait "$writer"
    check "and what was written after that" ctl import -f "127.0.0.1:$port" /copy
    is_complete() {
        local found
        found="$(ctl ls /copy/live | wc -l) $(ctl get /copy/live/50) $(version_of /copy/live/7 version)"
        echo "$found"
        [[ $found == '50 later 2' ]]
    }
    check "all of it" is_complete
    kill "$zookeeper"
    wait "$zookeeper"
else
    leave_out "no libzookeeper-java: a running ZooKeeper is not tried"
fi
stop_mount "$WORK/m"
stop_pactd
finish
