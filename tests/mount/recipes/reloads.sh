#!/bin/bash
# From a change to the reload of a real nginx, by pactctl watch and by the recipes.
# Label: essential
# shellcheck source=tests/mount/recipes/recipes.common
# shellcheck disable=SC2016  # The inner shells expand these variables.
. "$(dirname "$0")/recipes.common"
installed nginx curl || skip

cd "$WORK" || exit 1
export PACTFS_SERVERS=$SERVERS
configuration() { # TEXT
    echo "daemon off; user root; pid $WORK/nginx.pid; error_log stderr; events {} http { access_log off;" \
        "server { listen unix:$WORK/web; return 200 \"$1\"; } }"
}
serves() { [[ $(curl -s --noproxy '*' --unix-socket web http://localhost/) == "$1" ]]; }
watch_with() {
    : >watching
    pactctl watch "$@" 2>watching &
    watcher=$!
    eventually grep -q ^watching watching
}
stop_watcher() { kill "$watcher" && wait "$watcher"; }
configuration 0 >"$b/nginx.conf" && ln -s "$b/nginx.conf" . && sync "$a"
nginx -e stderr -c "$WORK/nginx.conf" 2>nginx.out &
server=$! reload="echo >>$WORK/reloads && kill -HUP $!"
eventually serves 0 || fail "nginx does not start"

echo "# watch --settle"
watch_with --settle 1s /nginx.conf -- sh -c "$reload"
began=$SECONDS
for i in {1..200}; do configuration "$i" >"$a/nginx.conf" && pause 5; done
took=$((SECONDS - began))
check "nginx ends with the last content" eventually serves 200
check "200 writes in $took s cause $(wc -l <reloads) reloads" test "$(wc -l <reloads)" -le $((took > 2 ? took + 1 : 3))
configuration replaced >"$a/new" && mv "$a"/{new,nginx.conf}
check "the watcher follows a replaced file" eventually serves replaced
stop_watcher

mkdir "$a"/v{1,2} && echo one >"$a/v1/f" && echo two >"$a/v2/f" && ln -s v1 "$a/current"
watch_with --settle 300ms:600ms /current/f -- sh -c 'test ! -e broken && cat "$0" >seen' "$b/current/f"
ln -s v2 "$a/next" && mv -T "$a"/{next,current}
check "and a switched link" eventually holds seen two
keeps_writing() { echo busy >"$a/v2/f" && holds seen busy; }
check "a path that is never quiet gets a run after MAX" eventually keeps_writing
: >broken && echo three >"$a/v2/f"
check "a failed run is reported" eventually grep -q 'status 1' watching
rm broken
check "  and repeated" eventually holds seen three
stop_watcher
for times in '' 2s:1s 1s: :1s 1s:2s:3s -1s; do check "--settle $times" ctl_refuses MIN 2 watch --settle "$times" / -- true; done

echo "# config-render, with three services that come and go"
mkdir -p "$a/site/up" && configuration @ >"$a/site/template" && sync "$b" "$c" && rm nginx.conf
render=(config-render --settle 0.1 --check 'nginx -e stderr -tqc "$1"' --reload "test ! -e broken && $reload" "$b/site" nginx.conf
    sh -c 'echo >>"$0"; sed "s/\x40/up:$(ls up | paste -sd,)/" template' "$WORK/renders")
on 1 "${render[@]}" 2>render.out &
renderer=$!
check "the first result is installed" eventually serves up:
check "a second renderer of that file is refused" grep -q 'another config-render' <(on 1 "${render[@]}" 2>&1)
touch healthy{0,1}
for i in 0 1 2; do
    on $i service-registry @/site/up run --check "test -e healthy$i" --interval 1 s$i address sleep infinity &
    services[i]=$!
done
check "only healthy services are listed" eventually serves up:s0,s1
mv healthy{0,2}
check "one fails its check, and one recovers" eventually serves up:s1,s2
cp nginx.conf good && : >reloads
echo 'nonsense @;' >"$a/site/template"
check "a broken change fails the check" eventually grep -q 'check has failed' render.out
check "  and the last good file stays" cmp nginx.conf good
configuration @ >"$a/site/template" && sync "$b"
for _ in 1 2; do : >renders && touch "$a/site/template" && eventually test -s renders; done
check "an equal result reloads nothing" lines reloads 0
: >broken && : >healthy0 && kill "${services[1]}"
check "a failed reload is reported" eventually grep -q 'reload has failed' render.out
eventually grep -q up:s0,s2 nginx.conf && rm broken
check "  and repeated" eventually serves up:s0,s2
kill $renderer $server "${services[0]}" "${services[2]}"

echo "# a result shows one state"
mkdir "$a/pair" && printf 1 | tee "$a"/pair/{x,y} >/dev/null
on 0 config-render --reload 'cat pair >>pairs' @/pair pair sh -c 'cat x; grep -q 2 x || printf "set /pair/%s 2\n" x y | pactctl txn - >&2
    sync .; cat y' 2>/dev/null &
check "a change during the command discards its result" eventually holds pairs 22
kill $!

echo "# the other recipes"
on 0 service-discovery @/pair servers sh -c 'mkdir tried1 2>/dev/null && exit 1; touch done1' 2>/dev/null &
first=$!
on 0 config-reload @/pair/x sh -c 'mkdir tried2 2>/dev/null && exit 1; touch done2' 2>/dev/null &
check "each repeats a failed reload" eventually ls done{1,2}
kill $first $!
mkdir bare
while read -ra words; do
    check "${words[0]} refuses a mount point without its mount" \
        grep -q 'pactfs is not mounted there' <(timeout 5 "$recipes/${words[0]}" bare/x "${words[@]:1}" 2>&1 </dev/null)
done <<'END'
barrier wait
config-reload true
config-render file true
cron-once true
double-barrier 1 true
group-membership list
leader-election true
priority-queue put 0
queue-lock true
semaphore 1 true
service-discovery file
service-registry list
shared-lock read true
two-phase-commit coordinate 1
work-queue put
END
check "and none writes there" rmdir bare
finish
