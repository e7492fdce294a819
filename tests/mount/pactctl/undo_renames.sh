#!/bin/bash
# revert names a temporary file that it brings back, and a missing directory that it needs. The checks that begin with "ordinary"
# show that other reverts get no note and no refusal.
# shellcheck disable=SC2016 # The mistakes are commands for eval.
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"
installed jq || skip
cd "$WORK" || exit 1
start_pactd
start_mount "$WORK/m"
tree() { sync m && (cd "m$top" && find . -printf '%p %y %l\n' | sort && grep -r . . | sort); }
zxids_of() { ctl log -r --since "$since" "$top" | awk -v event="$1" '$3 ~ event { print $2 }' | uniq; }
first_of() { zxids_of "$1" | sed -n 1p; }
notes() { grep -c '^pactctl: note:' out; }

# Makes a new directory $top, runs the commands there, and keeps the former content in $whole.
mistake() { # COMMANDS [PREPARATION]
    top=/site$((++sites))
    mkdir -p "m$top/sub" && (cd "m$top" && echo 4 | tee config other sub/deep >/dev/null && ln -s config link && eval "${2:-}")
    whole=$(tree) since=$(ctl -j digest | jq .zxid)
    (cd "m$top" && eval "$1") || fail "$1 fails"
    sync m
}
sites=0

has_note() { # NAME REPLACED OPTION...
    status_is 0 ctl revert -n "${@:3}" "$top"
    check "$1: the plan has a note" grep -E "note: .* $top/.*, which had replaced $top/$2; .*temporary" out
    status_is 0 ctl revert "${@:3}" "$top"
    check "  and so has the revert" test "$(notes)" = 1
    check "  whose last line is still the command that undoes it" grep '^pactctl .*revert --undo' <(tail -n 1 out)
    ctl rm "$(grep -oP 'brings back \K.*(?=, which had replaced .* with pactctl rm$)' out)"
    gives "  the note's remedy gives the former tree" "$whole" tree
}

echo "# a temporary file"
mistake 'sed -i s/4/0/ config' && has_note 'sed -i' config --before "$(first_of renamed)"
mistake 'sed -i s/4/0/ sub/deep' && has_note --undo sub/deep --undo "$(first_of renamed)"
mistake 'sed -i s/4/0/ config' && has_note --to config --to $(($(first_of renamed) - 1))
mistake 'sed -i s/none/0/ config' && has_note 'the same content' config --before "$(first_of renamed)"
mistake 'ln -s other next && mv -T next link' && has_note 'a symlink' link --before "$(first_of renamed)"
mistake 'ln other next && mv next config' && has_note 'a hard link' config --before "$(first_of renamed)"
mistake "echo 0 >\"it's new\" && sync it* && chmod 600 it* && mv it* config"
has_note 'an earlier zxid' config --before "$(first_of attributes)"

undoes_quietly() { ctl revert "$@" >out 2>err && [[ ! -s err && $(tree) == "$whole" ]]; }
is_quiet() { # COMMANDS [PREPARATION]
    mistake "$@"
    check "ordinary: $1 is undone without a note" undoes_quietly --before "$(first_of .)" "$top" || cat err
}

echo "# other renames"
is_quiet 'mv config config.off'
is_quiet 'mv sub moved'
is_quiet 'mv -T sub empty' 'mkdir empty'
is_quiet 'mv config config.old && mv other config'
is_quiet 'rm config && mv other config'
is_quiet 'mv config other && echo new >config'
is_quiet 'rm -r sub other'
is_quiet 'sed -i s/4/0/ config'
mistake 'sed -i s/4/0/ config'
check "ordinary: so is sed -i, by a revert of the file alone" undoes_quietly --before "$(first_of renamed)" "$top/config"

echo "# a missing directory"
for later in 'rm -r sub' 'mv sub moved'; do
    mistake "rm sub/deep && $later"
    exits 1 "$top/sub/deep: the directory $top/sub is missing" ctl revert -n --undo "$(first_of deleted)" "$top"
    exits 1 "$top/sub/deep: the directory $top/sub is missing" ctl revert --undo "$(first_of deleted)" "$top"
    ctl mkdir -p "$top/sub"
    status_is 0 ctl revert --undo "$(first_of deleted)" "$top"
    gives "  the remedy brings the file back" 4 ctl get "$top/sub/deep"
done
mistake 'echo 0 >sub/deep && mv sub moved'
exits 1 "the directory $top/sub is missing" ctl revert --undo "$(first_of changed)" "$top"
mistake 'rm config && rm -r "$PWD"'
exits 1 "the directory $top is missing" ctl revert --undo "$(first_of deleted)" "$top"
exits 1 "the directory above does not exist" ctl revert --undo "$(first_of deleted)" "$top/config"
mistake 'rm -r sub && echo file >sub'
exits 1 "$top/sub/deep: the directory above is missing, or is no directory" ctl revert --undo "$(first_of deleted)" "$top"
mistake 'rm twin && rm config' 'ln config twin'
exits 1 "$top/twin: the other name of this hard link is missing" ctl revert --undo "$(first_of deleted)" "$top"

is_accepted() { # COMMANDS [PATH]
    mistake "$1"
    check "ordinary: --undo of $1 in ${2:-its directory} works" undoes_quietly --undo "$(zxids_of . | paste -sd,)" "${2:-$top}"
}

echo "# a directory that exists or returns"
for mistake in 'rm sub/deep' 'rm -r sub' 'mv sub moved' 'rm -r "$PWD"'; do
    is_accepted "$mistake"
    is_accepted "$mistake" /
done

echo "# history.md"
mistake 'echo 0 >sub/deep'
check "log without -r hides a change in a subdirectory" test -z "$(ctl log --since "$since" "$top")"
check "log -r finds the zxid that undoes it" undoes_quietly --before "$(first_of changed)" "$top"
finish
