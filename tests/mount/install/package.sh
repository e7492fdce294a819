#!/bin/bash
# The Debian package is installed, used, upgraded, removed and purged. This happens in an overlay of this system.
# shellcheck disable=SC2016  # what is given to `eval` expands there
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/package.common
. "$(dirname "$0")/package.common"
# shellcheck source=tests/mount/install/first_look.common
. "$(dirname "$0")/first_look.common"
# shellcheck source=tests/mount/install/overlay_root.common
. "$(dirname "$0")/overlay_root.common"

check "a package is made" make_package "$WORK"
package=$(echo "$WORK"/pactfs_*.deb)
! installed lintian || check "lintian finds no error" lintian --fail-on error "$package"

make_overlay_root
cp "$package" "$WORK/root/pactfs.deb"
inside rm -f /var/lib/man-db/auto-update # Otherwise dpkg has every manual page of the machine indexed.

echo "# installed"
check "dpkg installs it" inside dpkg -i /pactfs.deb
check "with a user of its own, who has the data directory" \
    test "$(inside stat -c '%U %a' /var/lib/pactfs)" == 'pactfs 700'
check "needrestart finds a hook for the mount" inside test -x /etc/needrestart/restart.d/pactfs@mnt-pact.service
for page in man8/pactd.8 man7/pactfs-{semantics,operations,zookeeper}.7; do
    check "the manual page $page is there" inside test -e "/usr/share/man/$page.gz"
done
if installed systemd-analyze; then
    check "systemd takes the units" \
        inside systemd-analyze verify --man=no /lib/systemd/system/{pactd,pactfs,pactfs@mnt-pact}.service
fi
add_first_look "$WORK/root" /usr
check "the README's first look passes" inside unshare --mount --pid --fork --mount-proc bash -e /src/first_look 0
inside bash -c 'echo "id = 1
ensemble = 1=127.0.0.1:7281:7181" >>/etc/pactfs/pactd.conf'
port=$((21000 + SRANDOM % 5000)) SERVERS=''
(exec chroot "$WORK/root" setpriv --reuid pactfs --regid pactfs --clear-groups --no-new-privs --bounding-set=-all \
    pactd --config /etc/pactfs/pactd.conf --ensemble "1=127.0.0.1:$port:$((port + 1))" 2>"$WORK/pactd.log") &
PACTD_PID=$! SERVERS=127.0.0.1:$((port + 1))
check "the configuration starts a replica, as that user" eventually inside pactctl -s "$SERVERS" create /made x

echo "# upgraded, removed, purged"
check "an upgrade keeps the configuration" eval '
    inside dpkg -i /pactfs.deb && inside grep -q "^id = 1" /etc/pactfs/pactd.conf'
check "and the data" eval '[[ $(inside pactctl -s "$SERVERS" get /made) == x ]]'
kill "$PACTD_PID" && wait "$PACTD_PID"
PACTD_PID=''
check "removed, programs are gone" eval 'inside dpkg -r pactfs && ! inside test -e /usr/bin/pactd'
check "no link is left for needrestart" test -z "$(inside find /etc -lname '*/pactfs/needrestart/*')"
check "and configuration and data are there" inside test -e /etc/pactfs/pactd.conf -a -d /var/lib/pactfs/
check "purged, they are gone as well" eval 'inside dpkg -P pactfs && ! inside test -e /etc/pactfs -o -e /var/lib/pactfs'
finish
