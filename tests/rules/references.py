#!/usr/bin/python3
"""Checks that the files exist which documents and comments name, and the headings at which links point.

A name of a source file counts if it is the end of an existing path. A path that begins with a top folder must exist as it
is. A guide to the code is held to three more rules:

- A folder that it names exists.
- After "in `FOLDER/`", the files that the same paragraph names without a path are in that folder.
- In "`NAME` in `FILE`", the file has that name.

The test first shows that it finds planted references.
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


def is_guide(path):
    return path.name == 'CONTRIBUTING.md' or (path.suffix == '.md' and path.parent != ROOT and ROOT / 'docs' not in path.parents)


def misplaced(text):
    yield from (folder for folder in re.findall(r'`((?:[\w.-]+/)+)`', text) if folder[:-1] not in ENDS and not folder.startswith('build/'))
    for paragraph in re.split(r'\n(?:\n|(?= *(?:-|\d+\.|\|) ))', text):
        for folder, rest in re.findall(r'\bin\s+`((?:fs|replica|proto|tests)/[\w/]+/)`([^/]*)', paragraph):
            yield from (folder + name for name in re.findall(r'`([\w-]+\.(?:[ch]|sh|py|common))`', rest)
                        if not any((ROOT / folder).rglob(name)))
    for name, file in re.findall(r'`(?:struct |enum )?(\w+)`\s+in\s+`([\w/]+\.(?:[ch]|proto))`', text):
        if (ROOT / file).exists() and not re.search(rf'\b{name}\b', (ROOT / file).read_text()):
            yield f'{name} in {file}'


def missing(path, text):
    yield from misplaced(text) if is_guide(path) else ()
    yield from (name for name in NAME.findall(prose_of(path, text)) if name not in ENDS and name not in FOREIGN)
    for pattern in re.findall(r'`((?:fs|replica|proto|tests|examples|docs|\.package|\.ci)/[\w./*-]+)', text if path.suffix == '.md' else ''):
        if not any(ROOT.glob(pattern)):
            yield pattern
    for link, anchor in re.findall(r'\]\(([^:)#]*)(?:#([^)]*))?\)', text if path.suffix == '.md' else ''):
        target = path.parent / link if link else path
        if not target.exists() or (anchor and anchor not in anchors_of(target)):
            yield f'{link}#{anchor}'


for name, planted in [('a.c', '/* See gone.h. */'), ('a.md', '`fs/gone/`'), ('a.md', '[a](gone)'), ('a.md', '`fs/*.gone`'),
                      ('a.md', '[a](README.md#gone)'), ('a.sh', '#' + ' tests/gone'), ('fs/a.md', '`ops/gone/`'),
                      ('fs/a.md', 'Tables are in `tests/mount/operations/`. `recipes_jobs.sh` is one.'),
                      ('fs/a.md', '`op_gone` in `fs/mount/ops/create.c`')]:
    assert list(missing(ROOT / name, planted)), f'a planted reference was not found: {planted}'
assert not list(missing(ROOT / 'a.md', '`state.h`, `fs/mount/` and [a](README.md#limits)'))

found = [f'{os.path.relpath(path, ROOT)} names {name}, which does not exist' for path in PATHS if path.is_file()
         for name in missing(path, path.read_text(errors='replace'))]
sys.exit('\n'.join(found) or 0)
