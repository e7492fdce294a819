#!/bin/bash
# .pact/at shows an earlier state of a directory to diff, cp and ls. A relative time stays fixed for one process. A
# state that cannot be shown is refused at once, with the reason in the log. A key sees no more of the past than of the
# present. Open past directories survive the worker's death.
# Label: default essential
# shellcheck disable=SC2016  # what is given to `eval` expands there
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys m=$WORK/m
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
start_mount "$m"
cd "$m" || exit 1
gives() { # ERRNO CALL ARGUMENT...
    local wanted=$1 got
    shift
    got=$("$PACT_TESTS/op" "$@")
    check "$*: $wanted" test "$got" == "$wanted"
}
missing() { [[ $(ls -d "$1" 2>&1) == *'No such file or directory' ]]; }
refused() { # REASON PATH
    check "$2 is not there" missing "$2"
    check "as the log says: $1" eventually grep -qF -- ".pact/at/${2##*/}: $1" "$m.log"
}
denied() {
    local text
    text=$(ls "$1" 2>&1)
    echo "$text"
    [[ $text == *'Permission denied' ]]
}
# facts DIRECTORY [MORE]: what ls and stat show, but for the inode numbers
facts() {
    (cd "$1" && find . -printf "%P %M %n %U %G %s %T+ %l ${2-}\n" | sort &&
        find . ! -type l -print0 | sort -z | xargs -0 getfattr -d -m '^user\.[^p]')
}

mkdir -p app/old/deep
echo first >app/config
echo kept >app/old/deep/file
ln app/old/deep/file app/old/name
ln -s ../config app/old/link
mkfifo app/old/fifo
chmod 2750 app/old
chown 12:34 app/old/deep/file
setfattr -n user.color -v green app/config
touch -d '2001-02-03 04:05:06.789' app/config
echo 'of the directory' >app/.pact/data
echo 'of old' >app/old/.pact/data
echo 'nodes 100' >app/.pact/quota
then=$(facts app %C+) then_stat=$(cat app/.pact/stat) then_quota=$(cat app/.pact/quota)
mkdir after
zxid=$(getfattr --only-values -n user.pact.czxid after)
rm -r app/old
echo second >app/config
echo new >app/new
echo 'of now' >app/.pact/data
echo 'nodes 200' >app/.pact/quota

echo "# a directory at a zxid"
at=app/.pact/at/$zxid
check "all is as it was" test "$(facts "$at" %C+)" == "$then"
check "diff finds what has changed" test "$(diff -rq "$at" app | sed "s,$at,then,g" | tr '\n' ';')" == \
    'Files then/config and app/config differ;Only in app: new;Only in then: old;'
check "cp brings it back" cp -a "$at/old" app/
check "as it was" test "$(facts "$at/old")" == "$(facts app/old)"
check "a file with two names is one" test "$at/old/name" -ef "$at/old/deep/file"
check "and not the one that there is now" not test "$at/config" -ef app/config
check "the same in hexadecimal" test "$(cat "app/.pact/at/$(printf 0x%x "$zxid")/config")" == first
check "what was looked at is listed" test "$(ls app/.pact/at)" == "$(printf '%s\n' "$(printf 0x%x "$zxid")" "$zxid" | sort)"
check "in that directory alone" test -z "$(ls .pact/at)"
check "a directory's own data is as it was" test "$(cat "$at/.pact/data")" == 'of the directory'
check "with its size" test "$(stat -c %s "$at/.pact/data")" == 17
check "and what else its znode says" test "$(cat "$at/.pact/stat" "$at/.pact/quota")" == "$then_stat"$'\n'"$then_quota"
check "that is all" test "$(ls "$at/.pact")" == $'children\ndata\nquota\nstat'
check "and not listed, as ever" test "$(ls -A "$at")" == $'config\nold'
check "what it has no more is not there" missing "$at/.pact/locks"
check "cp brings that back, too" cp "$at/old/.pact/data" app/old/.pact/data
check "as it was" test "$(cat app/old/.pact/data)" == 'of old'
gives EROFS openw "$at/.pact/data"
gives EROFS openw "$at/config"
gives EROFS mkdir "$at/x"
gives EROFS unlink "$at/config"
gives EROFS rename "$at/config" app/x
gives EROFS chmod "$at/config"

echo "# a time ago, as in the manual page"
sleep 2 # The test needs time to pass.
echo third >app/config
check "a second ago it was another" test "$(cat app/.pact/at/-1s/config)" == second
seen=$SECONDS
examples=$(example reference/control-files.md .pact/at | sed "s,/mnt/pact,$m,g; s,-10m,-1s,g")
check "diff finds it" eval "[[ \$($(grep ^diff <<<"$examples")) == *'< third'*'> second'* ]]"
check "cp brings it back" eval "$(grep ^cp <<<"$examples")"
check "as it was" test "$(cat app/config)" == second
echo fourth >app/config

echo "# what cannot be shown"
refused 'before the beginning of the log' app/.pact/at/-400d
refused 'in the future' app/.pact/at/0xffffffffffff
refused 'not a zxid, nor a time as -10m' app/.pact/at/sometime
refused 'the directory was not there' "after/.pact/at/$((zxid - 1))"

echo "# a key to one directory"
mkdir team
echo secret >team/secret
echo old >team/early
mkdir before
early=$(getfattr --only-values -n user.pact.czxid before)
check "a key is given" ctl grant --key-out "$WORK/team.key" team /team rw
echo open >team/open
mkdir shared
late=$(getfattr --only-values -n user.pact.czxid shared)
mv team/secret .
KEYS='' start_mount "$WORK/team" -o "key=$WORK/team.key"
check "it shows what it may read" test "$(ls "$WORK/team/team/.pact/at/$late")" == $'early\nopen'
check "and nothing from before it was given" denied "$WORK/team/team/.pact/at/$early"
check "nor of the rest" denied "$WORK/team/.pact/at/$late"
check "others see all" test "$(ls "team/.pact/at/$late")" == $'early\nopen\nsecret'
stop_mount "$WORK/team"

if needs resent_calls; then
    echo "# the worker is killed"
    worker=$(worker_of "$(mount_pid "$m")")
    replaced() { now=$(worker_of "$(mount_pid "$m")") && [[ $now && $now != "$worker" ]]; }
    exec 3<"$at/config"
    cd "$at/old" || exit 1
    kill -9 "$worker"
    check "another takes over" eventually replaced
    check "who is in a directory of then goes on" test "$(cat deep/file)" == kept
    check "and lists it" test "$(ls)" == $'deep\nfifo\nlink\nname'
    check "and reads its own data" test "$(cat .pact/data)" == 'of old'
    check "an open file can be read" test "$(cat <&3)" == first
    exec 3<&-
    cd "$m" || exit 1
    check "and another moment looked up" test "$(cat "app/.pact/at/$late/config")" == fourth
fi

echo "# the same time ago, later"
while ((SECONDS - seen < 7)); do sleep 0.1; done
check "is a later moment" test "$(cat app/.pact/at/-1s/config)" == fourth
cd / || exit 1
stop_mount "$m"
stop_ensemble
finish
