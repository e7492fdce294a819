#!/bin/bash
# The manual pages are well formed and tell every option and command that the programs' --help tells, and no other
# long option. They list every error and every metric, and have the sections that messages refer to. The index lists
# every page of docs/, and each example in shell names the test that runs it.
# Usage: manual.sh BUILD-DIRECTORY
set -euo pipefail
build=${1:?usage: manual.sh BUILD-DIRECTORY}
cd "$(dirname "$0")/../.."

status=0
fault() {
    echo "FAIL: $*"
    status=1
}

man=$build/man
# A page has no date, so that each build gives the same bytes.
warnings=$(mandoc -T lint -W warning "$man"/*.[178] 2>&1 | grep -vE 'cannot parse date') && fault "mandoc warns: $warnings"
! grep -E '^\.TH.*[0-9]{4}' "$man"/*.[178] || fault "a page has a date"
! grep -E '\]\(|<!--|\| --- \|' "$man"/*.[178] || fault "a page has remains of Markdown"
if command -v groff >/dev/null; then # man-db, which most people read them with, uses it
    for page in "$man"/*.[178]; do
        warnings=$(groff -mandoc -Tutf8 -ww -z "$page" 2>&1)
        [[ -z $warnings ]] || fault "groff warns: $warnings"
    done
else
    echo "# left out: groff is not installed"
fi
options() { grep -oE -- '(^|[[:space:],[])--[a-z][a-z-]+' | grep -oE -- '--[a-z-]+' | sort -u; }
text_of() { mandoc -T utf8 "$1" | sed 's/.\x08//g'; }

help_of() { if [[ $1 == pactctl ]]; then "$build/pactctl" help all; else "$build/$1" --help; fi; }
helps=$(for program in pactd pactfs pactctl pactfs-{config-render,service-registry}; do help_of "$program"; done)
for page in "$man"/{pactd.8,pactfs.8,pactctl.1,pactfs-recipes.1}; do
    text=$(text_of "$page")
    while read -r option; do
        grep -qF -- "$option" <<<"$text" || fault "$page does not tell $option"
    done < <(help_of "$(basename "${page%.*}")" | options)
done
# These pages also show options of other programs, such as cmake and docker.
foreign='README|install|packaging|containers|kubernetes|tour|configuration|recipes|from-etcd|attributes'
helps+=' --now --absolute-names --only-values --remove --purge' # systemctl, getfattr and dpkg
for page in docs/*.md docs/reference/*.md; do
    [[ ! $page =~ /($foreign)\.md ]] || continue
    while read -r option; do
        grep -qF -- "$option" <<<"$helps" || fault "$page tells $option, which no --help knows"
    done < <(tr '`' ' ' <"$page" | options)
done
# pactctl's commands, and the mount's -o options
while read -r command; do
    grep -qE "^ +pactctl $command( |$)" < <(text_of "$man/pactctl.1") ||
        fault "pactctl.1 does not tell the command $command"
done < <(help_of pactctl | grep -oP '^  \K((host|member) )?[a-z][a-z-]+')
while read -r option; do
    "$build/pactfs" --help | grep -qw -- "$option" || fault "pactfs --help does not tell -o $option"
done < <(grep -oP '\x60-o \K[a-z_]+' docs/reference/pactfs.md)
# The errors that calls on a mount return. The others of the table stay between programs, or become one of these.
internal='EPROTO|EXDEV' of_the_kernel='ENODEV|ERANGE'
difference=$(diff <(grep -oE ', E[A-Z]+,' proto/base/errors.h | tr -d ' ,' | grep -vxE "$internal" | sort -u) \
    <(grep -oP '\x60\KE[A-Z]{2,}(?=\x60)' docs/reference/errors.md | grep -vxE "$of_the_kernel" | sort -u)) ||
    fault "errors.md (>) and proto/base/errors.h (<) differ in their errors: $difference"
# The metrics of replicas and mounts.
metrics_in_code() {
    grep -rhoE 'figures_[a-z]+\(to, "[a-z_]+' replica fs | sed 's/.*"/pactfs_/'
    grep -rhoE '# TYPE pactfs_[a-z_]+' replica fs | cut -d' ' -f3
    find replica -name words.c -exec sed -nE '/^void words_metrics/,/^}/ s/^ *\{"([a-z_]+)".*/\1/p' {} +
}
metrics_in_page() {
    grep -oP '^\| \x60[^|]*' docs/reference/metrics.md | grep -oE '[a-z_]+'
}
difference=$(diff <(metrics_in_code | sort -u) <(metrics_in_page | sort)) ||
    fault "metrics.md (>) and the code (<) differ in their metrics: $difference"
# References such as "see MEMORY in pactfs-operations(7)", in messages, comments and the package's files.
while read -r section _ name; do
    page=$man/$(tr '(' . <<<"${name%)}")
    grep -qsE "^([A-Z].* )?$section\$" < <(text_of "$page") || fault "$name has no section $section"
done < <(grep -rhoE '\b[A-Z]{3,} (in|of) pact[a-z-]+\([0-9]\)' replica fs proto .package examples tests | sort -u)
for page in docs/*.md docs/reference/*.md; do
    [[ $page == docs/README.md ]] || grep -qF "](${page#docs/})" docs/README.md || fault "docs/README.md does not list $page"
    while read -r line runner; do
        grep -qsF "${page#docs/}" "$runner" || fault "$page:$line: no comment above the block names a test that reads this page"
    done < <(awk '/^ *```(sh|bash)$/ { print NR, runner } { runner = $1 == "<!--" ? $2 : "" }' "$page")
done
((status)) || echo "manual: the pages are well formed and agree with --help"
exit $status
