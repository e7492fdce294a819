#!/bin/bash
# The built programs are hardened as Debian's are. The test first shows that it finds each protection missing from a
# program that was built without it.
# Usage: hardening.sh BUILD-DIRECTORY
set -euo pipefail
build=${1:?usage: hardening.sh BUILD-DIRECTORY}
export LC_ALL=C

# Prints the protections that PROGRAM lacks, on one line.
lacking() { # PROGRAM
    local elf missing=()
    elf=$(readelf --wide --program-headers --dynamic --dyn-syms "$1")
    grep -q 'FLAGS_1.* PIE' <<<"$elf" || missing+=(pie)
    grep -q GNU_RELRO <<<"$elf" || missing+=(relro)
    grep -qE 'BIND_NOW|FLAGS_1.* NOW' <<<"$elf" || missing+=(bind-now)
    grep -qE 'GNU_STACK.* RW ' <<<"$elf" || missing+=(no-exec-stack)
    grep -q __stack_chk_fail <<<"$elf" || missing+=(stack-protector)
    grep -qE ' __[a-z]+_chk@' <<<"$elf" || missing+=(fortify)
    echo "${missing[*]}"
}

planted=$(mktemp -d)
trap 'rm -rf "$planted"' EXIT
"${CC:-cc}" -x c -o "$planted/bare" -U_FORTIFY_SOURCE -fno-stack-protector -no-pie -Wl,-z,norelro,-z,lazy,-z,execstack - \
    <<<'int main(void) { return 0; }'
found=$(lacking "$planted/bare")
[[ $found == 'pie relro bind-now no-exec-stack stack-protector fortify' ]] ||
    { echo "FAIL: a program without any protection lacks only: $found"; exit 1; }

if grep -q '^PACT_SANITIZE:STRING=.' "$build/CMakeCache.txt"; then
    echo "1..0 # skipped: a sanitizer's build is not hardened"
    exit 77
fi
# _FORTIFY_SOURCE has no effect without optimisation.
excused=fortify
! grep -qE '"command": .* -O([1-3sg]|fast)? .*/replica/pactd/' "$build/compile_commands.json" || excused=''
for program in pactd pactfs pactctl pactfs-recipes; do
    found=$(lacking "$build/$program")
    [[ ! $found || $found == "$excused" ]] || { echo "FAIL: $program lacks: $found"; exit 1; }
done
echo "hardening: six missing protections found in a planted program; the four programs are hardened"
