#!/bin/bash
# Runs the manual's examples that start a replica or a mount by hand. The test has its own network and processes.
[[ ${PACT_OWN_NAMESPACE:-} ]] ||
    PACT_OWN_NAMESPACE=1 exec unshare --mount --propagation private --net --pid --fork --kill-child --mount-proc bash "$0"
. "$(dirname "$0")/../support/lib.sh"
PATH=$PACT_BIN:$PATH
ip link set lo up
for host in 5 6 7; do ip address add "10.0.0.$host/32" dev lo; done
mount -t tmpfs none /run
cd "$WORK" && mkdir mnt || exit

# here PAGE TEXT: prints an example, with its directories in $WORK
here() { example "$@" | sed "s,/etc/pactfs,$WORK/etc,g; s,/var/lib/pactfs,$DATA,; s,/mnt/pact,$WORK/mnt,"; }
# serve ID COMMANDS: the commands end with a pactd, which stays in the background
serve() {
    bash -ec "${2/pactd /exec pactd }" >"replica-$1.log" 2>&1 &
    REPLICA_PIDS[$1]=$!
}
mounts() { eval "$(here reference/pactfs.md "$1")" && mkdir mnt/made && test -d mnt/.pact && umount mnt; }

DATA=$WORK/embedded check "a mount with an embedded replica" mounts embedded:
serve 1 "$(DATA=$WORK/single here reference/pactd.md 127.0.0.1)"
check "a single replica" eventually pactctl --config-dir etc health
stop_replica 1

three=$(here reference/pactd.md keygen)
serve 1 "$three"
eventually test -d "$DATA"
for id in 2 3; do serve $id "$(sed "/keygen/d; s/--id 1/--id $id/; s,$DATA,&$id," <<<"$three")"; done
export PACTFS_SERVERS=10.0.0.5:7181 PACTFS_KEY=$WORK/etc/mount.key
check "three replicas" eventually pactctl health
check "a mount of another host's replica" mounts 'pactfs -o key'

echo "# ZooKeeper clients"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=web -keyout etc/tls.key -out etc/tls.pem 2>/dev/null
tee ca.pem <etc/tls.pem >etc/ca.pem
(umask 077 && example zookeeper-security.md 'Server {' >jaas.conf)
options="--id 1 --data $DATA --ensemble $(sed -n 's/^E=//p' <<<"$three") --key etc/replica.key"
answers() { [[ $(openssl s_client -quiet -connect 10.0.0.5:2281 "$@" <<<ruok) == imok ]]; }
pactctl mkdir /web /public
PACTFS_SERVERS=10.0.0.6:7181
stop_replica 1
serve 1 "$(here zookeeper-security.md tls.pem | sed "s|\.\.\.|$options --zookeeper-sasl jaas.conf|")"
check "the TLS port serves a client with a certificate" eventually answers -cert etc/tls.pem -key etc/tls.key
check "the TLS port refuses a client without one" not answers
stop_replica 1
serve 1 "$(here zookeeper-security.md guests | sed "s|\.\.\.|$options|; s|\.\.\.|--zookeeper-cert etc/tls.pem --zookeeper-cert-key etc/tls.key|")"
check "the port with principals serves" eventually answers -cert etc/tls.pem -key etc/tls.key
check "the principal for guests exists" grep guests <(pactctl principals)
stop_ensemble
finish
