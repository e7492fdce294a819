#!/bin/bash
# The manual's way back to 1.4.0 leaves no links for needrestart, with the archive or the RPM. A repeated installation keeps the
# links. The archives have only the scripts of each release.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/overlay_root.common
. "$(dirname "$0")/overlay_root.common"
sources=$(realpath "$(dirname "$0")/../../..")
cd "$WORK" || exit 1
mkdir 1.4.0 1.5.0
{ git -c safe.directory="$sources" -C "$sources" archive ff5f721e .package | tar -xC 1.4.0; } || skip "the history lacks 1.4.0"
cp -r "$sources/.package" 1.5.0

make_overlay_root
inside rm -rf /etc/needrestart /run/systemd
has_links() { [[ $(find root/etc/needrestart -type l | wc -l) == "$1" ]]; }

for release in 1.4.0 1.5.0; do
    install -D /dev/null root/$release/bin/pactd
    install -Dt root/$release $release/.package/install
    install -Dt root/$release/lib/pactfs $release/.package/prepare-host
    install -Dt root/$release/lib/systemd/system $release/.package/pactd.service
    install -Dt root/$release/share/pactfs $release/.package/pactd.conf
done
cp -r 1.5.0/.package/needrestart root/1.5.0/share/pactfs

echo "# the archive"
inside rm -f /usr/local/lib/systemd/system/pactd.service
check "the archive is installed" inside /1.5.0/install --prefix /downgraded
check "it has made the links" has_links 4
own=root/etc/needrestart/restart.d/pactd.service
rm $own && echo own >$own
check "the archive is installed again" inside /1.5.0/install --prefix /downgraded
check "the other links stay beside an administrator's hook" has_links 3
check "1.4.0 is installed" inside /1.4.0/install --prefix /downgraded
check "the manual's command runs" inside sh -ec "$(example reference/earlier-upgrades.md /etc/needrestart)"
check "no link is left" has_links 0
check "the administrator's hook stays" grep -x own $own

if installed rpm rpmbuild; then
    echo "# the RPM"
    for release in 1.4.0 1.5.0; do
        tar -cJf root/pactfs-$release-linux-amd64.tar.xz -C root $release
        install -D /bin/true $release/examples/packages
        check "the RPM of $release is made" $release/.package/rpm root/pactfs-$release-linux-amd64.tar.xz
    done
    install_rpm() { inside rpm --nodeps --ignorearch "${@:2}" "/pactfs-$1-1.x86_64.rpm"; } # RELEASE OPTION...
    check "the RPM is installed" install_rpm 1.5.0 --install
    check "the RPM is installed again" install_rpm 1.5.0 --reinstall
    check "the links stay" has_links 3
    check "the RPM of 1.4.0 is installed" install_rpm 1.4.0 --upgrade --oldpackage
    check "no link of the RPM is left" has_links 0
    check "the administrator's hook still stays" grep -x own $own
fi
finish
