#!/bin/bash
# The states of a rollout, the statuses of rollout-wait, and each row of the table of cases in docs/reference/recipes.md.
# A host's service is the file H/loaded, which the reload copies. It is unhealthy if that file has "bad", or while H/sick exists.
# This test runs without reloads, because its sessions time out.
# Label: costly
# Also after a change of: ^fs/recipes/(rollout|config_render|local/|base/hook)
# shellcheck disable=SC2016  # The inner shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
PATH=$PACT_BIN:$PATH
cd "$WORK" || exit 1
start_pactd
for host in a b c; do boot_far_host $host -o session_timeout=6s,op_timeout=3s; done
boot_host op -o session_timeout=300s
on op mkdir op/site op/rollout

declare -A waited=() pids=()
# While the test holds the lock on `gate`, the health check of a file with "slow" passes for ever, and the soak does not end.
start() { # NAME [HOST [ROLLOUT]]
    local host=${2:-$1} at=$WORK/at-$1
    mkdir -p "$at" && on "$host" sync "$WORK/$host"
    spawn "$host" pactfs-config-render --settle 0.1 --template /dev/null --check '! grep typo "$1" >&2' \
        --reload "cp $at/file $at/loaded; cat $at/file >>$at/history; ! grep -q slow $at/file || flock -s gate true" \
        --health "! grep bad $at/loaded >&2 && { [ ! -e $at/sick ] || grep -q cure $at/loaded; }" \
        --rollout "$WORK/$host/${3:-rollout}" --name "$1" --soak 0.2 "$WORK/$host/site" "$at/file" cat conf 2>>"$at/said" {gate}>&-
    waited[$1]=$SPAWNED pids[$1]=$PROGRAM_PID
}
stop() { kill "-${2:-TERM}" "${pids[$1]}" && eventually has_exited "${waited[$1]}"; } 2>/dev/null # NAME [SIGNAL]
publish() { on op sh -c 'echo "$0" >op/.new && mv op/.new op/site/conf' "$1"; }
wait_gives() { on op timeout "${LIMIT:-60}" pactfs-rollout-wait op/site "op/${ROLLOUT:-rollout}" "${@:2}"; (($? == $1)); } # STATUS [COUNT]
states_are() { [[ $(cut -d ' ' -f 3 op/rollout/hosts/* | sort | xargs) == "$*" ]]; }
name_in() { grep -l "^[^ ]* [^ ]* $1 " op/rollout/hosts/* | sed 's,.*/,,' | head -n 1; } # STATE
serve() { [[ $(cat "${@:2}" | sort -u) == "$1" ]]; }                                      # TEXT FILE...
all_serve() { serve "$1" at-{a,b,c}/{file,loaded}; }
tried() { (($(grep -lx "$2" at-*/history | wc -l) == $1)); } # HOSTS TEXT
is_not_halted() { on op sync op && [[ ! $(ls op/rollout/halted) && ! -e op/rollout/trying ]]; }
resume() { on op sh -c 'rm op/rollout/halted/*'; }
exec {gate}>gate
# Publishes a text with "slow", and sets $first to the host that stays in its turn until open_gate.
enter_turn() {
    flock "$gate"
    publish "$1"
    eventually states_are trying waiting waiting && eventually tried 1 "$1"
    first=$(name_in trying)
}
open_gate() { flock -u "$gate"; }

echo "# good and refused files"
publish one
on op mkdir op/rollout/hosts
check "without a host, the wait fails" wait_gives 1
for host in a b c; do start $host; done
check "the first file reaches all hosts" wait_gives 0 3
check "  which serve it" all_serve one
publish typo
check "a refused file gives 3" wait_gives 3
check "  and each line says why" eventually eval '(($(grep -l " refused 0x.* the check has failed: typo$" op/rollout/hosts/* | wc -l) == 3))'
on op rm op/site/conf
check "so does a template that fails" eventually grep -q ' refused .*cat has failed: .*No such file' op/rollout/hosts/a
check "  and the old file stays" all_serve one
enter_turn slow-1
on op script -qec 'pactfs-rollout-wait op/site op/rollout' /dev/null >screen </dev/null {gate}>&- &
check "a terminal shows the progress" eventually grep -q "0 of 3 hosts run .*; waiting for $first" screen
check "the hosts take turns" tried 1 slow-1
open_gate
check "  and the wait ends with the last one" wait $!
check "  when all serve the file" all_serve slow-1

echo "# a bad file, a reboot, a new host and a second change"
publish bad-1
check "a bad file gives 3" wait_gives 3
check "one host has failed, and the others are held" eventually states_are failed held held
check "  and one has loaded the file" tried 1 bad-1
check "  and has its old file back" all_serve slow-1
check "  and says why" grep -h ' failed 0x.* the health check has failed: bad-1$' op/rollout/hosts/*
cat op/rollout/hosts/* >lines
for host in a b c; do stop $host KILL && start $host; done
start new a
check "a new host is held" eventually grep -qs '^new - held ' op/rollout/hosts/new
check "  and gets no file" test ! -e at-new/file
check "restarted hosts have their lines again" eventually eval 'cat op/rollout/hosts/[abc] | diff lines -'
check "  and keep their files" all_serve slow-1
stop new && on op rm op/rollout/hosts/new
publish bad-2
check "a second bad change halts too" wait_gives 3
check "  at one host" eval 'eventually states_are failed held held && tried 1 bad-2'
publish two
check "a repair reaches all hosts" eval 'wait_gives 0 && all_serve two'
resume

echo "# SIGTERM in a turn"
enter_turn slow-2
kill "${pids[$first]}"
open_gate
eventually has_exited "${waited[$first]}"
check "the old file returns" serve two "at-$first"/{file,loaded}
check "  and the other hosts go on" eval 'wait_gives 0 2 && is_not_halted'

echo "# a dead host"
LIMIT=1 check "the wait goes on" wait_gives 124
on op script -qec 'pactfs-rollout-wait op/site op/rollout' /dev/null >screen </dev/null {gate}>&- &
eventually grep -q 'waiting for' screen
publish three
wait $!
check "  until the next change, which gives 4" test $? = 4
on op rm "op/rollout/hosts/$first"
check "without the host's line, the wait ends" wait_gives 0
start "$first"
wait_gives 0 3

echo "# a host dies in its turn"
enter_turn slow-3
crash_host "$first"
open_gate
check "the rollout halts" wait_gives 3
check "  before a second host has the file" eval 'eventually states_are held held trying && tried 1 slow-3'
new_host "$first"
start "$first" 2>/dev/null
check "without a mount, the host's start restores its file" eventually serve three "at-$first"/{file,loaded}
eventually has_exited "${waited[$first]}"
SERVERS=127.0.0.1:$(<".$first.port") mount_on "$first" -o session_timeout=6s,op_timeout=3s
start "$first"
check "with a mount, the host has failed" eventually states_are failed held held
resume
check "removing the halt resumes the rollout" eval 'wait_gives 0 && all_serve slow-3'

echo "# the last host dies in its turn"
for host in b c; do stop $host; done
flock "$gate"
publish slow-4
eventually tried 1 slow-4
stop a KILL
open_gate
check "the wait reports the halt, although no host is left to store it" wait_gives 3
publish four
for host in a b c; do start $host; done
check "the next version is not halted" eval 'wait_gives 0 && all_serve four'
resume

echo "# an unhealthy host"
touch at-a/sick
publish five
check "the host halts nobody" eval 'wait_gives 0 2 && eventually states_are ok ok unhealthy && is_not_halted'
check "  but fails the wait for all" wait_gives 3
check "  and keeps its old file" serve four at-a/{file,loaded}
rm at-a/sick
check "it tries again when it is healthy" eventually all_serve five
wait_gives 0
touch at-a/sick
publish cure
check "it keeps a file that heals it" eval 'wait_gives 0 && all_serve cure'
rm at-a/sick

echo "# an outage"
for host in a b c; do cut_link $host; done
for host in a b c; do eventually is_in_state $host expired; done
for host in a b c; do mend_link $host; done
publish six
check "idle hosts outlast their sessions" eval 'wait_gives 0 && all_serve six'
enter_turn slow-5
waiting=$(name_in waiting)
is_in_line() { ctl locks | grep -q " waits  *$waiting "; }
eventually is_in_line
cut_link "$first" && cut_link "$waiting"
eventually is_in_state "$first" expired && eventually is_in_state "$waiting" expired
open_gate
check "a host that cannot confirm its trial restores its file" eventually serve six "at-$first"/{file,loaded}
mend_link "$first" && mend_link "$waiting"
check "  and the rollout halts" eval 'wait_gives 3 && tried 1 slow-5'
eventually has_exited "${waited[$waiting]}"
wait "${waited[$waiting]}"
check "a host in line that loses its session exits with 1" test $? = 1
for host in a b c; do has_exited "${waited[$host]}" || stop $host; done

echo "# two racks"
for host in a b; do eventually is_in_state $host connected; done
publish seven
start a a rack1 && start b b rack2
for rack in rack1 rack2; do eventually test -d op/$rack/hosts && ROLLOUT=$rack wait_gives 0 1; done
flock "$gate"
publish slow-6
check "each rack has its own turn" eventually tried 2 slow-6
open_gate
stop a && stop b
start c c site/inside
wait "${waited[c]}"
check "a ROLLOUT in the DIRECTORY is refused" eval "(($? == 1)) && grep -q 'choose a ROLLOUT' at-c/said"
finish
