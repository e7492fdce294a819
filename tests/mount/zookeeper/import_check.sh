#!/bin/bash
# pactctl import lists every znode that cannot be stored, and warns of everything that will not work as before.
# Label: unprivileged
. "$(dirname "$0")/../support/lib.sh"

python3 "$(dirname "$0")/import_check.py" "$WORK/snapshot.1" || fail "cannot write a snapshot"
python3 "$(dirname "$0")/import_check.py" "$WORK/snapshot.2" errors || fail "cannot write a snapshot"
says() { grep -q -- "$1" "$WORK/err"; }
imports() { # STATUS ARGUMENT...
    ctl -j import "${@:2}" >"$WORK/out" 2>"$WORK/err"
    (($? == $1))
}

start_pactd
check "-n fails if a znode cannot be stored" imports 1 -n "$WORK/snapshot.2"
for words in '^pactctl: /large: ' '^pactctl: /nnnn*: ' '^pactctl: /guarded: the ACL is longer' \
    'warning: /kafka29: .*sasl:kafka needs SASL' 'warning: /tls: .*needs client certificates' \
    'warning: /custom: .*token:a has a scheme' 'warning: /busy: .*only the super user' 'warning: /.pact: .*reserved' \
    'warning: /lease: .*ten years' 'warning: /plain: the quota is not copied'; do
    check "-n lists $words" says "$words"
done
check "-n counts errors and warnings" grep -q '"errors":3,"warnings":36' "$WORK/out"
check "an import with errors fails" imports 1 "$WORK/snapshot.2"
check "an import with errors changes nothing" test -z "$(ctl ls /)"
check "warnings do not stop an import" imports 0 "$WORK/snapshot.1" /old
check "an import prints only the first warnings" says '16 more warnings'
check "a znode without its ACL is closed to others" grep -q '^mode  *0*750' <(ctl stat /old/busy)
stop_pactd
check "-n works without a replica" imports 0 -n "$WORK/snapshot.1"
check "-n without a replica names the option for SASL" says 'sasl:kafka works only if pactd has --zookeeper-sasl'
finish
