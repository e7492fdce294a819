#!/bin/bash
# The last release and today's code apply the same random entries at each state version that both know. All results and digests
# must agree, or a rolling upgrade would stop the replicas. A changed result needs a new state version.
#
# FROM_REVISION names another release. With 1.5.0 (27278d17) the test fails, at an import below an open file.
# Label: unprivileged unsanitized
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/released.common
. "$(dirname "$0")/../support/released.common"
here=$(realpath "$(dirname "$0")")
cd "$WORK" || exit 1

PACT_RELEASED='' find_released "${FROM_REVISION:-}" || skip "$RELEASED"
cc -D_GNU_SOURCE -I "$RELEASED/.." -o apply_released "$here/same_results/apply_entries.c" \
    -Wl,--start-group "$RELEASED"/libpact_*.a -Wl,--end-group -lprotobuf-c -lxxhash || fail "the release's state machine cannot be linked"
version=$(./apply_released version)

"$PACT_TESTS/random_entries" "$version" >entries 2>counts || fail "no entries are made: $(<counts)"
check "the entries reach $(<counts)" grep '^[1-9]' counts
"$PACT_TESTS/apply_entries" <entries >today || fail "today's code does not apply the entries"
./apply_released <entries >released
check "$(grep -c 'none 0, code 0,' today) of $(wc -l <today) entries succeed" test "$(grep -c 'none 0, code 0,' today)" -gt 10000
check "they have each state version up to $version" diff <(seq "$version") <(grep -oP '^version \K\d+' today | sort -un)
check "the release has the same results and digests" cmp released today ||
    diff released today | awk '/^[<>]/ && !seen[$1]++ { print "#   " $0 }'
finish
