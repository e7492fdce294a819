#!/bin/bash
# tests/changed-files finds the base of a change in a small repository, and tests/omitted-costly-tests chooses the costly tests by the changed files.
# Usage: changes.sh BUILD-DIRECTORY
set -euo pipefail
top=$(realpath "$(dirname "$0")/../..")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
fault() { echo "FAIL: $*" && exit 1; }

spared() { printf '%s\n' "$@" | "$top/tests/omitted-costly-tests"; } # CHANGED-FILE...
runs() { comm -23 <(spared README.md | sort) <(spared "$@" | sort) | xargs; } # CHANGED-FILE...

(cd "$top" && find .package examples fs replica tests -type f) >"$scratch/files"
mapfile -t files <"$scratch/files"
[[ ! $(spared "${files[@]}") ]] || fault "no file makes these run: $(spared "${files[@]}")"
while read -r pattern; do
    grep -qE "$pattern" "$scratch/files" || fault "no file matches $pattern"
done < <(sed -n 's/^# Also after a change of: //p' "$top"/tests/mount/*/*.sh)
[[ $(runs tests/mount/ensemble/fleet.sh) == mount.fleet ]] || fault "a costly test does not run after its own change"
[[ $(runs .package/prepare-host) == 'mount.archive mount.archive_cluster' ]] || fault "a costly test ignores its pattern"
# A revision that has passed already has no changed files.
: >"$scratch/nothing"
"$top/tests/lint" format "$scratch/nothing" || fault "the format check fails for an empty change"

unset PACT_BASE
export XDG_CACHE_HOME=$scratch/cache GIT_CONFIG_GLOBAL=/dev/null
mkdir -p "$scratch/origin/tests/released"
cd "$scratch/origin"
cp "$top/tests/changed-files" tests
echo 0123456789ab >tests/released/last

commit() { # HOUR FILE
    touch "$2"
    git add -A
    GIT_COMMITTER_DATE="2020-01-01 $1:00:00" git -c user.name=test -c user.email=test@localhost commit -qm "$2"
}

expect() { # CASE FILES [OPTION]
    local found
    found=$(tests/changed-files "${@:3}" | LC_ALL=C sort | xargs)
    [[ $found == "$2" ]] || fault "$1: the changed files are '$found', not '$2'"
}

expect "no history" 'tests/changed-files tests/released/last'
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
tests/changed-files --passed
expect "a pass with uncommitted files" 'd e'
commit 13 e
tests/changed-files --passed
commit 14 f
commit 23 g
expect "an ancestor has passed" 'f g'
PACT_BASE=HEAD~ expect "a given base" g
! PACT_BASE=unknown tests/changed-files || fault "an unknown base is accepted"

seq 20 | tee moved commented edited >/dev/null
commit 23 h
git mv moved there
printf '# A comment.\n. ./library\n' >>commented
echo code >>edited
PACT_BASE=HEAD expect "all changes" 'commented edited there'
PACT_BASE=HEAD expect "changes of code" edited --code
