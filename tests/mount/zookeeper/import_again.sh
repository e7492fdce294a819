#!/bin/bash
# An import after a rehearsal: -f names what the source has deleted, --delete removes that, and modes follow the ACLs.
# The source may have a chroot, or demand SASL. Debian's ZooKeeper is the source.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
jar=/usr/share/java/zookeeper.jar
[[ -e $jar ]] || skip "the package libzookeeper-java is not installed"
installed java || skip
python3 -c 'import kazoo' 2>/dev/null || skip "the package python3-kazoo is not installed"

port=$(free_ports 3)
old=127.0.0.1:$port new=127.0.0.1:$((port + 1)) dead=127.0.0.1:$((port + 2)) m=$WORK/m long=$(printf 'n%.0s' {1..300})
printf '%s\n' "dataDir=$WORK/zookeeper" "clientPort=$port" clientPortAddress=127.0.0.1 admin.enableServer=false >"$WORK/zoo.cfg"
echo 'digest kafka:secret' >"$WORK/auth"

serves() { (exec 3<>"/dev/tcp/127.0.0.1/$port" && printf srvr >&3 && timeout 2 grep -q ^Mode <&3) 2>/dev/null; }
start_zookeeper() { # JAVA-OPTION...
    java -XX:TieredStopAtLevel=1 "$@" -cp $jar org.apache.zookeeper.server.ZooKeeperServerMain "$WORK/zoo.cfg" &>"$WORK/zookeeper.log" &
    zookeeper=$!
    eventually serves || fail "ZooKeeper does not start"
}
client() { # SERVER: runs the Python of the standard input. The session outlasts the program.
    python3 -c "
from kazoo.client import KazooClient
from kazoo.security import CREATOR_ALL_ACL, OPEN_ACL_UNSAFE
zk = KazooClient('$1', timeout=300, auth_data=[('digest', 'kafka:secret')])
zk.start(60)
$(cat)" || fail "a client of $1 fails"
}
imports() { ctl -j import -a "$WORK/auth" "$@" >"$WORK/out" 2>"$WORK/err" && sync "$m"; }
surplus() { sed -n 's/^pactctl: warning: \(.*\): the source does not have this znode$/\1/p' "$WORK/err" | sort | xargs; }
names() { ctl ls "$1" | xargs; }
others_read() { setpriv --reuid 65534 --regid 65534 --clear-groups cat "$m/$1"; }
advises_once() { ! ctl import -n "$old" 2>"$WORK/err" && [[ $(grep -c 'SASL.*data directory' "$WORK/err") == 1 ]]; }

start_zookeeper
start_pactd --zookeeper "$new"
start_mount "$m"
chmod o+x "$WORK"
client "$old" <<END
for path in 'users/alice', 'users/bob', 'topics/old/0', 'topics/$long', 'topics/${long}2', 'zookeeper', 'tokens/a', 'broker':
    zk.create('/kafka/' + path, b'first', makepath=True)
zk.create('/kafka/opened', b'first', CREATOR_ALL_ACL)
zk.create('/solr')
END
check "the rehearsal's import succeeds" imports "$old"
check "others read an open znode" others_read kafka/users/alice
check "an import of the same tree succeeds" imports -f "$old"
check "the same tree has no surplus, also with long names" test -z "$(surplus)"

chmod 600 "$m/kafka/zookeeper"
echo text >"$m/notes"
client "$new" <<END
zk.create('/kafka/controller', ephemeral=True)
zk.create('/kafka/changes/0', makepath=True)
END
client "$old" <<END
for path in 'users/bob', 'topics/old', 'broker':
    zk.delete('/kafka/' + path, recursive=True)
zk.create('/kafka/broker', ephemeral=True)
zk.create('/kafka/controller')
zk.set_acls('/kafka/users/alice', CREATOR_ALL_ACL)
zk.set_acls('/kafka/tokens', CREATOR_ALL_ACL)
zk.set_acls('/kafka/opened', OPEN_ACL_UNSAFE)
END

echo "# -f"
left='/kafka/broker /kafka/changes /kafka/controller /kafka/topics/old /kafka/users/bob /notes'
check "-f succeeds" imports -f "$old"
check "-f names each subtree that is left over" test "$(surplus)" = "$left"
check "-f counts the surplus" grep -q '"surplus":8' "$WORK/out"
check "-f deletes nothing" test -e "$m/kafka/users/bob"
check "a stricter ACL closes a file" not others_read kafka/users/alice
check "a stricter ACL closes a directory" not others_read kafka/tokens/a
check "an open ACL opens a file" others_read kafka/opened
check "an unchanged ACL leaves a mount's mode" test "$(stat -c %a "$m/kafka/zookeeper")" = 600

echo "# --delete"
check "-n --delete succeeds" imports -n --delete "$old"
check "-n --delete lists the surplus" test "$(surplus)" = "$left"
check "a missing chroot is refused" ctl_refuses '/kafak: the source has no such znode' 1 import --delete "$old/kafak" /kafka
rmdir "$m/solr" && echo text >"$m/solr"
check "a mount's file in the place of a znode is refused" not imports --delete "$old"
check "neither -n nor a refusal deletes anything" test -e "$m/kafka/users/bob"
rm "$m/solr"
for i in 1 2 3; do seq -f "create /kafka/changes/$i-%g x" 900 | ctl txn - >/dev/null; done
client "$old" <<<"zk.delete('/kafka/topics/${long}2')"
check "--delete takes a client's list of servers with a chroot" imports --delete "$dead,$old/kafka/"
check "the subtree is ZooKeeper's" test "$(names /kafka)" = 'controller opened tokens topics users zookeeper'
check "the deeper surplus is gone" test "$(names /kafka/users) $(names /kafka/topics)" = "alice $long"
client "$new" <<<"assert zk.exists('/kafka/controller').ephemeralOwner == 0"
check "nothing outside the chroot changes" test "$(names /)" = 'kafka notes'
check "a chroot goes to another path" imports "$old/kafka/users" /people
check "that path has the chroot's children" test "$(names /people)" = alice
check "an import of a subtree onto itself ends" ctl_refuses 'copied to' 1 import -f "$new/kafka/topics"
ctl export /people "$WORK/people.tar" >/dev/null
check "--delete refuses an archive" ctl_refuses 'all below it' 2 import --delete "$WORK/people.tar"

echo "# SASL"
check "unreadable znodes lead to the data directory" advises_once
kill_hard "$zookeeper"
echo 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_kafka="secret"; };' >"$WORK/jaas.conf"
start_zookeeper -Dzookeeper.sessionRequireClientSASLAuth=true "-Djava.security.auth.login.config=$WORK/jaas.conf" \
    -Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
check "a server that demands SASL leads to the data directory" advises_once
kill_hard "$zookeeper"
check "--delete reads the data directory" imports --delete "$WORK/zookeeper"
check "the whole tree is ZooKeeper's" test "$(names /)" = 'kafka solr'
stop_mount "$m"
stop_pactd
finish
