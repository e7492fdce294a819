#!/bin/bash
# A name with a newline or an escape sequence cannot add a line or control the terminal. This is checked for pactctl's
# lists and errors, for the logs, and for the output of the examples.
. "$(dirname "$0")/../support/lib.sh"
recipes=$(dirname "$0")/../../../examples

hostile=$'x\nforged\e]0;title\a\u009b'
shown='x\012forged\033]0;title\007\302\233'
is_harmless() { ! LC_ALL=C grep -aE $'^forged|[\e\a]|\xc2\x9b' "$1"; }
shows() { is_harmless "$1" && grep -qF -- "$2" "$1"; } # FILE TEXT
escapes() { "$@" >"$WORK/output" 2>&1 </dev/null; shows "$WORK/output" "$shown"; }

start_pactd --log-level debug
m=$WORK/m
start_mount "$m"
mkdir -p "$m/d/$hostile/below"
unshare --uts python3 -c 'import os, socket, sys; socket.sethostname(sys.argv[1]); os.execv(sys.argv[2], sys.argv[2:])' \
    "$hostile" "$PACT_BIN/pactctl" -s "$SERVERS" lock /lock sleep 1000 &
locker=$!
is_locked() { [[ $(ctl locks) == */lock* ]]; }
eventually is_locked || fail "the lock is not taken"

check "pactctl ls escapes a name" escapes ctl ls -R /
check "pactctl locks escapes a host" escapes ctl locks
check "pactctl sessions escapes a host" escapes ctl sessions
check "an error escapes a name that a pattern has matched" escapes ctl rm '/d/*'
check "a usage error escapes its argument" escapes ctl "$hostile"
on_terminal() { python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$@" </dev/null | tr -d '\r'; }
check "pactctl create escapes the path that it prints on a terminal" escapes on_terminal "$PACT_BIN/pactctl" -s "$SERVERS" create "/d/$hostile/new" ''
check "pactctl create leaves a backslash for scripts" test "$(ctl create '/a\b' '')" = '/a\b'
tar -C "$m/d" -cf "$WORK/d.tar" .
check "pactctl import escapes a name only once" escapes ctl import "$WORK/d.tar" /d
mkdir "$WORK/checkout" && printf 'a\tb\r\nx\e[2K\e[1A\xc2\x9b\x9b\b\rz ü\n' >"$WORK/checkout/file"
plan_shows() { "$@" -s "$SERVERS" apply -n "$WORK/checkout" /new >"$WORK/plan" && shows "$WORK/plan" '+x\033[2K\033[1A\302\233\233\010\015z ü'; }
check "pactctl apply -n escapes a file's content on a terminal" plan_shows on_terminal "$PACT_BIN/pactctl"
check "and in a pipe" plan_shows "$PACT_BIN/pactctl"
check "but not its tabs and the ends of its lines" grep -qxF $'+a\tb\r' "$WORK/plan"
ctl --json ls /d >"$WORK/json"
check "JSON has no raw control character" is_harmless "$WORK/json"
check "JSON has the exact name" python3 -c 'import json, sys; sys.exit(json.load(open(sys.argv[1]))["path"] != sys.argv[2])' \
    "$WORK/json" "/d/$hostile"
"$PACT_BIN/pactctl" -s "$SERVERS" watch "/d/$hostile" >"$WORK/watch" 2>&1 &
watcher=$!
watch_shows() { ctl set "/d/$hostile/new" "$RANDOM" && shows "$WORK/watch" "changed /d/$shown/new"; }
check "pactctl watch escapes a path" eventually watch_shows
kill $watcher $locker
wait $watcher $locker
check "the replica's log escapes a host" shows "$WORK/pactd.log" "$shown"
check "pactd escapes a bad argument" escapes "$PACT_BIN/pactd" "$hostile"
check "pactfs escapes a missing mountpoint" escapes "$PACT_BIN/pactfs" "$SERVERS" "$WORK/$hostile/none"
(cd / && exec "$PACT_BIN/pactfs" "$SERVERS" "$(mkdir "$WORK/$hostile" && echo "$WORK/$hostile")" -f 2>"$WORK/named.log") &
MOUNT_PIDS[$WORK/$hostile]=$!
check "a mount's log escapes its mountpoint" eventually shows "$WORK/named.log" "answers at $WORK/$shown"
stop_mount "$WORK/$hostile"

echo "# the examples"
has_lines() { [[ $(wc -l <"$1") == "$2" ]] && is_harmless "$1"; }
prints_lines() { "${@:2}" >"$WORK/output" && has_lines "$WORK/output" "$1"; }
mkdir "$m/web" "$m/group" "$m/config" "$m/leader" "$m/leader/0000000000-$hostile"
echo 10.0.0.1:80 >"$m/web/$hostile"
printf '10.0.0.2:80\nforged\n' >"$m/web/two-lines"
echo '10.0.0.3:80; include /etc/passwd' >"$m/web/two-directives"
echo '[::1]:80 weight=5' >"$m/web/good"
"$recipes/service-discovery" "$m/web" "$WORK/upstream" &
recipe_pids=($!)
eventually test -e "$WORK/upstream"
check "service-discovery writes one line for each usable entry" has_lines "$WORK/upstream" 2
check "service-discovery keeps an address with parameters" grep -qxF 'server [::1]:80 weight=5; # good' "$WORK/upstream"
check "service-registry lists one line for each entry" prints_lines 4 "$recipes/service-registry" "$m/web" list
check "leader-election names the leader in one line" prints_lines 1 "$recipes/leader-election" "$m/leader"

mkdir "$m/group/first"
"$recipes/group-membership" "$m/group" watch >"$WORK/members" &
recipe_pids+=($!)
eventually grep -qx '+ first' "$WORK/members"
mkdir "$m/group/$hostile" "$m/group/"$'y\nDELETE_SELF' "$m/group/last"
check "group-membership takes no name for an event" eventually grep -qx '+ last' "$WORK/members"
check "group-membership reports each member in one line" has_lines "$WORK/members" 4
check "group-membership lists one line for each member" prints_lines 4 "$recipes/group-membership" "$m/group" list

echo one >"$m/config/web"
"$recipes/config-reload" "$m/config/web" cp "$m/config/web" "$WORK/loaded" &
recipe_pids+=($!)
eventually grep -qx one "$WORK/loaded"
mkdir "$m/config/"$'y\nUNMOUNT'
echo two >"$m/config/web"
check "config-reload takes no name for an event" eventually grep -qx two "$WORK/loaded"
kill "${recipe_pids[@]}"
wait "${recipe_pids[@]}"

stop_mount "$m"
stop_pactd
finish
