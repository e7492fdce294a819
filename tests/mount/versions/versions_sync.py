"""versions_sync.py CASE WRITING-MOUNT LAGGING-MOUNT RELAY-PID ROUNDS SYNCED: the cases of versions_sync.sh.

Each round changes a file while the relay holds back the news. The change therefore reaches the lagging mount during the
sync of the directory SYNCED, which is a path in that mount."""
import os
import signal
import sys
import threading

CASE, HERE, THERE, RELAY, ROUNDS, SYNCED = sys.argv[1:]
MANY = [f'many-{i}' for i in range(30)]


def put(name, text):
    with open(f'{HERE}/{name}', 'w') as file:
        file.write(text)


def get(name):
    with open(f'{THERE}/{name}') as file:
        return file.read()


def rewrite(text):
    put('file', text)


def rewrite_many(text):
    for name in MANY + ['below/file']:
        put(name, text)


def replace(text):
    put('new', text)
    os.rename(f'{HERE}/new', f'{HERE}/file')


def switch_symlink(text):
    put(f'target-{text}', text)
    os.symlink(f'target-{text}', f'{HERE}/new')
    os.rename(f'{HERE}/new', f'{HERE}/symlink')


def replace_directory(text):
    os.rename(f'{HERE}/below', f'{HERE}/below-{text}')
    os.mkdir(f'{HERE}/below')
    put('below/file', text)


def rewrite_linked(text):
    put('linked', text)


def sync_always():
    directory = os.open(THERE, os.O_RDONLY)
    while not is_over:
        os.fsync(directory)


# Each case has its change, the names that must show the change, and the number of threads that sync the root meanwhile.
change, names, syncers = {'rewrite': (rewrite, ['file'], 0), 'many': (rewrite_many, ['below/file'] + MANY[::-1], 0),
                          'replace': (replace, ['file'], 0), 'symlink': (switch_symlink, ['symlink'], 0),
                          'directory': (replace_directory, ['below/file'], 0),
                          'link': (rewrite_linked, ['elsewhere/link', 'linked'], 0), 'crowd': (rewrite, ['file'], 3)}[CASE]
is_over = False
threads = [threading.Thread(target=sync_always) for _ in range(syncers)]
for thread in threads:
    thread.start()
try:
    synced = os.open(SYNCED, os.O_RDONLY)
    for text in (f'{CASE}-{i}' for i in range(int(ROUNDS))):
        os.kill(int(RELAY), signal.SIGUSR1)
        change(text)
        os.fsync(synced)
        for name in names:
            assert (found := get(name)) == text, f'{name} has {found} in place of {text}'
finally:
    is_over = True
