#!/bin/bash
# pactd as an administrator meets it: options, the configuration file, exit statuses, and what it says when the data
# directory is not as it should be.
. "$(dirname "$0")/../support/lib.sh"
pactd=$PACT_BIN/pactd
pactctl=$PACT_BIN/pactctl
one=1=127.0.0.1:0:0

# refuses STATUS PATTERN OPTION...: pactd exits so, with one line on stderr that matches, and nothing on stdout
refuses() {
    local wanted=$1 pattern=$2 status=0
    shift 2
    timeout 60 "$pactd" "$@" >"$WORK/out" 2>"$WORK/err" </dev/null || status=$?
    cat "$WORK/out" >>"$WORK/err"
    check "pactd $*: exit status $wanted (is $status), one line: $(head -1 "$WORK/err")" \
        test "$status $(wc -l <"$WORK/err") $(grep -cE -- "$pattern" "$WORK/err")" = "$wanted 1 1"
}

# --- options ---

check "--help" "$pactd" --help
for option in id data ensemble key listen config log-level version; do
    check "it explains --$option" grep -q -- "--$option" <("$pactd" --help)
done
check "--version" grep -qE '^pactd [0-9]+\.[0-9]+' <("$pactd" --version)
refuses 2 'id is missing'
refuses 2 'unrecognized option' --bogus
refuses 2 'requires an argument' --id
refuses 2 'not an option: extra' --id 1 --data "$DATA" --ensemble $one extra
for id in 0 256 -1 1x '' 99999999999; do
    refuses 2 '--id: not a number' --id "$id" --data "$DATA" --ensemble $one
done
refuses 2 'data is missing' --id 1 --ensemble $one
refuses 2 'ensemble is missing' --id 1 --data "$DATA"
refuses 2 'has no member 2' --id 2 --data "$DATA" --ensemble $one
refuses 2 'needs a port for its peers' --id 1 --data "$DATA" --ensemble $one,2=127.0.0.1:1:2,3=127.0.0.1:3:4
refuses 2 'cannot serve below state version 18' --id 1 --data "$DATA" --ensemble $one --state-version 17
refuses 2 'not a number from' --id 1 --data "$DATA" --ensemble $one --state-version $(($(newest_version) + 1))
for spec in x 1.2 65536 '' host: ::1:2181; do
    refuses 2 '--zookeeper: not \[HOST:\]PORT' --id 1 --data "$DATA" --ensemble $one --zookeeper "$spec"
done
refuses 2 '--zookeeper: 0.0.0.0:2181 is not a loopback address' --id 1 --data "$DATA" --ensemble $one --zookeeper 0.0.0.0:2181
refuses 2 '--zookeeper-tls: not \[HOST:\]PORT' --id 1 --data "$DATA" --ensemble $one --zookeeper-tls x
refuses 2 '--zookeeper-tls: this option needs --zookeeper-cert' --id 1 --data "$DATA" --ensemble $one --zookeeper-tls 2281
refuses 2 '--zookeeper-cert: this option is for --zookeeper-tls' --id 1 --data "$DATA" --ensemble $one --zookeeper 2181 --zookeeper-cert /dev/null
refuses 2 "--zookeeper-tls: $WORK/none: No such file" --id 1 --data "$DATA" --ensemble $one --zookeeper-tls 2281 \
    --zookeeper-cert "$WORK/none" --zookeeper-cert-key "$WORK/none"
for spec in 1000 500-1000 2000-1000 1000-604800001; do
    refuses 2 '--zookeeper-timeouts: not MIN-MAX' --id 1 --data "$DATA" --ensemble $one --zookeeper-timeouts $spec
done
refuses 2 '--first-epoch: not a number from 1' --id 1 --data "$DATA" --ensemble $one --first-epoch 0
refuses 2 '--snapshot-every: not a number of entries from 100' --id 1 --data "$DATA" --ensemble $one --snapshot-every 99
refuses 2 '--silence: not a number of milliseconds from 50' --id 1 --data "$DATA" --ensemble $one --silence 20
for time in 0 -1h 1,5h 1M 1h30 4000d; do
    refuses 2 '--history: not a time' --id 1 --data "$DATA" --ensemble $one --history $time
done
for size in 0 1.5 1Gbit 99999999999999999999 17179869184G; do
    refuses 2 '--history-size: not a size' --id 1 --data "$DATA" --ensemble $one --history 1h --history-size $size
done
checks() { "$pactd" --check --id 1 --data "$DATA" --ensemble $one "$@" 2>&1; }
check "times, sizes and switches have their ordinary spellings" checks --history 1h30m --history-size '1.5 GiB' \
    --silence 0.5s --zookeeper 2181 --zookeeper-timeouts 2s-1min --http 8080 --http-locks=True
check "a switch can be off" checks --http-locks=off
refuses 2 '--http-locks: not yes or no' --id 1 --data "$DATA" --ensemble $one --http-locks=maybe
check "an option that is given twice is named" grep -q -- '--history is given twice.* 1h is ignored' \
    <(checks --log-level error --history 1h --history 2h)
check "unless nothing is lost" not grep -q twice <(checks --history 1h --history 1h)
refuses 2 'it is for --history' --id 1 --data "$DATA" --ensemble $one --history-size 1G
refuses 2 'there twice' --id 1 --data "$DATA" --ensemble $one,$one
three() { printf '1=h:1:2,2=%s,3=h:5:6' "$1"; }
for ports in 3:1 3:2 1:3 2:3 2:1 1:2 0:2; do
    refuses 2 'members 1 and 2 are both at H:[12]$' --id 1 --data "$DATA" --ensemble "$(three "H:$ports")"
done
refuses 2 'members 2 and 3 are both at h:6' --id 1 --data "$DATA" --ensemble "$(three h:6:4)"
refuses 2 'member 2 has port 7 for its peers and for its clients' --id 1 --data "$DATA" --ensemble "$(three h:7:7)"
refuses 2 'not a loopback address' --id 1 --data "$DATA" --ensemble "$(three i:1:2)" # and so no clash
for spec in '' 1 1= 1=host 1=host:1 1=host:1:x 1=host:1:65536 1=:1:2 0=host:1:2 1=::1:1:2 '1=[::1:1:2' "$one," ",$one"; do
    refuses 2 'not ID=HOST:PEERPORT:CLIENTPORT' --id 1 --data "$DATA" --ensemble "$spec"
done
refuses 2 'log-level' --id 1 --data "$DATA" --ensemble $one --log-level loud
check "a refused command line makes no data directory" test ! -e "$DATA"

# --- keys ---

mkdir "$WORK/keys"
check "keygen" "$pactctl" keygen "$WORK/keys"
refuses 2 'loopback.*key' --id 1 --data "$DATA" --ensemble 1=0.0.0.0:1:2
refuses 2 '--listen: 0.0.0.0 is not a loopback address: a --key' --id 1 --data "$DATA" --ensemble $one --listen 0.0.0.0
refuses 2 '--listen: not a host' --id 1 --data "$DATA" --ensemble $one --listen 127.0.0.1:1
refuses 2 'mounts' --id 1 --data "$DATA" --ensemble $one --key "$WORK/keys/mount.key"
refuses 2 'nowhere' --id 1 --data "$DATA" --ensemble $one --key "$WORK/nowhere"
cp "$WORK/keys/replica.key" "$WORK/open.key" && chmod 644 "$WORK/open.key"
refuses 2 'open.key' --id 1 --data "$DATA" --ensemble $one --key "$WORK/open.key"
head -c 10 "$WORK/keys/replica.key" >"$WORK/short.key" && chmod 600 "$WORK/short.key"
refuses 2 'short.key' --id 1 --data "$DATA" --ensemble $one --key "$WORK/short.key"
start_pactd --key "$WORK/keys/replica.key"
check "who has the key is served" "$pactctl" -s "$SERVERS" --key "$WORK/keys/mount.key" create /sealed
mkdir "$WORK/other" && "$pactctl" keygen "$WORK/other" >/dev/null
"$pactctl" -s "$SERVERS" --key "$WORK/other/mount.key" ls >"$WORK/err" 2>&1
check "who has another is not, with exit status 1" test $? = 1
check "and is told why" grep -q 'key does not match' "$WORK/err"
check "nor who has none" not "$pactctl" -s "$SERVERS" ls
for command in ls status; do
    check "$command tells that a key is needed, and how to give it" \
        grep -q 'a key is needed.*--key FILE' <("$pactctl" -s "$SERVERS" $command 2>&1)
done
check "pactd notes it" grep -q 'warn a client was turned away: the key does not match' "$WORK/pactd.log"
stop_pactd

# --- the configuration file ---

printf 'id = 1\ndata = %s\nensemble = 1=127.0.0.1:0:0\nlog-level = debug\nsilence = 300\n' "$WORK/configured" >"$WORK/pactd.conf"
start_pactd --config "$WORK/pactd.conf"
check "the command line wins over the file" test ! -e "$WORK/configured"
"$pactctl" -s "$SERVERS" ls >/dev/null
check "what only the file says holds" eventually grep -q ' debug ' "$WORK/pactd.log"
stop_pactd
refuses 2 'a device' --config /dev/zero
# misread PATTERN LINES: a file of these lines (for printf) is refused, with its name, the line's number and PATTERN
misread() {
    # shellcheck disable=SC2059
    printf "$2" >"$WORK/bad.conf"
    refuses 2 "$1" --config "$WORK/bad.conf"
}
misread 'bad.conf, line 2: colour: there is no such' 'id = 1\ncolour = blue\n'
misread 'bad.conf, line 2: not .name = value' 'id = 1\n[colours]\nred = 1\n'
misread 'bad.conf, line 2: not .name = value' 'id = 1\nthis is no setting\n'
misread 'bad.conf, line 3: id: it was there before' 'id = 1\n\nid = 2\n'
printf 'id = 1\ndata = /x\nensemble = %s\nhttp = 7381\nhttp = 7381\n' $one >"$WORK/twice.conf"
check "a line that was appended twice is accepted" "$pactd" --check --config "$WORK/twice.conf"
misread 'bad.conf, line 2: key: no value' 'id = 1\nkey =\n'
misread 'bad.conf, line 1: key: no value' 'key = # none yet\n'
misread 'bad.conf, line 1: data: no closing quote' 'data = "/x\n'
misread 'bad.conf, line 1: data: text after the closing quote' 'data = "/x" y\n'
misread 'bad.conf, line 3: id: not a number from 1 to 255: nine' '[pactd]\n\nid = nine\ndata = /x\n'
common='id = 1\ndata = /x\n'
misread 'bad.conf, line 3: ensemble: member 1 is there twice' "${common}ensemble = $one, $one\n"
misread 'bad.conf, line 3: ensemble: it has no member 1' "${common}ensemble = 2=127.0.0.1:0:0\n"
misread 'bad.conf, line 4: log-level: not error, warn' "${common}ensemble = $one\nlog_level = loud\n"
misread 'bad.conf, line 4: silence: not a number of milli' "${common}ensemble = $one\nsilence = 3m\n"
misread 'bad.conf, line 4: key: /nowhere' "${common}ensemble = $one\nkey = /nowhere\n"
misread 'bad.conf, line 2: data: only a shell knows' "id = 1\ndata = ~/pact\nensemble = $one\n"
misread 'bad.conf, line 1: data: a typographic quote' 'data = \342\200\234/x\342\200\235\n'
misread 'bad.conf: the text is in UTF-16: save it as UTF-8' '\377\376i\0d\0=\0001\0'
misread 'bad.conf: the text is in UTF-16: save it as UTF-8' 'i\0d\0=\0001\0'
misread 'bad.conf: it has a NUL byte' 'id = 1\n\0data = /x\n'
refuses 2 '--silence: not a number' --config "$WORK/pactd.conf" --silence 3m # the command line's, not the file's

# What administrators write, each in a directory of its own: comments, quotes, blanks, another system's line ends.
# configured NAME LINE: a replica of a file with this line, after the others and without a line end, has its data in NAME
configured() {
    local long
    long=$(printf '%0300d' 0)
    printf '\xef\xbb\xbf# %s\r\n\tid\t=\t1 ; the first\r\n  ensemble = %s # alone\r\n%s' "$long" "$one" "$2" >"$WORK/good.conf"
    : >"$WORK/pactd.log"
    (cd "$WORK" && exec "$pactd" --config good.conf 2>"$WORK/pactd.log") &
    PACTD_PID=$!
    started "$WORK/pactd.log" $PACTD_PID 'serving on port' pactd
    stop_pactd
    check "the data of \`$2\` is in '$1'" test -d "$WORK/$1"
}
configured plain 'data = plain'
configured commented 'data = commented # here'
configured semicolon $'data=semicolon\t; here  '
configured 'two words' 'data = two words'
configured 'a # b' 'data = "a # b" # quoted'
configured "it's" "data = it's"
configured 'c#;d' "data = 'c#;d'"

# The same settings as people type and save them: a replica of each file says of itself what the clean form says.
ports=$(free_ports 6)
for i in 0 1 2; do member[i]=$((i + 1))=127.0.0.1:$((ports + 2 * i)):$((ports + 2 * i + 1)); done
clean="id = 2
data = typed
ensemble = ${member[0]},${member[1]},${member[2]}
log-level = debug"
says_itself() {
    "$pactctl" -s "127.0.0.1:$((ports + 3))" --json status >"$WORK/itself" &&
        sed -E 's/.*"replica":([0-9]+).*/\1/' "$WORK/itself" && grep -o '"address":"[^"]*"' "$WORK/itself"
}
expected=2$'\n'$(printf '"address":"127.0.0.1:%s"\n' $((ports + 1)) $((ports + 3)) $((ports + 5)))
# typed NAME: the file typed.conf gives the clean form's values
typed() {
    : >"$WORK/pactd.log"
    (cd "$WORK" && exec "$pactd" --config typed.conf 2>"$WORK/pactd.log") &
    PACTD_PID=$!
    started "$WORK/pactd.log" "$PACTD_PID" 'listening\|serving' pactd
    check "$1: id and ensemble" test "$(says_itself)" = "$expected"
    check "$1: data and log-level" eventually grep -q ' debug ' "$WORK/pactd.log"
    stop_pactd
    check "$1: data" test -d "$WORK/typed"
    rm -r "$WORK/typed"
}
# edited NAME SED-EXPRESSION...: the clean form, changed so
edited() {
    sed -E "${@:2}" <<<"$clean" >"$WORK/typed.conf"
    typed "$1"
}
edited "the clean form" ''
edited "names in capitals" 's/^[^ ]*/\U&/'
edited "log_level" s/log-level/log_level/
edited "name: value" 's/ = /: /'
edited "no blanks" 's/ = /=/'
edited "blanks in the ensemble" '3s/,/, /g; 3s/=([0-9.]+):/ = \1 : /g'
edited "DEBUG" s/debug/DEBUG/
edited "[pactd]" '1i [pactd] ; for the service'
edited "quotes" "s/= (.*)/= \"\1\"/"
edited "comments" $'1i # of host 2\ns/$/ # so/'
edited "a no-break space" $'s/ =/\u00a0=/'
edited "a byte-order mark" $'1s/^/\ufeff/'
edited "CR LF" 's/$/\r/'
tr '\n' '\r' <<<"$clean" >"$WORK/typed.conf"
typed "CR alone"

refuses 2 'nowhere.conf: No such file' --config "$WORK/nowhere.conf"
refuses 2 '--config: .*: Is a directory' --config "$WORK"
refuses 2 '--config: .*: Is a directory' --id 1 --data "$DATA" --ensemble $one --config "$WORK"

# --- running and ending ---

for signal in TERM INT HUP; do
    start_pactd
    kill -$signal "$PACTD_PID"
    check "SIG$signal ends it with status 0" wait "$PACTD_PID"
    check "and it says so" grep -q 'stopped$' "$WORK/pactd.log"
done
check "each line of the log has time and level" \
    not grep -vE '^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]+Z (error|warn|info|debug) ' "$WORK/pactd.log"
start_pactd
refuses 1 "$DATA.*in use" --id 1 --data "$DATA" --ensemble $one
refuses 1 ":$PORT" --id 1 --data "$WORK/second" --ensemble "1=127.0.0.1:0:$PORT"
check "status --json" grep -qE '"leader":1,"epoch":[0-9]+,"members":\[\{"id":1,"role":"leader",.*"zxid":[0-9]+' \
    <("$pactctl" -s "$SERVERS" --json status)
stop_pactd
start_pactd
value=$(head -c 800 /dev/zero | tr '\0' v)
for ((n = 0; n < 1000; n++)); do echo "create /many-$n $value"; done >"$WORK/many"
"$pactctl" -s "$SERVERS" txn "$WORK/many" >/dev/null
digest=$("$pactctl" -s "$SERVERS" digest)
stop_pactd
check "after much a stop leaves a snapshot" grep -q 'a last snapshot at zxid [0-9a-f]*: 10[0-9][0-9] znodes' "$WORK/pactd.log"
start_pactd
check "from which it begins, with the same digest" test "$("$pactctl" -s "$SERVERS" digest)" = "$digest"
stop_pactd
check "after little it does not" not grep -q 'a last snapshot' "$WORK/pactd.log"
if grep -q 00000000000000000000000000000001 /proc/net/if_inet6 2>/dev/null; then
    "$pactd" --id 1 --data "$WORK/six" --ensemble '1=[::1]:0:0' 2>"$WORK/six.log" &
    six=$!
    check "an IPv6 address in brackets" eventually grep -q 'serving on port' "$WORK/six.log"
    check "is served" "$pactctl" -s "[::1]:$(sed -n 's/.*serving on port //p' "$WORK/six.log")" status
    kill $six && wait $six
fi

# --- what a data directory may be like ---

kept=$DATA DATA=$WORK/embedded
start_embedded "$WORK/mnt"
mkdir "$WORK/mnt/precious"
stop_mount "$WORK/mnt"
refuses 1 "give --data $DATA/data \(" --id 1 --data "$DATA" --ensemble $one
DATA+=/data
start_pactd
check "which is so" "$pactctl" -s "$SERVERS" stat /precious
stop_pactd
status=0
timeout 60 "$PACT_BIN/pactfs" "embedded:$DATA" "$WORK/mnt" >"$WORK/out" 2>&1 </dev/null || status=$?
check "an embedded replica does not begin in a pactd's directory: $(cat "$WORK/out")" \
    test "$status $(wc -l <"$WORK/out") $(grep -c 'itself holds a replica' "$WORK/out")" = "1 1 1"
check "and makes nothing there" test ! -e "$DATA/replica.key" -a ! -e "$DATA/data"
DATA=$kept
echo text >"$WORK/file"
refuses 1 "$WORK/file" --id 1 --data "$WORK/file" --ensemble $one
refuses 1 "$WORK/file/below" --id 1 --data "$WORK/file/below" --ensemble $one
refuses 1 "$WORK/file/far/below" --id 1 --data "$WORK/file/far/below" --ensemble $one
DATA=$WORK/new/for/it
start_pactd
stop_pactd
modes() { stat -c %a "$WORK/new" "$WORK/new/for" "$WORK/new/for/it" | tr '\n' ' '; }
check "what is missing above the data directory is made, too" test "$(modes)" = "755 755 700 "
DATA=$kept
mkdir "$WORK/disk"
mount -t tmpfs -o size=300m none "$WORK/disk" || exit 1
MOUNT_PIDS["$WORK/disk"]='' # to be unmounted at exit
whole=$DATA DATA=$WORK/disk/data
start_pactd && stop_pactd
mount -o remount,ro "$WORK/disk"
refuses 1 'data.*[Rr]ead-only' --id 1 --data "$DATA" --ensemble $one
umount "$WORK/disk"
mount -t tmpfs -o size=2m none "$WORK/disk"
refuses 1 'data.*[Nn]o space' --id 1 --data "$DATA" --ensemble $one
umount "$WORK/disk"
unset "MOUNT_PIDS[$WORK/disk]"
DATA=$whole

# --- a write to the log that fails ends pactd; nothing of it is acknowledged ---

start_pactd
check "a write before" "$pactctl" -s "$SERVERS" create /before
prlimit --pid "$PACTD_PID" --fsize=2048 # Every write behind the fourth sector fails from now on, also to pactd.log.
"$pactctl" -s "$SERVERS" create /after >"$WORK/out" 2>/dev/null &
writer=$!
status=0
wait "$PACTD_PID" || status=$?
check "pactd ends with status 1 (is $status)" test $status = 1
check "and says why" grep -qE 'error .*log.* failed: .*log-[0-9]+.*must be started again' "$WORK/pactd.log"
kill $writer
wait $writer
check "nothing was acknowledged" test ! -s "$WORK/out"
start_pactd
check "what was acknowledged before is there" "$pactctl" -s "$SERVERS" get /before
check "and nothing else" not "$pactctl" -s "$SERVERS" get /after
stop_pactd

# --- damage is refused, and pactd says where ---

start_pactd
for i in 1 2 3; do "$pactctl" -s "$SERVERS" create "/n$i" "value $i" >/dev/null; done
stop_pactd
cp -a "$DATA" "$WORK/damaged"
log=$(find "$WORK/damaged" -name 'log-*' | sort | head -1)
printf X | dd of="$log" bs=1 seek="$(grep -abo 'value 2' "$log" | head -1 | cut -d: -f1)" conv=notrunc status=none
refuses 1 "$(basename "$log").* [0-9]+" --id 1 --data "$WORK/damaged" --ensemble $one
check "and what brings a replica back that is alone" grep -q 'Put a copy of the directory back, or see DAMAGE in pactfs-operations(7)' "$WORK/err"
check "a damaged directory is left as it is" cmp <(printf X) <(grep -ao 'Xalue 2' "$log" | head -c 1)
offset=$(sed -n 's/.* at offset \([0-9]*\):.*/\1/p' "$WORK/err")
touch "$WORK/damaged/log-0000000000000002" # The example has two segments.
check "the manual's commands cut the log" env -C "$WORK/damaged" sh -ec "$(example damage.md truncate | sed "s/384000/$offset/")"
DATA=$WORK/damaged start_pactd
check "the log cut there, it has what came before" test "$("$pactctl" -s "$SERVERS" get /n1)" = 'value 1'
check "and nothing else" not "$pactctl" -s "$SERVERS" get /n2
stop_pactd
printf '\377' | dd of="$DATA/meta" bs=1 seek=12 conv=notrunc status=none
refuses 1 'meta' --id 1 --data "$DATA" --ensemble $one
finish
