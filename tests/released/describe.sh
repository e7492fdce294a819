# Sourced after tests/mount/support/lib.sh. It describes a tree as text that can be compared between revisions. It
# prints only the fields that the first release had, because later releases may add fields.
# shellcheck shell=bash

stat_names='id|kind|mode|czxid|mzxid|pzxid|ctime|mtime|version|cversion|aversion|ephemeralOwner|dataLength|numChildren|ttl|container'

describe_node() { # PATH below the mount, which is the working directory
    local path=$1 control
    echo "== $path"
    ctl stat "/$path" | grep -E "^($stat_names) "
    if [[ -L $path ]]; then
        readlink "$path"
    elif [[ -d $path ]]; then
        grep '^sequence ' "$path/.pact/stat"
        for control in data children quota; do sed "s/^/$control: /" "$path/.pact/$control"; done
    else
        sha256sum <"$path"
    fi
    [[ -L $path ]] || getfattr -d "$path" | sed -n '/^user\.pact\./d; /^user\./p'
}

# describe MNT: every znode, the locks and who waits for them, and the sessions that have the longest timeout
describe() {
    local path
    (
        cd "$1" || exit
        find . -mindepth 1 -printf '%P\n' | LC_ALL=C sort | while IFS= read -r path; do describe_node "$path"; done
    )
    echo "== locks"
    ctl locks | sed -E '1d; s/( 0x[0-9a-f ]{16}) 0x[0-9a-f ]{8} ([^ ].* )/\1 \2/' # Earlier releases have no column for the session.
    echo "== sessions"
    ctl sessions | awk '$4 == "300.0"'
}
