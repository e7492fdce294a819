#!/bin/bash
# pactctl import takes what GNU tar, bsdtar and Python write, in each of their formats and compressions, and all three
# unpack an export alike. The trees have arbitrary names, link targets and attribute names. SEEDS="N…" repeats a run.
. "$(dirname "$0")/../support/lib.sh"
command -v bsdtar >/dev/null || skip "bsdtar is missing"
script=$(realpath "$(dirname "$0")/archives.py")
released=$(realpath "$(dirname "$0")/../../released")
trees() { python3 "$script" "$@"; }
cd "$WORK" || fail "no directory"
{ touch probe && setfattr -n user.probe probe; } || skip "the temporary directory has no extended attributes"

start_pactd
m=$WORK/m
start_mount "$m"

declare -A described=()
is_like() { # TREE DETAILS COPY
    [[ ${described[$1/$2]:-} ]] || described[$1/$2]=$(trees describe "$1" "$2")
    diff <(echo "${described[$1/$2]}") <(trees describe "$3" "$2")
}
# The file's name tells nothing of its format.
imports=0
comes_back() { # TREE DETAILS COMMAND...: the command writes ./archive
    rm -f archive
    "${@:3}" && ctl import archive "/$((++imports))" && sync "$m" && is_like "$1" "$2" "$m/$imports"
}
# bsdtar ends with status 1 after a name that is not UTF-8, though it has written that name.
by() { "$1" -C "$2" -cf archive "${@:3}" . || [[ $1 == bsdtar ]]; }                 # PROGRAM TREE OPTION...
by_pipe() { "$1" -C "$2" -cf - "${@:3}" . | cat >archive; } # bsdtar pads what it writes to a pipe
unpacks() {                                                 # TREE DETAILS COMMAND...: into ./out, without an error
    rm -rf out && mkdir out && "${@:3}" && is_like "$1" "$2" out
}

for seed in ${SEEDS:-$(seq $((PACT_SEED + 1)) $((PACT_SEED + $(limit 29 1))))}; do
    echo "# seed $seed"
    t=tree$seed s=short$seed
    { trees grow "$t" "$seed" && trees grow "$s" "$seed" short; } || fail "no trees"
    check "GNU tar's v7 is imported" comes_back "$s" - by tar "$s" --format=v7
    check "GNU tar's ustar is imported" comes_back "$s" - by tar "$s" --format=ustar
    check "GNU tar's oldgnu with a label is imported" comes_back "$t" - by tar "$t" --format=oldgnu --label=monday
    check "GNU tar's sparse files are imported" comes_back "$t" - by tar "$t" --format=gnu --sparse
    check "GNU tar's incremental archive is imported" comes_back "$t" - by tar "$t" --listed-incremental="$WORK/$t.list"
    for version in 0.0 0.1 1.0; do
        check "GNU tar's pax with sparse files $version is imported" comes_back "$t" nx by tar "$t" --xattrs --sparse-version=$version
    done
    LC_ALL=C check "GNU tar's pax in the C locale is imported" comes_back "$t" nx by tar "$t" --xattrs
    check "bsdtar's v7 is imported" comes_back "$s" - by bsdtar "$s" --format=v7
    check "bsdtar's ustar is imported" comes_back "$s" - by bsdtar "$s" --format=ustar
    check "bsdtar's gnutar is imported" comes_back "$s" - by bsdtar "$s" --format=gnutar
    check "bsdtar's pax is imported" comes_back "$t" nx by bsdtar "$t" --format=pax
    check "bsdtar's default format is imported" comes_back "$t" x by bsdtar "$t"
    check "Python's ustar is imported" comes_back "$s" - trees pack "$s" archive ustar
    check "Python's gnu is imported" comes_back "$t" - trees pack "$t" archive gnu
    check "Python's pax is imported" comes_back "$t" n trees pack "$t" archive pax

    tar -C "$t" --xattrs -cf - . | ctl import - "/$t" >/dev/null
    ctl export "/$t" export.tar >/dev/null || fail "no export"
    ctl import export.tar "/$t-again" >/dev/null
    check "the export comes back as the same archive" cmp export.tar <(ctl export "/$t-again" -)
    for locale in C C.UTF-8; do
        LC_ALL=$locale check "GNU tar unpacks the export in $locale" unpacks "$t" n tar -C out -xf export.tar
        LC_ALL=$locale check "bsdtar unpacks the export in $locale" unpacks "$t" nxp bsdtar -C out -xf export.tar
    done
    check "GNU tar unpacks the export's attributes" unpacks "$t" nx tar -C out --xattrs -xf export.tar
    check "Python unpacks the export" unpacks "$t" n trees unpack export.tar out
done

echo "# compressions"
mkdir small && echo 'workers = 4' >small/web.conf
has_file() { "$@" && ctl import -f archive /small && [[ $(ctl get /small/web.conf) == 'workers = 4' ]] && ctl rm /small/web.conf; }
for program in gzip bzip2 xz lzma zstd lz4 lzip lzop; do
    installed $program || continue
    check "GNU tar's $program is imported" has_file by tar small -I $program
done
for option in -z -j -J -Z --lzma --zstd --lz4 --uuencode; do
    check "bsdtar's $option is imported" has_file by bsdtar small $option
    check "bsdtar's $option from a pipe is imported" has_file by_pipe bsdtar small $option
done
for compression in gz bz2 xz; do
    check "Python's $compression is imported" has_file trees pack small archive pax $compression
done
{ head -c 300000 /dev/urandom && head -c 300000 /dev/zero; } >small/blocks
for options in --zstd -Z '-z --uuencode' '-J --b64encode'; do
    # shellcheck disable=SC2086  # several options
    check "bsdtar's $options with many blocks is imported" has_file by_pipe bsdtar small $options
done
in_two_streams() { tar -C small -cf - . | { dd bs=600 count=1 iflag=fullblock status=none | "$@" && "$@"; } >archive; }
is_refused() { ! ctl import -n "$1" /small; }
for command in gzip bzip2 'xz -0' 'lzip -0' zstd lz4 'lz4 -l'; do
    read -ra words <<<"$command"
    installed "${words[0]}" || continue
    check "$command in two streams is imported" has_file in_two_streams "${words[@]}"
    head -c -5 archive >short
    check "$command without its last bytes is refused" is_refused short
done
twice() { tar -C small -czf - . | gzip >archive; }
check "gzip in gzip is imported" has_file twice
with_text() { { tar -C small -cf - . | "$1" && echo signature; } >archive; }
for program in gzip zstd; do
    ! installed $program || check "text after $program is ignored" has_file with_text $program
done
if installed lzop; then
    by tar small -I lzop && printf damage | dd of=archive bs=1 seek=1000 conv=notrunc status=none
    check "a failure of lzop is reported" ctl_refuses 'cannot be decompressed' 1 import -n - <archive
    tar -C small -cf - . | lzop | lzop >archive
    check "lzop in lzop is refused" ctl_refuses 'compressed twice' 1 import -n - <archive
    lzop_in_xz() { tar -C small -cf - . | lzop | xz -0 >archive; }
    check "lzop in xz is imported" has_file lzop_in_xz
fi
by bsdtar small -z --uuencode && sed -i '3000y/ABCDEFGHIJ/BCDEFGHIJA/' archive
check "gzip's checksum counts below another encoding" ctl_refuses 'is damaged' 1 import -n archive
by tar small -z && printf damage | dd of=archive bs=1 seek=150000 conv=notrunc status=none
check "damage that only gzip's checksum shows is refused" ctl_refuses 'is damaged' 1 import -n archive
rm small/blocks
with_dictionary() { # SIZE: its four bytes, the lowest first
    tar -C small -cf - . | lzma -0 >archive && printf %b "$1" | dd of=archive bs=1 seek=1 conv=notrunc status=none
}
check "lzma's largest dictionary is imported" has_file with_dictionary '\x00\x00\x00\x60'
with_dictionary '\x00\x00\x00\xe0'
check "a larger dictionary is refused" is_refused archive
echo >small/$'\x1f\x8b\x08'
check "a first name may begin like gzip" has_file tar -C small -cf archive $'\x1f\x8b\x08' web.conf

echo "# the order of members"
check "a file may be named twice" has_file tar -C small -cf archive web.conf web.conf
top_last() { tar -C small --no-recursion -cf archive ./web.conf . && ctl rm -r /small; }
check "the top may come last" has_file top_last
ln small/web.conf small/old && tar -C small -cf archive web.conf old && rm small/web.conf
echo new >small/web.conf && tar -C small -rf archive web.conf && ctl import archive /appended >/dev/null
check "an appended file replaces only its own name" test "$(ctl get /appended/web.conf), $(ctl get /appended/old)" = 'new, workers = 4'
tar -cf empty -T /dev/null
check "an archive without members is taken" ctl import empty /appended

echo "# what would lose something"
head -c 1024 archive >half
check "a plain archive that ends between members is refused" ctl_refuses 'its end is missing' 1 import -n half
cat archive archive >two
check "members behind the end are refused" ctl_refuses 'further members follow its end' 1 import -n two
mkdir small/.pact && tar -C small -cf archive .
check "the name .pact is refused" ctl_refuses 'is reserved' 1 import -n archive

echo "# an export by pactctl of d47261b, which wrote through libarchive"
check "the released export is imported" ctl import "$released/d47261b/export.txz" /released
sync "$m"
check "its names keep their bytes" test "$(cd "$m/released" && cat $'caf\303\251' $'cafe\314\201' $'caf\351' | xargs)" = 'composed combining latin'
check "its link target keeps its bytes" test "$(readlink "$m/released/link")" = $'e\314\201'
check "its attribute keeps its name" getfattr -n $'user.a b=%25\303\251' "$m/released/same"
check "its time before 1970 stays" test "$(stat -c %.2Y "$m/released/same")" = -1.25
check "its directory keeps 600,000 bytes of data" test "$(ctl get /released/data | tr -cd d | wc -c)" = 600000

echo "# data of a directory"
mkdir "$m/data" && head -c 1000000 /dev/urandom >"$m/data/.pact/data" && ctl export /data data.tar >/dev/null
check "bsdtar unpacks a directory with much data" bsdtar -C out -xf data.tar
check "Python unpacks a directory with much data" trees unpack data.tar out

echo "# a tree whose paths are longer than a request may name"
long=$(printf 'x%.0s' {1..200})
(mkdir "$m/deep" && cd "$m/deep" && for _ in {1..30}; do mkdir "$long" && cd "$long" || exit; done && echo end >file && ln file same)
ctl export /deep deep.tar >/dev/null
check "the long paths are imported" ctl import deep.tar /deep-copy
check "the long paths are replaced" ctl import -f deep.tar /deep-copy
check "the long paths come back" diff <(ctl ls -R /deep) <(ctl ls -R /deep-copy | sed 's/^.deep-copy/\/deep/')
ctl mkdir -p "/narrow$(printf '/a%.0s' $(seq "$(limit 2000 300)"))"
on_small_stack() { (ulimit -s 256 && ctl "$@" >/dev/null); }
check "export needs no stack for depth" on_small_stack export /narrow narrow.tar
check "import needs no stack for depth" on_small_stack import -f narrow.tar /narrow
check "ls -R needs no stack for depth" on_small_stack ls -R /narrow
check "rm -r needs no stack for depth" on_small_stack rm -r /narrow

cd /
stop_mount "$m"
stop_pactd
finish
