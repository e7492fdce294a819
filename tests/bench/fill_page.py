#!/usr/bin/env python3
"""fill_page.py TABLES PAGE: puts the output of tests/bench/publish between the markers of a page.

A table begins with its title in bold, and replaces what stands between `<!-- begin TITLE -->` and `<!-- end -->`. The text before the
first table has the title "machine". The page changes only if its markers and the titles are the same."""
import re
import sys
from pathlib import Path

MARKED = re.compile(r'^<!-- begin ([^\n]+) -->\n.*?^<!-- end -->$', re.M | re.S)


def split_tables(text):
    machine, *tables = re.split(r'^(?=\*\*)', text, flags=re.M)
    return [('machine', machine)] + [(table.split('**')[1], table) for table in tables]


def main(tables_file, page_file):
    tables = split_tables(Path(tables_file).read_text(encoding='utf-8'))
    page = Path(page_file).read_text(encoding='utf-8')
    titles, markers = sorted(title for title, _ in tables), sorted(MARKED.findall(page))
    if titles != markers:
        sys.exit(f'fill_page.py: {page_file} has markers for {markers}, but {tables_file} has {titles}')
    texts = dict(tables)
    page = MARKED.sub(lambda old: f'<!-- begin {old[1]} -->\n\n{texts[old[1]].strip()}\n\n<!-- end -->', page)
    Path(page_file).write_text(page, encoding='utf-8')


if __name__ == '__main__':
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
