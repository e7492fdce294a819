#!/bin/bash
# Names of up to 8 KiB, for ZooKeeper clients, for pactctl and on a mount.
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/support/zookeeper_clients.common
. "$(dirname "$0")/../support/zookeeper_clients.common"

letters() { head -c "$2" /dev/zero | tr '\0' "$1"; }
# The rule is stored data, so the test spells it out.
shortened() { printf '%s~%s' "${1:0:160}" "$(printf %s "$1" | sha256sum | cut -c1-32)"; }
same() { [[ $1 == "$2" ]] || ! printf '%.300s\n' "$1"; }
# gives WHAT EXPECTED COMMAND WORD...: works like `is` for the client a, without printing the long names
gives() { check "$1" same "$(zk a "${@:3}")" "$2"; }
# hears WHAT EVENTS: the events that the client a has got by now
hears() { gives "$1" "$2" events_so_far; }

url=dubbo%3A%2F%2F$(letters u 300) longest=$(letters n 8192) directory=$(letters d 256) stem=$(letters s 246)
port=$(free_ports 1) mnt=$WORK/mnt
begin a

echo "# clients"
start_pactd --zookeeper "$port"
zk a connect "$port" >/dev/null
zk a create /p >/dev/null
gives "a missing long name is watched" "error -101" exists "/p/$url" watch
gives "an ephemeral is created" "/p/$url" create "/p/$url" one ephemeral
hears "the creation is reported under the full name" "created /p/$url"
gives "the name is taken" "error -110" create "/p/$url"
gives "the listing has the full name" "$url" ls /p
gives "the list of ephemerals has the full name" "/p/$url" ephemerals
gives "a name that differs in its last byte is another znode" "error -101" get "/p/${url%u}v"
zk a watch /p 1 >/dev/null
gives "a directory is created" "/p/$directory" create "/p/$directory" data
gives "the longest name is created below the directory" "/p/$directory/$longest" create "/p/$directory/$longest"
gives "that znode gets data" 1 set "/p/$directory/$longest" two
gives "that znode keeps its name as a file" "$longest" ls "/p/$directory"
gives "that znode is deleted" "done" delete "/p/$directory/$longest"
path=/p/$directory/$longest
hears "a recursive watch gets the full paths" "created /p/$directory, created $path, changed $path, deleted $path"
gives "a longer name is refused" "error -8" create "/p/${longest}n"
zk a create /q >/dev/null
gives "the number makes a sequential name long" "/q/${stem}0000000000" create "/q/$stem" first sequential
gives "the next sequential name follows" "/q/${stem}0000000001" create "/q/$stem" second sequential
gives "a sequential znode is found by its full name" second get "/q/${stem}0000000001"
gives "sequential names are listed in full" "${stem}0000000000 ${stem}0000000001" ls /q
gives "the number counts for the limit" "error -8" create "/q/${longest:9}" '' sequential
wide=x$(letters x 200 | sed s/x/é/g)
gives "a name of wide characters is created" "/q/$wide" create "/q/$wide" wide

echo "# a mount"
start_mount "$mnt"
file=$mnt/p/$(shortened "$url")
check "the shortened name is read" same "$(<"$file")" one
check "the attribute has the full name" same "$(getfattr --absolute-names --only-values -n user.pactfs.name "$file")" "$url"
check "a sequential znode keeps its number" test -f "$mnt/q/$(shortened "$stem")0000000001"
check "no character is cut in two" iconv -f UTF-8 -t UTF-8 <(ls "$mnt/q")
echo three >"$file"
hears "a write is a change under the full name" "changed /p/$url"
sed -i s/three/four/ "$file"
check "an editor's save is such a change too" grep -q "changed /p/$url\$" <(zk a events_so_far)
gives "the file that the editor has saved is listed in full" "$directory $url" ls /p
mv "$file" "$mnt/p/short"
hears "a rename ends the long name" "deleted /p/$url, created /p/short"
mv "$mnt/p/short" "$file"
hears "a rename back restores the long name" "deleted /p/short, created /p/$url"
setfattr -n user.pactfs.name -v "${url}forged" "$mnt/q/$(shortened "$stem")0000000000"
gives "a wrong attribute does not count" "${stem}0000000001 $(shortened "$stem")0000000000 $wide" ls /q
zk a create "/p/$directory/$url" five >/dev/null
zk a events_so_far >/dev/null
mv "$mnt/p/$(shortened "$directory")" "$mnt/moved"
hears "a directory that leaves reports its children" "deleted /p/$directory/$url, deleted /p/$directory"
gives "a znode below that directory is watched" five get "/moved/$url" watch
mv "$mnt/moved" "$mnt/gone"
hears "that watch fires when the directory moves" "deleted /moved/$url"
inotifywait -t 60 -e delete --format %f "$mnt/p" >"$WORK/event" 2>"$WORK/inotify.log" &
watcher=$!
eventually grep -q established "$WORK/inotify.log" || fail "inotifywait does not start"
zk a delete "/p/$url" >/dev/null
wait $watcher
check "inotify reports the shortened name" same "$(<"$WORK/event")" "${file##*/}"
check "a mount removes the shortened name" rm "$mnt/gone/$(shortened "$url")"
gives "the client finds the znode gone" "error -101" get "/gone/$url"
stop_mount "$mnt"

echo "# pactctl"
"$PACT_BIN/pactctl" -s "$SERVERS" watch -r / >"$WORK/watched" 2>"$WORK/watch.log" &
watcher=$!
eventually grep -q watching "$WORK/watch.log" || fail "pactctl does not watch"
path=/c/$directory/$longest
check "create -p prints the full path" same "$(ctl create -p "$path" six)" "$path"
check "create -s prints the full path" same "$(ctl create -s "/c/$stem" seven)" "/c/${stem}0000000000"
check "txn prints the full path" same "$(echo "create -s /c/$url eight" | ctl txn - | tail -1)" "/c/${url}0000000001"
check "set takes a long name" ctl set "$path" nine
check "get takes a long name" same "$(ctl get "$path")" nine
check "ls -R prints full names" same "$(ctl ls -R "/c/$directory")" "$path"
check "a wildcard matches the full name" same "$(ctl get '/c/*uuu0000000001')" eight
gives "a client sees the full name" "$longest" ls "/c/$directory"
check "a subtree is exported" ctl export "/c/$directory" "$WORK/archive.tar"
check "the archive is imported" ctl import "$WORK/archive.tar" /unpacked
check "the archive keeps the full name" same "$(ctl ls /unpacked)" "$longest"
check "rm takes a long name" ctl rm "$path"
check "watch prints full names" eventually grep -qxF "deleted $path" "$WORK/watched"
kill $watcher
check "a longer name is refused" ctl_refuses 'too long' 1 create "/${longest}n"

echo "# a backup and a restart"
ctl backup "$WORK/backup" >/dev/null || fail "no backup is made"
check "a subtree is exported from a backup" ctl export --from "$WORK/backup" /unpacked "$WORK/old.tar"
check "the backup has the full name" grep -qaF "$longest" "$WORK/old.tar"
stop_pactd
start_pactd --zookeeper "$port"
gives "the client connects after a restart" again connect "$port"
gives "the snapshot has kept the full name" "$longest" ls /unpacked

echo "# an import from a running server"
zk a create "/$url" top >/dev/null
source_pid=$PACTD_PID
PORT=0 DATA=$WORK/other
start_pactd
check "the tree is imported" ctl import "127.0.0.1:$port"
check "the import keeps a long name" same "$(ctl ls /unpacked) $(ctl get "/$url")" "$longest top"
check "a second import replaces the znodes" ctl import -f "127.0.0.1:$port"
stop_pactd
PACTD_PID=$source_pid
stop_pactd
finish
