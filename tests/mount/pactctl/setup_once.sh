#!/bin/bash
# A join uses a one-time token up, and does not try that token again. So no replica warns of a wrong key.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"

invite_once() { on 1 invite --once >"$WORK/once"; }
join_once() { on "$1" join - <"$WORK/once"; }
has_key_warning() { grep -h 'warn.*key' "$WORK"/replica-*.log; }

found
eventually invite_once
check "a host joins" join_once first
check "  and the replica has no warning about a key" not has_key_warning
invite_once
check "a host that has its key uses another token up" join_once first
check "  without a warning" not has_key_warning

join_members 2 3
invite_once
for host in 2 3; do at $host invitations >/dev/null; done # These replicas know the token from now on.
check "a host joins three replicas" join_once second
check "  without a warning" not has_key_warning
check "the token is used up" not join_once third
check "  and that attempt gets the warning" eventually has_key_warning
stop 1 2 3
finish
