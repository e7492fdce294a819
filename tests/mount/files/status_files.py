"""status_files.py CASE MOUNT-A MOUNT-B [ARGUMENT...] - one case of status_files.sh."""
import os
import statistics
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), 'fsx'))
import calls
from process import Process

A, B = sys.argv[2:4]
PAUSE_S = 0.018  # A change of names takes 20 ms for the end of a rewrite, and counts whole milliseconds.


def version(number):
    return b'%04d\n' % number * 2 * (2 + number % 5)


def rewrite(fd, way, text):
    if way != 'seek':
        os.ftruncate(fd, 0)
    half = len(text) // 2
    os.pwrite(fd, text[:4] + b'?' + text[5:half] if way == 'header' else text[:half], 0)
    time.sleep(0.002)
    os.pwrite(fd, text[half:], half)
    if way == 'header':
        os.pwrite(fd, text[:5], 0)
    os.ftruncate(fd, len(text))


def run_daemon(way, pause_s, until):
    """Returns how long each rewrite took, because a busy machine may have paused in it."""
    fd, took = os.open(f'{A}/status', os.O_WRONLY), [0]
    while (began := time.monotonic()) < until:
        rewrite(fd, way, version(len(took)))
        took.append(time.monotonic() - began)
        time.sleep(pause_s)
    os.close(fd)
    return took


def pass_name():
    began = time.monotonic()
    os.mkdir(f'{A}/name')
    os.rmdir(f'{A}/name')
    return time.monotonic() - began


def repeat(until, function, *arguments):
    results = set()
    while time.monotonic() < until:
        results.add(function(*arguments))
        time.sleep(0.003)
    return results


def whole(way, pause_s):
    """The timer commits alone at first. Names and a local reader then commit too."""
    calls.put(f'{A}/status', version(0))
    calls.catch_up(B)
    daemon, local, names = Process(), Process(), Process()
    until = time.monotonic() + 2
    daemon.begin(run_daemon, way, float(pause_s), until)
    seen = repeat(until - 1, calls.get, f'{B}/status')
    local.begin(repeat, until, calls.get, f'{A}/status')
    names.begin(repeat, until, pass_name)
    seen |= repeat(until, calls.get, f'{B}/status') | local.result()
    names.result()
    took = daemon.result()
    for text in seen:
        assert text == version(int(text[:4])) or took[int(text[:4])] > PAUSE_S if text else max(took) > 0.098, text
    assert len(seen) > 1


def run_throttled(group):
    """Most rewrites are quick. In each third one, the daemon computes until the kernel has stopped it."""
    fd, took = os.open(f'{A}/status', os.O_WRONLY), [0]
    rewrite(fd, 'truncate', version(0))
    os.fsync(fd)
    calls.put(f'{group}/cgroup.procs', b'0')
    for number in range(1, 31):
        began = time.monotonic()
        os.ftruncate(fd, 0)
        os.pwrite(fd, version(number)[:5], 0)
        ran = time.monotonic()
        while number % 3 == 0 and (now := time.monotonic()) < ran + 0.03:
            ran = now
        os.pwrite(fd, version(number)[5:], 5)
        took.append(time.monotonic() - began)
        time.sleep(0.01)
    return took


def throttled(group):
    calls.put(f'{A}/status', version(0))
    calls.catch_up(B)
    daemon, reader, seen = Process(), Process(), set()
    daemon.begin(run_throttled, group)
    while not daemon.answers.poll(0.003):
        seen |= {reader(calls.get, f'{host}/status') for host in (A, B)}
    took = daemon.result()
    for text in seen:
        assert text == version(int(text[:4])) or took[int(text[:4])] > 0.148 if text else max(took) > 0.298, text
    assert len(seen) > 1 and b'nr_throttled 0' not in calls.get(f'{group}/cpu.stat')


def names_keep_pace():
    daemon, times = Process(), []
    fd = daemon(os.open, f'{A}/status', os.O_WRONLY)
    for number in range(9):
        daemon(rewrite, fd, 'truncate', version(number))
        times.append(pass_name())
    assert statistics.median(times) < 0.07, times


def silent_stream(number):
    job = Process()
    calls.put(f'{A}/log', b'the last run')
    fd = job(os.open, f'{A}/log', os.O_WRONLY | os.O_TRUNC)
    job(os.dup2, fd, int(number))
    job(os.close, fd)
    began = time.monotonic()
    calls.put(f'{A}/log', b'')
    assert time.monotonic() - began < 0.6


try:
    globals()[sys.argv[1]](*sys.argv[4:])
finally:
    Process.kill_all()
