#!/bin/bash
# The command of docs/from-consul.md copies the keys of a real Consul byte for byte, and fails if Consul is away.
# Label: costly downloads unprivileged
# Also after a change of: ^(docs/from-consul.md|fs/pactctl/archive/)
. "$(dirname "$0")/../support/lib.sh"
# Debian has no package.
prefix=$(realpath "$(dirname "$0")/../../..")/build/consul
PATH=$PACT_BIN:$PATH:$prefix/bin
if ! command -v consul >/dev/null; then
    installed micromamba || skip
    micromamba create -q -y --prefix "$prefix" --override-channels -c conda-forge consul || fail "Consul cannot be installed"
fi
cd "$WORK" || exit
example from-consul.md 'kv export' >copy

port=$(free_ports 3)
consul agent -dev -bind 127.0.0.1 -hcl "disable_update_check = true
    ports { http = $port, server = $((port + 1)), serf_lan = $((port + 2)), serf_wan = -1, dns = -1, grpc = -1 }" &>consul.out &
consul=$!
start_pactd
export CONSUL_HTTP_ADDR=127.0.0.1:$port PACTFS_SERVERS=$SERVERS
eventually consul kv put ready yes || fail "Consul does not serve"

put() { printf %s "$2" | consul kv put "${@:3}" "$1" - >/dev/null || fail "Consul does not take a key"; } # KEY VALUE [OPTION...]
has() { pactctl get "$1" | cmp - <(printf %s "$2"); }

declare -A files=([lines]=$'two\nlines\n\n' [empty]='' ['zone/*']=any [zone/www]=one ['two  words ']=w ['job-{seq}']=t [grüße]=u
    ['a"b\<c>']=q [app]=all [app/name]=batman [noted/]=note)
for key in "${!files[@]}"; do put "$key" "${files[$key]}"; done
{ printf '\0\377\n' && noise 500000; } >binary
consul kv put binary @binary >/dev/null
put folder/ '' && put flagged x -flags 42
check "the copy succeeds, also while Consul has a lock" consul lock -child-exit-code jobs 'bash copy'
for key in "${!files[@]}"; do check "${key@Q} has its value" has "/$key" "${files[$key]}"; done
check "so has the binary key" cmp binary <(pactctl get /binary)
check "a key that ends in a slash is a directory" pactctl mkdir /folder/probe
check "flags arrive" grep -aq 'user.consul.flags=42' <(pactctl export -)

consul kv delete -recurse '' >/dev/null
put shop '' && put shop/ owner=web && put shop/port 80
check "of two keys for one path, one is named" eval '! bash copy 2>messages && grep "not copied: shop:" messages'
check "and no value is lost" eval 'has /shop owner=web && has /shop/port 80'

kill_hard $consul
check "a copy without Consul fails" not bash copy
stop_pactd
finish
