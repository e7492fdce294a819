#!/bin/bash
# The manual pages are well formed and tell every option and command that the programs' --help tells, and no other
# long option. They list every error and every metric, and have the sections that messages refer to.
# Usage: manual.sh BUILD-DIRECTORY
set -euo pipefail
build=${1:?usage: manual.sh BUILD-DIRECTORY}
cd "$(dirname "$0")/../.."

status=0
fault() {
    echo "FAIL: $*"
    status=1
}

mandoc -T lint -W warning fs/man/* replica/man/* || fault "mandoc warns"
if command -v groff >/dev/null; then # man-db, which most people read them with, uses it
    for page in fs/man/* replica/man/*; do
        warnings=$(groff -mandoc -Tutf8 -ww -z "$page" 2>&1)
        [[ -z $warnings ]] || fault "groff warns: $warnings"
    done
else
    echo "# left out: groff is not installed"
fi
options() { grep -oE -- '(^|[[:space:],[])--[a-z][a-z-]+' | grep -oE -- '--[a-z-]+' | sort -u; }
text_of() { mandoc -T utf8 "$1" | sed 's/.\x08//g'; }

help_of() { if [[ $1 == pactctl ]]; then "$build/pactctl" help all; else "$build/$1" --help; fi; }
helps=$(for program in pactd pactfs pactctl; do help_of $program; done)
for page in replica/man/pactd.8 fs/man/pactfs.8 fs/man/pactctl.1; do
    text=$(text_of "$page")
    while read -r option; do
        grep -qF -- "$option" <<<"$text" || fault "$page does not tell $option"
    done < <(help_of "$(basename "${page%.*}")" | options)
done
for page in replica/man/* fs/man/pactfs.8 fs/man/pactctl.1; do
    while read -r option; do
        grep -qF -- "$option" <<<"$helps" || fault "$page tells $option, which no --help knows"
    done < <(text_of "$page" | options)
done
# pactctl's commands, and the mount's -o options
while read -r command; do
    grep -qE "^ +$command( |$)" < <(text_of fs/man/pactctl.1) ||
        fault "pactctl.1 does not tell the command $command"
done < <(help_of pactctl | sed -nE 's/^  ([a-z]+) .*/\1/p')
while read -r option; do
    "$build/pactfs" --help | grep -qw -- "$option" || fault "pactfs --help does not tell -o $option"
done < <(text_of fs/man/pactfs.8 | sed -nE 's/^ +-o ([a-z_]+).*/\1/p')
# The errors that calls on a mount return. The others of the table stay between programs, or become one of these.
internal='EBUSY|ECANCELED|EIO|EPROTO|EXDEV'
difference=$(diff <(grep -oE ', E[A-Z]+,' proto/base/errors.h | tr -d ' ,' | grep -vxE "$internal" | sort -u) \
    <(grep '^\.It Bq Er' fs/man/pactfs-semantics.7 | grep -oE '\bE[A-Z]{3,}' | sort)) ||
    fault "pactfs-semantics.7 (>) and proto/base/errors.h (<) differ in their errors: $difference"
# The metrics of replicas and mounts.
metrics_in_code() {
    grep -rhoE 'figures_[a-z]+\(to, "[a-z_]+' replica fs | sed 's/.*"/pactfs_/'
    grep -rhoE '# TYPE pactfs_[a-z_]+' replica fs | cut -d' ' -f3
    find replica -name words.c -exec sed -nE '/^void words_metrics/,/^}/ s/^ *\{"([a-z_]+)".*/\1/p' {} +
}
metrics_in_page() {
    sed -n '/^\.Sh MONITORING/,/^\.Sh / s/^\.It Sy //p' replica/man/pactfs-operations.7 | grep -oE '[a-z_]+'
}
difference=$(diff <(metrics_in_code | sort -u) <(metrics_in_page | sort)) ||
    fault "pactfs-operations.7 (>) and the code (<) differ in their metrics: $difference"
# References such as "see MEMORY in pactfs-operations(7)", in messages, comments and the package's files.
while read -r section _ name; do
    page=$(find fs/man replica/man -name "$(tr '(' . <<<"${name%)}")")
    grep -qsE "^\.Sh (.* )?$section\$" "$page" || fault "$name has no section $section"
done < <(grep -rhoE '\b[A-Z]{3,} (in|of) pact[a-z-]+\([0-9]\)' replica fs proto .package | sort -u)
((status)) || echo "manual: the pages are well formed and agree with --help"
exit $status
