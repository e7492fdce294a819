#!/bin/bash
# The commands for the tree, files, keys and hosts are killed halfway, and run twice at once.
# shellcheck disable=SC2016,SC2317  # The steps are evaluated later.
# shellcheck source=tests/mount/pactctl/interrupted.common
. "$(dirname "$0")/interrupted.common"
cp 1/mount.key shared.key

echo "# the tree"
mkdir -p old/gone new/sub && echo 1 >old/a && echo 2 >old/gone/b && echo 3 >new/a && echo 4 >new/sub/c && ln -s a new/link
tar -C new -cf new.tar .
printf 'set /t/a 5\ncreate /t/d 6\nrm /t/gone/b\n' >lines
old_tree() { ctl apply --delete old /t; }
tree() { ctl ls -R / && ctl export /t - | tar -xO; }
ctl apply new /t >/dev/null && ctl backup new.backup >/dev/null
for words in 'set /t/a 5' 'create /t/d 6' 'rm /t/a' 'txn lines' 'apply --delete new /t' 'revert --from new.backup /t'; do
    atomic old_tree tree "$words"
done
atomic 'ctl apply --delete new /t; change=$(old_tree | grep -oP -- "--undo \K\S+")' tree 'revert --undo $change /t'
for words in 'mkdir -p /t/x/y/z' 'rm -r /t/gone' 'import -f new.tar /t'; do resumable old_tree tree "$words"; done
atomic 'ctl limits file=default' 'ctl limits | grep -i file' 'limits file=1M'
# The copy of an edit that loses a race stays until the next edit.
TMPDIR=$WORK/out VISUAL='echo 5 >' atomic old_tree tree 'edit /t/a || { (($? == 137)) && exit 137; ctl edit /t/a; }'

echo "# local files"
atomic : 'ls -A out; tar -xOf out/f' 'export /t out/f'
atomic 'echo old >out/f' 'tar -xOf out/f' 'export /t out/f'
atomic 'echo old >out/f' 'ctl backup --check out/f | grep -c znodes' 'backup out/f'
resumable 'ctl backup --retain 1 out' 'ctl backup --check out/pact* | grep -c znodes; wc -l out/m' 'backup --retain 1 --metrics out/m out'
resumable : 'wc -c out/*' 'keygen out'

echo "# keys"
app() { ctl revoke app; ctl grant --key-out out/first app /t r; }
resumable 'ctl revoke app' 'ctl -k out/key get /t/a; ctl principals' 'grant --key-out out/key app /t r'
resumable app 'ctl principals; ctl -k out/key get /t/a; ctl -k out/first get /t/a' 'rekey --key-out out/key app'
atomic app 'ctl principals | grep -c app' 'revoke app'

echo "# hosts"
ctl invite >invitation
guest() { ctl host revoke guest; rm -rf out/h; ctl --config-dir "$WORK/out/h" join --name guest - <invitation; }
are_unseen() { (($(ctl host prune --unseen 1ms -n | grep -c guest) == 2)); }
is_guest() { ctl hosts | grep -c '^guest'; ctl --config-dir "$WORK/out/h" -s 127.0.0.1:7181 get /t/a; }
resumable : 'wc -l out/h/*' '--config-dir "$WORK/out/h" init 127.0.0.2'
resumable 'ctl host revoke guest' is_guest '--config-dir "$WORK/out/h" join --name guest - <invitation'
resumable 'guest; ctl host revoke guest; cp shared.key out/h/mount.key' is_guest '--config-dir "$WORK/out/h" host rekey --name guest'
resumable guest 'ctl hosts | grep -c ^guest' '--config-dir "$WORK/out/h" leave'
atomic guest 'ctl hosts | grep -c ^guest' 'host revoke guest'
resumable 'guest; rm -r out/h; ctl --config-dir "$WORK/out/h" join --name guest2 - <invitation; eventually are_unseen' \
    'ctl hosts | grep -c ^guest' 'host prune --unseen 1ms'

echo "# invitations"
admits() {
    rm -rf invited
    tail -n 1 out/line | on invited join --name invited - >/dev/null && on invited get /t/a && ctl host revoke invited >/dev/null
}
atomic : admits 'invite >>out/line'
resumable 'ctl revoke team' 'admits; ls -A 1/invited; ctl -k 1/invited/team.key get /t/a' 'invite --grant team /t r >>out/line'
# The first command is delayed between its look at the principal and the grant.
ctl revoke team >/dev/null
strace -fo delayed -e trace=?unlink,unlinkat -e inject=?unlink,unlinkat:delay_enter=1s:when=1 "${pactctl[@]}" invite --grant team /t r >/dev/null &
eventually grep -qs unlink delayed
check "a second invite meets the first" ctl invite --grant team /t r
check "  the first succeeds" wait $!
check "  the principal's key is kept" ctl -k 1/invited/team.key get /t/a
stop 1
finish
