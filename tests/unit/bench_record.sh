#!/bin/bash
# tests/bench/record puts new figures into the page of the benchmarks, and touches nothing else there.
set -euo pipefail
cd "$(dirname "$0")/../.."
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
page=$scratch/page
cp tests/bench/README.md "$page"

cat >"$scratch/printed" <<'END'
Linux 9.9, 2 × Some CPU, 2030-01-01
ZooKeeper 3.8.0, etcd 3.4.23, 3 server(s) each, every write durable

**Latency, median in µs** (median of 7 runs of 2 s, in turns)

| | pactfs | ZooKeeper |
| --- | ---: | ---: |
| write | 1 | 2 |
END
tests/bench/record "$page" <"$scratch/printed" >"$scratch/passed"
cmp "$scratch/passed" "$scratch/printed"

# Only the machine and that table may change, in the section on three servers.
section() { sed -n "/^## $1/,/^## /p" "$2"; }
cmp <(section 'One server' "$page") <(section 'One server' tests/bench/README.md)
changed() { { diff tests/bench/README.md "$page" || true; } | sed -n "s/^$1 //p"; }
added=$(changed '>')
[[ $added == "Measured on: $(head -2 "$scratch/printed" | paste -sd';' | sed 's/;/; /')"$'\n'"$(grep '^[*|]' "$scratch/printed")" ]] ||
    { echo "FAIL: put into the page: $added" && exit 1; }
! changed '<' | grep -vE '^(Measured on: |\*\*Latency|\|)' || { echo "FAIL: taken out of the page" && exit 1; }
[[ $(section 'Three servers' "$page" | grep -c '^\*\*') == $(section 'Three servers' tests/bench/README.md | grep -c '^\*\*') ]] ||
    { echo "FAIL: a table has gone" && exit 1; }

# Anything else is refused, and changes nothing.
cp "$page" "$scratch/before"
if echo 'tests/bench/run: attempt 1 failed' | tests/bench/record "$page" >/dev/null 2>&1; then
    echo "FAIL: took what is no result" && exit 1
fi
cmp "$page" "$scratch/before"
echo "bench_record: new figures take the place of the old ones"
