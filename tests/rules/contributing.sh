#!/bin/bash
# The commands of CONTRIBUTING.md that use a finished build work. Its other commands are those of tests/run.
# Usage: contributing.sh BUILD-DIRECTORY
set -euo pipefail
guide=$(realpath "$(dirname "$0")/../../CONTRIBUTING.md")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
# This ctest gets a directory of its own, because it would overwrite the logs of the ctest that runs this test.
mkdir -p "$scratch/build/default"
ln -s "$(realpath "$1/tests")" "$scratch/build/default/tests"
echo 'subdirs(tests)' >"$scratch/build/default/CTestTestfile.cmake"
cd "$scratch"

grep -oP '^\|.*\| .\K(ctest |build/).*(?=. \|$)' "$guide" | bash -e >printed
for expected in ': mount.locks$' '^100% tests passed.* out of 1$' '^0 violations'; do
    grep -q "$expected" printed || { echo "FAIL: no command has printed '$expected'" && exit 1; }
done
