#!/bin/bash
# The rollout of docs/configuration.md runs as printed, with Debian's nginx under real systemd. It then meets a reboot during a halt,
# a host that dies in its turn, an outage, and an nginx that starts slowly. Hosts 1 to 3 have replicas and nginx. Host 4 deploys.
# Label: soak
# shellcheck disable=SC2016 # The hosts' shells expand what they are given.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"
PATIENCE=120

stage() { echo "# $SECONDS s: $1"; }
text() { example configuration.md "$1"; }
prints() { # COMMAND EXPECTED
    local said
    said=$(ON_SECONDS=700 on 4 bash -c "cd /root; $1" 2>&1 </dev/null)
    echo "$said"
    # shellcheck disable=SC2053  # It is a pattern.
    [[ $said == ${2//…/*} ]]
}
# The held hosts report a moment after the halt, which a person does not notice.
type_block() { # TEXT
    local line command='' expected='' again
    while IFS= read -r line; do
        [[ $line == '$ '* ]] || { expected+=$line$'\n' && continue; }
        if [[ $command == cut* ]]; then again=(eventually); else again=(); fi
        [[ ! $command ]] || check "$command" "${again[@]}" prints "$command" "${expected%$'\n'}"
        command=${line#'$ '} expected=''
    done < <(text "$1" && echo '$ ')
}
serves() { [[ $(on 4 curl -fsm 5 "10.0.0.$1:8080") == "$2" ]]; } # H TEXT
all_serve() { serves 1 "$1" && serves 2 "$1" && serves 3 "$1"; }
states() { on 4 sh -c 'cut -d " " -f 1,3 /mnt/pact/rollout/hosts/*'; }
states_are() { [[ $(states | cut -d ' ' -f 2 | sort | xargs) == "$*" ]]; }
deploy() { eventually on 4 sh -c 'cd /root && echo "server { listen 8080; return 200 $0; }" >conf/site.conf && pactctl apply conf /nginx' "$1" >/dev/null; }
wait_gives() { ON_SECONDS=200 on 4 pactfs-rollout-wait /mnt/pact/nginx /mnt/pact/rollout; (($? == $1)); }
has_file() { grep -q "$2" "$(disk "$1")/etc/nginx/conf.d/shared.conf"; } # H TEXT
find_trial() { trying=$(states | sed -n 's/^host\(.\) trying$/\1/p') && [[ $trying ]] && has_file "$trying" "$1"; }

prepare_hosts
with_image_lock apt_in_image install --download-only nginx curl ||
    skip "the packages of the hosts cannot be downloaded: $(tail -n 1 "$WORK/said")"
for h in 1 2 3 4; do
    new_host $h
    text /etc/tasks/ | put $h /etc/systemd/system/task@.service
    boot $h
    ON_SECONDS=600 on $h sh -c "dpkg -i /root/pactfs.deb &&
        DEBIAN_FRONTEND=noninteractive apt-get install -y --no-download --no-install-recommends curl $( ((h == 4)) || echo nginx)" \
        >"$WORK/said" 2>&1 || fail "host $h does not install its packages: $(tail -n 3 "$WORK/said")"
done
check "the hosts form a cluster" found_cluster || finish
check "host 4 joins" on 4 pactctl join - < <(ssh a pactctl invite --once) || finish
on 4 mkdir /mnt/pact/nginx
for h in 1 2 3; do
    text --rollout | put $h /etc/tasks/nginx
    on $h systemctl --quiet enable --now task@nginx || fail "host $h does not start its task"
done
eventually states_are refused refused refused

stage "the first file, and a bad one"
type_block 'mkdir conf'
check "each nginx serves the first file" all_serve hello
type_block 'return 500'
check "each nginx still serves that file" eventually all_serve hello

stage "a reboot during the halt"
shut_down 2
boot 2
check "the host serves its good file" eventually serves 2 hello
eventually eval 'journal 2 --unit pactfs@mnt-pact | grep -q answers && unit_is 2 task@nginx active'
check "  and the halt stays" eventually states_are failed held held
type_block 'pactctl revert'
check "each nginx serves the first file after the undo" all_serve hello

stage "a host dies in its turn"
deploy second
eventually find_trial second
dead=$trying
cut_power "$dead"
check "the rollout halts" wait_gives 3
for h in 1 2 3; do ((h == dead)) || check "host $h keeps its file" serves $h hello; done
ln -s /dev/null "$(disk "$dead")/etc/systemd/system/pactfs@mnt-pact.service"
boot "$dead"
check "the host gets its old file back without a mount" eventually serves "$dead" hello
on "$dead" sh -c 'systemctl --quiet unmask pactfs@mnt-pact && systemctl start pactfs@mnt-pact'
check "  and has failed" eventually states_are failed held held
on 4 sh -c "$(grep -oP 'at fault, `\K[^`]+' "$(dirname "$0")/../../../docs/configuration.md")"
check "rm resumes the rollout" eventually wait_gives 0
check "  to all hosts" all_serve second

stage "an outage in a turn"
eventually have_votes 1 2 3
deploy third
eventually find_trial third
for h in 1 2 3; do on $h systemctl --no-block stop pactd; done
for h in 1 2 3; do eventually on $h grep -qx 'state expired' /mnt/pact/.pact/session; done
check "each nginx serves the old file during the outage" eventually all_serve second
for h in 1 2 3; do on $h systemctl --no-block start pactd; done
check "the rollout halts afterwards" eventually wait_gives 3
deploy fourth
check "the next change reaches all hosts" eventually wait_gives 0
check "  which serve it" all_serve fourth

stage "a change while nginx starts"
put 3 /etc/systemd/system/nginx.service.d/slow.conf <<<$'[Service]\nExecStartPost=sh -c "until test -e /run/go; do sleep 0.1; done"'
on 3 sh -c 'systemctl daemon-reload && systemctl stop nginx && systemctl --no-block start nginx'
eventually serves 3 fourth
deploy fifth
check "the reload is refused, and not lost" eventually eval 'journal 3 --unit task@nginx | grep -q activating'
on 3 touch /run/go
eventually unit_is 3 nginx active
check "the host serves the new file after its start" eventually serves 3 fifth
check "  and has halted nobody" eventually wait_gives 0
stage "the end"
finish
