#!/bin/bash
# A service stays listed through signals and in a volume, and a malformed address harms only its own entry.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
cd "$WORK" || exit 1

echo "# addresses"
good=(127.0.0.1 localhost:65535 '[::1]' '[::ffff:127.0.0.1]:80 weight=2' 'unix:/run/a:b.sock backup'
    '127.0.0.1:81  max_fails=0 fail_timeout=1m30s max_conns=9 down')
bad=('' :80 127.0.0.1: 127.0.0.1:0 127.0.0.1:65536 127.0.0.1:http '127.0.0.1 :80' '127.0.0.1 127.0.0.2:80' 127.0.0.:80 127.0.0.256
    8080 '8080 weight=2' 127.0.0.1/8 ::1:80 '[::1' '[]:80' '[::1]80' '[1:2]' http://localhost .localhost '$HOST:80' unix: "unix:/$(printf %0200d 0)"
    'localhost '{weight,weight=,weight=0,max_fails=x,fail_timeout=s,backup=1} "localhost a=$(printf %05000d 0)" $'localhost\nlocalhost')
mkdir "$a/web"
for i in "${!good[@]}"; do
    echo "${good[i]}" >"$a/web/good$i"
    echo "server ${good[i]}; # good$i"
done >expected
for i in "${!bad[@]}"; do echo "${bad[i]}" >"$a/web/bad$i"; done
printf '\r\n127.0.0.1:82 \r\n\r\n' >"$a/web/windows"
echo 'server 127.0.0.1:82; # windows' >>expected
echo 'pid nginx.pid; events {} http { access_log off; upstream web { include upstream; } }' >nginx.conf
ask_nginx() { if installed nginx; then check "  and nginx accepts the list" nginx -tq -p "$WORK" -c nginx.conf -e stderr; fi; }
on 0 service-discovery @/web upstream 2>warnings &
eventually test -s upstream
check "exactly the good addresses are listed" diff expected upstream && ask_nginx
rm "$a"/web/{good[0-35],windows}
check "a backup alone gets a primary server that is down" eventually grep -q 'down; # the registry has only backups' upstream && ask_nginx
check "each bad address has had one warning" test "$(grep -c 'web/bad.* is left out' warnings)" = ${#bad[@]}
kill $!

echo "# a start while an entry raises events"
echo 127.0.0.1:83 >"$a/web/touched"
python3 -c 'import os, sys
while True:
    os.truncate(sys.argv[1], 13)
    print(flush=True)' "$a/web/touched" >touches &
toucher=$!
eventually test -s touches
on 0 service-discovery @/web first-list 2>/dev/null &
eventually test -s first-list
check "the first list has that entry" grep -q '# touched' first-list
kill $! $toucher

echo "# signals for all processes of a service"
family() {
    local child
    echo "$1"
    for child in $(pgrep -P "$1"); do family "$child"; done
}
signal_all() { family "$service" | xargs kill "-$1" 2>/dev/null; }
mkfifo verdict
on 0 service-registry @/api run --check 'read -r x <verdict' --interval 60 slow here env --ignore-signal sleep 1000 &
service=$!
exec 3>verdict
signal_all HUP
(echo >&3)
exec 3>&-
check "a signal does not fail a running check" eventually test -s "$a/api/slow"
inode=$(stat -c %i "$a/api/slow") processes=$(family $service)
for signal in HUP USR1 USR2; do signal_all $signal; done
sync "$a"
check "the entry stays through SIGHUP, SIGUSR1 and SIGUSR2" test "$(stat -c %i "$a/api/slow")" = "$inode"
check "  and so do the helpers" test "$(family $service)" = "$processes"
rm "$a/api/slow"
exec 3<>verdict && echo >&3
check "  which still restore a lost entry" eventually test -s "$a/api/slow"
signal_all TERM
check "SIGTERM ends the entry" eventually nobody api
check "  while the service runs" not has_exited $service
kill_hard $service

echo "# a volume of a subdirectory"
mkdir "$a/team" volume && mount --bind "$a/team" volume
for address in first second; do check "the $address start registers" pactfs-recipes service-registry volume register web $address; done
check "the entry has the new address" holds volume/web second
sync "$b" && pactfs-recipes service-registry "$b/team" register other there && sync "$a"
check "another host's entry is not replaced" not pactfs-recipes service-registry volume register other here
check "nothing else stays" holders team 2
umount volume
finish
