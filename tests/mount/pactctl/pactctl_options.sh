#!/bin/bash
# Every command and verb of pactctl accepts `--` before its operands. Options may stand anywhere, and an operand may begin with a dash.
# Label: default
. "$(dirname "$0")/../support/pactctl.common"
start_pactd
cd "$WORK" || exit
ctl mkdir /app
for name in app/port -x; do ctl create -- "$name" 80 >/dev/null; done
# With this directory, the commands that set up a host touch no file and no unit of the machine.
run() { EDITOR=true ctl --config-dir "$WORK/config" "$@"; }

# Each line has a command, the exit status, and the operands. Each refusal with status 2 concerns the operand's own value.
# `watch` is missing, because its `--` begins the command to run.
tested=(watch)
while IFS='|' read -r command status operands; do
    read -ra words <<<"$command -- $operands"
    status_is "$status" run "${words[@]}"
    check "  and takes the operands" not grep -E 'see pactctl help|unknown option|(^| )--(:| is)' "$WORK/out"
    tested+=("$command")
done <<'END'
init|2|127.0.0.1:x
invite|1|
invitations|1|withdraw ffff
join|1|-
leave|0|
keygen|0|keys
hosts|0|
host status|0|
host configure|1|missing
host upgrade|1|replica
host move|1|127.0.0.2
host renumber|2|x
host revoke|1|nobody
host prune --unseen 1d|0|
host rekey|1|
host retire-shared-key --force|1|nobody
host restart-paths|2|x
status|0|
health|0|
ls|0|/app
stat|0|/app
get|0|/app/port
set|0|/app/port 81
edit|0|/app/port
create|0|/file one
mkdir|0|/directory
rm|0|/file
txn|1|missing
apply -n|0|keys /directory
backup|0|backup
revert --from backup|0|/app
export|0|/app app.tar
import|0|app.tar /directory
restore|1|missing
from-zookeeper -n|1|missing
to-zookeeper -n|1|missing
log|0|/app
sync|0|
sessions|1|end fffffff
locks|0|
lock|0|/lock true
elect|0|/election true
hold|1|missing true
grant --key-out missing/key|1|web /missing r
revoke|1|nobody
rekey --end-old|1|nobody
whoami|0|/app
principals|0|
member add|2|x
member remove|1|9
member replace|2|x
member set|2|x
limits|0|file=1M
quota|0|/app
digest|0|
completion|0|bash
help|0|ls
END
topics() { grep -oP '^((host|member) )?[a-z][a-z-]+' | sort; }
gives "the table has each command" "$(run help all | sed -n 's/^  //p' | topics)" topics < <(printf '%s\n' "${tested[@]}")
exits 1 "member 9: " run member -- remove 9
exits 1 "there is no session" run sessions end -- fffffff

gives "an operand with a dash after --" 80 ctl get -- -x
gives "  and without --, if the command has no options" 80 ctl get -x
# These commands were released without options, so they take any word for an operand. A command's first option must not change that.
for command in stat get edit txn revoke whoami completion help; do
    for word in -odd --odd; do
        run "$command" "$word" </dev/null &>"$WORK/bare"
        run "$command" -- "$word" </dev/null &>"$WORK/marked"
        check "$command takes $word for an operand" diff "$WORK/bare" "$WORK/marked"
    done
done
gives "-- as a value" -- eval 'ctl set /app/port -- && ctl get /app/port'
check "the only word after rm -r is the path" ctl rm -r -x
exits 1 "no such znode" ctl get /-x

check "an abbreviated option after the operands takes the next word" ctl export /app copy.tar --f backup
check "  and leaves the operands alone" test -s copy.tar
exits 2 "export: --from takes a backup file" ctl export /app copy.tar --from
check "a shared option whose letter the command uses too" "$PACT_BIN/pactctl" lock --servers "$SERVERS" /lock true
exits 2 "host: unknown option --nonsense" run host status --nonsense
exits 2 "host status takes nothing" run host status --force
exits 2 "check takes either --if-version or --absent" eval 'ctl txn - <<<"check --absent --if-version 1 /app"'
stop_pactd
finish
