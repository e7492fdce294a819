#!/bin/bash
# With the settings that from-zookeeper prints, pactd serves where ZooKeeper did. The check notices a pactd.conf with other values.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"

configure_hosts 1 clientPortAddress= sessionRequireClientSASLAuth=true kerberos.remove{Host,Realm}FromPrincipal=true
write_zookeeper 1
port=${ZK_PORTS[1]} settings=$(convert from 1 -n --accept local-users | grep ' = ' | sed "s,FILE,$WORK/jaas,")
install -m 600 /dev/stdin "$WORK/jaas" <<<'Server { Module required user_kafka="secret"; };'
mkdir "$WORK/etc"

trial_with() { # SED_SCRIPT
    printf '%s\n' 'id = 1' "data = $WORK/data-1" "ensemble = $ENSEMBLE" "$settings" | sed "$1" >"$WORK/etc/pactd.conf"
    "$PACT_BIN/pactctl" --config-dir "$WORK/etc" from-zookeeper -n --accept local-users "$WORK/zoo-1/zoo.cfg" "${@:2}"
}
accepts() { trial_with "$1" --json | jq -e '.warnings == 1 and .refusals == 0'; } # The warning is about the mounts.
names() { prints 0 "$1" trial_with "$2"; }

check "the printed settings pass" accepts ''
check "so do other spellings and limits" accepts 's/= yes/= true/; s/host,realm/realm, host/; s/60000$/90000/'
check "authentication that is switched off" names 'lacks zookeeper-require-auth = yes' 's/auth = yes/auth = no/'
check "a lower limit for writes" names 'but ZooKeeper takes writes of 1048575 bytes' 's/max-write = .*/max-write = 64K/'
check "other names of principals" names 'lacks zookeeper-sasl-remove = host,realm' 's/host,realm/realm/'
for script in '/back\|await/s/yes/no/' '/back\|await/d'; do
    check "no way back: $script" names "could serve an empty tree on ZooKeeper's port" "$script"
done
for address in "$port" "127.0.0.1:$port"; do
    check "fewer addresses: $address" names 'clients may use other addresses' "s/zookeeper = .*/zookeeper = $address/"
done

if [[ -e /proc/net/if_inet6 ]]; then
    check "the port is for IPv6 too" grep -F "zookeeper = [::]:$port" <<<"$settings"
else
    leave_out "this kernel has no IPv6"
fi
echo JVMFLAGS=-Djava.net.preferIPv4Stack=true >"$WORK/zoo-1/java.env"
check "the port is only for IPv4 if Java's was" prints 0 "zookeeper = 0.0.0.0:$port" convert from 1 -n --accept local-users
finish
