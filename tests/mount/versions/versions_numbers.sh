#!/bin/bash
# With -o ro,versions, a program that compares inode numbers notices every new version, even one with the same size and
# mtime. What leaves the content alone keeps the number.
# Label: reloading delays
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/versions/versions.common
. "$(dirname "$0")/versions.common"

number() { sync "$B" && stat -c %i "$B/$1"; }
keeps_number() { # NAME-AFTERWARDS COMMAND...
    local before
    before=$(number page) && "${@:2}" && [[ $(number "$1") == "$before" ]]
}
disguise() { echo "$2" >"$A/$1" && touch -d @1000000000 "$A/$1"; } # NAME TEXT
numbers_differ() { # NAME WIDTH
    local i
    for i in {10..29}; do disguise "$1" "$(printf "%$2d" "$i")" && number "$1"; done >"$WORK/numbers"
    (($(sort -u "$WORK/numbers" | wc -l) == 20))
}
listing_agrees() {
    python3 -c 'import os, sys; sys.exit(any(e.inode() != os.lstat(e.path).st_ino for e in os.scandir(sys.argv[1])))' "$B"
}

start_pactd
start_mount "$A"
start_mount "$B" -o ro,versions
check "versions with one size and mtime have different numbers" numbers_differ page 2
check "so have those of a large file" numbers_differ large 300000
check "chmod keeps the number" keeps_number page chmod 664 "$A/page"
check "a hard link has the same number" keeps_number link ln "$A/page" "$A/link"
check "a rename keeps the number" keeps_number moved mv "$A/link" "$A/moved"
mkdir "$A/directory" && ln -s page "$A/symlink" && sync "$B"
check "a listing has the numbers of stat" listing_agrees
start_mount "$WORK/other" -o ro,versions
check "another mount has the same number" test "$(stat -c %i "$WORK/other/page")" = "$(number page)"
stop_mount "$WORK/other"

if installed nginx; then
    port=$(free_ports 1)
    mkdir "$WORK/web"
    cat >"$WORK/web/conf" <<END
daemon off; master_process off; pid $WORK/web/pid;
events {}
http {
    access_log off;
    client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
    open_file_cache max=10; open_file_cache_valid 1s;
    server { listen 127.0.0.1:$port; root $B; }
}
END
    nginx -p "$WORK/web" -c "$WORK/web/conf" -e "$WORK/nginx.log" &
    nginx=$!
    serves() { { printf 'GET /page\r\n' >&3 && [[ $(cat <&3) == "$1" ]]; } 3<>"/dev/tcp/127.0.0.1/$port"; }
    for text in one two six; do
        disguise page $text
        check "nginx with open_file_cache serves version $text" eventually serves $text
    done
    kill_hard $nginx
fi
stop_mount "$B"
stop_mount "$A"
stop_pactd
finish
