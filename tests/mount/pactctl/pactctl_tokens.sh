#!/bin/bash
# pactctl takes a token in a new name literally, but warns, and names the option with the token's effect.
# Label: default
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"
start_pactd
ctl mkdir /create /mkdir /parents /txn
by_create() { ctl create "/create/$1" x; }
by_mkdir() { ctl mkdir "/mkdir/$1"; }
by_parents() { ctl mkdir -p "/parents/$1/below"; }
by_txn() { printf "create /txn/%s x\n" "plain$RANDOM" "'$1'" | ctl txn -; } # The first line has no token.
warnings_of() { { "$@" >/dev/null || echo failed; } 2>&1; }

while read -r name options; do
    expected=${options:+"pactctl: warning: only a mount reads tokens, so the name $name is taken literally; for the token's effect, use create $options"}
    for way in create mkdir parents txn; do
        gives "$way $name: ${options:-no warning}" "$expected" warnings_of "by_$way" "$name"
        check "  and the name is literal" ctl stat "/$way/$name"
    done
done <<'END'
{ttl=1h}web -t TTL
job-{seq} -s
{ephemeral}web -e
{owner=1}web -e
{container}jobs -c
{ttl=1h}job-{seq} -s -t TTL
{ttl=soon}web with -s, -e, -c or -t
{sequence}
{{name}}
END
gives "an existing directory with a token gets no warning" '' warnings_of ctl create '/mkdir/job-{seq}/below' x
stop_pactd
finish
