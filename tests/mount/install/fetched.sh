#!/bin/bash
# Another CMake project builds pactfs from a git URL, by the lines of docs/packaging.md. What it installs works when the
# checkout and the build are gone.
# Label: soak unsanitized
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/install/installed.common
. "$(dirname "$0")/installed.common"
source=$(realpath "$(dirname "$0")/../../..")
git clone -q "$source" "$WORK/checkout" || skip "the sources are no git repository"
git -C "$WORK/checkout" checkout -qB main

mkdir "$WORK/project"
{
    printf 'cmake_minimum_required(VERSION 3.25)\nproject(other C)\n'
    # shellcheck disable=SC2016 # These are the marks of a block of code.
    sed -n '/^```cmake$/,/^```$/{/^```/!p}' "$source/docs/packaging.md"
} >"$WORK/project/CMakeLists.txt"
check "it is fetched" cmake -S "$WORK/project" -B "$WORK/build" -G Ninja -DPACTFS_URL="file://$WORK/checkout"
check "built" cmake --build "$WORK/build"
check "without its tests" test ! -e "$WORK/build/_deps/pactfs-build/tests"
check "and installed" cmake --install "$WORK/build" --prefix "$WORK/prefix"
rm -rf "$WORK/checkout" "$WORK/build"
check_installed "$WORK/prefix/bin"
finish
