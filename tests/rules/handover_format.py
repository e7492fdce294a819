#!/usr/bin/python3
"""Checks that what a reload passes on has the layout that tests/released/handover-N.txt records for HANDOVER_FORMAT N.

The layout is read from the compiler's debugging information. It has names, types and lengths, and so is the same on all
processors. With --write, the script records today's layout. If a release has that format, the layout may only gain definitions,
sections of the checkpoint, and bits of a handle.
"""
import difflib
import os
import re
import subprocess
import sys
import tempfile

from libraries import ROOT, product_sources

ROOTS = r'handover|handover_handle_bit|version_store|inheritance|inherited_fd|control_word|range|checkpoint_section|carried_\w+'
EXTENSIBLE = ('enum checkpoint_section', 'enum handover_handle_bit')
KEYWORDS = {'structure_type': 'struct', 'union_type': 'union', 'enumeration_type': 'enum'}


def output_of(*command):
    done = subprocess.run(command, cwd=ROOT, env=os.environ | {'LC_ALL': 'C'}, check=False, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout


def read_entries(paths):
    """Compiles the files as one. Returns the DWARF entries by their offsets."""
    with tempfile.NamedTemporaryFile() as compiled:
        output_of(os.environ.get('CC', 'cc'), '-c', '-w', '-gdwarf-4', '-fno-eliminate-unused-debug-types', '-I.', '-D_GNU_SOURCE',
                  '-D_FILE_OFFSET_BITS=64', '-DPACT_CHECKS=0', *output_of('pkg-config', '--cflags', 'fuse3').split(),
                  *(word for path in paths for word in ('-include', path)), '-xc', os.devnull, '-o', compiled.name)
        dump = output_of('readelf', '--debug-dump=info', compiled.name)
    entries, path = {}, []
    for line in dump.splitlines():
        if head := re.match(r' <(\d+)><(\w+)>.*DW_TAG_(\w+)', line):
            path[int(head[1]):] = [entries.setdefault(f'<0x{head[2]}>', {'tag': head[3], 'children': []})]
            if len(path) > 1:
                path[-2]['children'].append(path[-1])
        elif attribute := re.search(r'DW_AT_(\w+) *: (?:\(.*\): )?(.*)', line):
            path[-1][attribute[1]] = attribute[2]
    return entries


def describe(entries, entry, layout):
    """Returns the name of a type, and adds the definitions that it needs to the layout."""
    def type_of(each):
        return describe(entries, entries[each['type']], layout) if 'type' in each else 'void'

    def length_of(bound):
        return int(bound['count'], 0) if 'count' in bound else int(bound['upper_bound'], 0) + 1

    if entry['tag'] in KEYWORDS:
        parts = [f"{each['name']} = {int(each['const_value'], 0)}" if each['tag'] == 'enumerator' else f"{type_of(each)} {each.get('name')}"
                 for each in entry['children'] if each['tag'] in ('member', 'enumerator')]
        if 'name' not in entry:
            return f"{KEYWORDS[entry['tag']]} {{{'; '.join(parts)}}}"
        name = f"{KEYWORDS[entry['tag']]} {entry['name']}"
        layout[name] = parts
        return name
    if entry['tag'] == 'array_type':
        return type_of(entry) + ''.join(f'[{length_of(bound)}]' for bound in entry['children'])
    if entry.get('name') == 'bool':  # C23 has renamed the type.
        return '_Bool'
    return 'pointer' if entry['tag'] == 'pointer_type' else entry.get('name') or type_of(entry)


def todays_layout(sources):
    entries = read_entries(sorted(path for path, text in sources.items()
                                  if path.startswith(('fs/mount/', 'fs/pactfs/')) and re.search(rf'^(struct|enum) ({ROOTS}) {{', text, re.M)))
    layout = {}
    for entry in entries.values():
        if entry['tag'] in KEYWORDS and re.fullmatch(ROOTS, entry.get('name', '')):
            describe(entries, entry, layout)
    return ''.join(f'{name}\n' + ''.join(f'    {part}\n' for part in parts) for name, parts in sorted(layout.items()))


def definitions_of(layout):
    blocks = (block.splitlines() for block in re.findall(r'^\S.*\n(?: .*\n)*', layout, re.M))
    return {name: [part for part in parts if 'SECTION_END' not in part] for name, *parts in blocks}


def find_changed(released, layout):
    """Returns the names of the released definitions that today's layout does not keep."""
    today = definitions_of(layout)
    return [name for name, parts in definitions_of(released).items()
            if parts != today.get(name, [])[:len(parts) if name in EXTENSIBLE else None]]


def main():
    sources = product_sources()
    number = re.search(r'HANDOVER_FORMAT = (\d+)', sources['fs/mount/base/handover.h'])[1]
    name, layout = f'tests/released/handover-{number}.txt', todays_layout(sources)
    last = (ROOT / 'tests/released/last').read_text().strip()
    released = subprocess.run(['git', 'show', f'{last}:{name}'], cwd=ROOT, check=False, capture_output=True, text=True).stdout
    changed = find_changed(released, layout)
    if '--write' in sys.argv and not changed:
        (ROOT / name).write_text(layout)
    recorded = released if changed else (ROOT / name).read_text()
    if layout != recorded:
        print(*difflib.unified_diff(recorded.splitlines(), layout.splitlines(), name, 'today', lineterm=''), sep='\n')
        problem = f'A release has another {", ".join(changed)}' if changed else 'The layout is not recorded'
        sys.exit(f'{problem}; see "State that outlasts a reload" in CONTRIBUTING.md.')


main()
