"""busy_queue.py COUNT JOURNAL DIRECTORY... - the producers and consumers of busy_queue.sh, four of each in each directory."""
import collections
import ctypes
import errno
import multiprocessing.connection
import os
import random
import signal
import sys

COUNT, JOURNAL, PLACES = int(sys.argv[1]), sys.argv[2], sys.argv[3:] * 4
DEATHS = 20
PR_SET_PDEATHSIG = 1
room, producing = multiprocessing.Semaphore(500), multiprocessing.Value('i', len(PLACES))


def commit(*lines):
    """Returns whether the transaction was committed. EROFS means that there was no leader, and that nothing was done."""
    while True:
        try:
            with open('.pact/txn', 'r+b', 0) as txn:
                txn.write('\n'.join(lines).encode())
                return b' done at ' in txn.read()
        except (FileExistsError, FileNotFoundError):
            return False
        except OSError as error:
            if error.errno != errno.EROFS:
                raise


def produce(index):
    os.chdir(PLACES[index])
    for item in range(index, COUNT, len(PLACES)):
        room.acquire()
        assert commit(f'create -s item- {item}')
    with producing.get_lock():
        producing.value -= 1


def deliver(name):
    with open(name) as file, open(JOURNAL, 'a') as journal:
        dies = random.random() < DEATHS / COUNT
        print(file.read(), 'died' if dies else 'done', file=journal)
    if dies:
        os.kill(os.getpid(), signal.SIGKILL)
    assert commit(f'rm {name}', f'rm claim-{name}')
    room.release()


def consume(index):
    os.setsid()
    os.chdir(PLACES[index % len(PLACES)])
    random.seed(f'{os.environ["PACT_SEED"]} {index}')
    directory = os.open('.', os.O_RDONLY)
    while True:
        is_last = not producing.value
        os.fsync(directory)
        names = [name for name in os.listdir() if name.startswith('item-')]
        if is_last and not names:
            return
        for name in random.sample(names, min(len(names), 20)):
            if commit(f'check {name}', f'create -o {os.getpid()} claim-{name}'):
                deliver(name)


def play(role, index):
    """A failed test kills only the parent, and a producer would then wait for room for ever."""
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))
    role(index)


def start(role, index):
    process = multiprocessing.get_context('fork').Process(target=play, args=(role, index), daemon=True)
    process.start()
    running[process.sentinel] = process, index


running = {}
for index in range(len(PLACES)):
    start(produce, index)
    start(consume, index)
while running:
    process, index = running.pop(multiprocessing.connection.wait(running)[0])
    process.join()
    assert process.exitcode in (0, -signal.SIGKILL), 'a worker has failed'
    if process.exitcode:
        start(consume, index + len(PLACES))

deliveries = collections.defaultdict(list)
with open(JOURNAL) as journal:
    for item, end in map(str.split, journal):
        deliveries[int(item)].append(end)
assert sorted(deliveries) == list(range(COUNT)), 'an item is lost'
for item, ends in deliveries.items():
    assert ends == ['died'] * (len(ends) - 1) + ['done'], (item, ends)
print(f'each of {COUNT} items was delivered, and {sum(map(len, deliveries.values())) - COUNT} again after the death of a consumer')
