#!/bin/bash
# examples/packages asks apt what exists. The real apt works here on empty packages, which have the names and
# about the versions of several releases of Debian and Ubuntu.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/private_apt.common
. "$(dirname "$0")/private_apt.common"

offer() { # PACKAGE VERSION
    describe_package "$@"
    dpkg-deb --build -Znone "$1" "pool/$1.deb" >/dev/null || fail "the package $1 is not made"
    dpkg-scanpackages pool 2>/dev/null >Packages
}

# A new system lacks only libfuse and libmicrohttpd.
new_system() {
    rm -rf pool && mkdir pool
    "$packages" --list | grep -vE 'libfuse3-dev|libmicrohttpd-dev' | pretend_installed
}

is_installed() { dpkg-query -s "$1"; }
run() { "$@" >run.log 2>&1; }

hide_packages
echo "deb [trusted=yes] copy:$WORK ./" >/etc/apt/sources.list
mkdir bin
cat >bin/pkg-config <<'END'
#!/bin/sh
case $2 in
fuse3 | libmicrohttpd) dpkg-query -W -f '${Version}' "lib${2#lib}-dev" ;;
*) echo 99 ;;
esac
END
chmod +x bin/pkg-config
PATH=$WORK/bin:$PATH

new_system
offer libfuse3-dev 3.14.0-5build1
offer libmicrohttpd-dev 1.0.0-2.1ubuntu2
check "Ubuntu 24.04: the packages are installed" "$packages"
check "libfuse is among them" is_installed libfuse3-dev
check "so is libmicrohttpd" is_installed libmicrohttpd-dev
check "a second call does nothing" test "$("$packages" 2>&1 && echo ends)" == ends

new_system
offer libfuse3-dev 3.10.5-1build1
mkdir src && cp -r "$(dirname "$packages")" src
check "Ubuntu 22.04: the quickstart stops" not run env -u PACT_BIN src/examples/quickstart "$WORK/mnt"
check "it names the old library" grep 'libfuse3-dev 3.14 or later, but apt offers 3.10.5' run.log
check "it names the absent library" grep 'libmicrohttpd-dev 0.9.75 or later, but apt offers no such package' run.log
check "it names the other way" grep -F 'sudo .package/archive-in-debian' run.log
check "it has installed nothing" not is_installed libfuse3-dev
check "the other way can install its tools" "$packages" --only libfuse3-dev
check "a library that is installed but old is refused too" not run "$packages"
check "with the same reason" grep 'libfuse3-dev 3.14 or later' run.log
finish
