#!/bin/bash
# Programs that copy all extended attributes also copy user.pact.*. They succeed in silence, the user's own attributes
# arrive, and user.pact.* still describes the new znode.
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

mnt=$WORK/mnt
value() { getfattr --absolute-names --only-values -n "$1" "$2"; }
silent() {
    local said
    said=$("$@" 2>&1) || said+=" (status $?)"
    echo "$said"
    [[ ! $said ]]
}
# copied FILE: it has the attribute of the original, and its own id
copied() { [[ $(value user.color "$1") == red && $(value user.pact.id "$1") == "$(stat -c %i "$1")" ]]; }
through_tar() { tar -C "$1" --xattrs -cf - . | tar -C "$2" --xattrs -xf -; }

start_embedded "$mnt"
mkdir "$mnt/from" "$mnt/tar" "$WORK/plain"
echo x | tee "$WORK/plain/file" >"$mnt/from/file"
setfattr -n user.color -v red "$mnt/from/file"

before=$(getfattr --absolute-names -d "$mnt/from/file")
check "user.pact.version can be set" setfattr -n user.pact.version -v 77 "$mnt/from/file"
check "user.pact.version can be removed" setfattr -x user.pact.version "$mnt/from/file"
check "user.pact.acl can be set" setfattr -n user.pact.acl -v world:anyone:r "$mnt/from/file"
check "no attribute has changed" test "$(getfattr --absolute-names -d "$mnt/from/file")" == "$before"

check "cp --preserve=xattr is silent" silent cp -a --preserve=xattr "$mnt/from" "$mnt/cp"
check "cp has copied the user's attribute alone" copied "$mnt/cp/file"
check "tar --xattrs is silent" silent through_tar "$mnt/from" "$mnt/tar"
check "tar has copied the user's attribute alone" copied "$mnt/tar/file"
check "rsync -aX within the mount is silent" silent rsync -aX "$mnt/from/" "$mnt/rsync/"
check "rsync has copied the user's attribute alone" copied "$mnt/rsync/file"
check "rsync -aX from a plain directory is silent" silent rsync -aX "$WORK/plain/" "$mnt/rsync/"
stop_mount "$mnt"
finish
