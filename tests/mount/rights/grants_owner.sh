#!/bin/bash
# A node that was made with {owner=PID} goes with its process, also after the mount has lost the right to its place.
# A new file that was never committed goes with its writer likewise.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

KEYS=$WORK/keys
"$PACT_BIN/pactctl" keygen "$KEYS" >/dev/null
start_ensemble 1
all=$WORK/all team=$WORK/team
start_mount "$all"
mkdir "$all"/{team,away,revoked,read-only}
ctl grant --key-out "$WORK/team.key" team /team rw >/dev/null
ctl grant team /revoked rw
ctl grant team /read-only rw
start_mount "$team" -o "key=$WORK/team.key,session_timeout=60s"
value_of "$team/.pact/session" session
session=$VALUE

has_content() { sync "$all" && test -s "$all/$1"; }
# own PATH...: a process, $owner, makes these files on the team's mount and owns them.
own() {
    # shellcheck disable=SC2016  # The inner shell names itself.
    (cd "$team" && exec sh -c 'for path; do echo x >"$path{owner=$$}"; done; exec sleep 600' sh "$@") &
    owner=$!
    eventually has_content "${*: -1}" || fail "the nodes were not made"
}
# shellcheck disable=SC2317  # called by eventually
{
    none_left() { [[ $(ctl ls -R /) != *leader* ]]; }
    says() { value_of "$team/.pact/session" "$1" && [[ $VALUE == "$2" ]]; }
    has_other_worker() { [[ $(worker_of "$(mount_pid "$team")") =~ ^[0-9]+$ && ${BASH_REMATCH[0]} != "$1" ]]; }
}
hidden() { eventually not test -e "$team/$1" || fail "the team still sees $1"; }
# goes WHAT: kills the owner, and checks that its files are removed.
goes() {
    check "$1: the node stays while its process lives" not none_left
    kill_hard "$owner"
    check "and goes with it" eventually none_left
    check "and the mount forgets it" eventually says owned 0
}

own team/leader
mv "$all/team/leader" "$all/away"
hidden team/leader
goes "a file that was moved away"

mkdir "$team/team/d"
own team/d/leader team/leader
mv "$all/team/d" "$all/away"
hidden team/d
goes "a directory that was moved away, beside a node that stayed"

own team/leader
ln "$all/team/leader" "$all/away/leader"
rm "$team/team/leader"
goes "a file whose last name is outside"

own team/leader
ln "$all/team/leader" "$all/away/leader"
echo new >"$team/team/new"
mv "$team/team/new" "$team/team/leader"
rm "$team/team/leader"
goes "a file whose name inside was replaced"

own revoked/leader read-only/leader
ctl revoke team /revoked
ctl grant team /read-only r
hidden revoked
goes "a grant that was revoked or narrowed"

if needs resent_calls; then
    own team/leader
    mv "$all/team/leader" "$all/away"
    hidden team/leader
    worker=$(worker_of "$(mount_pid "$team")")
    kill -9 "$worker"
    eventually has_other_worker "$worker" || fail "no worker took over"
    check "a new worker knows the owner of a node out of sight" eventually says owned 1
    goes "a worker that was replaced"
fi

own team/leader
stop_replica 1
freeze "$(worker_of "$(mount_pid "$team")")"
start_replica 1
eventually mv "$all/team/leader" "$all/away" || fail "the replica does not come back"
kill -CONT "$(worker_of "$(mount_pid "$team")")"
hidden team/leader
goes "a move while the mount was not connected"

own team/taken
mv "$all/team/taken" "$all/team/taken{ephemeral}"
kill_hard "$owner"
eventually says owned 0 || fail "the mount does not forget the node"
check "a node that another session has taken over stays" ctl stat /team/taken

# create DIRECTORY: a process, $writer, creates a file in this new directory of the team, and does not commit the file.
create() {
    mkdir "$team/team/$1"
    (cd / && exec sleep 600 3>"$team/team/$1/new") &
    writer=$!
    eventually test -e "$team/team/$1/new" || fail "the file was not made"
    sync "$all"
}
# ends WHAT DIRECTORY: kills the writer, and checks that the directory becomes empty.
ends() {
    check "$1: the uncommitted name stays while its writer lives" not rmdir "$all/$2"
    kill_hard "$writer"
    check "and ends with it" eventually rmdir "$all/$2"
}

create moved
mv "$all/team/moved" "$all/away"
hidden team/moved
ends "a directory that was moved away" away/moved

if needs resent_calls; then
    create inherited
    mv "$all/team/inherited" "$all/away"
    hidden team/inherited
    worker=$(worker_of "$(mount_pid "$team")")
    kill -9 "$worker"
    eventually has_other_worker "$worker" || fail "no worker took over"
    ends "a worker that was replaced" away/inherited
fi

create narrowed
ctl grant team /team r
ends "a grant that was narrowed" team/narrowed
ctl grant team /team rw

create revoked
ctl revoke team /team
hidden team
ends "a grant that was revoked" team/revoked

check "all this has happened in one session" says session "$session"
stop_mount "$team"
stop_mount "$all"
stop_ensemble
finish
