#!/bin/bash
# A real ensemble with a dynamic configuration and an observer switches there and back several times, under a mixed load. ZooKeeper
# writes its snapshots while the tree changes, and each conversion must match its digest. No session ends, and no write is lost.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/switch.common
. "$(dirname "$0")/../support/switch.common"
installed java || skip
{ [[ -e ${ZK_CLASSPATH%%:*} ]] && python3 -c 'import kazoo'; } || skip "libzookeeper-java or python3-kazoo is not installed"
export PATIENCE=180

configure_hosts 4 snapCount=200 maxSessionTimeout=300000 reconfigEnabled=true standaloneEnabled=false
use_members 3
for i in 1 2 3 4; do
    cfg=$WORK/zoo-$i/zoo.cfg
    sed -i '/^server\.4/s/$/:observer/; /^clientPort/d' "$cfg"
    for j in 1 2 3 4; do sed -i "/^server\.$j/s/\$/;127.0.0.1:${ZK_PORTS[j]}/" "$cfg"; done
done

has_rounds() { (($(wc -l <"$WORK/rounds") >= $1)) || has_exited "$load"; }
load_goes_on() { eventually has_rounds $(($(wc -l <"$WORK/rounds") + 60)) && ! has_exited "$load"; }
has_no_mismatch() { ask_host "$1" mntr | grep -E 'digest_mismatches_count\s+0$'; }

start_zookeepers 1 2 3 4
eventually all_serve 1 2 3 4 || fail "ZooKeeper does not serve"
check "ZooKeeper has made its configuration dynamic" eventually grep -q dynamicConfigFile "$WORK/zoo-1/zoo.cfg"
: >"$WORK/rounds"
python3 "$(dirname "$0")/switch_load.py" "$ZK_SERVERS" "$WORK/stop" >>"$WORK/rounds" 2>"$WORK/load.log" &
load=$!
for order in '3 1 2' '1 2 3' '2 3 1'; do
    read -r first second third <<<"$order"
    for way in from to; do
        load_goes_on || fail "the load has ended"
        for i in 1 2 3; do check "$way-zookeeper -n on the busy host $i" convert "$way" "$i" -n; done
        switch_hosts "$way" "$first"
        check "the load goes on without host $first" load_goes_on
        switch_hosts "$way" "$second" "$third"
        check "all serve after $way-zookeeper" eventually all_serve_again 1 2 3 || finish
    done
    check "the observer, which was never converted, serves again" eventually all_serve 4
    load_goes_on
    for i in 1 2 3; do check "ZooKeeper $i finds no wrong digest" has_no_mismatch "$i"; done
done
check "each conversion has matched the digest" test "$(cat "$WORK"/convert-?.log | grep -c 'digest: matches')" == 9
touch "$WORK/stop"
check "the clients have their sessions and their writes" wait "$load"
finish
