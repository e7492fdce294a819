#!/bin/bash
# Two unmodified Vault servers keep their storage and their lock on three replicas. A client writes secrets while leaders of the
# replicas and active Vault servers are killed. No acknowledged secret is lost, even after all replicas were killed at once.
# Label: soak
# shellcheck source=tests/mount/support/conda_systems.common
. "$(dirname "$0")/../support/conda_systems.common"
download vault=2.0.1
ports=$(free_ports 4) mnt=$WORK/mnt token=''

start_vault() { # I
    cat >"$WORK/vault-$1.hcl" <<END
$(manual_settings vault/)
listener "tcp" {
  address         = "127.0.0.1:$((ports + $1 - 1))"
  cluster_address = "127.0.0.1:$((ports + $1 + 1))"
  tls_disable     = true
}
api_addr      = "http://127.0.0.1:$((ports + $1 - 1))"
cluster_addr  = "https://127.0.0.1:$((ports + $1 + 1))"
disable_mlock = true
END
    supervise "vault-$1" env HOME="$WORK" "$PREFIX/bin/vault" server -config "$WORK/vault-$1.hcl"
    eventually api "$1" sys/seal-status || fail "Vault $1 does not start"
}

api() { http --location-trusted -H "X-Vault-Token: $token" "http://127.0.0.1:$((ports + $1 - 1))/v1/$2" "${@:3}"; } # I PATH [OPTION...]
is_sealed() { api "$1" sys/seal-status | jq -e .sealed; }
unseal() { api "$1" sys/unseal -d "$(jq '{key: .keys[0]}' "$WORK/init")" | jq -e '.sealed == false'; }
is_active() { api "$1" sys/health >/dev/null; } # A standby answers with an error.
find_active() {
    for active in 1 2; do is_active "$active" && return; done
    return 1
}
both_queue_for_lock() { [[ $(find "$mnt/vault/core/_lock" -mindepth 1 | wc -l) == 2 ]]; }

# The writer uses both servers in turns. It repeats no request, so each secret is sent once.
write_secrets() {
    local n
    for ((n = 0; ; n++)); do
        [[ ! -e $WORK/stop ]] || return 0
        ! api $((n % 2 + 1)) "secret/$n" -d "{\"value\": \"$n\"}" >/dev/null 2>&1 || echo $n >>"$WORK/acknowledged"
        pause 50
    done
}
acknowledged() { wc -l <"$WORK/acknowledged"; }
has_written() { (($(acknowledged) >= $1)); }
writes_go_on() { eventually has_written $(($(acknowledged) + 20)); }

nothing_is_lost() {
    local n
    while read -r n; do api 1 "secret/$n"; done <"$WORK/acknowledged" | jq -r .data.value >"$WORK/read"
    cmp "$WORK/read" "$WORK/acknowledged"
}
first_secret_is_read() { api 1 "secret/$(head -n 1 "$WORK/acknowledged")"; }

restarts_as_standby() { eventually is_sealed "$1" && eventually unseal "$1" && eventually both_queue_for_lock; }

start_served
start_mount "$mnt"
start_vault 1
api 1 sys/init -d '{"secret_shares": 1, "secret_threshold": 1}' >"$WORK/init" || fail "Vault cannot be initialized"
token=$(jq -r .root_token "$WORK/init")
check "the first server is unsealed" unseal 1
check "it becomes active" eventually is_active 1
check "it takes a store for secrets" api 1 sys/mounts/secret -d '{"type": "kv"}'
start_vault 2
check "the second server is unsealed with the same key" unseal 2
check "the mount shows that both queue for the lock" eventually both_queue_for_lock
check "the second server stands by" not is_active 2

: >"$WORK/acknowledged"
write_secrets &
writer=$!
check "secrets are written" writes_go_on
for round in 1 2 3; do
    leader_dies
    check "round $round: the leader of the replicas dies, and secrets are written" writes_go_on
    eventually find_active || fail "no server is active"
    crash "vault-$active"
    check "the active server is killed: the other takes over" eventually is_active $((3 - active))
    check "secrets are written" writes_go_on
    check "the killed server returns as a standby" restarts_as_standby "$active"
done
touch "$WORK/stop"
wait $writer
check "all $(acknowledged) acknowledged secrets are read back" nothing_is_lost

for i in 1 2 3; do kill_replica $i; done
end_systems
for i in 1 2 3; do start_on $i; done
eventually all_follow || fail "nobody leads"
start_vault 1
check "all replicas and servers are killed: a restarted server is unsealed" eventually unseal 1
check "it becomes active" eventually first_secret_is_read
check "it has all acknowledged secrets" nothing_is_lost
end_systems
check "the replicas agree" eventually same_digests
stop_mount "$mnt"
stop_ensemble
finish
