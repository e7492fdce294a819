#!/bin/bash
# pactctl host configure checks settings, and lays them over pactd.conf. ansible.sh tests the restart under systemd.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"
conf=$WORK/1/pactd.conf

configure() { printf '%s\n' "$@" | on 1 -j host configure - | jq .changed; } # LINE...
values_of() { sed -n "s/^$1 = \([^ ]*\).*/\1/p" "$conf"; }
is_refused() { # MESSAGE LINE...
    cp "$conf" "$WORK/before"
    ! printf '%s\n' "${@:2}" | on 1 host configure - 2>"$WORK/refusal" && grep -F "$1" "$WORK/refusal" && cmp "$conf" "$WORK/before"
}

mkdir "$WORK/1"
printf 'History: 24h # by hand\r\ndata = /replaced\nlog-level = info' >"$conf"
gives "a setting that the file has already changes nothing" false configure 'history = 24h'
check "a wrong value is refused before init" is_refused 'not a number of milliseconds' 'silence = 1'
data="data = \"$WORK/other #disk\""
gives "the data directory can be chosen before init" true configure "$data"
found
check "the replica uses that directory" test -s "$WORK/other #disk/meta"
cp "$conf" "$WORK/original"

gives "-n tells of a change" '{"changed":true,"restarted":false}' on 1 -j host configure -n - <<<"$data"$'\nhistory = 2h'
check "-n changes nothing" cmp "$conf" "$WORK/original"
gives "new settings are written" true configure "$data" 'history = 2h' 'http = 7381'
gives "another order and spelling change nothing" false configure 'HTTP: "7381"' 'history=2h # short' "$data"
gives "a value changes again" true configure "$data" 'history = 3h' 'http = 7381'
gives "only the new value is left" 3h values_of history
stop 1 && start 1
check "the replica starts with the settings" curl -fsS http://127.0.0.1:7381/health

check "an unknown setting is refused" is_refused 'no such setting' "$data" 'histroy = 1h'
check "a line without a value is refused" is_refused 'no value' "$data" 'history ='
check "a repeated setting is refused" is_refused 'given twice' "$data" 'history = 1h' 'History = 2h'
check "too many settings are refused" is_refused 'too many' name{1..65}=1
for name in id ensemble key adopt recover restore; do check "$name is refused" is_refused 'makes no repair' "$data" "$name = 1"; done
exits 1 'No such file' on 1 host configure "$WORK/missing"
exits 2 'host configure takes' on 1 host configure

gives "settings are taken back" true configure "$data"
check "the file is as before" diff "$conf" "$WORK/original"
gives "the data directory stays if it is left out" false configure '# nothing'
configure 'data = /elsewhere' 'history = 1h' &>"$WORK/warning"
check "another directory is no error" test $? = 0
check "but causes a warning" grep -F "stays $WORK/other #disk" "$WORK/warning"
gives "the settings beside another directory are written" 1h values_of history
check "but that directory is not" diff <(grep data "$conf") <(grep data "$WORK/original")
check "the checked copy is gone" test ! -e "$conf.candidate"
stop 1

echo 'listen = 127.0.0.1' >>"$conf"
configure 'listen = 0.0.0.0' >/dev/null
on 1 host move 127.0.0.9 >/dev/null
configure 'listen = 0.0.0.0' 'history = 1h' >/dev/null
cp "$conf" "$WORK/moved"
on 1 host move 127.0.0.9 >/dev/null
check "a repeated move leaves the file as it is" cmp "$conf" "$WORK/moved"
configure '# nothing' >/dev/null
gives "a setting that returns has followed the move" 127.0.0.9 values_of listen
finish
