#!/bin/bash
# On a system without apt, the quickstart lists what it needs. It stops if something is missing, and otherwise goes on to build.
. "$(dirname "$0")/../support/lib.sh"
source=$(realpath "$(dirname "$0")/../../..")

# The system has this machine's programs, except those of apt and dpkg. Its cmake ends the quickstart, since other tests build.
mkdir "$WORK/bin" "$WORK/src" "$WORK/pkgconfig"
cp -r "$source/examples" "$WORK/src"
cp -s /usr/bin/* "$WORK/bin" 2>/dev/null
rm -f "$WORK"/bin/{apt*,dpkg*,cmake}
printf '#!/bin/sh\necho "the build begins"; exit 1\n' >"$WORK/bin/cmake" && chmod +x "$WORK/bin/cmake"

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
finish
