#!/bin/bash
# A watch keeps only its own inode in the kernel. The kernel may forget the names around that inode, and the mount may
# evict all that it can. The watcher must still get the same events as on tmpfs. Once the watches end, the mount evicts
# their directories.
# Also by name
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/ghost.common
. "$(dirname "$0")/../support/ghost.common"

# NAME | WATCHED | CHANGE. Each case has a tree of its own, in which "in" has f, its hard link "away/far/link", the symlink l
# and the directory sub/deep.
cases() {
    cat <<'END'
a file is rewritten            | in/f        | echo 2 >in/f
a file gets another mode       | in/f        | chmod 600 in/f
a file is renamed              | in/f        | mv in/f in/g
a file moves away, and on      | in/f        | mv in/f away/f; settle; mv away/f away/far/f; settle; chmod 600 away/far/f
a file is removed              | in/f        | rm away/far/link; settle; rm in/f
a file is replaced from afar   | in/sub/s    | mv away/far/other in/sub/s
a file is exchanged            | in/sub/s    | "$PACT_TESTS/op" rename in/sub/s away/far/other exchange
a file gets a name far away    | in/sub/s    | ln in/sub/s away/far/more
a file's other name is renamed | in/f        | mv away/far/link away/far/renamed
a hard link is written         | away/far/link | echo 2 >in/f
a symlink's owner changes      | in/l        | chown -h 1:1 in/l
a symlink is removed           | in/l        | rm in/l
a directory gets a name        | in/sub/deep | mkdir in/sub/deep/new
a directory gets a file by mv  | in/sub/deep | mv away/far/other in/sub/deep
a directory is renamed         | in/sub/deep | mv in/sub/deep away/far/deep
a directory's tree is removed  | in/sub      | rm in/sub/s; rmdir in/sub/deep in/sub
what is above hears no listing | in in/sub/deep | mkdir in/sub/deep/new
END
    # About once in 800 times, the source's directory enters the view while the ghost looks for that directory.
    [[ ! ${PACT_SOAK:-} ]] || seq -f 'replacement %g | in/sub/s | mv away/far/other in/sub/s' 200
}

prepare() { # TREE
    mkdir -p "$1"/{in/sub/deep,away/far}
    echo 1 | tee "$1"/{in/f,in/sub/s,in/heartbeat,away/far/other} >/dev/null
    ln "$1/in/f" "$1/away/far/link"
    ln -s f "$1/in/l"
}

names() { value_of "$B/.pact/session" names && echo "$VALUE"; }
quiet() { waits_in "$WATCHER" poll; }
# The mount unsubscribes when it is idle. A sync after that waits for the replica's answer.
forget() {
    forget_names
    sync "$B"
    sync "$B"
}

# heard WRITER WATCHER: prints the events of all cases, as "CASE: EVENT NAME"
heard() {
    local name watched change path i=0 paths=() labels=()
    while IFS='|' read -r name watched change; do
        prepare "$1/$((++i))"
        for path in $watched; do paths+=("$2/$i/$path") labels+=("${name%"${name##*[! ]}"}"); done
    done < <(cases)
    settle
    watch -n "${paths[@]}"
    i=0
    while IFS='|' read -r name watched change; do
        ((i++ % 6)) || [[ $1 == "$2" ]] || forget
        (cd "$1/$i" && eval "$change") >/dev/null </dev/null
        settle
    done < <(cases)
    eventually quiet
    end_watch
    awk 'FNR == NR { label[NR - 1] = $0; next } { print label[$2] ":", $3, $5 }' <(printf '%s\n' "${labels[@]}") "$WORK/events" | uniq
}

mkdir "$WORK/tmpfs"
mount -t tmpfs tmpfs "$WORK/tmpfs" || fail "cannot mount a tmpfs"
trap 'umount -l "$WORK/tmpfs"; cleanup' EXIT
settle() { :; }
heard "$WORK/tmpfs" "$WORK/tmpfs" >"$WORK/expected"
# An old kernel reports the truncation by O_TRUNC before the open, where uniq does not merge it with the write.
sed -i -zE 's/([^\n]*): MODIFY [.]\n(\1: OPEN [.]\n)/\2/g' "$WORK/expected"

start_pactd
start_mount "$A"
start_mount "$B" -o memory=1
settle() { sync "$B" && eventually settled; }
heard "$A" "$B" >"$WORK/heard"
check "$(wc -l <"$WORK/expected") events are those of tmpfs" diff "$WORK/expected" "$WORK/heard"
none_refused

echo "# a file in .pact"
watch "$B/1/in/.pact/data"
forget
echo x >"$A/1/in/.pact/data"
check "a directory's data is heard" eventually grep -q CLOSE_WRITE "$WORK/events"
end_watch

if needs resent_calls; then
    echo "# a watched file is removed while there is no worker"
    watch "$B/1/in/sub/s"
    forget
    worker=$(worker_of "$(mount_pid "$B")")
    freeze "$worker"
    rm "$A/1/in/sub/s"
    kill -9 "$worker"
    check "the removal is heard" eventually grep -q DELETE_SELF "$WORK/events"
    end_watch
    stop_mount "$B"
    start_mount "$B" -o memory=1 # The next worker takes minutes to learn what the kernel has forgotten.
fi

echo "# a watched file beside one that changes all the time"
mkdir "$A/busy"
for i in {1..200}; do : >"$A/busy/$i"; done
sync "$B"
watch "$B/busy/1"
beat() { for i in {1..100}; do echo "$i" >"$A/busy/2"; done; }
beat
forget
echo x >"$A/busy/1"
check "the watched file is heard" eventually grep -q CLOSE_WRITE "$WORK/events"
end_watch
in_root=("$A"/*) # The mount always keeps these names.
let_go() { beat && (($(names) - ${#in_root[@]} < 100)); }
if needs pruning; then
    check "without the watch, the directory is let go" eventually let_go
fi
stop_two
finish
