#!/bin/bash
# A rollout with granted keys and without root: a host needs to write only in ROLLOUT, and the wait only reads.
# Label: default
. "$(dirname "$0")/../support/lib.sh"
cd "$WORK" && chmod 755 . || exit 1
cp "$PACT_BIN/pactfs-recipes" recipes # The user may not reach the build.
KEYS=$WORK/keys
ctl keygen "$KEYS" >/dev/null || fail "no keys are made"
start_ensemble 1
start_mount "$WORK/op"
mkdir -m 777 op/site op/rollout local && echo one >op/site/conf && chmod 644 op/site/conf && sync op/site/conf
{ ctl grant --key-out reader.key reader / r && ctl grant --key-out web.key web /site r && ctl grant web /rollout rw; } >/dev/null ||
    fail "no keys are granted"
for key in reader web; do start_mount "$WORK/$key" -o "allow_other,key=$WORK/$key.key"; done
as_user=(setpriv --reuid 1234 --regid 1234 --clear-groups ./recipes)
render() { # MOUNT NAME
    exec "${as_user[@]}" config-render --settle 0.1 --template /dev/null --rollout "$1/rollout" --name "$2" --soak 0.1 \
        --health "! grep bad local/$2" "$1/site" "local/$2" cat conf
}
wait_gives() { timeout 60 "${as_user[@]}" rollout-wait reader/site reader/rollout 2; (($? == $1)); }

for name in web1 web2; do render web $name & hosts+=($!); done
eventually test -d reader/rollout/hosts
check "hosts that write only in the rollout get the file, and a reader can wait" wait_gives 0
echo bad >op/site/conf && sync op/site/conf
check "a bad file halts" wait_gives 3
check "  and both hosts have the good file" test "$(cat local/web[12] | xargs)" = 'one one'
(render reader web3) 2>heard
check "a host with a read-only key exits with 1" test $? = 1
check "  and gets no file" test ! -e local/web3
check "  and says why" grep 'must be allowed to write' heard
kill "${hosts[@]}"
wait "${hosts[@]}" 2>/dev/null
finish
