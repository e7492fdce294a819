#!/bin/bash
# Runs every command in the console blocks of README.md and docs/, in order. Each command must print what its page says, and
# "…" in a page stands for anything. PAGES may name the pages. Each page has its own namespaces: mounts, processes, network.
# Label: default
set -euo pipefail
: "${PACT_BIN:?where the programs are}"
script=$(realpath "$0")
cd "$(dirname "$0")/../../.."
if (($# == 0)); then
    for page in ${PAGES:-README.md $(grep -rlx '```console' docs | sort)}; do
        # Some examples wait in a loop. setsid keeps their job control away from the terminal.
        timeout -s KILL 180 unshare --mount --propagation private --net --pid --fork --kill-child --mount-proc \
            setsid "$script" "$page" || { status=$? && echo "$page has ended with status $status" && exit "$status"; }
    done
    exit 0
fi
root=$PWD page=$1
scratch=$(mktemp -d)
trap 'cd / && rm -rf "$scratch"' EXIT
for directory in /mnt /run /var/lib /var/log; do
    mount -t tmpfs none "$directory"
done
# The sources can lie below one of those directories.
[[ -e $root/README.md ]] || mount --mkdir --no-canonicalize --rbind . "$root"
cp -a /etc "$scratch/etc" # The copy keeps the pages' commands from changing the real /etc.
rm -rf "$scratch/etc/pactfs"
mount --bind "$scratch/etc" /etc
tests/mount/support/loopback_up || exit
export LC_ALL=C
[[ $page == README.md ]] || PATH=$PACT_BIN:$PATH
if [[ $page == README.md ]]; then
    examples/quickstart >"$scratch/quickstart" 2>&1 || { echo "FAIL: quickstart" && cat "$scratch/quickstart" && exit 1; }
elif [[ $page != docs/tour.md ]]; then
    mkdir /mnt/pact /mnt/other
    export PACTFS_SERVERS=embedded:/var/lib/pactfs
    pactfs -o session_timeout=4s "$PACTFS_SERVERS" /mnt/pact 2>"$scratch/replica.log"
    pactfs -o session_timeout=4s,key=/var/lib/pactfs/mount.key "$(</var/lib/pactfs/address)" /mnt/other
fi
mkdir "$scratch/home" "$scratch/bin"
[[ $page == README.md ]] || cd "$scratch/home"
set +eu +o pipefail -m # A reader's shell has these settings.

# shellcheck source=tests/mount/manual/console.common
. "$root/tests/mount/manual/console.common"

# Runs the script that copies the keys of a Consul twice, with a stand-in for consul, which Debian lacks. A key that ends with a
# slash is a folder.
copy_from_consul() {
    cat >"$scratch/bin/consul" <<'END'
#!/bin/bash
[[ $* == 'kv export' ]] && jq -n '{app: "all", "app/": "", "app/a {seq}": "x\u0000y\n", "app/empty": "", "folder/": ""} |
    to_entries | map({key, flags: 0, value: (.value | @base64)})'
END
    chmod +x "$scratch/bin/consul"
    for said in 'pactctl: warning: … the name a {seq} is taken literally; … -s' ''; do
        check "$("$root/tests/mount/support/example" from-consul.md 'kv export')" "$said"
    done
    check "pactctl get '/app/a {seq}' | cat -A" 'x^@y$'
    check 'sync /mnt/pact; cat -A /mnt/pact/app/{.pact/data,empty}; rmdir /mnt/pact/folder' all
}

# Runs the command of the crontab's line, with a job that tries the lock from the other host.
run_crontab() {
    printf '#!/bin/sh\nflock -n /mnt/other/report.lock true || echo alone\n' >"$scratch/bin/make-report"
    chmod +x "$scratch/bin/make-report"
    check 'flock /mnt/pact/report.lock true' '' # The kernel may release the previous lock a moment late.
    check "$(sed -n '/^```crontab/ { n; p }' "$root/README.md" | cut -d ' ' -f 6- | sed s,/usr/local/bin/,,)" alone
}

# A reader runs tests/run, and so this test, while the mounts of the quickstart are still there.
run_beside_quickstart() {
    [[ ${BESIDE_QUICKSTART:-} ]] ||
        check "BESIDE_QUICKSTART=1 PAGES=README.md tests/mount/support/if_mountable ${script@Q}" '…readme: … what README.md says'
    check 'cat /mnt/{pact,other}/web.conf' $'workers = 8\nworkers = 8'
}

commands=0 PATH=$scratch/bin:$PATH
run_page
case $page in
README.md)
    run_crontab
    run_beside_quickstart
    check 'examples/quickstart 2>&1 | tail -n 1' 'The mount stays …'
    check 'examples/quickstart --stop; pgrep -a -r D,R,S ^pact' 'Unmounted … with examples/quickstart.'
    ;;
docs/from-consul.md) copy_from_consul ;;
docs/tour.md) check 'find /mnt /var/lib -mindepth 1 -maxdepth 1 | grep -E "tour|three|pactfs"; pgrep -a -r D,R,S ^pact' '' ;;
esac
[[ $page != README.md ]] || ((commands >= 5)) || { echo "FAIL: only $commands commands were found in $page" && exit 1; }
echo "readme: $commands commands print what $page says"
