"""Reads the output of `strace -f -z -y`, and judges what a power failure would leave. The rules are those of fsync(2): data is safe
after a sync of its file, and a name is safe after a sync of its directory.

  durable.py kept TEXT COUNT TRACE...   succeeds if at least COUNT of the replicas would keep the text
  durable.py named PREFIX TRACE         succeeds if a file whose name begins with PREFIX would remain

Both fail if a file was renamed before its data was safe."""
import re
import sys
from collections import defaultdict
from pathlib import Path


class Disk:
    def __init__(self, trace):
        self.unsynced = defaultdict(str)
        self.synced = defaultdict(str)
        self.unsynced_names = set()
        for call, arguments in re.findall(r'^\d+ +(\w+)\((.*)\) += \d', Path(trace).read_text(), re.MULTILINE):
            self.replay(call, arguments)

    def replay(self, call, arguments):
        files = [Path(path) for path in re.findall(r'<(/[^>]*)>', arguments)]
        names = re.findall(r'"([^"]*)"', arguments)
        if call == 'pwrite64':
            self.unsynced[files[0]] += arguments
        elif call.startswith('mkdir'):
            self.unsynced_names.add(Path(names[0]))
        elif call.startswith('rename'):
            self.rename(files[0] / names[0], files[1] / names[1])
        else:
            self.synced[files[0]] += self.unsynced.pop(files[0], '')
            self.unsynced_names = {name for name in self.unsynced_names if name.parent != files[0]}

    def rename(self, old, new):
        if old in self.unsynced:
            sys.exit(f'{old} became {new.name} before it was synced')
        self.synced[new] = self.synced.pop(old, '')
        self.unsynced_names.add(new)

    def remaining(self):
        return {path: data for path, data in self.synced.items() if self.unsynced_names.isdisjoint([path, *path.parents])}


def kept(text, count, *traces):
    keepers = sum(any(text in data for data in Disk(trace).remaining().values()) for trace in traces)
    print(f'{keepers} of {len(traces)} replicas would keep {text}')
    return keepers >= int(count)


def named(prefix, trace):
    return any(path.name.startswith(prefix) and path.suffix != '.tmp' for path in Disk(trace).remaining())


sys.exit(0 if {'kept': kept, 'named': named}[sys.argv[1]](*sys.argv[2:]) else 1)
