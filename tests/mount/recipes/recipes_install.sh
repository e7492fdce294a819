#!/bin/bash
# A generated file is on the disk before it gets its name, and keeps the ACL of the file that it replaces.
# Label: default
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
# The kernel's form of user::rw,user:1234:r,group::-,mask::r,other::-.
printf -v acl %s 0x02000000 01000600ffffffff 02000400d2040000 04000000ffffffff 10000400ffffffff 20000000ffffffff
mkdir "$a/web" && echo here >"$a/web/f"

steps_in() { # TRACE
    sed -nE -e 's/^f(data)?sync\(.*\/\.conf\.new>\) += 0/sync-draft/p' \
        -e 's/^f(data)?sync\(.*\.(state|reload)>\) += 0/sync-mark/p' \
        -e 's/^rename.*\/etc\/conf".* = 0/rename/p' \
        -e 's/^f(data)?sync\(.*\/etc>\) += 0/sync-directory/p' "$1" | head -n 4 | xargs
}
install_once() { # RECIPE
    local words=(service-discovery "$a/web" etc/conf touch reloaded)
    [[ $1 == service-discovery ]] || words=(config-render --reload 'touch reloaded' "$a/web" etc/conf cat f)
    rm -f reloaded
    strace -y -o trace -e 'trace=fsync,fdatasync,/^rename' pactfs-recipes "${words[@]}" </dev/null &
    eventually test -e reloaded && kill "$(pgrep -P $!)" && wait $! 2>/dev/null
    grep -q here etc/conf || fail "$1 installs no file"
}
keeps_acl() { # RECIPE
    echo old >etc/conf
    getfattr -d -e hex -m posix_acl etc/conf >before
    install_once "$1"
    diff before <(getfattr -d -e hex -m posix_acl etc/conf)
}

for recipe in config-render service-discovery; do
    rm -rf etc && mkdir etc
    install_once $recipe
    check "$recipe syncs before and after the rename" diff <(steps_in trace) - <<<'sync-draft sync-mark rename sync-directory'
    if setfattr -n system.posix_acl_access -v "$acl" etc/conf; then
        check "$recipe keeps the ACL" keeps_acl $recipe
        setfattr -x system.posix_acl_access etc/conf && setfattr -n system.posix_acl_default -v "$acl" etc
        check "$recipe adds no ACL from the directory" keeps_acl $recipe
    else
        leave_out "the filesystem of $WORK has no ACLs"
    fi
done
finish
