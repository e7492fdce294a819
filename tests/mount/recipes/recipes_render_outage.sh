#!/bin/bash
# config-render installs nothing that a careless template has made from failed reads.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
exec </dev/null
mkdir "$a"/{small,large,mixed} && echo good | tee "$a"/{small,mixed}/f >/dev/null
{ echo good && noise 3000000; } | tee "$a/mixed/unused" >"$a/large/f"
sync "$b" "$c"

# The template waits for the test before and after its read.
cat >template <<'END'
await() { : >"$1.awaited" && until [ -e "$1" ]; do sleep 0.1; done; }
await "$1.read"
echo "value $(head -n 1 f)"
await "$1.end"
END
render() { # MOUNT DIRECTORY FILE
    on "$1" config-render --reload "cat $3 >>$3.loaded" "@/$2" "$3" sh "$WORK/template" "$WORK/$3" 2>"$3.said" &
}
let_read() { touch "$1.read" && eventually test -e "$1.end.awaited"; }
loads_only_good() { touch "$1".{read,end} && eventually test -s "$1.loaded" && diff - "$1.loaded" <<<'value good'; }

render 1 small restart
eventually test -e restart.read.awaited
kill_hard "$(mount_pid "$b")"
let_read restart
start_mount "$b"
check "a read fails while the mount restarts" grep head: restart.said
check "  and that result is discarded" loads_only_good restart

render 2 large outage
eventually test -e outage.read.awaited
cat "$c"/{small,mixed}/f >/dev/null
stop_pactd
let_read outage
check "a read fails in an outage" grep head: outage.said
render 2 small cached
check "a loaded directory is rendered meanwhile" loads_only_good cached
check "another directory has a file that is not loaded" not head -c 1 "$c/mixed/unused"
render 2 mixed partial
check "  which does not hold up a template that needs only the rest" loads_only_good partial
touch unloaded.{read,end}
render 2 large unloaded
check "a template that needs such a file is reported" eventually grep -q 'not readable.*timed out' unloaded.said
start_pactd
eventually sync "$c"
check "the result of the failed read is discarded" loads_only_good outage
check "the other directory is rendered after the outage" loads_only_good unloaded
finish
