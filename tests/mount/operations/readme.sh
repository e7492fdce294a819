#!/bin/bash
# README.md and examples/README.md are true: every command in their console blocks is run, in order, and prints what the
# page says it prints. "…" in a page stands for anything. The second page goes on where the first ends.
# All of it happens in namespaces of its own: mounts, processes, network.
set -euo pipefail
: "${PACT_BIN:?where the programs are}"
if [[ -z ${README_INSIDE:-} ]]; then
    README_INSIDE=1 exec unshare --mount --propagation private --net --pid --fork --kill-child --mount-proc "$0"
fi
cd "$(dirname "$0")/../../.."
root=$PWD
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
export PATH=$PACT_BIN:$PATH LC_ALL=C
examples/quickstart >"$scratch/quickstart" 2>&1 || { echo "FAIL: quickstart" && cat "$scratch/quickstart" && exit 1; }
set +eu

# matches EXPECTED: whether the last output is that, with "…" for anything
matches() {
    local pattern=${1//\\/\\\\}
    pattern=${pattern//[*]/\\*} pattern=${pattern//[?]/\\?} pattern=${pattern//[[]/\\[}
    # shellcheck disable=SC2053  # it is a pattern
    [[ $(<"$scratch/output") == ${pattern//…/*} ]]
}

# check COMMAND EXPECTED: runs the command in this shell, so that jobs and variables last as they do for a reader
check() {
    commands=$((commands + 1))
    eval "$1" >"$scratch/output" 2>&1 </dev/null
    disown -a # The pages do not show the shell's messages about killed jobs.
    matches "$2" && return
    printf 'FAIL: %s says\n$ %s\n%s\nand it printed\n%s\n' "$page" "$1" "$2" "$(<"$scratch/output")"
    exit 1
}

# run_page: all commands of $page
run_page() {
    local command='' expected='' inside='' line
    while IFS= read -r line; do
        case $inside$line in
        '```console') inside=x ;;
        'x```' | 'x$ '*)
            [[ -z $command ]] || check "$command" "${expected%$'\n'}"
            command='' expected=''
            if [[ $line == '```' ]]; then inside=''; else command=${line#'$ '}; fi
            ;;
        x*) expected+=$line$'\n' ;;
        esac
    done <"$root/$page"
}

for page in README.md examples/README.md; do
    commands=0
    run_page
    ((commands >= 5)) || { echo "FAIL: only $commands commands were found in $page" && exit 1; }
    echo "readme: $commands commands print what $page says"
done

# Runs the script that copies the keys of an etcd, with a stand-in for etcdctl.
mkdir "$scratch/bin"
cat >"$scratch/bin/etcdctl" <<'END'
#!/bin/bash
declare -A keys=([/app]=all [/app/name]=batman ['/app/two words']=x [plain]=y)
case $* in
'get --prefix  --keys-only') printf '%s\n\n' "${!keys[@]}" ;;
'get --print-value-only -- '*) echo "${keys[$4]}" ;;
*) exit 1 ;;
esac
END
chmod +x "$scratch/bin/etcdctl"
# shellcheck disable=SC2016  # backquotes are meant
sed -n '/^This copies all keys/,/^```$/p' "$root/examples/README.md" | sed '1,/^```sh$/d; /^```$/d' >"$scratch/copy"
# shellcheck source=/dev/null
(PATH=$scratch/bin:$PATH && . "$scratch/copy") || { echo "FAIL: the keys of an etcd are not copied" && exit 1; }
(cd /mnt/pact && [[ $(<app/.pact/data) == all && $(<app/name) == batman && $(<'app/two words') == x && $(<plain) == y ]]) ||
    { echo "FAIL: not all keys of an etcd are copied" && exit 1; }
echo "readme: the keys of an etcd are copied as examples/README.md says"

# Every file in backquotes, and the target of every link, must exist.
cd "$root" || exit 1
documents=(README.md RELEASES.md {replica,fs,tests,examples}/README.md tests/*/README.md)
# shellcheck disable=SC2016  # backquotes are meant
while IFS=: read -r document path; do
    compgen -G "$path" >/dev/null || { echo "FAIL: $document names $path, which is not there" && exit 1; }
done < <(grep -oE '`(proto|replica|fs|tests|examples)/[A-Za-z0-9_./*-]+' "${documents[@]}" | tr -d '`' | sort -u)

# leads LINK FROM: whether a link of that page leads somewhere
leads() {
    local file=${1%%#*}
    if [[ $file ]]; then file=$(dirname "$2")/$file; else file=$2; fi
    [[ -e $file ]] || return 1
    [[ $1 != *'#'* ]] ||
        sed -nE 's/^#+ //p' "$file" | tr '[:upper:] ' '[:lower:]-' | tr -cd 'a-z0-9\n-' | grep -qxF -- "${1#*#}"
}
while IFS=: read -r document link; do
    link=${link#']('} link=${link%')'}
    leads "$link" "$document" || { echo "FAIL: $document links to $link, which is not there" && exit 1; }
done < <(grep -oE '\]\([^):]+\)' "${documents[@]}")
echo "readme: what ${#documents[@]} documents name is there"
