#!/bin/bash
# On a system without apt, the quickstart lists what it needs. It stops if something is missing, and otherwise goes on to build.
. "$(dirname "$0")/../support/lib.sh"
source=$(realpath "$(dirname "$0")/../../..")

# The system has this machine's programs, except those of apt and dpkg. Its cmake ends the quickstart, since other tests build.
mkdir "$WORK/bin" "$WORK/src" "$WORK/pkgconfig"
cp -r "$source/examples" "$WORK/src"
cp -s /usr/bin/* "$WORK/bin" 2>/dev/null
rm -f "$WORK"/bin/{apt*,dpkg*,dnf,cmake}
cat >"$WORK/bin/cmake" <<'END'
#!/bin/sh
[ "$1" != --version ] || exec echo cmake version 3.26.5
echo "the build begins"
exit 1
END
chmod +x "$WORK/bin/cmake"

quickstart() { env -u PACT_BIN PATH="$WORK/bin" "$WORK/src/examples/quickstart" "$WORK/mnt" >"$WORK/quickstart.log" 2>&1; }
said() { grep -E "$1" "$WORK/quickstart.log"; }

quickstart
check "the list names libraries that were found" said 'found +library +fuse3 '
check "nothing is reported as missing" not said MISSING
check "the quickstart goes on to build" said 'the build begins'

rm "$WORK/bin/inotifywait"
export PKG_CONFIG_LIBDIR=$WORK/pkgconfig # pkg-config now finds no library.
check "the quickstart fails if something is missing" not quickstart
check "the list names the missing program" said 'MISSING +program +inotifywait '
check "the last line names everything that is missing" said '^packages: .* fuse3 .* libsodium .* inotifywait$'
check "the quickstart does not begin to build" not said 'the build begins'

ln -s /bin/false "$WORK/bin/dnf"
quickstart
check "with dnf, the last line has Fedora's names" said '^packages: .* dnf install fuse3-devel .* libarchive-devel .* inotify-tools$'

ln -s /bin/true "$WORK/bin/inotifywait"
unset PKG_CONFIG_LIBDIR
printf 'Name: fuse3\nDescription: as on RHEL 9\nVersion: 3.10.2\n' >"$WORK/pkgconfig/fuse3.pc"
PKG_CONFIG_PATH=$WORK/pkgconfig quickstart
check "an old library is named with the version that is needed" said 'OLD +library +fuse3 >= 3.14 '
check "the quickstart names the other way" said 'sudo .package/archive-in-debian'
check "the quickstart does not build with the old library" not said 'the build begins'
finish
