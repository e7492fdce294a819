#!/usr/bin/python3
"""Checks that the files exist which documents and comments name, and the headings at which links point.

A name of a source file counts if it is the end of an existing path. A path that begins with a top folder must exist as it
is. The test first shows that it finds planted references.
"""
import os
import re
import sys

from libraries import ROOT

TOPS = ('fs', 'replica', 'proto', 'tests', 'examples', 'docs', '.package', '.ci')
PATHS = [path for top in TOPS for path in (ROOT / top, *(ROOT / top).rglob('*'))] + list(ROOT.glob('*.*'))
ENDS = {'/'.join(path.parts[i:]) for path in PATHS for i in range(len(ROOT.parts), len(path.parts))}
ENDS |= {end.removesuffix('.c') for end in ENDS}  # A program or a module has the name of its source.
# These are files of other projects, and the examples' names for a user's scripts.
FOREIGN = set('hbase-env.sh zookeeper-env.sh zkServer.sh sched.h linux/fuse.h compute.sh encode.sh fetch.sh report.sh serve.sh web.sh worker.sh'.split())
NAME = re.compile(r'(?<![\w/.*$<{}-])((?:[\w-]+/)*[\w-]+\.(?:[ch]|sh|py|md|common|proto)|'
                  r'(?:fs|replica|proto|tests|examples|docs)(?:/[\w.-]*\w)+)(?![\w*>-]|\.\w)')


def prose_of(path, text):
    if path.suffix in ('.c', '.h', '.proto'):
        return '\n'.join(re.findall(r'/\*.*?\*/|// [^\n]*', text, re.S))
    if path.suffix == '.md':
        return text
    return '\n'.join(re.findall(r'(?:^|\s)# .*', text))


def anchors_of(path):
    text = re.sub(r'```.*?```', '', path.read_text(), flags=re.S)
    return {re.sub(r'[^\w -]', '', title).lower().replace(' ', '-') for title in re.findall(r'^#+ (.*)', text, re.M)}


def missing(path, text):
    yield from (name for name in NAME.findall(prose_of(path, text)) if name not in ENDS and name not in FOREIGN)
    for pattern in re.findall(r'`((?:fs|replica|proto|tests|examples)/[\w./*-]+)', text if path.suffix == '.md' else ''):
        if not any(ROOT.glob(pattern)):
            yield pattern
    for link, anchor in re.findall(r'\]\(([^:)#]*)(?:#([^)]*))?\)', text if path.suffix == '.md' else ''):
        target = path.parent / link if link else path
        if not target.exists() or (anchor and anchor not in anchors_of(target)):
            yield f'{link}#{anchor}'


for name, planted in [('a.c', '/* See gone.h. */'), ('a.md', '`fs/gone/`'), ('a.md', '[a](gone)'), ('a.md', '`fs/*.gone`'),
                      ('a.md', '[a](README.md#gone)'), ('a.sh', '#' + ' tests/gone')]:
    assert list(missing(ROOT / name, planted)), f'a planted reference was not found: {planted}'
assert not list(missing(ROOT / 'a.md', '`state.h`, `fs/mount/` and [a](README.md#limits)'))

found = [f'{os.path.relpath(path, ROOT)} names {name}, which does not exist' for path in PATHS if path.is_file()
         for name in missing(path, path.read_text(errors='replace'))]
sys.exit('\n'.join(found) or 0)
