#!/bin/bash
# Programs in five languages on four hosts take one fair lock, while links are cut and holders are killed. Their jobs work in a
# file outside the mount, which shows whether two have ever run at once. The test has 60 turns, or 1,000 with PACT_SOAK.
# This test runs without reloads, because it cuts the links.
# Label: alone
# shellcheck disable=SC2016  # The inner shells expand these variables.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/separate_hosts.common
. "$(dirname "$0")/../support/separate_hosts.common"
# shellcheck source=tests/mount/locks/languages.common
. "$(dirname "$0")/languages.common"
turns=$(limit 1000 60) hosts=(a b c d)
cd "$WORK" || exit 1

# A job holds a local lock. If the file `linger` names its language, it goes on until somebody ends it.
cat >job <<'END'
exec 8>>alone
flock -n 8 || echo "$1 has started beside $(tail -n 1 turns)" >>overlaps
echo "$1" >>turns
if rm "linger-$1" 2>/dev/null; then
    echo "$(uname -n) $$" >lingers
    while :; do echo "$1" >>work; sleep 0.05 8>&-; done
fi
END
has_turns() { (($(wc -l <turns) >= $1)); }
has_lost_session() { (($(grep -c 'session was lost' "$WORK/$1.log") > $2)); } # HOST COUNT
cut_off() { # HOST
    local losses
    losses=$(grep -c 'session was lost' "$WORK/$1.log")
    cut_link "$1"
    eventually has_lost_session "$1" "$losses" && eventually has_turns $(($(wc -l <turns) + 1))
    mend_link "$1"
}
kill_holder() { on "$1" sh -c 'kill -9 "-$(ps -o pgid= -p "$0" | tr -d " ")"' "$2"; } # HOST JOB

prepare_languages
start_pactd
for host in "${hosts[@]}"; do boot_far_host "$host" -o session_timeout=4s; done
on a mkdir -m 777 "$WORK/a/queue"
touch turns
loops=()
for i in "${!LANGUAGES[@]}"; do
    host=${hosts[i % 4]}
    on "$host" sync "$WORK/$host"
    language_command "${LANGUAGES[i]}"
    # A lost lock fences its whole process group, so each run gets its own.
    spawn "$host" sh -c 'until [ -e stop ]; do setsid -w "$@" || sleep 0.1; done' sh "${COMMAND[@]}" "$WORK/$host/queue" \
        sh job "${LANGUAGES[i]}" 2>>contenders.log
    loops+=("$SPAWNED")
done

cuts=0 kills=0
for ((round = 0; round < ${#LANGUAGES[@]} || $(wc -l <turns) < turns; round++)); do
    for trouble in cut_off kill_holder; do
        rm -f lingers
        touch "linger-${LANGUAGES[round % ${#LANGUAGES[@]}]}"
        eventually test -s lingers || fail "${LANGUAGES[round % ${#LANGUAGES[@]}]} gets no turn: $(tail contenders.log)"
        read -r host pid <lingers
        "$trouble" "$host" "$pid"
        if [[ $trouble == cut_off ]]; then ((++cuts)); else ((++kills)); fi
        [[ ! -e overlaps ]] || break 2
        eventually has_turns $(($(wc -l <turns) + $(limit 20 4))) || fail "the queue stands still"
    done
done
touch stop
echo "# $(wc -l <turns) turns, $cuts cuts, $kills kills: $(sort turns | uniq -c | xargs)"
check "no two jobs have run at once" not cat overlaps
for host in "${hosts[@]}"; do crash_host "$host"; done
finish
