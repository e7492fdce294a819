#!/bin/bash
# A purge of the Debian package deletes the data, unless that data is in use or belongs to another installation. The archive's installer
# protects its data from the purge of an earlier release too. dpkg runs the package's last script in empty directories.
# shellcheck disable=SC2016 # The inner shell expands the variables.
. "$(dirname "$0")/../support/lib.sh"
installed dpkg dpkg-deb || skip
packaging=$(realpath "$(dirname "$0")/../../../.package")
cd "$WORK" || exit

make_package() { # NAME, with the script on standard input
    mkdir -p "$1" && install -d -m 755 "$1/DEBIAN" && install /dev/stdin "$1/DEBIAN/postrm"
    printf '%s\n' 'Package: pactfs' 'Version: 1' 'Architecture: all' 'Maintainer: pactfs' 'Description: test' >"$1/DEBIAN/control"
    dpkg-deb --build "$1" "$1.deb" >/dev/null || fail "the package cannot be built"
}
make_package current <"$packaging/scripts/postrm"
make_package earlier <<<$'#!/bin/sh\nset -e\n[ "$1" != purge ] || rm -rf /var/lib/pactfs /etc/pactfs/pactd.conf'
install -D "$packaging/install" archive/install
install -D /dev/null archive/bin/pactd
install -D /bin/true archive/lib/pactfs/prepare-host
install -D /dev/null archive/lib/systemd/system/pactd.service
install -D "$packaging/install" archive/lib/pactfs/install
mkdir archive/share

# Prints the files that are left. The commands run between the removal and the purge.
purge() { # PACKAGE COMMANDS
    unshare --mount sh -ec 'for directory in /etc /var/lib /var/log /run /usr/local /opt; do mount -t tmpfs none $directory; done
        mkdir -p /etc/pactfs /etc/systemd/system /var/lib/pactfs/1 /var/lib/dpkg/info /var/lib/dpkg/updates
        touch /var/lib/dpkg/status /etc/pactfs/pactd.conf /etc/pactfs/replica.key /var/lib/pactfs/lock /var/lib/pactfs/1/lock
        { dpkg -i "$0.deb"; dpkg -r pactfs; eval "$1"; dpkg -P pactfs 9>&-; } >&2
        find /etc/pactfs /var/lib -type f ! -path "*/dpkg/*" -printf "%f\n" | sort | xargs' "$@"
}
keeps() { [[ $(purge "$@") == 'lock lock pactd.conf replica.key' ]]; }
deletes() { [[ $(purge "$@") == replica.key ]]; }

check "a retired host keeps only its key" deletes current :
check "also if its units are masked, or their links dangle" deletes current \
    'ln -s /dev/null /etc/systemd/system/pactd.service; ln -s /gone /etc/systemd/system/pactfs.service'
check "or if the data has a filesystem of its own" deletes current 'mount -t tmpfs none /var/lib/pactfs; touch /var/lib/pactfs/lock'
check "the archive's data stays" keeps current 'archive/install --prefix /opt/pactfs'
check "so does that of a build in /usr/local" keeps current 'install -D /dev/null /usr/local/bin/pactd'
check "and of a build whose units are linked" keeps current 'touch /opt/pactd.service; ln -s /opt/pactd.service /etc/systemd/system'
for lock in lock 1/lock; do check "and of a replica that holds $lock" keeps current "exec 9</var/lib/pactfs/$lock; flock 9"; done
check "and a mount below the directory" keeps current 'mount -t tmpfs none /var/lib/pactfs/1; touch /var/lib/pactfs/1/lock'

check "an earlier package deletes the data" deletes earlier :
check "but not the archive's" keeps earlier 'archive/install --prefix "/opt/a prefix"; archive/install --prefix "/opt/a prefix"'
check "until the archive is uninstalled" deletes earlier 'archive/install; archive/install --uninstall'
finish
