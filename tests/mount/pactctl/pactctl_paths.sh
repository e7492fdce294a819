#!/bin/bash
# pactctl has mkdir -p and create -p, and expands wildcards as a shell does.
# Label: default
. "$(dirname "$0")/../support/pactctl.common"
start_pactd

echo "# directories on the way"
gives "mkdir" "" ctl mkdir /a /b
exits 1 "/a: the name exists already" ctl mkdir /a
exits 1 "/x/y: no such znode" ctl mkdir /x/y
gives "mkdir -p" "" ctl mkdir -p /x/y/z /a /
gives "  all of them" $'/x/y\n/x/y/z' ctl ls -R /x
check "  as JSON" grep -qE '^\{"path":"/x/y","zxid":[0-9]+\}$' <(ctl --json mkdir -p /x/y)
exits 1 "/new/f: no such znode" ctl create /new/f 1
gives "create -p" /new/way/f ctl create -p /new/way/f 1
gives "  with a number" /new/queue/0000000000 ctl create -ps /new/queue/ x
exits 1 "/new/way/f/g: not a directory" ctl create -p /new/way/f/g 1
exits 1 "/new/way/f: not a directory" ctl mkdir -p /new/way/f
exits 2 "mkdir takes [-p] PATH" ctl mkdir -p
exits 2 "mkdir: unknown option -x" ctl mkdir -x /a
exits 2 "a path is empty" ctl mkdir /ok ''
echo "create -p /a/b/c" >"$WORK/txn"
exits 2 "line 1: create: unknown option -p" ctl txn "$WORK/txn"

echo "# wildcards"
ctl mkdir /w /w/dir
for name in job-1 job-2 .hidden 'two words'; do ctl create "/w/$name" "<$name>" >/dev/null; done
ctl create /w/dir/in x >/dev/null
gives "ls" $'/w/dir:\nin\n/w/job-1\n/w/job-2\n/w/two words' ctl ls '/w/*'
gives "ls -R" $'/w/dir\n/w/dir/in' ctl ls -R '/w/d*'
gives "ls --json" '"/w/job-1" "/w/job-2"' eval "ctl --json ls '/w/job-?' | grep -o '\"/[^\"]*\"' | xargs printf '\"%s\" ' | sed 's/ \$//'"
gives "get" '<job-1><job-2>' ctl get '/w/job-[12]'
gives "get --json" '{"data":"<two words>","size":11,"version":0,"path":"/w/two words"}' ctl --json get '/*/two*'
gives "stat" $'/w/job-1\n/w/job-2' sed -n 's/^path  *//p' <(ctl stat '/w/job-*')
gives "one level only" "pactctl: /*in: no znode matches" ctl get '/*in'
exits 1 "/w/nope*: no znode matches" ctl rm '/w/nope*'
ctl create '/w/job-*' star >/dev/null
gives "a name that has one is that znode" star ctl get '/w/job-*'
exits 1 "write '/w/job-\\*'" ctl rm '/w/job-*'
exits 1 "write '/w/job-\\*'" ctl rm -r '/w/job-*'
gives "  rm takes the escaped form" "" ctl rm '/w/job-\*'
exits 1 "no znode matches" ctl rm '/w/job-\*'
ctl create '/w/job-\*' backslash >/dev/null
exits 1 "write '/w/job-\\\\\\*'" ctl rm '/w/job-\*'
gives "  and that of a backslash" "" ctl rm '/w/job-\\\*'
for name in 'job-[1]' 'job-?' 'only*' '[::1]'; do ctl create "/w/$name" x >/dev/null; done
exits 1 "write '/w/job-\\[1]'" ctl rm '/w/job-[1]'
exits 1 "write '/w/job-\\?'" ctl rm '/w/job-?'
for name in 'job-\[1]' 'job-\?' 'only*' '[::1]'; do gives "  $name means one znode" "" ctl rm "/w/$name"; done
gives "which leaves the others" $'.hidden\ndir\njob-1\njob-2\ntwo words' ctl ls /w
status_is 1 ctl rm '/w/*'
check "rm says what it cannot delete" grep -qx 'pactctl: /w/dir: the directory is not empty' "$WORK/out"
gives "  and deletes the others, but not what is hidden" $'.hidden\ndir' ctl ls /w
gives "rm -r" "" ctl rm -r '/w/d*'
gives "  only that" .hidden ctl ls /w

echo "# how far it is"
for ((i = 0; i < 1000; i++)); do echo "create /w/$i"; done | ctl txn - >/dev/null
for ((i = 0; i < 1000; i++)); do echo "create /w/0/$i"; done | ctl txn - >/dev/null
on_terminal() { script -qec "'$PACT_BIN/pactctl' -s $SERVERS $1" /dev/null </dev/null; }
check "rm -r on a terminal tells it" grep -q 'deleted: 1024 of 2002' <(on_terminal 'rm -r /w')
exits 1 "/w: no such znode" ctl stat /w
stop_pactd
finish
