#!/bin/bash
# pactctl loads none of a replica's libraries, because they take longer to load than most commands take to run. Only pactctl
# loads libarchive, which brings ICU. Only pactd loads libmicrohttpd, which brings GnuTLS.
# The recipes need only the C library.
# Usage: loaded_libraries.sh BUILD-DIRECTORY
set -euo pipefail
build=${1:?usage: loaded_libraries.sh BUILD-DIRECTORY}

loaded() { ldd "$build/$1" | awk '{ print $1 }'; } # PROGRAM

refuse() { # PROGRAM PATTERN
    local libraries
    libraries=$(loaded "$1")
    grep -q '^libsodium[.]' <<<"$libraries" || { echo "FAIL: the libraries of $1 are not found"; exit 1; }
    ! grep -E "^lib($2)[.]" <<<"$libraries" || { echo "FAIL: $1 loads the libraries above"; exit 1; }
}

refuse pactctl 'crypto|ssl|uv|microhttpd|gnutls|sasl2|fuse3'
refuse pactd 'archive|fuse3'
refuse pactfs 'archive|gnutls|microhttpd|sasl2|krb5'
! loaded pactfs-recipes | grep -E '^lib(archive|cap|seccomp|sodium)[.]' || { echo "FAIL: the recipes load the libraries above"; exit 1; }
echo "loaded libraries: no program loads one that it should not"
