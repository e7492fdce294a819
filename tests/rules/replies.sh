#!/bin/bash
# Only send_reply.c may call libfuse's functions for replies. The worker would take a request that was answered elsewhere for
# an unanswered one, and could not be reloaded.
set -euo pipefail
cd "$(dirname "$0")/../.."

found=$(grep -rnoP '\bfuse_reply_(?!none\b)[a-z#]\w*' fs)
grep -q '^fs/mount/base/send_reply.c:' <<<"$found" || { echo "FAIL: the search misses send_reply.c"; exit 1; }
if grep -v '^fs/mount/base/send_reply.c:' <<<"$found"; then
    echo "FAIL: call the functions of fs/mount/base/send_reply.h instead"
    exit 1
fi
echo "replies: all pass send_reply.c"
