#!/bin/bash
# With default options, a mount behind 32 kbit/s keeps its session while it sends or receives more than the link carries within the
# session's timeout. Each mount has one server, so it cannot move.
. "$(dirname "$0")/../support/lib.sh"

start_pactd
start_mount "$WORK/near"
noise 50000 >"$WORK/content"
mkdir "$WORK/near/"{up,down}
python3 "$(dirname "$0")/../support/slow_link.py" "$PORT" 4000 >"$WORK/slow.port" &
eventually test -s "$WORK/slow.port" || fail "the slow link does not start"
for way in up down; do
    mount_at "$WORK/$way" "127.0.0.1:$(<"$WORK/slow.port")" -o "root=/$way"
    head -n 1 "$WORK/$way/.pact/session" >"$WORK/$way.session"
done

cp "$WORK/content" "$WORK/near/down/file"
cp "$WORK/content" "$WORK/up/file" &
writer=$!
check "the file arrives over the thin link" eventually cmp -s "$WORK/content" "$WORK/down/file"
check "the write over the thin link succeeds" wait $writer
sync "$WORK/near"
check "the written file is whole" cmp "$WORK/content" "$WORK/near/up/file"
for way in up down; do
    check "the session of the mount '$way' has lasted" grep -qxFf "$WORK/$way.session" "$WORK/$way/.pact/session"
done
finish
