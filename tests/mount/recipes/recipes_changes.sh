#!/bin/bash
# Every recipe that reads files against every way to write one: each acts once, on the writer's host and on other hosts.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1
stop_mount "$c"
start_mount "$c" -o ro,versions

# Each way gives the file $1/f the content $new. The pauses are the slowness that is tested.
printf -v new 'new%s' "$(seq -s '' 30)"
in_pieces() { printf new && for i in {1..30}; do printf %s "$i" && pause "$1"; done && echo; } # MILLISECONDS
pieces() { in_pieces 1 >"$1/f"; }
slowly() { in_pieces 100 >"$1/f"; }
late() { (pause 3000 && echo "$new") >"$1/f"; }
renamed() { in_pieces 1 >"$1/.f" && mv "$1/.f" "$1/f"; }
linked() { ln "$1/f" "$1.link" && echo "$new" >"$1.link"; }
touched() { for i in {1..10}; do touch "$1/f" && pause 100; done && pieces "$1"; }
killed() {
    sh -c 'exec >"$0"; kill -9 $$' "$1/f"
    holds "$1/f" old && pieces "$1"
}
ways=(pieces slowly late renamed linked touched killed)

for way in "${ways[@]}"; do
    mkdir "$a/$way" && echo old >"$a/$way/f" && sync "$b" "$c"
    for i in 0 1 2; do
        on $i config-reload "@/$way/f" cat "@/$way/f" >"config-reload.$way.$i" &
        on $i config-render --settle 0.1 --reload "cat r$way$i" "@/$way" "r$way$i" cat f >"config-render.$way.$i" </dev/null &
        on $i service-discovery "@/$way" "d$way$i" cat "d$way$i" >"service-discovery.$way.$i" &
        on $i service-registry "@/$way" watch >"service-registry.$way.$i" &
    done
done
cells=()
for way in "${ways[@]}"; do cells+=({config-{reload,render},service-{discovery,registry}}."$way".{0,1,2}); done
for cell in "${cells[@]}"; do eventually grep -q old "$cell" || fail "$cell does not start"; done
mkdir -p "$a"/queue{0,1}/items && sync "$b"
for i in 0 1; do
    on $i work-queue @/queue$i work cat >items$i &
    eventually is_watching $! || fail "the worker does not start"
    slowly "$a/queue$i/items" &
done

for way in "${ways[@]}"; do "$way" "$a/$way" 2>/dev/null & done
for cell in "${cells[@]}"; do check "$cell sees the change" eventually grep -q "$new" "$cell"; done
for i in 0 1; do
    check "a worker takes an item that was written slowly" eventually test -s items$i
    timed check "  and gets the whole item" holds items$i "$new"
done
# A later change shows that no further action on the first change is to come.
for way in "${ways[@]}"; do echo last >"$a/$way/f"; done
has_acted_thrice() { cat "$1" && lines <(grep -v '^--' "$1") 3; }
for cell in "${cells[@]}"; do
    eventually grep -q last "$cell" || fail "$cell misses the last change"
    timed check "$cell has acted once" has_acted_thrice "$cell"
done

echo "# heartbeats during every run of a template"
mkdir "$a/beats" && echo here | tee "$a"/beats/{touched,rewritten} >/dev/null
on 0 config-render --settle 0.1 @/beats list sh -c 'touch touched; echo here >rewritten; ls' 2>beats.said </dev/null &
check "the first result counts" eventually lines list 2
sync "$b" && echo there >"$b/beats/joined"
check "a new entry is listed" eventually lines list 3

echo "# a writer that never closes its file"
exec 3>"$a/pieces/f"
echo open >&3
for cell in *.pieces.?; do check "$cell sees the change" eventually grep -q open "$cell"; done
exec 3>&-
finish
