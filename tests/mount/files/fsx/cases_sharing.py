"""Directed cases for processes and hosts that share a file: one buffer, bare truncations, and what a kill leaves."""
import os
import time
from os import O_APPEND, O_CREAT, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY

import calls
from cases import NEW, OLD, REWRITE, case, expect, wait_until
from cases_losses import expect_old
from cases_readers import PLACES
from process import Process


def write_part(path, data, offset):
    fd = os.open(path, O_WRONLY | O_CREAT)
    os.pwrite(fd, data, offset)
    os.close(fd)


@case(1, 'two hosts keep their own parts of a file that the first has {how}', local=True,
      how=('created', 'created with O_TRUNC', 'grown by fallocate'))
def parts(scene, how):
    if 'fallocate' in how:
        scene.plant('f', b'')
    first, fd = scene.writing('f', None, O_WRONLY | O_CREAT | O_TRUNC * ('O_TRUNC' in how))
    if 'fallocate' in how:
        first(os.posix_fallocate, fd, 0, 6)
    write_part(scene.there('f'), b'BBBB', 4)
    scene.catch_up()
    first(os.write, fd, b'AAAA')
    first(os.close, fd)
    scene.expect_committed('f', b'AAAABBBB')


def write_every_other(fd, count):
    for offset in range(0, 2 * count, 2):
        os.pwrite(fd, b'a', offset)


@case(1, 'thousands of scattered writes leave the bytes between them to another host', local=True)
def scattered(scene):
    scene.plant('f', bytes(3000))
    writer, fd = scene.writing('f', None, O_WRONLY)
    writer(write_every_other, fd, 1500)
    for offset in 1, 2997:
        write_part(scene.there('f'), b'b', offset)
    writer(os.close, fd)
    scene.expect_committed('f', b'ab' + b'a\0' * 1497 + b'aba\0')


@case(3, "{call} commits another process's {how}", local=True, call=('an unlock', 'mkdir'), how=('write in place', 'rewrite by ftruncate'))
def foreign_writes(scene, call, how):
    scene.plant('f')
    scene.plant('lock')
    worker, fd = scene.writing('f', None, O_RDWR)
    if 'ftruncate' in how:
        worker(os.ftruncate, fd, 0)
    worker(os.write, fd, NEW)
    Process()(*(os.mkdir, scene.here('d')) if call == 'mkdir' else (calls.pass_lock, scene.here('lock'), 'flock'))
    scene.expect_committed('f', NEW)


@case(3, "another process's refused write in place fails its own close, and no announcement")
def foreign_refusal(scene):
    scene.mkdir('small')
    scene.plant('small/f')
    worker, fd = scene.writing('small/f', bytes(1000), O_WRONLY)
    scene.limit('small', 100)
    Process()(os.mkdir, scene.here('d'))
    expect('the result of the close', calls.outcome(worker, os.close, fd), 'EDQUOT')


def read_past_end(fd):
    return calls.read_rest(fd) + os.read(fd, 100)


@case(6, 'a second read at the end gets nothing of a longer version that {place} has {how}, but a follower goes on', place=PLACES,
      how=('rewritten', 'written over the file'))
def end_twice(scene, place, how):
    scene.plant('f')
    reader, fd = scene.reading('f')
    start = reader(os.read, fd, 4)
    Process()(calls.put, scene.on(PLACES[place], 'f'), NEW, O_TRUNC * (how == 'rewritten'))
    scene.catch_up()
    expect('the reading', start + reader(read_past_end, fd), OLD)
    if place == 'this host':
        expect('the size', reader(os.fstat, fd).st_size, len(NEW))
        expect('the next read', reader(os.read, fd, 100), NEW[len(OLD):])
    else:
        wait_until('the reader gets the new end', lambda: reader(os.read, fd, 100) == NEW[len(OLD):])


@case(6, 'a read-only descriptor of {whose} moves on after {event}', local=True, whose=('its opener', 'a daemon'),
      event=('a lock', 'a write', 'a name and a seek'))
def moves_on(scene, whose, event):
    scene.plant('f')
    scene.plant('lock')
    reader, fd = scene.reading('f')
    if whose == 'a daemon':
        parent, reader = reader, Process(reader)
        parent.exit()
    reader(os.read, fd, 4)
    scene.overwrite('f', NEW)
    reader(*{'a lock': (calls.pass_lock, scene.here('lock'), 'flock'), 'a write': (write_part, scene.here('f'), NEW[:1], 0),
             'a name and a seek': (os.mkdir, scene.here('d'))}[event])
    offset = 6 if 'seek' in event else 4
    expect('the next read', reader(os.pread, fd, 100, offset), NEW[offset:])


@case(6, 'beyond 256 MiB of old versions, the oldest reader gets ESTALE until it moves on')
def bounded(scene):
    scene.plant('f')
    reader, fds = Process(), []
    for number in range(18):
        writer, fd = scene.writing('f', bytes([number]) * 2)
        writer(os.ftruncate, fd, calls.LARGEST_FILE)
        writer.exit()
        fds.append(reader(os.open, scene.here('f'), O_RDONLY))
        reader(os.read, fds[-1], 1)
    expect('the next reads', [calls.outcome(reader, os.read, fd, 1) for fd in fds], ['ESTALE'] + [bytes([n]) for n in range(1, 18)])
    expect('a new reading', reader(os.pread, fds[0], 1, 0), bytes([17]))
    os.truncate(scene.here('f'), 0)


@case(8, 'a job that has inherited its output loses nothing when it kills a child', local=True)
def job_kills(scene):
    starter, fd = scene.writing('f', None)
    job = Process(starter)
    starter(os.close, fd)
    job(os.write, fd, NEW)
    Process(job).kill()
    job(os.close, fd)
    scene.expect_committed('f', NEW)


@case(8, 'a killed writer leaves {what} when its idle child {ends} later', what=('the old version', 'its write'), ends=('exits', 'is killed'))
def idle_heir(scene, what, ends):
    scene.plant('f')
    data = NEW if 'write' in what else None
    writer, _ = scene.writing('f', data)
    child = Process(writer)
    writer.kill()
    child.exit() if ends == 'exits' else child.kill()
    scene.expect_committed('f', data) if data else expect_old(scene)


@case(11, 'during a bare truncation, this host shows an empty file and other hosts show the old one')
def bare(scene):
    scene.plant('f')
    scene.writing('f', None)
    expect('what this host reads', Process()(calls.get, scene.here('f')), b'')
    scene.expect_committed('f', OLD)


@case(11, "a bare {how} does not remove another host's later {change}", local=True, how=('O_TRUNC', 'ftruncate'),
      change=('append', 'rewrite', 'rewrite with the same text', 'write in place'))
def later_commit(scene, how, change):
    scene.plant('f')
    writer, fd = scene.writing('f', None, REWRITE if how == 'O_TRUNC' else O_WRONLY)
    if how == 'ftruncate':
        writer(os.ftruncate, fd, 0)
    text = OLD if 'same' in change else NEW
    calls.put(scene.there('f'), text, {'append': O_APPEND, 'write in place': 0}.get(change, O_TRUNC))
    writer(os.close, fd)
    scene.expect_committed('f', text)


@case(11, "a truncation keeps another host's later write {where}, and then {next_call}", local=True,
      where=('inside', 'beyond the end', 'that repeats the old text'), next_call=('closes', 'writes'))
def later_part(scene, where, next_call):
    scene.plant('f')
    writer, fd = scene.writing('f', None)
    offset, text = {'inside': (4, b'part'), 'beyond the end': (5000, b'part')}.get(where, (0, OLD + NEW))
    other = os.open(scene.there('f'), O_WRONLY)
    os.pwrite(other, text, offset)
    os.close(other)
    own = b'ab' * (next_call == 'writes')
    os.mkdir(scene.here('fresh'))
    writer(os.write, fd, own)
    writer(os.close, fd)
    scene.expect_committed('f', own + (bytes(offset) + text)[len(own):])


def append_until(path, stop):
    """Each line has the time at which its append began."""
    fd, lines = os.open(path, O_WRONLY | O_APPEND), []
    while not os.path.exists(stop):
        lines.append(b'%d\n' % time.monotonic_ns())
        os.write(fd, lines[-1])
    return lines


def empty_at_once(path):
    fd, emptied = os.open(path, REWRITE), time.monotonic_ns()
    os.close(fd)
    return emptied


@case(11, 'a truncation beside a busy appender on another host removes the earlier lines, and no later one', local=True)
def busy_appender(scene):
    scene.plant('f')
    appender = Process()
    appender.begin(append_until, scene.there('f'), scene.there('stop'))
    wait_until('the appends begin', lambda: os.stat(scene.there('f')).st_size > 200)
    emptied = Process()(empty_at_once, scene.here('f'))
    scene.mkdir('stop')
    lines, left = appender.result(), scene.committed('f').splitlines(keepends=True)
    expect('whether only the last lines are left', left == lines[len(lines) - len(left):] and len(left) < len(lines), True)
    expect('the later lines that are missing', [line for line in lines if int(line) > emptied and line not in left], [])


@case(11, 'the first write replaces a rewrite that {place} has finished meanwhile ({age} file)', place=PLACES, age=('new', 'old'))
def overtaken(scene, place, age):
    if age == 'old':
        scene.plant('f')
    writer, fd = scene.writing('f', None)
    scene.overwrite('f', NEW, PLACES[place])
    writer(os.write, fd, b'short')
    writer(os.close, fd)
    scene.expect_committed('f', b'short')


@case(11, 'an fallocate within the file does not count as the first write')
def overtaken_after_fallocate(scene):
    scene.plant('f')
    writer, fd = scene.writing('f', None)
    other, other_fd = scene.writing('f', OLD, O_RDWR)
    writer(os.posix_fallocate, fd, 0, len(OLD))
    other(os.close, other_fd)
    scene.overwrite('f', NEW, 'here')
    writer(os.write, fd, b'short')
    writer(os.close, fd)
    scene.expect_committed('f', b'short')


@case(11, 'the first write leaves the lines that {place} has appended after its own truncation', local=True, place=PLACES)
def rotated(scene, place):
    scene.plant('f')
    writer, fd = scene.writing('f', None, REWRITE | O_APPEND)
    scene.overwrite('f', b'', PLACES[place])
    Process()(calls.put, scene.on(PLACES[place], 'f'), NEW, O_APPEND)
    scene.catch_up()
    writer(os.write, fd, b'own')
    scene.expect_committed('f', NEW + b'own')
