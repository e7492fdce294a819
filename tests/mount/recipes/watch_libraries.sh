#!/bin/bash
# The table of watchers in docs/configuration.md, with the newest fsnotify, viper and chokidar, which this test downloads.
# Label: soak
. "$(dirname "$0")/../support/lib.sh"
installed go npm node || skip
examples=$(realpath "$(dirname "$0")/../../../examples")
mkdir "$WORK/programs" && cd "$WORK/programs" || exit 1
# Each watcher gets its kind and a file. It prints "ready", and then the file after each event.
cat >watch.go <<'END'
package main

import ("fmt"; "os"; "path/filepath"; "time"; "github.com/fsnotify/fsnotify"; "github.com/spf13/viper")

func main() {
	kind, file := os.Args[1], os.Args[2]
	if kind == "viper" {
		viper.SetConfigFile(file)
		viper.ReadInConfig()
		viper.OnConfigChange(func(fsnotify.Event) { fmt.Println("value:", viper.GetString("value")) })
		viper.WatchConfig()
		fmt.Println("ready")
		time.Sleep(time.Hour)
	}
	watcher, _ := fsnotify.NewWatcher()
	watcher.Add(map[bool]string{true: file, false: filepath.Dir(file)}[kind == "fsnotify-file"])
	fmt.Println("ready")
	for range watcher.Events {
		text, _ := os.ReadFile(file)
		fmt.Print(string(text))
	}
}
END
cat >watch.mjs <<'END'
import fs from 'fs'; import path from 'path'; import chokidar from 'chokidar';
const [kind, file] = process.argv.slice(2), show = () => fs.readFile(file, 'utf8', (_, text) => console.log(text));
setInterval(() => {}, 1e6);
if (kind === 'chokidar') chokidar.watch(file).on('all', show).on('error', console.error).on('ready', () => console.log('ready'));
else { fs.watch(kind === 'node-file' ? file : path.dirname(file), show); console.log('ready'); }
END
{ go mod init watch && go mod tidy && go build -o watch . && npm install --silent --prefix . chokidar; } >said 2>&1 ||
    skip "the libraries cannot be downloaded: $(tail -n 1 said)"
echo "# $(grep -oE '(fsnotify|viper) v.*' go.mod | xargs), chokidar $(jq -r .version node_modules/chokidar/package.json), node $(node --version)"

start_pactd
start_mount "$WORK/a"
start_mount "$WORK/b"
a=$WORK/a/app b=$WORK/b/app
mkdir "$a" && echo 'value: first' >"$a/config.yaml" && sync "$WORK/b"
on_file=(fsnotify-file node-file) others=(fsnotify-directory node-directory viper chokidar)
for kind in "${on_file[@]}" "${others[@]}"; do
    if [[ $kind == node-* || $kind == chokidar ]]; then program=(node watch.mjs); else program=(./watch); fi
    "${program[@]}" "$kind" "$b/config.yaml" >"$kind.seen" &
    watchers+=($!)
    eventually grep -qs ready "$kind.seen"
done
"$examples/basic/watch.py" "$b/config.yaml" >python.seen &
watchers+=($!)
write() { echo "value: $1" >"$a/config.yaml"; }
follow() { for kind in "${@:2}" python; do check "$kind follows $1" eventually grep -q "$1" "$kind.seen"; done; } # VALUE KIND...
is_missed() { ! happens_within 3 grep -q "$1" "${@:2}"; }                                                        # VALUE FILE...
# chokidar drops a change within 50 ms of the last one, also on a local disk.
settle() { sleep 0.5; }

write a-write
follow a-write "${on_file[@]}" "${others[@]}"
check "the mount reloads" "$PACT_BIN/pactfs" --reload "$WORK/b"
settle
write a-reload
follow a-reload "${on_file[@]}" "${others[@]}"
settle
echo 'value: a-rename' >"$a/new" && mv "$a/new" "$a/config.yaml"
follow a-rename "${others[@]}"
settle
write the-new-file
follow the-new-file "${others[@]}"
check "a watch on the file has stayed with the old file" is_missed the-new-file {fsnotify,node}-file.seen
stop_mount "$WORK/b"
start_mount "$WORK/b"
write a-restart
follow a-restart
check "no library follows a restart of the mount" is_missed a-restart "${others[@]/%/.seen}"
kill "${watchers[@]}"
wait "${watchers[@]}" 2>/dev/null
finish
