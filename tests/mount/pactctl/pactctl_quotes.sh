#!/bin/bash
# A value in a line of pactctl txn arrives as a shell would read it, or the line is refused.
# Label: default unprivileged
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"

start_pactd
ctl create /value x >/dev/null

while IFS= read -r word; do
    ctl txn - <<<"set /value $word" >/dev/null || fail "$word is refused"
    check "$word arrives" cmp <(ctl get /value) <(eval "printf %s $word")
done <<'END'
"C:\Users\app"
"^\d+\.\d+$"
"a \" b \\ c \$ d"
'{"a": "b\n"}'
'it'\''s'
'it'"'"'s'
two\ words\;\#
a#b # and a comment
""
$'two\nlines\r\n'
$'\E[1m it\'s \\ \303\244 \xff\x7'
END

every_byte=$(printf '\\x%02x' {0..255})
printf '%s\n' "set /value \$'$every_byte'" "create /bytes \$'$every_byte'" | ctl txn - >/dev/null
check "a value can have every byte" cmp <(ctl get /value && ctl get /bytes) <(printf %b "$every_byte$every_byte")
for line in "rm \$'/value\\0x'" "create \$'/new\\0x'" "set \$'/value\\0x' y"; do
    check "$line is refused" ctl_refuses 'only a value' 2 txn - <<<"$line"
done

ctl set /value kept
while IFS= read -r word; do
    check "$word is refused" ctl_refuses 'line 1' 2 txn - <<<"set /value $word"
done <<'END'
C:\Users
^\d+
{"a":1}
"{"a":1}"
'it''s'
$'a\q'
$'\x'
$'\400'
$'a'b
$'open\'
$'open\
"open\"
END
check "and nothing is written" test "$(ctl get /value)" = kept

printf '%s\n' 'create /directory # a comment' 'create /directory/"two words" x #another' | ctl txn - >/dev/null
check "a comment may follow a path, and a path may quote one name" test "$(ctl get '/directory/two words')" = x
stop_pactd
finish
