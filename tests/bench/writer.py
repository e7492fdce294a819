"""writer.py DIR PERCENTILE SECONDS [BUSY_DIR PROCESSES BYTES] - rewrites a small file in DIR every 5 ms, and prints that percentile
of the times in ms. Meanwhile so many processes rewrite files of that size in BUSY_DIR without a pause."""
import contextlib
import itertools
import multiprocessing
import os
import sys
import time


def write(path, content):
    with open(path, 'wb') as file:
        file.write(content)


def keep_busy(directory, size, stop):
    os.mkdir(directory)
    for content in itertools.cycle([os.urandom(size) for _ in range(3)]):
        if stop.is_set():
            return
        write(directory + '/file', content)


def time_of_write(path):
    """A write that fails for lack of a leader is repeated."""
    begun = time.monotonic()
    while True:
        with contextlib.suppress(OSError):
            write(path, b'%f' % begun)
            return time.monotonic() - begun
        time.sleep(0.005)


def main(directory, percentile, seconds, busy='', processes='0', size='0'):
    stop = multiprocessing.Event()
    others = [multiprocessing.Process(target=keep_busy, args=(f'{busy}/{i}', int(size), stop)) for i in range(int(processes))]
    for other in others:
        other.start()
    times, end = [], time.monotonic() + float(seconds)
    while time.monotonic() < end:
        times.append(time_of_write(directory + '/light'))
        time.sleep(0.005)
    stop.set()
    for other in others:
        other.join()
    print(round(sorted(times)[(len(times) - 1) * int(percentile) // 100] * 1000))


if __name__ == '__main__':
    main(*sys.argv[1:])
