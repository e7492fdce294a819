#!/bin/bash
# config-render and service-discovery write in place if their file is a bind mount, and rename in every other case.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
exec </dev/null

publish() { printf %s "$2" >"$a/$1/.f" && mv "$a/$1"/{.f,f}; }
has() { cmp -s "$1" <(printf %s "$2"); }
render() { # CASE FILE
    mkdir "$a/$1" && publish "$1" first && sync "$b"
    on 1 config-render --settle 0 --check "! grep -q bad \"\$1\"" --reload "echo >>$1.loaded" "@/$1" "$2" cat f 2>"$1.said" &
}
bind() { echo old >"$1" && : >"$2" && mount --bind "$1" "$2"; } # SOURCE FILE

mkdir etc volume inner small
echo old | tee etc/{plain,linked} volume/conf >/dev/null
ln etc/linked backup
mount --bind volume inner
exec 3<etc/plain 4<inner/conf
render plain etc/plain
render linked etc/linked
render volume inner/conf
for file in etc/plain etc/linked inner/conf; do eventually has $file first; done
check "ordinary: a reader of a plain file keeps the old version" holds /dev/fd/3 old
check "ordinary: so does a reader in a directory that is a bind mount" holds /dev/fd/4 old
check "ordinary: a hard link keeps the old version" holds backup old
exec 3<&- 4<&-
bind sealed etc/sealed && mount -o remount,bind,ro etc/sealed
render sealed etc/sealed
check "ordinary: a read-only bind mount is reported" eventually grep -q 'etc/sealed stays' sealed.said
check "  and stays, without a reload" test "$(<sealed)" = old -a ! -e sealed.loaded

mount -t tmpfs -o size=64k none small
bind small/hosts etc/hosts && chown 7:8 etc/hosts && chmod 640 etc/hosts
render hosts etc/hosts
loads=0
for text in first 'a longer text' short '' last; do
    ((loads++ == 0)) || publish hosts "$text"
    check "a bind mount gets '$text'" eventually has small/hosts "$text"
    check "  and one reload" eventually lines hosts.loaded $loads
done
check "the owner and the mode stay" test "$(stat -c %u:%g:%a etc/hosts)" = 7:8:640
check "no draft stays" eventually test ! -e etc/.hosts.new
publish hosts bad
check "the check refuses a file" eventually grep -q 'check has failed' hosts.said
check "  and the good file stays" has small/hosts last
cp /dev/zero small/filler 2>/dev/null
publish hosts "$(seq 5000)"
check "a full disk is reported" eventually grep -q 'No space.*stays' hosts.said
check "  and the good file stays" has small/hosts last
rm small/filler
check "  until there is space" eventually has small/hosts "$(seq 5000)"

if installed strace; then
    bind unsynced etc/unsynced
    mkdir "$a/unsynced" && publish unsynced first && sync "$b"
    strace -D -o /dev/null -P "$PWD/etc/unsynced" -e trace=fsync -e inject=fsync:error=EIO \
        "$PACT_BIN/pactfs-config-render" --reload 'echo >>unsynced.loaded' "$b/unsynced" etc/unsynced cat f 2>unsynced.said &
    check "a failed fsync loses no reload" eventually lines unsynced.loaded 1
    check "  and is reported" grep 'Input/output error' unsynced.said
    kill_hard $!
    umount -l etc/unsynced
fi

echo "# two sidecars keep a line each in a file that the kubelet rewrites"
mkdir one two "$a/names" && echo localhost >pod && sync "$b"
for side in one two; do
    : >$side/hosts && mount --bind pod $side/hosts
    on 1 config-render --settle 0 --reload "echo >>pod.loaded" @/names $side/hosts sh -c "grep -vx $side $PWD/pod; echo $side" &
    eventually grep -qx $side pod
done
has_lines() { [[ $(sort pod | xargs) == "$1" ]]; }
echo rewritten >pod
check "both lines return" eventually has_lines 'one rewritten two'
is_at_rest() { local loads && loads=$(wc -l <pod.loaded) && ! happens_within 3 not lines pod.loaded "$loads"; }
check "  and the recipes come to rest" eventually is_at_rest
echo edited >etc/plain
check "ordinary: an edit of a plain file stays until the next change" not happens_within 2 has etc/plain first
umount -l {one,two}/hosts

bind list etc/list
mkdir "$a/web" && echo 10.0.0.7:80 >"$a/web/one" && sync "$b"
on 1 service-discovery @/web etc/list &
check "service-discovery writes into a bind mount too" eventually holds list 'server 10.0.0.7:80; # one'
umount -l etc/{sealed,hosts,list} inner small
finish
