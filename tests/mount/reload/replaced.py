"""replaced.py replace|use DIRECTORY END: runs until the file END exists, and fails at the first error.

`replace` renames a new file and a new symlink over the old ones. `use` makes calls on those names, which always exist.
"""
import os
import sys
from concurrent.futures import ThreadPoolExecutor

role, directory, end = sys.argv[1:]
FILE, LINK, NEW = (f'{directory}/{name}' for name in ('file', 'link', 'new'))


def replace():
    with open(NEW, 'w') as new:
        new.write('whole')
    os.rename(NEW, FILE)
    os.symlink('file', NEW)
    os.rename(NEW, LINK)


def read(path):
    with open(path) as file:
        assert file.read() == 'whole'


def stat(path):
    assert os.stat(path).st_size == len('whole')


def repeat(call, *arguments):
    while not os.path.exists(end):
        call(*arguments)


if role == 'replace':
    repeat(replace)
else:
    uses = [(call, path) for call in (read, read, read, read, stat, os.listxattr) for path in (FILE, LINK)]
    with ThreadPoolExecutor(len(uses)) as pool:
        for future in [pool.submit(repeat, *use) for use in uses]:
            future.result()
