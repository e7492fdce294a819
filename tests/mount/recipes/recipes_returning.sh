#!/bin/bash
# After an outage, config-render keeps its file while ephemeral entries may return. No other change waits for those entries.
# Each case has a directory and a recipe of its own, and all cases share one outage.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
exec </dev/null
remount "$a" session_timeout=6s
remount "$b" session_timeout=6s,op_timeout=1s
remount "$c" session_timeout=120s

# The outage ends the entries of mount a, but not those of mount c.
register() { echo "${4:-up}" >"$1/$2/{ephemeral}$3"; } # MOUNT CASE NAME [CONTENT]
shows() { [[ $(xargs <"$1") == "$2" ]]; } 2>/dev/null
has_waited() { grep 'lacks ephemeral entries' "$1.said"; }
has_expired() { grep -qx 'state expired' "$1/.pact/session"; }
is_prompt() { # TITLE CASE TEXT
    check "ordinary: $1" eventually shows "$2" "$3"
    timed check "  at once" test $((SECONDS - began)) -lt 12
}

lasting=(removed rewritten renamed added protected template)
cases=("${lasting[@]}" staggered dead primary replaced election link deployed partial promoted described)
(cd "$c" && mkdir "${cases[@]}") && sync "$a"
for case in "${lasting[@]}"; do echo old >"$c/$case/key"; done
for case in "${lasting[@]}" staggered dead primary replaced deployed; do register "$a" "$case" one; done
for name in two three; do register "$a" staggered $name; done
register "$a" primary leader 10.0.0.1
mkdir "$a"/promoted/{primary,standby} && register "$a" promoted/primary one && register "$a" promoted/standby two
echo old >"$a/described/.pact/data" && register "$a" described one
for name in one two; do register "$c" election "{seq}-$name"; done
register "$c" link one && ln -s one "$c/link/current"
register "$c" partial one && noise 3000000 >"$c/partial/.unused"
sync "$b"
for case in "${cases[@]}"; do
    echo 'for name in $(ls); do echo "$name=$(cat $name)"; done; find . -name key -perm 600' >"$case.template"
    [[ $case != promoted ]] || echo 'ls primary' >"$case.template"
    [[ $case != described ]] || echo 'cat .pact/data' >"$case.template"
    on 1 config-render --settle 0.1 --template "$case.template" --reload "xargs <$case >>$case.loaded" "@/$case" "$case" sh 2>"$case.said" &
done
for case in "${cases[@]}"; do eventually test -s "$case.loaded" || fail "$case has no file"; done

stop_pactd
eventually has_expired "$a" && eventually has_expired "$b"
echo 'sleep 3; cat one' >partial.template
check "ordinary: in an outage, a slow template is rendered beside a file that is not loaded" eventually shows partial up
start_pactd
eventually test ! -e "$b/dead/one"
began=$SECONDS
eventually sync "$a" "$c"
for case in "${lasting[@]}" staggered dead primary replaced deployed promoted described; do
    check "$case: the recipe says that it waits" eventually has_waited "$case"
done

register "$c" staggered new
register "$c" staggered one
rm "$c/removed/key"
echo new >"$c/rewritten/key"
mv "$c"/renamed/{key,kez}
echo new >"$c/added/key2" && rm "$c/added/key"
chmod 600 "$c/protected/key"
echo 'echo new' >template.template
register "$c" primary leader 10.0.0.2
register "$c" replaced green
register "$c" deployed one
register "$c" promoted/primary two
echo new >"$c/described/.pact/data"
rm "$c"/election/*-one "$c/link/current"
is_prompt "a lasting file is removed" removed ''
is_prompt "a lasting file is rewritten" rewritten key=new
is_prompt "a lasting file is renamed" renamed kez=old
is_prompt "a lasting file gives way to another" added key2=new
is_prompt "a lasting file gets another mode" protected 'key=old ./key'
is_prompt "the template changes" template new
is_prompt "a new leader publishes its address, while the old leader stays away" primary leader=10.0.0.2
is_prompt "a service is replaced under another name" replaced green=up
is_prompt "a standby becomes the primary" promoted two
is_prompt "a directory's own data changes" described new
is_prompt "the leader of an election stops" election 0000000001-two=up
is_prompt "a symlink to an ephemeral entry is removed" link one=up
for case in election link; do check "$case: the recipe has never waited" not has_waited $case; done
register "$c" deployed two
eventually shows deployed 'one=up two=up'
rm "$c/deployed/one"
is_prompt "a service that has returned stops" deployed two=up

timed check "the file stays while services return one by one" lines staggered.loaded 1
register "$c" staggered two
check "a new service is listed when enough services are there" eventually grep -q new staggered
timed check "a service that does not return is still awaited" shows dead one=up
stop_pactd
check "that service leaves, although another outage has begun" eventually shows dead ''
timed check "  after 15 seconds" test $((SECONDS - began)) -ge 13 -a $((SECONDS - began)) -le 19
check "the wait was reported once" test "$(has_waited dead | wc -l)" = 1
start_pactd
finish
