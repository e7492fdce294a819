#!/bin/bash
# config-reload does not run for an editor's swap file, and warns once of a command that triggers itself.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
exec </dev/null

follow() { # CASE SHELL-COMMAND; the command gets the directory as $0
    mkdir "$a/$1" && echo old >"$a/$1/conf" && sync "$b"
    on 1 config-reload "@/$1" sh -c "echo >>$1.runs; $2" "@/$1" 2>"$1.said" &
    eventually test -s "$1.runs"
}
runs() { wc -l <"$1.runs"; }
has_run_after() { (($(runs "$1") > $2)); }
runs_for() { # CASE COMMAND...
    local before
    before=$(runs "$1")
    "${@:2}" && eventually has_run_after "$1" "$before"
}
store() { echo "$RANDOM" >"$1"; }
warnings() { grep -c 'keeps running' "$1.said"; }
has_warned() { (($(warnings "$1") > 0)); }

follow state 'sleep 0.2; date +%N >"$0/state"'
follow log 'sleep 0.2' && kill_hard $!
on 1 config-reload @/log sh -c 'echo >>log.runs; echo reloaded' >>"$b/log/output" 2>log.said &
follow failing false
follow periodic true
(for _ in {1..12}; do runs_for periodic store "$a/periodic/conf" && sleep 1; done) &
periodic=$!

echo "# files that resemble a swap file"
follow names true
mkdir "$a/names/.next.swp"
eventually has_run_after names 1
for name in .env intro.swp .movie.swf .next.swp/conf; do
    check "ordinary: a change of $name counts" runs_for names store "$a/names/$name"
done
publish_by_rename() { echo new >"$a/renamed/.conf.swp" && mv "$a"/renamed/{.conf.swp,conf}; }
follow renamed 'cat "$0/conf" >renamed.loaded'
publish_by_rename
check "ordinary: a file counts that was written under the name of a swap file" eventually holds renamed.loaded new

# A second recipe follows the swap file itself, and so tells when the first recipe would have run.
look_with() { # CASE KEYS-TO-QUIT EDITOR...
    follow "$1" "cat \"\$0/conf\" >>$1.loaded"
    on 1 config-reload "@/$1/.conf.swp" touch "$1.swapped" 2>/dev/null &
    { eventually test -e "$1.swapped" >/dev/null && printf %b "$2"; } |
        HOME=$WORK TERM=xterm timeout 60 script -qec "${*:3} $a/$1/conf" /dev/null >/dev/null
    check "ordinary: $1's swap file counts if the recipe names that file" test -e "$1.swapped"
    echo new >"$a/$1/conf"
    eventually grep -q new "$1.loaded"
    check "a look with $1 causes no run" test "$(grep -c old "$1.loaded")" = 1
}
if installed vim.tiny nano script; then
    look_with vim ':q\r' vim.tiny -u NONE -N
    look_with nano '\030' nano --ignorercfiles --locking
    HOME=$WORK vim.tiny -u NONE -N -es -c 's/new/saved/' -c wq "$a/vim/conf"
    check "ordinary: a file that vim saves counts" eventually grep -q saved vim.loaded
fi

echo "# loops"
follow burst true
for _ in {1..12}; do runs_for burst store "$a/burst/conf"; done
timed check "ordinary: a burst of changes causes no warning" not has_warned burst
wait $periodic
timed check "ordinary: a change in each second causes no warning" not has_warned periodic
check "a command that writes its state into the directory causes a warning" eventually has_warned state
check "so does a command whose output goes there" eventually has_warned log
check "the command still runs" eventually has_run_after state $(($(runs state) + 12))
check "the warning comes once" test "$(warnings state)" = 1
check "ordinary: the repetitions of a failed command cause no warning" not has_warned failing
finish
