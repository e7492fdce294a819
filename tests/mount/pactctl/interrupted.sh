#!/bin/bash
# Each command that changes something is killed before each of its calls that send a message or change a file, and is also
# run twice at once. An atomic command leaves the state before or the state after. The next run completes any command, and
# leaves what a single run leaves.
# shellcheck disable=SC2016,SC2317  # The steps are evaluated later.
. "$(dirname "$0")/../support/setup.common"
installed strace || skip
strace -o /dev/null true || skip "strace cannot trace here"
export ASAN_OPTIONS=detect_leaks=0 # LeakSanitizer cannot run under strace.
cd "$WORK" || fail "no directory"
found
cp 1/mount.key shared.key
pactctl=("$PACT_BIN/pactctl" --config-dir "$WORK/1")
ctl() { "${pactctl[@]}" "$@"; }
calls=(sendto sendmsg fsync linkat rename renameat unlink unlinkat)

# try KIND PREPARE STATE ARGUMENTS: PREPARE makes the state before, and STATE prints the present state.
try() {
    local kind=$1 prepare=$2 state=$3 command="\"\${pactctl[@]}\" $4" before after call n kills=0 status
    begin() { rm -rf out && mkdir out && eval "$prepare"; } &>/dev/null
    now() { eval "$state" 2>/dev/null; }
    all() { now; find out | sed -E 's/[0-9]+/N/g' | sort; }
    begin
    before=$(now)
    eval "$command" >/dev/null || return
    after=$(now)
    all >expected
    [[ $before != "$after" ]] || { echo "the command changes nothing" && return 1; }
    for call in "${calls[@]}"; do
        for ((n = 1; ; n++, kills++)); do
            begin
            (eval "strace -fo /dev/null -e trace=?$call -e inject=?$call:signal=KILL:when=$n $command") &>/dev/null
            (($? == 137)) || break
            ctl sync >/dev/null
            if [[ $kind == atomic && $(now) != @("$before"|"$after") ]]; then
                echo "a kill before $call $n leaves: $(now)" && return 1
            fi
            [[ $kind != keys || $(now) == "$after" ]] || rm -f out/*key
            eval "$command" &>again
            all | diff expected - || { echo "after a kill before $call $n: $(<again)" && return 1; }
        done
    done
    ((kills)) || { echo "the command was never killed" && return 1; }
    begin
    eval "$command" >/dev/null &
    eval "$command" >/dev/null
    status=$?
    { wait $! || ((status == 0)); } && all | diff expected -
}
atomic() { check "$3" try atomic "$@"; }
resumable() { check "$3" try resumable "$@"; }
# No command overwrites a key. The user removes a key that has not come into use, and then repeats the command.
makes_key() { check "$3" try keys "$@"; }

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

echo "# local files"
atomic : 'ls -A out; tar -xOf out/f' 'export /t out/f'
atomic 'echo old >out/f' 'tar -xOf out/f' 'export /t out/f'
atomic 'echo old >out/f' 'ctl backup --check out/f | grep -c znodes' 'backup out/f'
resumable 'ctl backup --retain 1 out' 'ctl backup --check out/pact* | grep -c znodes; wc -l out/m' 'backup --retain 1 --metrics out/m out'
makes_key : 'wc -c out/*' 'keygen out'

echo "# keys"
app() { ctl revoke app; ctl grant --key-out out/first app /t r; }
makes_key 'ctl revoke app' 'ctl -k out/key get /t/a' 'grant --key-out out/key app /t r'
makes_key app 'ctl -k out/key get /t/a; ctl -k out/first get /t/a' 'rekey --key-out out/key app'
atomic app 'ctl principals | grep -c app' 'revoke app'

echo "# hosts"
ctl invite >invitation
guest() { ctl host revoke guest; rm -rf out/h; ctl --config-dir "$WORK/out/h" join --name guest - <invitation; }
is_guest() { ctl hosts | grep -c '^guest'; ctl --config-dir "$WORK/out/h" -s 127.0.0.1:7181 get /t/a; }
resumable : 'wc -l out/h/*' '--config-dir "$WORK/out/h" init 127.0.0.2'
resumable 'ctl host revoke guest' is_guest '--config-dir "$WORK/out/h" join --name guest - <invitation'
resumable 'guest; ctl host revoke guest; cp shared.key out/h/mount.key' is_guest '--config-dir "$WORK/out/h" host rekey --name guest'
resumable guest 'ctl hosts | grep -c ^guest' '--config-dir "$WORK/out/h" leave'
atomic guest 'ctl hosts | grep -c ^guest' 'host revoke guest'
stop 1
finish
