#!/bin/bash
# The section "The link" of proto/README.md is enough to write a client. A Python client that follows that text gives the bytes
# of proto/link_vectors.txt, opens a link to pactd with each kind of key, and finds the rules that the text states.
# Label: unprivileged
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

python3 -c 'import dissononce' 2>/dev/null || skip "python3-dissononce is not installed"
HERE=$(dirname "$0")
VECTORS=$HERE/../../../proto/link_vectors.txt
KEYS=$WORK/keys

play() { python3 -B "$HERE/handshake.py" "$PORT" "$@"; }
vectors_agree() { python3 -B "$HERE/handshake_vectors.py" "$VECTORS" | diff "$VECTORS" -; }
as_owner() { "$PACT_BIN/pactctl" -s "$SERVERS" ${KEYS:+-k "$KEYS/replica.key"} "$@"; }
start_leader() {
    start_pactd "$@"
    CLIENT_PORTS[1]=$PORT
    eventually leads 1 || fail "the replica does not lead"
    eventually as_owner ls / || fail "the cluster has no id"
    CLUSTER=$(as_owner --json status | jq -r .cluster)
}

check "the vectors follow from the text" vectors_agree

for directory in "$KEYS" "$WORK/other"; do
    "$PACT_BIN/pactctl" keygen "$directory" >/dev/null || fail "no keys are made"
done
start_leader --key "$KEYS/replica.key"
check "a principal gets a key" as_owner grant --key-out "$KEYS/team.key" team / r
for key in mount replica team; do
    check "$key.key gets the status" play "$KEYS/$key.key" status
    check "a wrong secret is refused for $key.key" play "$KEYS/$key.key" wrong_secret
    check "$key.key cannot claim another name" play "$KEYS/$key.key" other_name
done
for key in mount replica; do
    check "another cluster's $key.key is refused" play "$WORK/other/$key.key" refused 25 "$CLUSTER"
done
sed '2y/0123456789abcdef/123456789abcdef0/' "$KEYS/team.key" >"$WORK/unknown.key"
check "an unknown principal is refused" play "$WORK/unknown.key" refused 25
check "a client without a key is refused" play none refused 25 "$CLUSTER"

while read -r name rule; do
    check "$rule" play "$KEYS/mount.key" "$name"
done <<'END'
other_version          another version is refused
both_hellos            the two HELLOs of 1.8.0 get one answer
damaged_hello          a HELLO with a wrong checksum or length is dropped
repeated_hello         a repeated HELLO gets the same answer, and none once the link is open
no_confirm             no message is accepted before CONFIRM
close                  CLOSE ends the link
damaged_frame          a frame with a wrong tag, a changed header or another link is dropped
duplicate              a duplicate is dropped
gap                    a gap ends the link
false_acknowledgement  the acknowledgement of an unsent frame ends the link
urgent                 URGENT overtakes an unfinished message
batch                  each message of a BATCH is answered
silence                a silent link ends
END
check "a HELLO with a wrong tag is refused" play "$KEYS/mount.key" wrong_tag "$CLUSTER"
check "a HELLO with a zero point is refused" play "$KEYS/mount.key" zero_point "$CLUSTER"

check "a new seed is made" as_owner keygen --after "$KEYS/replica.key" "$WORK/next"
stop_pactd
start_leader --key "$WORK/next/replica.key"
for key in next/replica keys/replica keys/mount keys/team; do
    check "$key.key gets the status of a replica with two seeds" play "$WORK/$key.key" status
done
stop_pactd

KEYS='' DATA=$WORK/keyless
start_leader
check "the version of releases before 1.8.0 is refused" play none version_2
check "the log names the cause" eventually grep 'turned away: .*releases before 1.8.0' "$WORK/pactd.log"
check "a replica without a key gives the status" play none status
check "that replica refuses a client with a key" play "$WORK/keys/mount.key" refused 25 "$CLUSTER"
stop_pactd
finish
