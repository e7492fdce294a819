#!/bin/bash
# Keys and invitations work as editors save them and as people paste them. A line of /etc/pactfs/mount means to pactctl what it means
# to systemd, or is refused with its number.
# Label: default
. "$(dirname "$0")/../support/pactctl.common"
cd "$WORK" || exit
bare=$PACT_BIN/pactctl
"$bare" keygen keys >/dev/null
start_pactd --key "$WORK/keys/replica.key"
export PACTFS_KEY=$WORK/keys/mount.key
ctl create /here >/dev/null

marked() { printf '\xef\xbb\xbf' && sed 's/$/\r/'; }
after_empty_lines() { printf '\n \n' && cat; }
indented() { sed 's/^/\t    /'; }
padded() { sed "s/.*/$(printf '%60s' '')&   /"; }

echo "# keys and invitations"
ctl invite >invitation
for form in marked after_empty_lines indented padded; do
    for key in mount replica; do
        $form <keys/$key.key | install -m 600 /dev/stdin pasted.key
        gives "$key.key works when it is $form" here ctl -k pasted.key ls
    done
    check "so does an invitation" "$bare" --config-dir "$WORK/$form" join --no-start --name "${form//_/-}" - < <($form <invitation)
done
"$bare" keygen --after keys/replica.key next >/dev/null
indented <next/replica.key | install -m 600 /dev/stdin rotated.key
eval "$(example keys.md 'sed -i' | sed 's,/etc/pactfs/replica.key,rotated.key,')"
check "the manual ends the old key of an indented file" test "$(wc -l <rotated.key)" = 2
{ cat keys/mount.key && printf '%5000s\n' x; } | install -m 600 /dev/stdin pasted.key
exits 2 "not a key file" ctl -k pasted.key ls
check "an invitation in UTF-16 is named" grep UTF-16 <(iconv -t UTF-16 invitation | "$bare" --config-dir "$WORK/wide" join --no-start - 2>&1)

echo "# the environment of the mounts"
mkdir /etc/pactfs
# shellcheck disable=SC2059 # The texts have escapes.
mount_has() { printf "${1//@/$SERVERS}" >/etc/pactfs/mount; }
echo "$SERVERS" >listed
for text in 'PACTFS_SERVERS=@' ' PACTFS_SERVERS = "@" \r\n' "PACTFS_SERVERS='@'\n" 'PACTFS_SERVERS=\\\n@\n' 'PACTFS_SERVERS=x:1\nPACTFS_SERVERS=@' \
    'PACTFS_SERVERS=@\nPACTFS_OPTIONS="ro\nPACTFS_SERVERS=x:1"\n' 'PACTFS_SERVERS=@\nA=ro,\\\nPACTFS_SERVERS=x:1\n' \
    '\xef\xbb\xbf# caf\xe9\n;PACTFS_SERVERS=x:1\nOLD_PACTFS_SERVERS=x:1\nPACTFS_SERVERS=@' "PACTFS_SERVERS=file:$WORK/listed" \
    'PACTFS_MIN_PROTOCOL=3\nPACTFS_SERVERS=@'; do
    mount_has "$text"
    gives "$text is read" here "$bare" ls
done
name=PACTFS_SERVERS
for line in "export $name=3" "${name,,}=3" "${name//_/-} = 3" "$name: 3" "$name 3" "$name=3 # why" "$name=\"3\" # why" "\xef\xbb\xbf$name=3" \
    'A=caf\xe9' "# old\\\\\n$name=3"; do
    mount_has "# first\n$line\n"
    exits 2 "/etc/pactfs/mount:2: systemd " "$bare" ls
done
iconv -t UTF-16 <<<"$name=3" >/etc/pactfs/mount
exits 2 "/etc/pactfs/mount: the file is not UTF-8" "$bare" ls
mount_has 'export PACTFS_SERVERS=x:1\nPACTFS_OPTIONS=ro # why\n'
gives "a line that the command does not need is no obstacle" here ctl ls
stop_pactd
finish
