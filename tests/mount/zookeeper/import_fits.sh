#!/bin/bash
# An import that does not fit, by quota, rights or any other rule, is refused before anything is deleted. One that fits
# only after its deletions is carried out. The archives need several transactions, so the atomicity of one transaction
# does not help.
. "$(dirname "$0")/../support/lib.sh"
KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_pactd --key "$KEYS/replica.key"
m=$WORK/m
start_mount "$m"
cd "$WORK" || fail "no directory"

with() { "$PACT_BIN/pactctl" -s "$SERVERS" --key "$KEYS/$1.key" "${@:2}"; }
quota() { echo "$2" >"$m$1/.pact/quota" && sync "$m$1/.pact/quota"; }
refused() { # KEY WORDS ARGUMENT...
    local said before
    before=$(ctl export / - | cksum)
    said=$(with "$1" import -f "${@:3}" 2>&1) && return 1
    echo "$said"
    [[ $said == *"$2"*'nothing was changed' && $(ctl export / - | cksum) == "$before" ]]
}
mkdir -p src/d
for i in 0 1 2 3; do head -c 500000 /dev/zero >"src/d/f$i"; done
tar -C src --owner=1000 --group=1000 -cf big.tar d # 5 znodes with 2,000,000 bytes

echo "# quotas"
mkdir -p "$m/teams/a/d" && echo old >"$m/teams/a/d/f0" && echo other >"$m/teams/a/stays"
ctl grant --key-out "$KEYS/team.key" team /teams/a rw >/dev/null
quota /teams/a 'bytes 2000005'
check "the directory's own quota refuses one byte too many" refused mount quota big.tar /teams/a
quota /teams/a 'nodes 5'
check "a quota of znodes refuses" refused mount quota big.tar /teams/a
quota /teams/a 'nodes 6 bytes 2000006'
quota /teams 'bytes 2000005'
check "a quota above refuses" refused mount quota big.tar /teams/a
check "a quota above refuses a new directory" refused mount quota big.tar /teams/new
check "a quota outside the key's grant refuses" refused team quota big.tar /teams/a
quota /teams 'bytes 2000006'
check "an archive that just fits is imported" with team import -f big.tar /teams/a
check "an archive that fits only in place of the old files is imported" with team import -f big.tar /teams/a
with team export /teams/a own.tar >/dev/null
check "a team restores its own export, which has its quota" with team import -f own.tar /teams/a
quota /teams/a 'nodes 7 bytes 2000006'
check "a team cannot restore another quota" refused team 'permission denied' own.tar /teams/a
ln "$m/teams/a/d/f3" "$m/teams/a/link"
check "a file with a further name frees no room" refused mount quota big.tar /teams/a
mkdir "$m/full" "$m/full/d" "$m/full/stays-too"
check "the archive's quota must hold the names that stay" refused mount quota own.tar /full

echo "# rights"
mkdir -p "$m/home/d/sub" && echo old | tee "$m/home/d/f0" >"$m/home/d/sub/file" && chown -R 1000:1000 "$m/home"
ctl grant --as 1000:1000 --key-out "$KEYS/user.key" user /home rw >/dev/null
ctl grant --key-out "$KEYS/reader.key" reader /home r >/dev/null
check "a read-only key is refused" refused reader 'permission denied' big.tar /home
tar -C src --owner=0 --group=0 -cf roots.tar d
check "a user cannot give a directory to root" refused user 'not permitted' roots.tar /home
chown 0:0 "$m/home/d/sub" "$m/home/d/sub/file"
for mode in 755 700 1777; do
    chmod $mode "$m/home/d/sub"
    check "a user cannot empty root's directory of mode $mode" refused user 'permission denied' big.tar /home
done
chmod 777 "$m/home/d/sub"
tar -C src --owner=1000 --group=1000 --mode=555 -cf closed.tar d
check "a user imports a read-only directory" with user import -f closed.tar /home
sync "$m"
check "the read-only directory has its mode" test "$(stat -c %a "$m/home/d")" = 555

echo "# other rules"
cp big.tar attributes.tar
python3 -c 'import tarfile
with tarfile.open("attributes.tar", "a") as archive:
    member = tarfile.TarInfo("last")
    member.pax_headers = {"SCHILY.xattr.user." + name: "x" * 40000 for name in "ab"}
    archive.addfile(member)'
check "too many attributes on the last file are refused" refused mount /home/last attributes.tar /home
check "a file is no place for an import" refused mount 'not a directory' big.tar /teams/a/stays

echo "# the limit for the whole tree"
used() { ctl --json limits | python3 -c 'import json, sys; print(json.load(sys.stdin)["tree"]["used"])'; }
mkdir -p "$m/tight/d" && echo old >"$m/tight/d/f0" && sync "$m/tight/d/f0"
ctl grant --key-out "$KEYS/tight.key" tight /tight rw >/dev/null
ctl limits tree=$(($(used) + 1500000)) >/dev/null
check "the tree's limit refuses an archive" refused mount 'memory limit' big.tar /tight
check "the tree's limit refuses a granted key's archive" refused tight 'memory limit' big.tar /tight
ctl limits tree=default >/dev/null
ctl import -f big.tar /tight >/dev/null && sync "$m"
setfattr -n user.note -v "$(printf '%05000d' 0)" "$m/tight" "$m/tight/d/f0"
ln "$m/tight/d/f1" "$m/tight/d/link" && ln -s f1 "$m/tight/d/symlink"
ctl export /tight tight.tar >/dev/null
ctl limits tree="$(used)" >/dev/null
check "a full tree takes an archive that replaces as much as it adds" with tight import -f tight.tar /tight
sync "$m" && rm "$m/tight/d/symlink" && ctl limits tree="$(used)" >/dev/null
check "a full tree refuses one more name" refused tight 'memory limit' tight.tar /tight
ctl limits tree=default >/dev/null

echo "# ZooKeeper's znodes"
mkdir version-2 "$m/above"
"$PACT_TESTS/zk_sample" version-2 || fail "zk_sample"
quota /above 'nodes 2'
check "a quota refuses an import from ZooKeeper" refused mount quota version-2 /above/zk

cd /
stop_mount "$m"
stop_pactd
finish
