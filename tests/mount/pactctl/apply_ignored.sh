#!/bin/bash
# apply warns of the files that it is about to publish although git ignores them.
. "$(dirname "$0")/../support/lib.sh"
installed git || skip
cd "$WORK" || exit 1
export GIT_CONFIG_GLOBAL=/dev/null
warns_of() { # NAMES ARGUMENT...
    ctl apply "${@:2}" 2>warnings && diff <(echo "$1") <(sed -E 's/.* publishes (.*), which git ignores.*/\1/' warnings | xargs)
}

start_pactd
mkdir -p site/web/cache
printf '%s\n' .env cache/ '*.key' >site/.gitignore
touch site/web/{.env,cache/page,tracked.key,untracked}
check "a plain directory gives no warning" warns_of '' -n site /site
git init -q site && git -C site add -f web/tracked.key
check "a plan names the ignored files" warns_of 'web/.env web/cache/page' -n site /
check "an excluded file is not named" warns_of cache/page -n --exclude .env site/web /web
check "the rules of a directory above count" warns_of '.env cache/page' site/web /web
check "the file is published all the same" ctl stat /web/.env
echo secret >site/web/.env
check "only a file that changes is named again" warns_of .env site/web /web
touch site/web/{1..30}.key
ctl apply -n site/web /web 2>warnings >/dev/null
check "many files are counted" test "$(grep -n '30 files' warnings | cut -d : -f 1)" = 11
check "apply works without git" env PATH=/missing "$PACT_BIN/pactctl" -s "$SERVERS" apply site/web /web
stop_pactd
finish
