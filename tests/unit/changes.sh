#!/bin/bash
# tests/changed finds the base of a change in a small repository, and each line of tests/costly.txt still names a test and a file.
# Usage: changes.sh BUILD-DIRECTORY
set -euo pipefail
top=$(realpath "$(dirname "$0")/../..")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
fault() { echo "FAIL: $*" && exit 1; }

(cd "$top" && find .package examples fs replica tests -type f) >"$scratch/files"
while read -r name pattern; do
    [[ $name != mount.* ]] || grep -q "^tests/mount/.*/${name#mount.}.sh$" "$scratch/files" || fault "there is no test $name"
    grep -qE "$pattern" "$scratch/files" || fault "no file makes $name run"
done < <(grep -v '^#' "$top/tests/costly.txt")

unset PACT_BASE
export XDG_CACHE_HOME=$scratch/cache GIT_CONFIG_GLOBAL=/dev/null
mkdir -p "$scratch/origin/tests/released"
cd "$scratch/origin"
cp "$top/tests/changed" tests
echo 0123456789ab >tests/released/last

commit() { # HOUR FILE
    touch "$2"
    git add -A
    GIT_COMMITTER_DATE="2020-01-01 $1:00:00" git -c user.name=test -c user.email=test@localhost commit -qm "$2"
}

expect() { # CASE FILES
    local found
    found=$(tests/changed | LC_ALL=C sort | xargs)
    [[ $found == "$2" ]] || fault "$1: the changed files are '$found', not '$2'"
}

expect "no history" 'tests/changed tests/released/last'
git init -q -b main
commit 01 a
commit 10 b
commit 11 c
git clone -q . ../clone
cd ../clone
expect "a fresh clone" 'b c'
git rev-parse --short HEAD~ >tests/released/last
expect "a recent release" 'c tests/released/last'
git checkout -q .
commit 12 d
touch e
expect "a branch with an upstream" 'd e'
tests/changed --passed
expect "a pass with uncommitted files" 'd e'
commit 13 e
tests/changed --passed
commit 14 f
commit 23 g
expect "an ancestor has passed" 'f g'
PACT_BASE=HEAD~ expect "a given base" g
! PACT_BASE=unknown tests/changed || fault "an unknown base is accepted"
