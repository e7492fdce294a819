#!/bin/bash
# pactctl apply and revert change only what differs, in one transaction, and keep grants, locks and ephemeral znodes.
# Label: default essential sample
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"
installed jq setfattr strace || skip

cd "$WORK" || exit 1
PATH=$PACT_BIN:$PATH KEYS=$WORK/keys
pactctl keygen "$KEYS" >/dev/null
export PACTFS_KEY=$KEYS/mount.key
start_ensemble 1
start_mount "$WORK/m"
now() { ctl -j digest | jq .zxid; }
changes() { ctl -j "$@" | jq -r '.changes[] | "\(.action) \(.path)"' | sort | paste -sd,; }
is_applied() { sync m && diff -r --no-dereference -x .git src m/app; }
described() {
    sync m
    find m/app -printf '%p %y %m %U %n %l\n' -type f -exec md5sum {} + | sort
    find m/app -print0 | sort -z | xargs -0 getfattr -h -d -m '^user.note' | grep .
    find m/app -type d -printf '%p/.pact/quota\0%p/.pact/children\0' | sort -z | xargs -0 grep -Hs .
}

echo "# apply"
mkdir -p src/{web,.git,old/deep}
echo one >src/config && echo page >src/web/index && : >src/lock && : >src/old/deep/file && : >src/.git/HEAD
echo odd >src/$'a "b"\n{seq}' && noise 3000000 >src/large && ln -s config src/link
undo=$(ctl apply src /app | tail -1)
check "the first run creates the tree" is_applied
check "  without .git" test ! -e m/app/.git
check "the printed command undoes the run" sh -c "$undo"
exits 1 "no such" ctl ls /app
ctl apply src/ /app/ >/dev/null
gives "a second run changes nothing" "Nothing differs." ctl apply src /app
ctl grant --key-out web.key web /app/web rw >/dev/null
sync m && exec 9<m/app/lock && flock 9
inode=$(stat -c %i m/app/config) untouched=$(ctl stat /app/web/index)
echo two >src/config
gives "-n shows a diff" $'change /app/config (content)\n--- /app/config\n+++ /app/config\n@@ -1 +1 @@\n-one\n+two' ctl apply -n src /app
chmod 600 src/lock && ln -sfn lock src/link && rm -r src/old
before=$(now)
gives "only what differs changes" "change /app/config,change /app/lock,create /app/link,delete /app/link" changes apply src /app
gives "  in one transaction" 1 jq -s 'map(.zxid) | unique | length' < <(ctl -j log -r --since "$before" /app)
check "a changed file keeps its identity" test "$(sync m && stat -c %i m/app/config)" = "$inode"
check "an unchanged file keeps its stat" test "$(ctl stat /app/web/index)" = "$untouched"
check "the lock is still held" not ctl lock -n /app/lock true
mkdir 'm/app/old/{ephemeral}alive'
gives "--delete leaves an ephemeral znode" "delete /app/old/deep,delete /app/old/deep/file" changes apply --delete src /app
: >src/old
exits 1 "a file cannot replace this directory" ctl apply --delete src /app
rmdir m/app/old/alive
gives "a file replaces a directory" "create /app/old,delete /app/old" changes apply src /app
ln m/app/config m/app/alias && echo other >src/alias
gives "two names of a file can get different content" "create /app/alias,delete /app/alias" changes apply src /app
check "the trees are equal" is_applied

echo "# refusals"
mkdir empty bad && mkfifo bad/fifo
whole=$(described)
status_is 1 ctl apply --delete empty /app
check "the refusal names the grant and the lock" test "$(grep -cE '/app/web ends the grant|/app/lock ends the lock' out)" = 2
ctl grant --key-out app.key app /app rw >/dev/null
mv src/web .
exits 1 "needs --force" ctl -k app.key apply --delete src /app
mv web src
exits 1 "denied" ctl -k web.key apply src /app
exits 1 "only files, directories and symlinks" ctl apply bad /app
exits 1 "No such file" ctl apply --delete missing /app
exits 1 "Not a directory" ctl apply src/config /app
exits 1 "the directory above does not exist" ctl apply src /no/app
exits 2 "--to WHEN | --from" ctl revert /app
check "nothing has changed" test "$(described)" = "$whole"

echo "# somebody else is quicker"
# The warning about the lock comes between the plan and the transaction, and strace stops the command there.
loses_against() { # COMMAND...
    : >race
    # shellcheck disable=SC2094 # strace only watches the file.
    strace -o trace -P "$WORK/race" -e trace=write,writev -e inject=write,writev:signal=STOP:when=1 \
        pactctl -s "$SERVERS" apply --delete --force raced /app 2>>race &
    eventually grep -q 'stopped by SIGSTOP' trace && "$@"
    pkill -CONT -P $!
    ! wait $! && rm trace && grep 'meanwhile; nothing was changed' race && not ctl stat /app/added
}
cp -a src raced && rm raced/lock && echo mine >raced/config && touch raced/{added,made}
check "a write" loses_against ctl set /app/config theirs
check "a change of mode" loses_against chmod 640 m/app/config
check "a new name" loses_against ctl create /app/made theirs
check "a write to a file that is to be deleted" loses_against ctl set /app/lock theirs

echo "# revert"
mkdir m/app/queue 'm/app/queue/job-{seq}' && ln m/app/config m/app/queue/hard && ln m/app/old m/app/queue/older
mkfifo m/app/pipe && setfattr -n user.note -v kept m/app/config && ctl set /app/queue data
echo 'nodes 9' | tee m/app/{queue,web}/.pact/quota >/dev/null && echo '{seq}' >m/app/queue/.pact/children
good=$(described) then=$(now)
ctl backup backup >/dev/null
spoil() {
    rm -r m/app/{queue,large,old,pipe} && echo bad | tee m/app/config m/app/pipe >m/app/new && chown 5:5 m/app/web/index
    setfattr -x user.note m/app/config && setfattr -n user.note -v new m/app/web
    echo 'nodes 1' >m/app/web/.pact/quota && echo '{seq}' >m/app/web/.pact/children
}
for source in "--to=$then" --from=backup; do
    spoil
    check "revert $source" ctl revert "$source" /app
    check "  restores names, links, owners and attributes" diff <(echo "$good") <(described)
    check "  and a second run changes nothing" test "$(changes revert "$source" /app 2>/dev/null && echo none)" = $'\nnone'
done
gives "a directory has its counter again" /app/queue/job-0000000001 ctl create -s /app/queue/job-
check "the lock is still held" not ctl lock -n /app/lock true
ctl set /app/web/index bad
gives "a granted key reverts one file" "change /app/web/index" changes -k web.key revert --to "$then" /app/web/index
status_is 1 ctl -k app.key revert --to "$before" /app
ctl rm /app/large
gives "a deleted file comes back" "create /app/large" changes revert --to "$then" /app/large
check "  with its content" cmp src/large <(ctl get /app/large)
gives "the root can be reverted" "delete /app/queue/job-0000000001" changes revert --to "$then" /

echo "# import -f and --force"
ctl export /app app.tar >/dev/null
status_is 0 ctl import -f app.tar /app
check "import -f names the grant and the lock" test "$(grep -cE '/app/web ends the grant|/app/lock ends the lock' out)" = 2
exec 9<&-
ctl grant web /app/web r
check "--force ends a grant" ctl apply --delete --force empty /app
gives "  and leaves nothing" "" ctl ls /app

echo "# more than one transaction"
mkdir many && touch many/{1..1100}
exits 1 "at most 1024 operations" ctl apply many /many
ctl -j apply --steps many /many >result
gives "--steps" 2 jq .transactions result
check "the printed command undoes all steps" sh -c "$(jq -r .undo result)"
exits 1 "no such" ctl ls /many
mkdir largest && noise $((16 << 20)) >largest/file
check "the largest file fits" ctl apply largest /largest
finish
