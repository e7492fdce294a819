#!/bin/bash
# examples/packages neither starts nor enables the service of a package, and leaves the machine's own services enabled. The
# real apt installs a sample package here, with a private /etc and an empty database.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/private_apt.common
. "$(dirname "$0")/private_apt.common"

# make_sample NAME: the lines of the postinst are those with which debhelper enables and starts a service.
make_sample() {
    describe_package "$1" 1
    mkdir -p "$1"/etc/{init.d,systemd/system}
    printf '[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n' >"$1/etc/systemd/system/$1.service"
    printf '%s\n' '#!/bin/sh' '### BEGIN INIT INFO' "# Provides: $1" '# Default-Start: 2' '# Default-Stop: 0' '### END INIT INFO' \
        >"$1/etc/init.d/$1"
    printf '%s\n' '#!/bin/sh -e' "! deb-systemd-helper --quiet was-enabled $1.service || deb-systemd-helper enable $1.service" \
        "update-rc.d $1 defaults" "invoke-rc.d $1 start" "deb-systemd-invoke start $1.service" >"$1/DEBIAN/postinst"
    chmod 755 "$1/DEBIAN/postinst" "$1/etc/init.d/$1"
    dpkg-deb --build "$1" >/dev/null || fail "the package $1 is not made"
}
links() { find /etc/rc?.d /etc/systemd/system/*.wants -name "S??$1" -o -name "$1.service" | wc -l; }

isolate() {
    local path
    hide_packages
    "$packages" --list | pretend_installed
    printf '#!/bin/sh\necho "$*" >>%s/started\n' "$WORK" >starter && chmod +x starter
    for path in /usr/sbin/invoke-rc.d /usr/bin/deb-systemd-invoke; do mount --bind starter $path || return; done
}

make_sample pact-own
make_sample pact-sample
isolate || fail "the test cannot hide the machine's packages"
check "apt installs a package" apt-get install -y ./pact-own.deb
check "apt alone enables and starts its service" test "$(links pact-own) $(grep -c pact-own started)" == '2 2'
check "examples/packages installs another package" "$packages" ./pact-sample.deb
check "the package is there" test -x /etc/init.d/pact-sample
check "its service is neither enabled nor started" test "$(links pact-sample) $(grep -c pact-sample started)" == '0 0'
check "the first service is still enabled" test "$(links pact-own)" == 2
check "the package is upgraded" dpkg -i pact-sample.deb
check "its service is still disabled" test "$(links pact-sample)" == 0
finish
