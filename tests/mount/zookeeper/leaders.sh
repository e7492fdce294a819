# Sourced by tests in which ZooKeeper's clients are connected to three replicas whose leaders die, after lib.sh. From port
# $base on they listen for clients.
# shellcheck shell=bash
base=$(free_ports 3)

served_at() { echo "127.0.0.1:$base,127.0.0.1:$((base + 1)),127.0.0.1:$((base + 2))"; }
start_on() { start_replica "$1" --zookeeper $((base + $1 - 1)); }

start_served() {
    local i
    start_ensemble 3
    for i in 1 2 3; do
        stop_replica $i
        start_on $i
    done
    eventually all_follow || fail "nobody leads"
}

# shellcheck disable=SC2317  # called by eventually
has_moved() { [[ $(digest_of 1) != "$1" ]]; }

# leader_dies: and comes back, as a follower
leader_dies() {
    local leader
    leader=$(leader) || fail "nobody leads"
    kill_replica "$leader"
    leader >/dev/null || fail "nobody leads"
    start_on "$leader"
    eventually follows "$leader" || fail "replica $leader does not follow"
}

# leaders_die TIMES: each after clients have written something
leaders_die() {
    local i before
    for ((i = 1; i <= $1; i++)); do
        before=$(digest_of 1)
        eventually has_moved "$before" || fail "time $i: no write is done"
        leader_dies
    done
}
