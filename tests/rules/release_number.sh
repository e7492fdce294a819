#!/bin/bash
# The programs have a higher number than the last release, so that an operator can see an unfinished upgrade. RELEASES.md has
# a row for each release, and a section for the last two. Where the history reaches back to a release, the row must agree with its sources.
# Usage: release_number.sh BUILD-DIRECTORY
set -euo pipefail
build=$(realpath "${1:?usage: release_number.sh BUILD-DIRECTORY}")
cd "$(dirname "$0")/../.."

fault() { echo "FAIL: $*" && exit 1; }
rows() { sed -nE 's/^\| ([0-9.]+) \| ([^|]+) \| ([0-9]+) \|$/\1 \3 \2/p' RELEASES.md; } # NUMBER STATE-VERSION REVISION
state_version() { sed -nE 's/.*\bSTATE_VERSION = ([0-9]+).*/\1/p'; }

read -r number state _ < <(rows | sed -n 1p)
read -r last_number _ last_revision < <(rows | sed -n 2p)
for program in pactd pactfs pactctl; do
    [[ $("$build/$program" --version) == "$program $number" ]] || fault "$program is not $number, the first row of RELEASES.md"
done
[[ $(state_version <replica/state/state.h) == "$state" ]] || fault "$number does not have state version $state"
[[ $(sed -n 's/^## //p' RELEASES.md | xargs) == "$number $last_number" ]] || fault "the sections of RELEASES.md are not $number and $last_number"
[[ $(<tests/released/last) == "$last_revision"* ]] || fault "the second row of RELEASES.md is not tests/released/last"
printf '%s\n' "$last_number" "$number" | sort --check=quiet --unique --version-sort ||
    fault "$number is not above the last release's $last_number"

while read -r number state revision; do
    compgen -G "tests/released/$revision/*.tar.xz" >/dev/null || fault "tests/released has no data of $revision"
    if project=$(git show "$revision:CMakeLists.txt" 2>/dev/null); then
        [[ $project == *"project(pactfs VERSION $number "* ]] || fault "$revision does not have the number $number"
        [[ $(git show "$revision:replica/state/state.h" | state_version) == "$state" ]] || fault "$revision does not have state version $state"
    else
        echo '# left out: this copy lacks the history of the earlier releases'
    fi
done < <(rows | sed 1d)
echo "release number: the programs and RELEASES.md agree"
