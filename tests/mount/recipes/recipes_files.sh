#!/bin/bash
# config-render and service-discovery against everything that can go wrong with their file: neither makes a service worse.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
exec </dev/null

start_recipe() {
    local reload="test ! -e $dir/broken && cat $dir/conf >>$dir.loaded"
    case $recipe in
    config-render) on 1 "$recipe" --settle 0 --reload "$reload" "@/$dir" "$dir/conf" cat f ;;
    service-discovery) on 1 "$recipe" "@/$dir" "$dir/conf" sh -c "$reload" ;;
    esac 2>>"$dir.said" &
    pid=$!
}
publish() { echo "$1" >"$a/$dir/f"; }
loads() { eventually grep -q "$1" "$dir.loaded"; }
has_no_draft() { ! compgen -G "$1/.*.new" && ! compgen -G "$1/.*.check"; }

for recipe in config-render service-discovery; do
    echo "# $recipe"
    dir=$recipe
    mkdir "$dir" "$a/$dir" && mount -t tmpfs -o size=64k none "$dir" && publish first && sync "$b"
    install -o 7 -g 8 -m 640 /dev/null "$dir/real" && ln -s real "$dir/conf"
    start_recipe
    check "the reload sees the new file" loads first
    check "the owner and the mode stay" test "$(stat -Lc %u:%g:%a "$dir/conf")" = 7:8:640
    check "a symlink stays" test -L "$dir/conf"

    cp /dev/zero "$dir/filler" 2>/dev/null
    publish second
    check "a full disk is reported" eventually grep -q 'No space' "$dir.said"
    check "  and the good file stays" grep -q first "$dir/conf"
    check "  without a reload" lines "$dir.loaded" 1
    rm "$dir/filler"
    check "  until there is space" loads second

    : >"$dir/broken" && publish third
    check "a failed reload is reported" eventually grep -q 'has failed; trying again' "$dir.said"
    kill_hard $pid && rm "$dir/broken" && start_recipe
    check "  and repeated after a restart" loads third

    kill "$(mount_pid "$b")" && wait "$(mount_pid "$b")"
    check "a missing mount is reported" eventually grep -q 'not mounted there' "$dir.said"
    check "  and the good file stays" grep -q third "$dir/conf"
    publish fourth && start_mount "$b"
    check "  until the mount is back" loads fourth
    check "each file was loaded once" lines "$dir.loaded" 4
    check "no draft stays" eventually has_no_draft "$dir"
    kill_hard $pid && umount -l "$dir"
done

echo "# the check"
mkdir -p etc/web/parts "$a/web" && touch etc/{above,web/{beside,parts/below}} && echo good >"$a/web/f"
on 0 config-render --settle 0 --check 'cd "${1%/*}" && ls -L beside parts/below ../above >&2 && basename "$1" &&
    case $(cat "$1") in bad) exit 1 ;; slow) echo $$ >beside; exec sleep 1000 ;; esac' @/web etc/web/site.yaml cat f >named 2>check.said &
pid=$!
check "finds the neighbours of the file" eventually holds etc/web/site.yaml good
check "sees the file's own name" holds named site.yaml
echo bad >"$a/web/f"
check "refuses a file" eventually grep -q 'check has failed' check.said
echo slow >"$a/web/f"
check "takes its time" eventually test -s etc/web/beside
check "  while the good file stays" holds etc/web/site.yaml good
kill $pid
check "is ended with the recipe" eventually has_exited "$(<etc/web/beside)"
check "  which ends by the signal" ends_with 143 $pid
check "  and leaves no draft" has_no_draft etc/web
check "  and all neighbours" ls etc/above etc/web/parts/below

echo "# a template on standard input"
mkfifo slow endless
echo 1 >"$a/web/f" && echo 'echo value $(cat f)' >"$a/template"
render() { on 0 config-render --settle 0 --reload "cat $1 >>$1.all" @/web "$@"; }
render from-file sh <"$a/template" &
render from-pipe sh < <(cat "$a/template") &
render from-slow sh <slow &
render from-none sh "$a/template" <>endless &
exec 3>slow
echo 'printf "value "' >&3
for source in file pipe none; do check "$source: the first run" eventually holds from-$source 'value 1'; done
echo 'cat f' >&3 && exec 3>&-
check "a slow pipe is not cut short" eventually holds from-slow.all 'value 1'
echo 2 >"$a/web/f"
for source in file pipe slow none; do check "$source: the second run" eventually holds from-$source 'value 2'; done
echo 'echo changed' >"$a/next" && mv "$a"/{next,template}
check "a replaced template is rendered" eventually holds from-file changed
render from-large cat < <(head -c 17M /dev/zero) 2>large.said &
check "a template above the limit ends the recipe" ends_with 1 $!
check "  with the cause" grep -q 'standard input: File too large' large.said
check "  and without a file" test ! -e from-large
finish
