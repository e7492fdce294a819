#!/bin/bash
# from-zookeeper reads zoo.cfg as people write it, and refuses damaged or missing files. -n and a refusal change nothing.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"

zoo=$WORK/zoo-1 cfg=$WORK/zoo-1/zoo.cfg log=$WORK/zoo-1/logs/version-2/log.100000002
new_host() { configure_hosts 1 && write_zookeeper 1 "$@"; }
overwrite() { printf '\177' | dd of="$1" bs=1 seek="$2" conv=notrunc status=none; } # FILE OFFSET
refused() {                                                                         # TEXT [OPTION...]
    local before
    before=$(fingerprint "$zoo")
    prints 1 "$1" convert from 1 -n "${@:2}" && prints 1 "$1" convert from 1 "${@:2}" && diff - <(fingerprint "$zoo") <<<"$before"
}

echo "# damage"
new_host --wrong-digest
check "another digest is refused" refused "do not match ZooKeeper's digest"
check "unless with -f" prints 0 'digest: differs' convert from 1 -f
new_host && overwrite "$log" 50
check "a damaged record" refused 'checksum does not match' -f
new_host && overwrite "$log" 24
check "a damaged length, which looks like the end of the log" refused 'the last log has a damaged record'
new_host && truncate -s -4100 "$log"
check "a log that is cut off" refused 'the last log is cut off'
truncate -s 1M "$log"
check "an unfinished last record is no damage" prints 0 'zxid 0x100000003' convert from 1 -n
rm "$log"
check "a missing log" refused 'has no log'
rmdir "${log%/*}"
check "a missing directory" refused 'version-2 is missing'
new_host && overwrite "$zoo"/data/version-2/snapshot.* 22
check "a damaged snapshot" refused "snapshot's checksum"
rm "$zoo"/data/version-2/snapshot.*
check "a missing snapshot" refused 'no snapshot'
new_host --znode /app/.pact
check "a reserved name" refused '/app/.pact: the path' -f

echo "# other users of the files"
new_host
exec {held}>>"$log"
check "a writer of the log is noticed" prints 1 'stop ZooKeeper first' convert from 1
exec {held}>&- {held}<"$zoo/data"
flock $held
check "a second command is refused" prints 1 'another pactctl' convert from 1
exec {held}<&-
start_pactd --zookeeper "${ZK_PORTS[1]}"
check "a server on the port is noticed" prints 1 'stop ZooKeeper first' convert from 1
check "-n runs beside that server" convert from 1 -n
ctl create /mine 1 >/dev/null
stop_pactd
rm -r "$WORK/data-1" && mv "$DATA" "$WORK/data-1"
before=$(fingerprint "$WORK/data-1")
check "a tree with data is not replaced" refused 'has znodes of its own' -f
check "nor is ZooKeeper's" prints 1 'has data of its own' convert to 1 -f
check "the replica's files are as before" diff - <(fingerprint "$WORK/data-1") <<<"$before"

echo "# changes by hand after a rehearsal"
new_host && before=$(fingerprint "$zoo") && convert from 1 >/dev/null && rm "$zoo/data/version-2"
check "an abort without the fence" convert to 1
check "puts the files back" diff - <(fingerprint "$zoo") <<<"$before"
convert from 1 >/dev/null && rm -r "$zoo"/*/version-2.before-*
check "an abort without the old files writes new ones" prints 0 'zxid 0x100000004' convert to 1

echo "# a znode that ZooKeeper cannot load"
new_host && switch_hosts from 1 && eventually app_is 3
ctl mkdir /zookeeper/quota/zookeeper_limits
stop_members 1
check "stops the way back" prints 1 'cannot start with a quota for the root' convert to 1 -f

echo "# no write since the way back"
new_host && switch_hosts from 1 && eventually ctl set /app 4 && stop_members 1
zxid=$(convert to 1 --json | jq .zxid)
mv "$zoo"/data/version-2/snapshot.{*,"$(printf %x $((zxid + 5)))"}
check "a standalone server needs the log of a newer snapshot" refused 'has no log'
echo $(((zxid >> 32) + 1)) >"$zoo/data/version-2/currentEpoch"
check "a follower has that snapshot from a leader that went back later" prints 0 converted convert from 1

echo "# the padding of logs"
new_host && truncate -s 256M "$log"
peak_mib() {
    python3 -c 'import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True, stdout=subprocess.DEVNULL)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss >> 10)' "$@"
}
check "takes no memory" test "$(peak_mib "$PACT_BIN/pactctl" import -n -l "$zoo/logs" "$zoo/data")" -lt 128

echo "# zoo.cfg"
new_host --gzip --timeout 1000
port=${ZK_PORTS[1]} tls_port=$(free_ports 1)
printf '%s\r\n' '! a comment' '# dataDir=/nowhere' 'dataDir=/overridden' "  dataDir : $zoo/\\" '    d\u0061ta  ' "dataLogDir $zoo/logs/" \
    tickTime=500 maxSessionTimeout=60000 minSessionTimeout=-1 "dynamicConfigFile=$cfg.dynamic" "secureClientPort=$tls_port" \
    ssl.keyStore.location=/etc/zk.pem ssl.trustStore.location=/etc/trust.jks kerberos.removeRealmFromPrincipal=true \
    authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider maxClientCnxns=60 >"$cfg"
printf '%s\n' "server.1=[::1]:2888:3888:participant;127.0.0.1:$port" 'server.2=b:2888:3888|c:2888:3888;2181' \
    'server.3=d\:2888\:3888\:observer' >"$cfg.dynamic"
echo 'JVMFLAGS="-Djute.maxbuffer=0x200000 -Djava.security.auth.login.config=/etc/jaas" # -Dzookeeper.skipACL=yes' >"$zoo/java.env"
echo JAVA_OPTS=-Djava.net.preferIPv4Stack=true >"$zoo/environment"
convert from 1 -n >"$WORK/out" 2>"$WORK/warnings"
check "-n prints the settings" diff - <(sed -n 's/^    //p' "$WORK/out") <<END
zookeeper = 127.0.0.1:$port
zookeeper-plain = yes
zookeeper-way-back = yes
zookeeper-await-switch = yes
zookeeper-timeouts = 1000-60000
zookeeper-max-write = 2097152
zookeeper-tls = 0.0.0.0:$tls_port
zookeeper-cert = /etc/zk.pem
zookeeper-cert-key = /etc/zk.pem
zookeeper-ca = FILE
zookeeper-sasl = /etc/jaas
zookeeper-sasl-remove = realm
END
for text in 'trust.jks in PEM' maxClientCnxns=60 'longer than the shortest session'; do
    check "and warns: $text" grep -q "$text" "$WORK/warnings"
done
check "and says what it could not read" grep -q 'Java options of its unit are not considered' "$WORK/out"
check "and creates no directory" test ! -e "$WORK/data-1"
check "--json has the figures" test "$(convert from 1 -n --json 2>/dev/null | jq -c '[.outcome, .system, .sessions, .digest]')" == \
    '["checked","zookeeper",1,"matches"]'
echo 9 >"$zoo/data/myid"
check "an unknown myid" refused 'no server with the id'
new_host && echo skipACL=yes >>"$cfg"
check "ACLs that were never enforced" refused 'pactd enforces all ACLs (--accept skipACL or -f'
write_zookeeper 1 --wrong-digest
check "--accept accepts only its refusal" refused '(--accept digest or -f' --accept skipACL
check "and takes a list" prints 0 'warning: skipACL' convert from 1 --accept skipACL,digest

echo "# owners, symlinks and filesystems"
new_host
mount --bind "$zoo/logs/version-2"{,}
check "a mount point" refused 'it is a mount point'
umount "$zoo/logs/version-2"
mkdir "$WORK/disk" && mount -t tmpfs none "$WORK/disk"
mv "$zoo/logs/version-2" "$WORK/disk/logs" && ln -s ../../disk/logs "$zoo/logs/version-2"
chown -R 1234:1235 "$zoo" "$WORK/disk" && install -d -o 1236 -g 1237 "$WORK/data-1"
before=$(fingerprint "$zoo" "$WORK/disk")
check "an abort" eval 'convert from 1 && convert to 1'
check "leaves ZooKeeper's files as they were" diff - <(fingerprint "$zoo" "$WORK/disk") <<<"$before"
check "the second attempt" convert from 1
check "gives the new files to the replica's user" test -z "$(find "$WORK/data-1" ! -uid 1236 -o ! -gid 1237)"
start_members 1
eventually app_is 3
stop_members 1
check "the way back" convert to 1
check "gives the new files to ZooKeeper's user" test -z "$(find "$zoo" "$WORK/disk" ! -uid 1234 -o ! -gid 1235)"
check "and keeps the old logs on their disk, out of ZooKeeper's sight" test -f "$WORK"/disk/logs.before-*/log.* -a ! -e "$log" -a -d "${log%/*}"
umount "$WORK/disk"
finish
