#!/bin/bash
# No static function's name may be defined in three or more files, so that one search finds a function. The test first
# shows that it finds a planted case.
set -euo pipefail
cd "$(dirname "$0")/../.."

# Prints each such name in TREE, with its files.
# shellcheck disable=SC2016  # it is perl
repeated() { # TREE
    (cd "$1" && find proto replica fs -name '*.c' -print0 | xargs -0 perl -0ne '
        $found{"$1 $ARGV\n"} = 1 while /^static [^;={}()]*?\b(\w+)\(/mg;
        END { print sort keys %found }') |
        awk '{ count[$1]++; files[$1] = files[$1] " " $2 } END { for (name in count) if (count[name] > 2) print name ":" files[name] }'
}

planted=$(mktemp -d)
trap 'rm -rf "$planted"' EXIT
mkdir -p "$planted"/{proto,replica,fs}
printf 'static int\nfind(int a)\n{\n}\n' | tee "$planted"/{proto,replica}/a.c >"$planted/fs/a.c"
[[ $(repeated "$planted") == find:* ]] || { echo "FAIL: a planted name in three files was not found"; exit 1; }
rm "$planted/fs/a.c"
[[ -z $(repeated "$planted") ]] || { echo "FAIL: a name in two files was refused"; exit 1; }

found=$(repeated .)
if [[ -n $found ]]; then
    echo "$found"
    exit 1
fi
echo "statics: a planted name found; none is defined in three files"
