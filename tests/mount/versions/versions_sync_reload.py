"""versions_sync_reload.py WRITING-MOUNT READING-MOUNT STOP: the load of versions_sync_reload.sh, until the file STOP exists.

It prints "begun", and then a line for each open after a sync of .pact: "fresh", or the old version that the open has found."""
import concurrent.futures
import os
import pathlib
import sys
import time

HERE, THERE, STOP = sys.argv[1:]
NAMES = [f'file-{i}' for i in range(8)]  # With several names, the kernel still has one when a reload begins.
committed = 0


def write():
    global committed
    for name in NAMES:
        with open(f'{HERE}/{name}', 'w') as file:
            file.write(str(committed + 1))
    committed += 1


def read():
    """Returns the oldest version among the files."""
    return min(int(pathlib.Path(THERE, name).read_text()) for name in NAMES)


def sync():
    os.fsync(control)


def look_up_missing_name():
    assert not os.path.exists(f'{THERE}/missing')


def read_after_sync():
    wanted = committed
    sync()
    found = read()
    print('fresh' if found >= wanted else f'{found} in place of {wanted}', flush=True)


def repeat(action):
    while not os.path.exists(STOP):
        action()
        time.sleep(0.002)  # This sets the rate of the load.


control = os.open(f'{THERE}/.pact', os.O_RDONLY)
write()
sync()
print('begun', flush=True)
actions = [write, read, look_up_missing_name, sync, sync, read_after_sync]
with concurrent.futures.ThreadPoolExecutor(len(actions)) as threads:
    list(threads.map(repeat, actions))
