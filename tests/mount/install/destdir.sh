#!/bin/bash
# cmake --install with DESTDIR puts all files below that directory. No installed file names DESTDIR or the sources.
# Label: default
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/installed.common
. "$(dirname "$0")/installed.common"
stage=$WORK/stage prefix=$WORK/prefix

# Installing writes into the build directory, as making a package does.
mkdir "$WORK/build" && ln -s "$PACT_BIN" "$WORK/build/package"
check "it is installed" flock "$PACT_BIN" env -C "$WORK" DESTDIR="$stage" sh -ec "$(example install.md 'cmake --install') --prefix $prefix
    cp build/package/install_manifest.txt ."
check "not at the prefix itself" test ! -e "$prefix"
check "the release notes are installed" test -s "$stage$prefix/share/doc/pactfs/RELEASES.md"
check "the unit names the prefix" grep -q "^ExecStart=$prefix/bin/pactd " "$stage$prefix/lib/systemd/system/pactd.service"
check "no text names the stage" not grep -rIlF "$stage" "$stage"
# The sources may be at /src or /app, and the manual has other paths with those names.
find "$(realpath "$(dirname "$0")/../../..")" -mindepth 1 -maxdepth 1 >"$WORK/sources"
check "no text names a path in the sources" not grep -rIlwFf "$WORK/sources" "$stage"
mv "$stage$prefix" "$prefix"
check_installed "$prefix/bin"
check "the manual is installed" diff -r -x man "$(dirname "$0")/../../../docs" "$prefix/share/doc/pactfs/docs"
has_link_targets() {
    local page link
    while IFS=: read -r page link; do
        [[ -e ${page%/*}/$link ]] || { echo "$page: $link" && return 1; }
    done < <(grep -roP --include='*.md' '\]\(\K[^):#]+(?=[)#])' "$prefix/share/doc/pactfs")
}
check "each link of the installed pages has its target" has_link_targets
for page in man1/pact{ctl,fs-recipes,fs-queue-lock}.1 man7/pactfs-{operations,semantics,zookeeper}.7 man8/pact{d,fs}.8; do
    check "$page is installed" grep -q '^\.TH' "$prefix/share/man/$page"
done
DATA=$WORK/embedded start_embedded "$WORK/mnt"
check "a recipe runs by name" env PATH="$prefix/bin:$PATH" pactfs-priority-queue "$WORK/mnt/queue" put 0 <<<first
check "a recipe runs among the examples" "$prefix/share/doc/pactfs/examples/priority-queue" "$WORK/mnt/queue" put 1 <<<second
stop_mount "$WORK/mnt"
check "it is uninstalled" sh -c "$(example install.md 'xargs rm' | sed "s,build/package,$WORK,")"
check "no file is left" test -z "$(find "$prefix" ! -type d)"
finish
