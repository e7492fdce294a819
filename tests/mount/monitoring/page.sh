#!/bin/bash
# The page of `pactd --http` shows locks only with --http-locks, and escapes all names. In a browser it follows changes,
# and reports a replica that does not answer.
# shellcheck disable=SC2016  # what is given to `eval` expands there
. "$(dirname "$0")/../support/lib.sh"

http=$(free_ports 1)
page() { curl -sS -m 20 "http://127.0.0.1:$http/"; }

start_pactd --http "$http"
start_mount "$WORK/m"
field() { ctl --json status | grep -oP "\"$1\":\"\K[^\"]+" | head -1; }
check "the page names the product and its version" grep -qF "<strong>pactfs</strong> $(field version)<" <(page)
check "the page names the cluster" grep -qF "cluster <code>$(field cluster)</code>" <(page)
# Without escaping, the lock's path and command would become elements of the page.
directory="$WORK/m/<script>document.title=1<"
command="$WORK/bin/<b>\"o&o\""
mkdir "$directory" "$WORK/bin"
cp "$(command -v flock)" "$command"
take() { exec {lock}>"$directory/script>" && "$command" "$lock"; }
take
check "a process holds a lock" eval 'ctl locks | grep -q holds'
check "by default the page shows no locks" eval 'grep -q Members <(page) && ! page | grep "Locks\|script&\|o&#38;o"'
exec {lock}>&- # No pactd may inherit the descriptor.
stop_pactd

printf 'http = %s\nhttp-locks = yes\n' "$http" >"$WORK/pactd.conf"
start_pactd --config "$WORK/pactd.conf"
take
check "with http-locks the page shows the lock's path" grep -q ">/&#60;script&#62;document.title=1&#60;/script&#62;<" <(page)
check "the page shows the holder's command" grep -q "<bdi>&#60;b&#62;&#34;o&#38;o&#34;</bdi>" <(page)
check "--http-locks needs --http" eval '
    [[ $("$PACT_BIN/pactd" --id 1 --data "$WORK/none" --ensemble 1=127.0.0.1:0:1 --http-locks 2>&1) == *"--http, which is missing" ]]'

if [[ ${PACT_SANITIZED:-} ]] || ! command -v chromium >/dev/null; then
    leave_out "no chromium, or sanitizers: the page is not tried in a browser"
else
    # The browser's virtual time advances as fast as the replica answers. The browser prints the final page.
    chromium --headless --no-sandbox --disable-gpu --disable-quic --no-first-run --disable-background-networking \
        --disable-component-update --disable-sync --user-data-dir="$WORK/browser" --virtual-time-budget=300000 --dump-dom \
        "http://127.0.0.1:$http/" {lock}>&- >"$WORK/seen" 2>"$WORK/browser.said" &
    browser=$!
    eventually eval 'ss -Htn state established "dport = :$http" | grep -q .'
    mkdir "$WORK/m/<i>new<"
    exec {other}>"$WORK/m/<i>new<"'/i>'
    "$command" "$other"
    wait "$browser"
    exec {other}>&-
    check "in a browser the page updates itself" grep -q '/&lt;i&gt;new&lt;/i&gt;' "$WORK/seen"
    check "the browser treats names as text" eval 'grep -q "<title>replica 1 – pactfs</title>" "$WORK/seen" && ! grep "<b>\|<i>" "$WORK/seen"'
fi
exec {lock}>&-
stop_mount "$WORK/m"
stop_pactd
finish
