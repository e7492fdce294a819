#!/bin/bash
# examples/packages asks apt what exists. The real apt works here on empty packages, which have the names and
# about the versions of several releases of Debian and Ubuntu.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/private_apt.common
. "$(dirname "$0")/private_apt.common"
unpacked=/usr/local/src/pactfs-llhttp/usr/share/llhttp/llhttp.c

offer() { # PACKAGE VERSION [DEPENDENCY]
    describe_package "$@"
    dpkg-deb --build -Znone "$1" "pool/$1.deb" >/dev/null || fail "the package $1 is not made"
    dpkg-scanpackages pool 2>/dev/null >Packages
}

offer_sources() { # VERSION
    mkdir -p node-llhttp/usr/share/llhttp && echo "$1" >node-llhttp/usr/share/llhttp/llhttp.c
    offer node-llhttp "$1" nodejs
}

# A new system lacks only libfuse and llhttp.
new_system() {
    rm -rf pool /usr/local/src/* && mkdir pool
    "$packages" --list | grep -v libfuse3-dev | pretend_installed
    offer nodejs 18
}

is_installed() { dpkg-query -s "$1"; }
run() { "$@" >run.log 2>&1; }

hide_packages
for path in /usr/local /usr/share/llhttp; do [[ ! -d $path ]] || mount -t tmpfs none $path || fail "$path cannot be hidden"; done
echo "deb [trusted=yes] copy:$WORK ./" >/etc/apt/sources.list
mkdir bin
cat >bin/pkg-config <<'END'
#!/bin/sh
case $2 in
fuse3 | libllhttp) dpkg-query -W -f '${Version}' "lib${2#lib}-dev" ;;
*) echo 99 ;;
esac
END
chmod +x bin/pkg-config
PATH=$WORK/bin:$PATH

new_system
offer libfuse3-dev 3.14.0-5build1
offer_sources 9.1.3~5.26.3-2
check "Ubuntu 24.04: the packages are installed" "$packages"
check "libfuse is among them" is_installed libfuse3-dev
check "llhttp is unpacked" grep -x 9.1.3~5.26.3-2 $unpacked
check "Node.js is not installed" not is_installed nodejs
check "a second call does nothing" test "$("$packages" 2>&1 && echo ends)" == ends
offer_sources 9.1.3~5.26.3-2ubuntu0.1
run apt-get update && run "$packages"
check "an update of llhttp is unpacked" grep ubuntu0.1 $unpacked
rm -r node-llhttp && offer node-llhttp 9.2.1 && run apt-get update
check "a package without C sources is refused" not run "$packages"
check "the earlier sources stay" grep ubuntu0.1 $unpacked

new_system
offer libfuse3-dev 3.17.2-3
offer libllhttp-dev 9.2.1~7.3.0-1
offer_sources 9.2.1~7.3.0-1
check "Debian 13: the packages are installed" "$packages"
check "llhttp is a library" is_installed libllhttp-dev
check "nothing is unpacked" test ! -e $unpacked

new_system
offer libfuse3-dev 3.10.5-1build1
mkdir src && cp -r "$(dirname "$packages")" src
check "Ubuntu 22.04: the quickstart stops" not run env -u PACT_BIN src/examples/quickstart "$WORK/mnt"
check "it names the old library" grep 'libfuse3-dev 3.14 or later, but apt offers 3.10.5' run.log
check "it names the absent library" grep 'llhttp 8.1 or later, but apt offers no such package' run.log
check "it names the other way" grep -F 'sudo .package/archive-in-debian' run.log
check "it has installed nothing" not is_installed libfuse3-dev
check "the other way can install its tools" "$packages" --only libfuse3-dev
check "a library that is installed but old is refused too" not run "$packages"
check "with the same reason" grep 'libfuse3-dev 3.14 or later' run.log
finish
