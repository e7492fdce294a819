#!/bin/bash
# pactctl import takes the JSON of etcd and Consul as people save it, merges the keys into the tree without opening anything, and
# refuses bad or endless input before any change. from_etcd.sh and from_consul.sh have the real programs.
# Label: default unprivileged
. "$(dirname "$0")/../support/lib.sh"
installed jq || skip
cd "$WORK" || exit
umask 022
start_pactd

consul_json() { jq -n "$1"' | to_entries | map({key, flags: 0, value: (.value | @base64)})'; } # OBJECT
etcd_json() { jq -n "$1"' | {header: {}, kvs: to_entries | map({key: (.key | @base64), value: (.value | @base64)})}'; }
has() { ctl get "$1" | cmp - <(printf %s "$2"); }
mode_is() { ctl stat "$1" | grep -E "^mode +0$2 "; }
refuses() { ctl_refuses "$1" 1 import "${@:2}"; } # TEXT ARGUMENT...

echo "# keys"
long=$(printf 'n%.0s' {1..300})
for store in etcd consul; do
    "${store}_json" '{"zone/*": "any", "zone/www": "one", "app": "all", "app/": "", "app/a": "", "'"$long/$long"'": "far"}' >$store.json
    check "-n counts the keys of $store" diff <(ctl import -n $store.json /$store) - <<<'6 keys with 12 bytes, 0 leased keys left out, 0 errors'
    check "and changes nothing" not ctl ls /$store
    check "they are imported" jq -e '. == {keys: 6, bytes: 12, leased_left_out: 0, errors: 0}' <(ctl --json import $store.json /$store)
    check "a wildcard is a name" eval "has '/$store/zone/\\*' any && has /$store/zone/www one"
    check "a directory has its value" eval "has /$store/app all && has /$store/app/a ''"
    check "a long name arrives" has "/$store/$long/$long" far
done
check "a key that loses to another of its path is named" refuses 'not copied: shop: another key' <(consul_json '{"shop": "", "shop/": "web"}')
check "and the value stays" has /shop web
check "-n fails for a reserved name" refuses 'not copied: b/.pact: ' -n <(consul_json '{"a": "1", "b/.pact": "2"}')
flags() { echo "[{\"key\": \"flagged-$1\", \"flags\": $1, \"value\": \"eA==\"}]"; }
check "flags are imported" ctl import <(flags 42)
check "as an attribute" grep -aq 'user.consul.flags=42' <(ctl export -)
check "the flags of a lock are no error" ctl import <(flags 16210313421097356768)
check "other flags that are too large are" refuses 'copied without its flags' <(flags 18446744073709551615)

echo "# the destination"
(umask 077 && ctl mkdir /secret && ctl create /secret/old kept && ctl create /token old) >/dev/null
consul_json '{"secret/password": "new", "token": "new"}' >secrets.json
check "an existing value is refused" refuses '-f replaces their values' secrets.json
check "before any change" eval 'has /token old && ! ctl get /secret/password'
check "-f replaces it" eval 'ctl import -f secrets.json && has /token new && has /secret/password new'
check "and keeps the modes and the other znodes" eval 'mode_is /secret 700 && mode_is /token 600 && has /secret/old kept'
check "a directory needs no -f" ctl import <(consul_json '{"secret/": "", "secret/other": "x"}')
check "a file does not become a directory" refuses 'nothing was changed' -f <(consul_json '{"token/": ""}')
(umask 027 && ctl import secrets.json /masked) >/dev/null
check "new znodes follow the umask" eval 'mode_is /masked 750 && mode_is /masked/token 640'
{ ctl mkdir /small && ctl quota /small bytes=0 nodes=2; } >/dev/null
check "a quota refuses the keys" refuses 'nothing was changed' secrets.json /small
check "as a whole" test -z "$(ctl ls /small)"

echo "# files as people save them"
{ printf '\xef\xbb\xbf\r\n' && sed 's/$/\r/' secrets.json; } >windows
gzip <secrets.json >packed
for file in windows packed; do check "the $file file is read" eval "ctl import $file /$file && has /$file/token new"; done
iconv -t UTF-16 secrets.json >wide
check "UTF-16 is named" refuses 'the text is in UTF-16' wide /bad
head -c 70 secrets.json >cut.json
check "so is the place at which a file was cut" refuses 'line 5' cut.json /bad
{ echo '// keys' && cat secrets.json; } >noted.json
check "and a line that is no JSON" refuses 'line 1' noted.json /bad
check "and a second export in the file" refuses 'end of file expected' <(cat secrets.json secrets.json) /bad
check "and the empty output of a failed command" refuses 'it is empty' /dev/null /bad
while read -r text json; do check "$json is refused" refuses "$text" <(echo "$json") /bad; done <<'END'
keys []
keys {"header": {}}
output {"name": "other"}
lacks [{"Key": "a", "Value": "eA=="}]
base64 [{"key": "a", "value": "eA=="}, {"key": "b", "value": "x"}]
base64 {"kvs": [{"key": "/a?"}]}
part {"kvs": [{"key": "YQ=="}], "more": true}
part {"header": {}, "count": 3}
duplicate [{"key": "a", "value": "eA==", "value": ""}]
END

echo "# endless input"
tar -cf small.tar secrets.json
gzip -k small.tar
ends() {
    local said
    said=$(timeout 60 "$PACT_BIN/pactctl" import -n "$1" 2>&1)
    (($? == 1)) && grep 'of padding follow its end' <<<"$said"
}
check "/dev/zero is refused" ends /dev/zero
for file in small.tar small.tar.gz; do check "so are zeros after $file" ends <(cat $file /dev/zero); done
check "and text after an archive" ends <(cat small.tar && yes)
check "an archive may have large blocks" ctl import -n <(tar -c -b 8192 secrets.json)
check "no bad input has changed the tree" not ctl ls /bad
stop_pactd
finish
