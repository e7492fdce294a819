#!/bin/bash
# A real nginx follows three services through service-registry and config-render, while the services, the leader and the mounts
# are restarted. A second upstream comes from service-discovery. The proxy's host has a key that may only read the registry.
# shellcheck disable=SC2016  # The inner shells expand these variables.
# shellcheck source=tests/mount/recipes/recipes.common
. "$(dirname "$0")/recipes.common"
installed nginx curl || skip
cd "$WORK" || exit 1
for mount in "${mounts[@]}"; do stop_mount "$mount"; done
stop_pactd
pactctl keygen "$WORK" >/dev/null
KEYS=$WORK
start_ensemble 3
start_mount "$a"
mkdir "$a/web" proxy
ctl grant --key-out proxy/mount.key proxy /web r >/dev/null || fail "no key for the proxy"
KEYS=$WORK/proxy start_mount "$b"

preamble='daemon off; user root; error_log stderr; events {}'
start_service() { # NUMBER
    rm -f "s$1.socket"
    cat >"s$1.conf" <<END
$preamble master_process off; pid $WORK/s$1.pid;
http { access_log off; server { listen unix:$WORK/s$1.socket; return 200 's$1\n'; } }
END
    setsid "$recipes/service-registry" "$a/web" run "s$1" "unix:$WORK/s$1.socket" nginx -e stderr -c "$WORK/s$1.conf" 2>>services.said &
    services[$1]=$!
}
cat >template <<END
echo '$preamble pid $WORK/nginx.pid; http { access_log off; upstream found { include found.conf; }'
echo 'upstream rendered { server 127.0.0.1:1 down;'
for name in \$(ls); do echo "server \$(cat "\$name");"; done
echo '} server { listen unix:$WORK/proxy.socket; proxy_next_upstream off;'
echo 'location /found { proxy_pass http://found; } location /rendered { proxy_pass http://rendered; }'
echo "location /list { return 200 '\$(ls | xargs)'; } } }"
END
get() { curl -s --noproxy '*' --unix-socket proxy.socket "http://localhost/$1"; }
serves() { # NAMES
    [[ $(get list) == "$1" && $(get 'found/[1-6]' | sort -u | xargs) == "$1" && $(get 'rendered/[1-6]' | sort -u | xargs) == "$1" ]]
}
restart_mount() { kill "$(mount_pid "$1")" && wait "$(mount_pid "$1")" && start_mount "$1"; }

reload='test ! -s nginx.pid || kill -HUP $(cat nginx.pid)'
on 1 service-discovery @/web found.conf sh -c "$reload" 2>discovery.said &
eventually test -s found.conf || fail "service-discovery does not start"
on 1 config-render --settle 0.1 --check 'nginx -e stderr -tqc "$1"' --reload "$reload" @/web nginx.conf sh <template 2>render.said &
check "nginx accepts an empty registry" eventually test -s nginx.conf
nginx -e stderr -c "$WORK/nginx.conf" 2>nginx.said &
eventually get list || fail "nginx does not start"
for i in 1 2 3; do start_service $i; done
check "nginx reaches three services" eventually serves 's1 s2 s3'

exec 7<"$a" 8<"$b" # A mount that is in use raises no event at its end.
for i in 1 2 3; do
    id=$(leader)
    kill_hard "${services[i]}"
    kill_replica "$id" && start_replica "$id"
    KEYS=$WORK/proxy restart_mount "$b"
    check "service $i, the leader and the proxy's mount have ended" eventually serves "$(printf 's%s\n' 1 2 3 | grep -v $i | xargs)"
    restart_mount "$a"
    start_service $i
    check "  and all services are back after a restart of their mount" eventually serves 's1 s2 s3'
done
check "no check has failed" not grep 'check has failed' render.said
finish
