#!/bin/bash
# The command of docs/from-etcd.md copies the keys of Debian's etcd byte for byte and from one revision. It names what it leaves out.
# Label: unprivileged
. "$(dirname "$0")/../support/lib.sh"
installed etcd etcdctl || skip
cd "$WORK" || exit
example from-etcd.md 'etcdctl get' >copy
sed 's/import -/import -f -/' copy >copy-again

port=$(free_ports 2)
url=http://127.0.0.1:$port peer=http://127.0.0.1:$((port + 1))
ETCD_UNSUPPORTED_ARCH=$(dpkg --print-architecture) etcd --data-dir etcd --listen-client-urls "$url" --advertise-client-urls "$url" \
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer" &>etcd.out &
etcd=$!
start_pactd
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$url ETCDCTL_{COMMAND,DIAL}_TIMEOUT=60s PACTFS_SERVERS=$SERVERS PATH=$PACT_BIN:$PATH
eventually etcdctl endpoint health || fail "etcd does not serve"

put() { etcdctl put "${@:3}" -- "$1" "$2" >/dev/null || fail "etcd does not take a key"; } # KEY VALUE [OPTION...]
copies() { # STATUS [SCRIPT]
    bash "${2:-copy}" 2>messages
    local status=$?
    cat messages
    ((status == $1))
}
has() { pactctl get "$1" | cmp - <(printf %s "$2"); }
is_directory() { pactctl mkdir "$1/probe" && pactctl rm "$1/probe"; }
is_named() { grep -aF -- "$1" messages; }

check "an empty etcd is an error" eval 'copies 1 && is_named "it has no keys"'

echo "# values and keys"
# shellcheck disable=SC2016 # No shell may expand that key.
declare -A files=([/aes]=$(printf '%032d' 7) [/lines]=$'two\nlines\n\n' [/empty]='' [/dash]=- [relative/file]=r ['/two  words ']=w
    [$'/line\nbreak\n']=b ['/job-{seq}{ephemeral}']=t [/grüße]=u [$'/latin\xfc']=l ['/*\"$(x)]']=q ['/zone/*']=any [/zone/www]=one [-n]=o)
for key in "${!files[@]}"; do put "$key" "${files[$key]}"; done
{ printf '\0\377\n' && noise 300000 && printf '\0\n'; } >binary
cat binary{,,,} >large
for name in binary large; do etcdctl put /$name <$name >/dev/null; done
put app all && put /app/name batman && put /app/ '' && put /app-1 beside && put /folder/ '' && put /noted/ note && put / top
lease=$(etcdctl lease grant 3600 | cut -d ' ' -f 2)
put /live/web1 up --lease "$lease"
for script in copy copy-again; do
    check "$script succeeds" copies 0 $script
    for key in "${!files[@]}"; do check "${key@Q} has its value" has "/${key#/}" "${files[$key]}"; done
    for name in binary large; do check "so has the $name key" cmp $name <(pactctl get /$name); done
done
check "a key with keys below it has its value" eval 'has /app all && has /app/name batman && has /app-1 beside'
check "a key that ends in a slash is a directory" eval 'is_directory /folder && is_directory /noted'
check "with its value" eval 'has /noted note && has / top'
check "a leased key is left out" not pactctl stat /live
check "and is the only one that is named" diff messages <(echo 'pactctl: left out: /live/web1: it has a lease')
check "a part of the keys is refused" not pactctl import -n <(etcdctl get --prefix '' --limit 1 -w json)

echo "# one revision"
# The keys /a and /z change together, and many keys lie between them.
etcdctl del --prefix '' >/dev/null
for i in {1..10}; do put "/m$i" x; done
write_pair() { printf '\nput /a %s\nput /z %s\n\n\n' "$1" "$1" | etcdctl txn >/dev/null; }
write_pair 0
for ((i = 1; ; i++)); do [[ ! -e stop ]] && write_pair $i || exit; done &
writer=$!
check "a copy beside a writer succeeds" copies 0
touch stop && wait $writer
check "and has both keys of one transaction" cmp <(pactctl get /a) <(pactctl get /z)

echo "# keys that cannot be paths"
etcdctl del --prefix '' >/dev/null
odd=(/odd//double //odd /odd/../up /odd/./here /odd/.. /odd/.pact /odd/.pact/data /odd/slashes// "/odd/$(printf '%09000d' 0)")
for key in "${odd[@]}" /odd/good; do put "$key" x; done
printf '\nput "/odd/nul\\x00byte" x\n\n\n' | etcdctl txn >/dev/null
put twice one && put /twice two && put /both file && put /both/ directory
check "the copy fails" copies 1
for key in "${odd[@]}" /odd/nul; do check "${key:0:20} is named" is_named "not copied: ${key:0:512}"; done
check "and nothing else comes of these keys" diff <(pactctl ls /odd) <(echo good)
check "the other keys are copied" has /odd/good x
for name in twice both; do check "one of two keys for /$name is named" test "$(grep -acE "not copied: /?$name/?: " messages)" = 1; done

kill_hard $etcd
ETCDCTL_COMMAND_TIMEOUT=1s ETCDCTL_DIAL_TIMEOUT=1s check "a copy without etcd fails" copies 1
stop_pactd
finish
