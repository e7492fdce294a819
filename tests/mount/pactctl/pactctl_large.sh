#!/bin/bash
# pactctl with files of up to 16 MiB: set, get, edit, txn, export, import, backups, the history, and the limit of a file.
# Label: unprivileged
. "$(dirname "$0")/../support/lib.sh"

cd "$WORK" || exit 1
head -c 16M /dev/urandom >largest
head -c 2500000 /dev/urandom >medium
has() { cmp "$2" <(ctl get "$1"); } # PATH FILE
start_pactd --history 1h
ctl mkdir /app

echo "# writing and reading"
check "create takes the largest file" ctl create /app/largest - <largest
check "get returns it" has /app/largest largest
check "one more byte is refused" ctl_refuses 'larger than the limit' 1 set /app/largest - < <(cat largest && echo)
check "a directory takes large data" ctl create -d /app/directory - <medium
ctl create /app/file small >/dev/null
zxid=$(ctl -j set --if-version 0 /app/file - <medium | grep -oP '"zxid":\K\d+')
check "set replaces the data" has /app/file medium
check "a large write is one version" ctl_refuses version 1 set --if-version 0 /app/file - <medium
check "the log has that write once, with its author" test "$(ctl log /app/file | grep -c ' changed .* command=pactctl')" = 1
VISUAL='truncate -s 2000000' check "edit writes a large file back" ctl edit /app/file
check "the edited file has its new size" test "$(ctl get /app/file | wc -c)" = 2000000
check "the history has the large version" cmp medium <(ctl export --at "$zxid" /app/file - | tar -xO)
text=$(head -c 900000 /dev/zero | tr '\0' x)
check "a transaction may exceed one entry" ctl txn - < <(printf "create /%s $text\n" a b c)
check "such a transaction fails as a whole" ctl_refuses 'line 3' 1 txn - < <(printf "create /%s $text\n" d e c)
check "it leaves nothing" not ctl stat /d

echo "# archives and backups"
check "large files are exported" ctl export /app app.tar
check "GNU tar unpacks them" cmp largest <(tar -xOf app.tar ./largest)
check "the archive is imported" ctl import app.tar /copy
check "the copy gives the same archive" cmp app.tar <(ctl export /copy -)
check "an import replaces large files" ctl import -f app.tar /copy
ctl rm -r /copy >/dev/null
head -c 9M largest >sparse && truncate -s 12M sparse && tar -cS --format=posix -f sparse.tar sparse
ctl import sparse.tar /sparse >/dev/null
check "a large sparse file is imported" has /sparse/sparse sparse
ctl rm -r /sparse >/dev/null
check "a backup is taken" ctl backup backup
check "the backup has the large files" cmp app.tar <(ctl export --from backup /app -)

echo "# the limit of a file"
limit_is() { ctl -j limits | grep -F "\"file\":{\"limit\":$1}"; }
check "the default is 16 MiB" limit_is 16777216
for word in file=17M file=4095 file= file=x; do check "$word is refused" ctl_refuses 'from 4K to 16M' 2 limits $word; done
check "both limits are set at once" grep -x 'file      at most 2.0 MiB' <(ctl limits file=2M tree=256M)
check "the log has the new limits" grep ' limits tree=256.0 MiB, file=2.0 MiB ' <(ctl log)
check "a larger write is refused" ctl_refuses 'larger than the limit' 1 set /app/file - <medium
check "a larger file can still be read" has /app/largest largest
before=$(ctl export / - | sha256sum)
check "an import above the limit is refused before it begins" ctl_refuses 'nothing was changed' 1 import -f app.tar /app
check "that import has changed nothing" test "$(ctl export / - | sha256sum)" = "$before"
ctl limits file=default >/dev/null
check "the default can be restored" limit_is 16777216
stop_pactd
finish
