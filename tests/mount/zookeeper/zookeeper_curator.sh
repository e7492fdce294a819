#!/bin/bash
# Curator's recipes run on three replicas while leaders are killed (zookeeper/Recipes.java).
# Label: soak
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_leaders.common
. "$(dirname "$0")/../support/zookeeper_leaders.common"
# shellcheck source=tests/mount/support/curator.common
. "$(dirname "$0")/../support/curator.common"
has_curator || skip

start_served
java -cp "$CURATOR_JARS" "$(dirname "$0")/Recipes.java" "$(served_at)" >"$WORK/recipes" 2>"$WORK/recipes.log" &
recipes=$!
leaders_die 3
check "the program ends well, though the leader died three times" wait $recipes
while read -r outcome name; do check "$name" test "$outcome" = right; done <"$WORK/recipes"
check "the replicas agree" eventually same_digests
stop_ensemble
finish
