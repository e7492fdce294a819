"""io_table.py LOCAL-DIRECTORY MOUNT OTHER-MOUNT [CELLS] - ways of writing against ways of reading.

Runs each cell on the local disk, and then on the mounts. With CELLS, it runs only that many, which PACT_SEED chooses.
CASES=REGEX chooses cells by their names. The seed also chooses each cell's change and habit."""
import collections
import contextlib
import itertools
import os
import random
import re
import shutil
import sys
import tempfile
from os import O_CREAT, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY

import calls
import ways
from cases import expect
from process import Failure, Process
from ways import PAGE

Cell = collections.namedtuple('Cell', 'writes reads reader bystander change habit')
READERS = ('the writer', 'a process after the close', 'a process after the unlock', 'a host after the close', 'a host after the unlock')
BYSTANDERS = ('no bystander', 'an idle bystander', 'a killed bystander')  # A bystander maps the file for writing, but never stores.
CHANGES = ('in place', 'at the end', 'shorter rewrite', 'longer rewrite')
# A reader with a kept descriptor has read the whole old version. It then reads all after fstat(2), or a range after stat(2).
HABITS = ('opens', 'keeps and fstats', 'keeps and stats')


def contents(cell, draw):
    """Returns the old content, the offset and the data of the change, and the new content."""
    def noise(least, most):
        return draw.randbytes(PAGE * draw.randint(least, most) - ('direct' not in cell) * draw.randrange(PAGE))

    old = noise(10, 14)
    data = noise(15, 20) if cell.change == 'longer rewrite' else noise(4, 7)
    offset = {'in place': PAGE * draw.randrange(3), 'at the end': len(old)}.get(cell.change, 0)
    return old, offset, data, data if 'rewrite' in cell.change else old[:offset] + data + old[offset + len(data):]


def read_all(way, fd):
    return ways.read(way, fd, os.fstat(fd).st_size, 0)


def read_range(way, fd, path, offset):
    return ways.read(way, fd, os.stat(path).st_size - offset, offset)


def change_file(cell, writer, path, offset, data):
    """Returns the writer's descriptor."""
    bystander = Process() if cell.bystander != 'no bystander' else None
    idle = bystander and bystander(os.open, path, O_RDWR)
    access = O_RDWR if cell.writes == 'mmap' else O_WRONLY
    fd = writer(os.open, path, access | O_TRUNC * ('rewrite' in cell.change) | ways.OPEN_FLAGS.get(cell.writes, 0))
    writer(ways.write, cell.writes, fd, data[:PAGE], offset)
    if bystander:  # The kernel writes dirty pages through the descriptor that has mapped the file last.
        bystander(ways.touch, idle)
    writer(ways.write, cell.writes, fd, data[PAGE:], offset + PAGE)
    if 'killed' in cell.bystander:
        bystander.kill()
    return fd


def play(cell, draw, here, there):
    old, offset, data, new = contents(cell, draw)
    seen = there if 'host' in cell.reader else here
    calls.put(f'{here}/f', old)
    calls.put(f'{here}/lock', b'')
    calls.catch_up(os.path.dirname(there))
    writer = Process()
    reader = writer if cell.reader == 'the writer' else Process()
    opening = os.open, f'{seen}/f', O_RDONLY | ways.OPEN_FLAGS.get(cell.reads, 0)
    if cell.habit != 'opens':
        source = reader(*opening)
        expect('the old version', reader(read_all, cell.reads, source), old)
    if 'unlock' in cell.reader:
        lock = writer(os.open, f'{here}/lock', O_RDWR)
        writer(calls.lock, lock, 'flock')
    fd = change_file(cell, writer, f'{here}/f', offset, data)
    if 'close' in cell.reader:
        writer(ways.close, fd)
        calls.catch_up(seen)
    if 'unlock' in cell.reader:
        if seen != here:  # The kernel keeps stores from other hosts until msync(2).
            writer(ways.sync_mapping, fd)
        writer(calls.unlock, lock, 'flock')
        reader(calls.lock, reader(os.open, f'{seen}/lock', O_RDWR), 'flock')
    if cell.habit == 'opens':
        source = reader(*opening)
    if cell.habit == 'keeps and stats':
        start = draw.randrange(3) * PAGE + ('direct' not in cell) * draw.randrange(PAGE)
        expect(f'the range from {start}', reader(read_range, cell.reads, source, f'{seen}/f', start), new[start:])
    else:
        expect('the new version', reader(read_all, cell.reads, source), new)
    if 'close' not in cell.reader:
        writer(ways.close, fd)
    calls.catch_up(there)
    expect('the committed version', calls.get(f'{there}/f'), new)


def fault_of(cell, seed, here, there):
    directory = tempfile.mkdtemp(dir=here)
    try:
        play(cell, random.Random(seed), directory, f'{there}/{os.path.basename(directory)}')
    except (Failure, OSError) as fault:
        return str(fault)
    finally:
        Process.kill_all()
        shutil.rmtree(directory)
    return None


def usable(table, local, call, *arguments):
    """Returns the ways that this kernel has."""
    found = []
    for way in table:
        path = f'{local}/probe'
        calls.put(path, bytes(PAGE))
        with contextlib.suppress(OSError):
            process = Process()
            process(call, way, process(os.open, path, O_RDWR | O_CREAT | ways.OPEN_FLAGS.get(way, 0)), *arguments)
            found.append(way)
        Process.kill_all()
        if way not in found:
            print(f'left out: {way} does not work on the local disk')
    return found


def main(local, here, there, sample=None):
    draw = random.Random(os.environ['PACT_SEED'])
    rows = itertools.product(usable(ways.WRITES, local, ways.write, bytes(PAGE), 0), usable(ways.READS, local, ways.read, PAGE, 0),
                             READERS, BYSTANDERS)
    cells = [(Cell(*row, draw.choice(CHANGES[row[0] == 'append':]), draw.choice(HABITS)), draw.random()) for row in rows]
    cells = [(cell, seed) for cell, seed in cells if re.search(os.environ.get('CASES', ''), ', '.join(cell))]
    cells = draw.sample(cells, min(int(sample), len(cells))) if sample else cells
    wrong = 0
    for cell, seed in cells:
        for place, directories in ('the local disk', (local, local)), ('the mounts', (here, there)):
            if fault := fault_of(cell, seed, *directories):
                print(f'{", ".join(cell)}; on {place}: {fault}', flush=True)
                wrong += 1
                break
    print(f'{wrong} of {len(cells)} cells are wrong')
    return wrong > 0 or not cells


sys.exit(main(*sys.argv[1:]))
