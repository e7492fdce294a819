#!/bin/bash
# from-zookeeper -n names what it does not know or cannot read, and prefers the running server to its scripts. It also names observers,
# the users of mounts, and files that lag behind the server.
# shellcheck disable=SC2016 # The texts are those of other scripts.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

zoo=$WORK/zoo-1 cfg=$WORK/zoo-1/zoo.cfg
new_host() { configure_hosts 1 "$@" && write_zookeeper 1; }
says() { prints "$1" "$2" convert from 1 -n; } # STATUS TEXT
omits() { ! convert from 1 -n 2>&1 | grep -F -- "$1"; }
is_silent() { convert from 1 -n --json | jq -e '.warnings + .refusals == 0'; }
script_has() { printf '%s\n' "$@" >"$zoo/java.env"; }
run_server() { # JAVA-OPTION...
    local ZK_JAVA_OPTIONS=("${ZK_JAVA_OPTIONS[@]}" "$@")
    [[ ! ${ZK_PIDS[1]:-} ]] || stop_zookeepers 1
    start_zookeepers 1
    eventually all_serve 1 || fail "ZooKeeper does not serve"
}
installed java || skip
[[ -e ${ZK_CLASSPATH%%:*} ]] || skip "libzookeeper-java is not installed"

echo "# settings"
new_host
check "a plain configuration has no warning" is_silent
script_has 'JVMFLAGS="-Xmx1g -Dfile.encoding=UTF-8 -Dzookeeper.log.dir=$LOGS -Djute.new=1 -Dzookeeper.newer=secret"'
echo newest=1 >>"$cfg"
for name in jute.new newer newest; do check "the unknown $name is named" says 0 "warning: $name: this setting is unknown"; done
for text in secret file.encoding log.dir; do check "but not $text" omits "$text"; done
new_host && sed -i /admin.enableServer/d "$cfg"
check "the AdminServer may be on by default" says 0 'on by default in ZooKeeper 3.5 to 3.9: pactd has no AdminServer'
new_host ssl.ocsp=true
check "a setting for TLS is harmless without its port" is_silent
new_host 4lw.commands.whitelist=ruok,dump minSessionTimeout=100 && script_has JVMFLAGS=-Djute.maxbuffer=100000000
for text in 'does not answer dump' 'minSessionTimeout=100: the nearest' 'jute.maxbuffer=100000000: pactd takes'; do
    check "a value that pactd cannot take: $text" says 0 "$text"
done

echo "# values mean what they mean to ZooKeeper"
for list in '"*"' "'*'" 'mntr cons' MNTR '* # all' reqs; do
    new_host "4lw.commands.whitelist=$list"
    check "$list allows no command" eval 'omits "zookeeper-words =" && says 0 "ZooKeeper ignores $list"'
done
new_host '4lw.commands.whitelist=srvr , reqs,,mntr'
check "an unknown word is dropped" says 0 $'zookeeper-words = srvr,mntr\n'
words=conf,cons,crst,dirs,dump,envi,gtmk,hash,isro,mntr,ruok,srst,srvr,stat,stmk,wchc,wchp,wchs
new_host 4lw.commands.whitelist=$words
check "pactd accepts all of ZooKeeper's commands" says 0 "zookeeper-words = $words"
new_host 'ensembleAuthName="blue"' 'superUser=CORP\\admin # old' authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
script_has "JVMFLAGS=-Djava.security.auth.login.config=$zoo/jaas"
check "quotes stay a part of a value" says 0 "zookeeper-ensemble = '\"blue\"'"
check "so do a backslash and what looks like a comment" says 0 'zookeeper-sasl-super = "CORP\admin # old"'
new_host 'ensembleAuthName=a\nzookeeper-words = *'
check "a value cannot add a line" eval 'says 0 "no line of pactd.conf can give zookeeper-ensemble" && omits "    zookeeper-ensemble"'

echo "# scripts"
new_host
for value in '$SIZE' '"$SIZE"' '$((4 << 20))' '`size`' '4"$ZEROS"' 4M; do
    script_has "JVMFLAGS=\"-Djute.maxbuffer=$value -Xmx1g\""
    check "$value is named" says 0 'the value of jute.maxbuffer cannot be read'
    check "and gets no default" omits 'zookeeper-max-write ='
done
for line in 'A="-Djute.maxbuffer=4096"' "A=\"\$A -Djute.maxbuffer='4096' \\" 'A="-Djute.maxbuffer=\"4096\""' 'A=-Djute.maxbuffer=010000'; do
    script_has "$line" 'export CLIENT_JVMFLAGS="-Djute.maxbuffer=1"'
    check "$line is read" says 0 'zookeeper-max-write = 4096'
done
script_has 'JVMFLAGS="-Dzookeeper.sessionRequireClientSASLAuth=$STRICT"'
check "an unreadable guard is refused" says 1 '(--accept sessionRequireClientSASLAuth'
script_has "JVMFLAGS=\"-Dzookeeper.security.auth_to_local='DEFAULT RULE:[1:x]'\""
check "a value with blanks is read whole" says 1 'security.auth_to_local=DEFAULT RULE:[1:x]:'

echo "# the running server"
script_has 'JVMFLAGS="-Djute.maxbuffer=2048 -Dzookeeper.superUser=old -Dzookeeper.skipACL=yes -Dzookeeper.ssl.newer=1"'
run_server -Djute.maxbuffer=4096 -Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
check "its value wins, and the script's other options do not count" says 0 'zookeeper-max-write = 4096'
for name in skipACL ssl.newer; do
    check "but $name, which would be refused after the stop, is named" says 0 "the scripts and the running server differ in $name"
done
check "a server in this network is no container" omits container
check "a provider without a JAAS file asks for none" eval 'omits zookeeper-sasl && omits JAAS'
begin owner
zk owner connect "${ZK_PORTS[1]}" >/dev/null && zk owner restrict /app sasl kafka >/dev/null
check "an ACL for SASL is named" says 0 'ACLs have the scheme sasl, but ZooKeeper runs without SASL'
check "and asks for no file either" omits 'zookeeper-sasl ='
ZK_WRAPPER=(env JAVA_TOOL_OPTIONS=-Djute.maxbuffer=8192)
run_server
check "its environment counts" says 0 'zookeeper-max-write = 8192'
echo -Djute.maxbuffer=16384 >"$WORK/options"
: >"$WORK/gone"
run_server "@$WORK/options" "@$WORK/gone" && rm "$WORK/gone"
check "so does a file of options" says 0 'zookeeper-max-write = 16384'
check "which is named if it cannot be read" says 0 "not considered in $WORK/gone"
check "and may have named a JAAS file" says 0 'zookeeper-sasl = FILE'
stop_zookeepers 1 && ZK_WRAPPER=()

echo "# the JAAS file"
new_host kerberos.removeHostFromPrincipal=TRUE && script_has "JVMFLAGS=-Djava.security.auth.login.config=$zoo/jaas"
check "a missing one is named" says 0 "the JAAS file cannot be read: $zoo/jaas"
install -m 600 /dev/stdin "$zoo/jaas" <<<'QuorumServer { Module required user_peer="secret"; };'
check "one without a section for clients is harmless" eval 'is_silent && omits zookeeper-sasl'
echo 'Server { Module required user_kafka="secret"; };' >>"$zoo/jaas"
check "one with that section is carried over, even without a provider" says 0 "zookeeper-sasl = $zoo/jaas"
check "ZooKeeper does not take TRUE for true" omits zookeeper-sasl-remove
echo 'Server { Module required user_kafka="${secret}"; };' >"$zoo/jaas"
check "one that pactd cannot use is named" says 0 'pactd needs a changed copy of the JAAS file'

echo "# observers"
new_host server.{1=127.0.0.1,2=127.0.0.2,3=127.0.0.3}:2888:3888 server.4=127.0.0.4:2888:3888:observer
check "are named" says 0 'server.4 at 127.0.0.4 is an observer'

echo "# mounts"
new_host sessionRequireClientSASLAuth=true
check "the check refuses to open the tree to local users" says 1 'to prevent that (--accept local-users'
check "unless the operator accepts that" prints 0 'mounts will show each znode' convert from 1 -n --accept local-users
start_members 1 && eventually ctl sync && start_mount "$WORK/m"
chmod o= "$WORK/m" && chmod o+x "$WORK"
check "but not after its remedy" omits 'mounts will show'
switch_hosts from 1
check "root then reads a znode" eventually grep me "$WORK/m/app/owner"
check "and no other user does" not setpriv --reuid 65534 --regid 65534 --clear-groups cat "$WORK/m/app/owner"
stop_mount "$WORK/m" && stop_members 1

echo "# a deleted log"
new_host && run_server
begin client
zk client connect "${ZK_PORTS[1]}" >/dev/null && zk client create /written >/dev/null
check "files that keep up are not named" is_silent
rm "$(find "$zoo/logs" -name 'log.*' | sort | tail -n 1)"
check "files that lag are" prints 0 'ZooKeeper is ahead of its files' convert from 1 -n
finish
