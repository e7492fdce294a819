#!/usr/bin/python3
"""circles.py BUILD-DIRECTORY: checks which files call each other, by the symbols of their objects.

Files that call each other in a circle have to be understood together, so a circle must be small. No call may go to a
folder that the caller's library does not link. Includes would not show these calls, since many files share a header.
The test first shows that it finds a planted circle and a planted call.
"""
import json
import pathlib
import re
import subprocess
import sys
import tempfile

from libraries import ROOT, folder_of, usable_folders

LARGEST = 4
# In each of these folders, more files work on one shared struct. A number here may fall, but should not rise.
LARGER = {'replica/zab': 6, 'replica/state': 12, 'replica/view': 7, 'replica/runtime/ensemble': 9,
          'fs/client/session': 5, 'fs/client': 5}
USABLE = usable_folders()


def calls_of(objects):
    """Returns the files whose symbols each file uses. `objects` maps source files to their objects."""
    defined, used = {}, {source: set() for source in objects}
    for source, path in objects.items():
        # nm would list the symbols of the intermediate code in an object that can be optimised at link time.
        table = subprocess.run(['readelf', '--wide', '--symbols', path], check=True, capture_output=True, text=True).stdout
        for section, name in re.findall(r' GLOBAL +\w+ +(\w+) (\w+)$', table, re.M):
            if section == 'UND':
                used[source].add(name)
            else:
                defined[name] = source
    return {source: {defined[name] for name in names if name in defined} for source, names in used.items()}


def reached_from(calls, start):
    reached, waiting = set(), [start]
    while waiting:
        new = calls[waiting.pop()] - reached
        reached |= new
        waiting += new
    return reached


def violations(calls):
    for caller, callees in calls.items():
        yield from (f'{caller} may not call {callee}' for callee in callees
                    if folder_of(callee) not in USABLE[folder_of(caller)])
    reached = {source: reached_from(calls, source) for source in calls}
    for circle in {tuple(sorted(other for other in reached[source] if source in reached[other])) for source in calls}:
        if circle and len(circle) > LARGER.get(folder_of(circle[0]), LARGEST):
            yield f'a circle of {len(circle)} files: ' + ' '.join(circle)


def planted_violations(sources):
    """Compiles files of which each calls the next, and the last the first. They include nothing."""
    with tempfile.TemporaryDirectory() as scratch:
        objects = {source: f'{scratch}/{number}.o' for number, source in enumerate(sources)}
        for number, path in enumerate(objects.values()):
            callee = f'f{(number + 1) % len(sources)}'
            subprocess.run(['cc', '-xc', '-c', '-o', path, '-'], check=True, text=True,
                           input=f'void {callee}(void); void f{number}(void) {{ {callee}(); }}')
        return list(violations(calls_of(objects)))


circle = [f'replica/backup/{number}.c' for number in range(LARGEST + 1)]
assert planted_violations(circle)[0].startswith('a circle of 5 files'), 'a planted circle was not found'
assert not planted_violations(circle[1:]), 'a small circle was refused'
assert planted_violations(['proto/a.c', 'replica/store/b.c']) == ['proto/a.c may not call replica/store/b.c']

product = {}
for unit in json.loads(pathlib.Path(sys.argv[1], 'compile_commands.json').read_text()):
    source, output = pathlib.Path(unit['file']).resolve(), re.search(r' -o (\S+)', unit['command'])[1]
    # Tests compile some of the product's files again, in a directory of their own.
    if output.startswith('CMakeFiles/') and source.is_relative_to(ROOT):
        name = str(source.relative_to(ROOT))
        if folder_of(name) in USABLE:
            product[name] = pathlib.Path(unit['directory'], output)
assert set(map(folder_of, product)) == set(USABLE), 'the objects of a folder were not found'
found = list(violations(calls_of(product)))
if found:
    sys.exit('\n'.join(found))
print(f'circles: planted ones found; the calls of {len(product)} files keep the rules')
