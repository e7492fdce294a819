#!/bin/bash
# Tests features in combination. Random calls on a small tree must match a model (fsx_tree/model.h). One mount has a
# granted key and little memory, lags, and loses its connection. A second host replaces its files, and moves files and
# directories across the grant's border. Files have hard links, lifetimes and watches of their own. With an odd seed the
# first mount is made without root. Then the model of open files (fsx/model.py) runs on the same mounts, with
# ephemeral files. Each seed is also played with -o ro,versions on the first mount, which then only reads and
# watches.
#
# The seeds of OPEN_SEEDS have consistency=open on both mounts. Their first mount also has cache=FILE: it starts from that file,
# and at the end the file must equal the tree.
#
# The test prints its seeds first.
# SEEDS="N …" and OPEN_SEEDS="N …" play those again, COUNT=N so many operations of each.
# WITHOUT="NAME …" leaves operations out (fsx_tree/main.c).
# Label: essential reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

count=${COUNT:-$(repeated 15000)} first=$PACT_SEED
seeds=$(seq -s ' ' "$first" $((first + $(limit 9 1)))) open_seeds=$(seq -s ' ' $((first + 10)) $((first + $(limit 13 10))))
[[ ! ${SEEDS:-}${OPEN_SEEDS:-} ]] || seeds=${SEEDS:-} open_seeds=${OPEN_SEEDS:-}
echo "# SEEDS='$seeds' OPEN_SEEDS='$open_seeds'"
full=$WORK/full home=$WORK/home team=$WORK/home/team KEYS=$WORK/keys
patient=session_timeout=300s,op_timeout=${PATIENCE:-60}s,commit=1h # The models have no clock.
nobody=(setpriv --reuid=65534 --regid=65534 --clear-groups env "XDG_RUNTIME_DIR=$home")
expect_outages # The relay drops connections.

# The user needs /dev/fuse as udev would have it, and programs in a place that everybody can reach.
mknod -m 666 "$WORK/fuse" c 10 229
mount --bind "$WORK/fuse" /dev/fuse || fail "/dev/fuse"
chmod 755 "$WORK"
mkdir -p "$team"
ln -s "$team.log" "$WORK/team.log" # A failure prints the logs in $WORK.
cp "$PACT_BIN/pactfs" "$PACT_TESTS"/fsx{_tree,_relay} "$(dirname "$0")"/fsx/*.py "$home"
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null

# plant OWNER: the tree of fsx_tree/hosts.h. d0 is too large to be sent whole.
plant() {
    local i
    mkdir -p "$full"/team/{d{0..3},ballast/{0..3},inbox-{full,team}} "$full"/away/d{4,5}
    for i in {0..3}; do head -c 200000 /dev/urandom >"$full/team/ballast/$i/data"; done
    for i in {0..4}; do head -c 900000 /dev/urandom >"$full/team/d0/large-$i"; done
    chown -R "$1" "$full"/{team,away}
}

# The replica does not listen at the address that it has as a member, so the team's mount finds no way around its relay.
start_hidden_replica() {
    local base
    base=$(free_ports 2)
    CLIENT_PORTS[1]=$((base + 1)) ENSEMBLE=1=127.0.0.2:$base:$((base + 1)) SERVERS=127.0.0.1:$((base + 1))
    start_replica 1 --listen 127.0.0.1
    eventually leader || fail "nobody leads"
}

# These two run as the user whom the command in $as makes.
start_relay() {
    "${as[@]}" "$home/fsx_relay" "$port" "${CLIENT_PORTS[1]}" &
    relay=$!
}
mount_team() {
    WITHIN=("${as[@]}")
    KEYS='' PACT_BIN=$home mount_at "$team" "127.0.0.1:$port" -o "key=$home/team.key,memory=256K,$patient${kind:+,$kind}$cache"
    WITHIN=()
}

# A worker that reads a process's descriptors in /proc holds each file for a moment, even if the process ends meanwhile.
stop_idle() { # MNT
    PATIENCE=10 eventually umount "$1" || fail "cannot unmount $1"
    ended "$(mount_pid "$1")" "the mount at $1"
    unset "MOUNT_PIDS[$1]"
}

serves_copy() { "${as[@]}" grep -q '^cache_age_ms ' "$team/.pact/session"; }
describe_lasting() { # MNT
    # shellcheck disable=SC2016  # the inner shell expands it
    "${as[@]}" bash -c 'cd "$1/team" && for file in d?/*; do
        [[ $(getfattr --only-values -n user.pact.ephemeral_owner "$file") == *[1-9a-f]* ]] ||
            echo "$(stat -c "%a %h %i" "$file") $(md5sum "$file")"
    done' - "$1"
}
restart_from_cache() {
    eventually test -s "$home/cache" || fail "nothing is saved"
    describe_lasting "$team" >/dev/null # This also waits for directories that have just come into the grant.
    stop_idle "$team"
    kill_hard "$relay"
    mount_team
    serves_copy || fail "the mount does not start from its file"
    check "the saved copy equals the tree" diff <(describe_lasting "$full") <(describe_lasting "$team")
    start_relay
    eventually not serves_copy || fail "the mount stays with its copy"
}

play() { # SEED [ro,versions | consistency=open]
    local as=() owner=0:0 without who=root kind=${2:-} port cache='' of_full=''
    port=$(free_ports 1)
    read -ra without <<<"${WITHOUT:-}"
    (($1 % 2 == 0)) || as=("${nobody[@]}") owner=65534:65534 who='a user'
    case $kind in
    ro,versions) without+=(team-changes) ;;
    consistency=open) without+=(stale-reads) of_full=,$kind cache=,cache=$home/cache$(printf ',keep=/team/d%d' {0..5}) ;;
    esac
    who+=${kind:+ with -o $kind}
    start_hidden_replica
    start_mount "$full" -o "$patient$of_full"
    plant $owner
    ctl grant --key-out "$home/team.key" team /team rw >/dev/null || fail "no grant"
    chown -R $owner "$home"
    start_relay
    mount_team
    [[ ! $cache ]] || restart_from_cache

    "${as[@]}" "$home/fsx_tree" "$1" "$count" "$full" "$team" "$relay" "${without[@]}" >"$WORK/out" 2>&1 ||
        fail "seed $1, mounted by $who: $(<"$WORK/out")"
    pass "seed $1, mounted by $who: $(<"$WORK/out")"
    [[ ! $cache ]] || restart_from_cache
    if [[ $kind != ro,versions ]]; then
        start_mount "$WORK/third" -o "$patient"
        SEEDS=$(seq "$1" $(($1 + count / 300))) "${as[@]}" python3 -B "$home/hosts.py" --forgets --token '{ephemeral}' 0 \
            {"$WORK/third","$team","$full"}/team/d0 >"$WORK/out" 2>&1 || fail "seed $1, open files: $(<"$WORK/out")"
        pass "seed $1, open files: $(<"$WORK/out")"
        stop_idle "$WORK/third"
    fi

    stop_idle "$team"
    stop_idle "$full"
    kill_hard "$relay"
    stop_ensemble
    rm -rf "$WORK/data-1" "$home"/{team.key,cache}
}

for seed in $seeds; do
    play "$seed" ro,versions
    play "$seed"
done
for seed in $open_seeds; do play "$seed" consistency=open; done
finish
