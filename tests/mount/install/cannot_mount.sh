#!/bin/bash
# On a machine that cannot mount, the quickstart stops before it installs or builds, and names the remedy. The tests that mount
# are skipped there with the same remedy, except in continuous integration. A user who may use sudo gets root through it.
# Label: default
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

# Any user can read this copy. A call of the copy's examples/packages leaves a mark.
chmod 755 "$WORK"
(cd "$(dirname "$0")/../../.." && cp --parents examples/{as-root,can-mount,quickstart} tests/run tests/mount/support/if_mountable "$WORK")
cd "$WORK" || exit 1
chmod -R a+rX examples tests
printf '#!/bin/sh\ntouch installed; exit 1\n' >examples/packages && chmod +x examples/packages
unset CI

# shellcheck disable=SC2016  # the inner shell expands it
without_device() { unshare --mount sh -ec 'mount -t tmpfs none /dev; mknod /dev/null c 1 3; exec "$@"' - "$@"; }
without_capability() { setpriv --bounding-set=-sys_admin --inh-caps=-sys_admin "$@"; }
as_user() { setpriv --reuid=65534 --regid=65534 --clear-groups "$@"; }
without_root() { as_user --no-new-privs "$@"; } # sudo then fails, and asks for no password.

ends_with() { # STATUS PATTERN COMMAND...
    local said status=0
    said=$("${@:3}" 2>&1) || status=$?
    echo "status $status: $said"
    [[ $status == "$1" && $said =~ $2 ]]
}

check "this machine runs a test" ends_with 0 '^ran$' tests/mount/support/if_mountable echo ran
mkdir bin && ln -s "$(command -v sed)" bin
check "a machine that still lacks mount(8) is not refused" env PATH="$WORK/bin" examples/can-mount
options='--device /dev/fuse --cap-add SYS_ADMIN'
while read -r machine status words; do
    check "$machine: the quickstart names the remedy" ends_with "$status" "$words" "$machine" env -u PACT_BIN examples/quickstart
    check "$machine: a test is skipped" ends_with 77 "^1..0 # skipped: .*$words" "$machine" tests/mount/support/if_mountable true
    check "$machine: continuous integration fails" ends_with 1 "$words.*0 passed, 1 failed" "$machine" env CI=true tests/run
done <<END
without_device 1 no /dev/fuse.*$options
without_capability 1 CAP_SYS_ADMIN.*$options
without_root 2 root.*sudo
END
check "nothing was installed or built" test ! -e installed -a ! -e build

if [[ -d /etc/sudoers.d ]] && command -v sudo >/dev/null; then
    mount -t tmpfs -o mode=755 sudoers /etc/sudoers.d
    printf 'Defaults !syslog\nnobody ALL=(root) NOPASSWD: ALL\n' | install -m 440 /dev/stdin /etc/sudoers.d/test
    # shellcheck disable=SC2016  # the script expands them
    printf '#!/bin/sh\necho "uid $(id -u), seed $PACT_SEED, $PATH"; exit 1\n' >examples/packages
    for script in examples/quickstart tests/run; do
        check "$script calls sudo, and keeps the user's settings" ends_with 1 "uid 0, seed 7, $WORK/bin:" \
            as_user env -u PACT_BIN PACT_SEED=7 PATH="$WORK/bin:$PATH" $script
    done
else
    leave_out "the commands' call of sudo: there is no sudo"
fi
finish
