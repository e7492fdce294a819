#!/bin/bash
# What the commands of the recipes get: bash, PWD, their input, a hidden path for the check, and a daemon that stays.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
umask 022
exec </dev/null
mkdir "$a"/{web,empty} bin && echo here >"$a/web/f" && ln -s web "$a/current"
render() { on 0 config-render --settle 0 "$@"; }

echo "# commands of bash"
note() { echo "$2" >"$1"; }
export -f note
echo '[[ $1 ]] && echo "$1"' | install /dev/stdin bin/script
pactfs-recipes config-reload "$a/web/f" note function 'a $b; c' &
check "an exported function gets its words unchanged" eventually holds function 'a $b; c'
env PATH=/none "$PACT_BIN/pactfs-recipes" service-discovery "$a/web" upstream echo ran >builtin.out &
check "a builtin runs without PATH" eventually holds builtin.out ran
PATH=$WORK/bin:$PATH on 0 config-reload @/web/f script ran >reload &
check "a reload needs no #!" eventually holds reload ran
render @/web scripted bin/script ran &
check "a template needs no #!" eventually holds scripted ran
on 0 config-reload @/web/f no-such-command 2>missing &
check "a missing command is reported" eventually grep -q 'no-such-command has failed' missing
render bin/../m0/./current/ directory printenv PWD &
check "a template has its PWD" eventually holds directory "$a/web"
ln -s "$a/empty" link
render link beside sh -c 'cd ../web && cat f' &
check "cd .. starts at the target of a symlink" eventually holds beside here
(cd link && render . "$WORK/inherited" printenv PWD) &
check "the caller's name for the directory stays" eventually holds inherited "$WORK/link"

echo "# the standard input"
printf '%s\n' one two >list
render_each() { # PREFIX
    while read -r name; do
        render @/web "$1-$name" cat f - <&0 &
        eventually test -s "$1-$name"
    done
}
render_each file <list
render_each pipe <<<$'one\ntwo'
for kind in file pipe; do
    check "a loop reads on from its $kind" holds $kind-two here
    check "  whose rest is the template" holds $kind-one $'here\ntwo'
done
mkfifo silent
render @/empty listing sh -c ': >"$0"; echo list $(cat $(ls))' "$WORK/began" <silent 2>/dev/null &
exec 3>silent
eventually test -e began && echo first >"$a/empty/f"
check "a change ends a run that waits for a silent pipe" eventually holds listing 'list first'
rm "$a/empty/f"
check "after a success, that pipe counts as empty" eventually holds listing list
echo late >&3 && exec 3>&-
check "  until it has sent a template" eventually holds listing 'list late'

echo "# --template"
echo 'echo 1 $(cat f)' >"$a/t1" && echo 'echo 2 $(cat f)' >"$a/t2" && ln -s t1 "$a/template"
exec 3<>silent && echo unread >&3
render --template m0/template @/web named sh <&3 &
check "the file is the command's input" eventually holds named '1 here'
check "the standard input is left alone" read -rt 10 -u 3
ln -sfn t2 "$a/template"
check "a switched link is followed" eventually holds named '2 here'
render --template <(echo piped) @/web substituted cat &
check "the template can be a pipe" eventually holds substituted piped
for template in nowhere bin /dev/zero; do
    render --template $template @/web never cat 2>refused &
    check "the template $template ends the recipe" ends_with 1 $!
    check "  with its name" grep "$template: " refused
done
check "  and without a file" test ! -e never

echo "# the path of the check"
for file in one two; do
    render --check "stat -c %a .$file.check >>modes; ls -A .$file.check >>names" @/web $file cat f &
    eventually test -s $file
done
check "other users cannot list the way" holds modes $'711\n711'
check "which is one random name" test "$(sort -u names | grep -cxE '[0-9a-f-]{36}') $(wc -l <names)" = '2 2'

echo "# a job that starts a daemon"
mkfifo wake
daemon='(read -r x <wake; echo alive >"$0") & echo $! >daemon.pid'
for row in 'queue-lock -o @/lock' 'shared-lock -o @/lock write' 'semaphore -o @/lock 1' 'leader-election -o @/lock'; do
    read -ra words <<<"$row"
    apart 0 "${words[@]}" sh -c "$daemon" "@/${words[0]}" &
    check "$row succeeds" ends_with 0 $! || continue
    check "  and frees the lock" nobody lock
    timeout 60 sh -c 'echo >wake'
    check "  and the daemon can write to the mount" eventually holds "$a/${words[0]}" alive
done
pactfs-recipes queue-lock "$a/lock" sh -c "$daemon" never 2>warned
check "without -o, the daemon is ended" has_exited "$(<daemon.pid)"
check "  and the warning names the option" grep -e ' -o ' warned
finish
