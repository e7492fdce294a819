"""replaced.py replace|use DIRECTORY END [MOUNT]: runs until the file END exists, and fails at the first error.

`replace` renames a new file and a new symlink over the old ones. It waits while MOUNT is behind with its events, because such a mount
may refuse a reload. `use` makes calls on those names, which always exist.
"""
import os
import re
import sys
from concurrent.futures import ThreadPoolExecutor

role, directory, end = sys.argv[1:4]
FILE, LINK, NEW = (f'{directory}/{name}' for name in ('file', 'link', 'new'))


def replace():
    with open(NEW, 'w') as new:
        new.write('whole')
    os.rename(NEW, FILE)
    os.symlink('file', NEW)
    os.rename(NEW, LINK)


def replace_in_step(mount):
    with open(f'{mount}/.pact/session') as session:
        pending = int(re.search(r'events_pending (\d+)', session.read())[1])
    for _ in range(10 if pending < 50 else 0):
        replace()


def read(path):
    with open(path) as file:
        assert file.read() == 'whole'


def stat(path):
    assert os.stat(path).st_size == len('whole')


def repeat(call, *arguments):
    while not os.path.exists(end):
        call(*arguments)


if role == 'replace':
    repeat(replace_in_step, sys.argv[4])
else:
    uses = [(call, path) for call in (read, read, read, read, stat, os.listxattr) for path in (FILE, LINK)]
    with ThreadPoolExecutor(len(uses)) as pool:
        for future in [pool.submit(repeat, *use) for use in uses]:
            future.result()
