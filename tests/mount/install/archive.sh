#!/bin/bash
# The archive, its installer and its RPM in a minimal Debian 11, whose glibc is older than the archive's. The README's first
# look runs there as root and as an ordinary user, on this machine's kernel and on Linux 5.10.
# Label: costly downloads alone unsanitized
# Also after a change of: ^\.package/(archive|apt-get|install|launcher\.c|prepare-host|rpm|pactfs\.spec)$|/archive\.common$
# shellcheck disable=SC2016  # The root's shell expands what it is given.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/archive.common
. "$(dirname "$0")/archive.common"
# shellcheck source=tests/mount/install/debian.common
. "$(dirname "$0")/debian.common"
# shellcheck source=tests/mount/operations/guest.common
. "$(dirname "$0")/../operations/guest.common"
# shellcheck source=tests/mount/install/first_look.common
. "$(dirname "$0")/first_look.common"

debian_tar bullseye bullseye --include=fuse3,inotify-tools,libnss-myhostname,rpm --aptopt='Acquire::Check-Valid-Until "false"'
new_root guest/root bullseye
root=$GUEST/root top="$GUEST/root/src/an archive"
old() { inside guest/root "cd 'an archive'; $1"; }
make_archive "$top"

echo "# the file"
check "the archive has at most 20 MB" test "$(stat -c %s "$ARCHIVE")" -le 20000000
check "the checksum is right" env -C "${ARCHIVE%/*}" sha256sum --check "$ARCHIVE.sha256"
check "the archive names no directory of the build" not grep -rlF "$SOURCES/build" "$top"
check "the manual, the units and the licenses are there" old 'ls share/man/man8/pactd.8 share/doc/pactfs/docs/install.md lib/systemd/system/pactd.service
    cd share/doc/pactfs/licenses; grep ^libfuse VERSIONS; ls common-licenses/LGPL-2.1 $(cut -d " " -f 1 VERSIONS)'
cp -a "$top" "$WORK/bare"
for program in pactd pactfs pactctl pactfs-queue-lock; do
    check "$program starts in a root that has nothing else" chroot "$WORK/bare" /bin/$program --version
done

echo "# Debian 11"
add_first_look "$root" '/src/an archive'
for uid in 0 65534; do check "the first look passes as user $uid" old "bash -e ../first_look $uid"; done
port=$(free_ports 2)
check "pactd keeps its name, finds a name by the host's module, and loads its own plug-in for SASL" old "
    echo 'hosts: myhostname' >/etc/nsswitch.conf
    (umask 077; echo 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a=\"b\"; };' >/tmp/jaas)
    bin/pactd --id 1 --data /tmp/data --ensemble 1=127.0.0.1:0:$port --zookeeper 127.0.0.1:$((port + 1)) --zookeeper-sasl /tmp/jaas &"'
    timeout 60 sh -c "until bin/pactctl -s pact.localhost:'"$port"' create /made x; do sleep 0.1; done"
    grep -x pactd /proc/$!/comm
    grep -q "an archive/.*/libgssapiv2.so" /proc/$!/maps
    test -z "$(grep "[.]so" /proc/$!/maps | grep -v "an archive/")"'
check "a job of pactctl gets no variable of the launcher" old '
    bin/pactfs embedded:/tmp/embedded /mnt
    test -z "$(bin/pactctl -s embedded:/tmp/embedded lock /job env | grep -E "^(LD|SASL)_")"'

echo "# the installer"
files() { (cd "$root" && find usr opt ! -type d | sort); }
refused() { ! old "$2" >"$WORK/refusal" && grep -e "$1" "$WORK/refusal"; } # TEXT SCRIPT
files >"$WORK/before"
check "two installers at once succeed" old 'umask 077; ./install & ./install; wait $!'
check "the replica's user has the data directory, and can run the program" old '
    test "$(stat -c "%U %a" /var/lib/pactfs)" = "pactfs 700"
    setpriv --reuid pactfs sh -c "cat /etc/pactfs/pactd.conf && /usr/local/bin/pactd --version"'
files >"$WORK/installed"
check "an upgrade keeps the configuration, and a running mount is reloaded" old '
    echo "id = 7" >>/etc/pactfs/pactd.conf
    /usr/local/bin/pactfs embedded:/tmp/embedded /mnt
    mkdir lib/pactfs/former; touch lib/pactfs/former/library; ./install; rm -r lib/pactfs/former; ./install
    /usr/local/bin/pactfs --reload /mnt; /usr/local/bin/pactfs --reload /mnt
    grep -x "id = 7" /etc/pactfs/pactd.conf; mkdir /mnt/upgraded'
check "an upgrade removes the files of the former version" diff "$WORK/installed" <(files)
check "a second installation may not take the units" refused 'another installation' './install --prefix /opt/second'
check "the installed copy uninstalls" old '/usr/local/lib/pactfs/install --uninstall; test -d /var/lib/pactfs; test ! -e /usr/local/lib/pactfs'
check "no file is left" diff "$WORK/before" <(files)
check "an installer is killed halfway" refused Killed 'mkdir /tmp/killer; printf "#!/bin/sh\nkill -9 \$PPID\n" >/tmp/killer/chmod; chmod +x /tmp/killer/*
    PATH=/tmp/killer:$PATH ./install --prefix "/opt/a prefix"'
check "the next one completes its work" old './install --prefix "/opt/a prefix"; "/opt/a prefix/bin/pactctl" --version
    ./install --uninstall --prefix "/opt/a prefix/"'
check "an ordinary user installs under a prefix" old 'setpriv --reuid nobody ./install --prefix /tmp/mine; /tmp/mine/bin/pactfs --version'
check "a relative prefix is refused" refused 'absolute path' './install --prefix opt'
check "no file is left of those" diff "$WORK/before" <(files)

echo "# the RPM"
cp "$ARCHIVE" "$root/src"
check "the RPM is made" "$SOURCES/.package/rpm" "$root/src/${ARCHIVE##*/}"
# This root's database of rpm knows none of the root's programs.
check "rpm installs it" old 'userdel pactfs; rpm -i --nodeps ../*.rpm; id pactfs; pactfs embedded:/tmp/embedded /mnt; ls -d /mnt/upgraded
    cmp bin/pactd /usr/bin/pactd; grep ExecStart=/usr/bin/pactd /usr/lib/systemd/system/pactd.service'
check "the installer leaves its files alone" refused 'belongs to a package' './install --prefix /usr'
check "rpm removes it" old 'rpm -e pactfs; test -d /var/lib/pactfs'
check "no file is left of the RPM" diff "$WORK/before" <(files)

echo "# Linux 5.10"
prepare_guest bullseye
for uid in 0 65534; do looks+="inside guest/root 'bash -e first_look $uid'; "; done
in_guest env WORK="$WORK" bash -eo pipefail -c "$(declare -f inside); $looks"
check "the first look passes on Linux $KERNEL, as root and as an ordinary user" test $? = 0
finish
