"""Directed cases for rules 8 and 9: what a killed writer leaves, and who learns of a loss."""
import os
import signal
from os import O_CREAT, O_RDONLY, O_RDWR, O_WRONLY

import calls
from cases import NEW, OLD, REWRITE, case, expect, wait_until
from process import Process

MUCH = b'w' * 1000
NEXT_CALLS = {'write': lambda fd: (os.write, fd, b'x'), 'fsync': lambda fd: (os.fsync, fd), 'close': lambda fd: (os.close, fd)}


def expect_old(scene, age='old'):
    scene.expect_committed('f', OLD if age == 'old' else 'ENOENT')
    wait_until('this host shows the old state', lambda: calls.outcome(calls.get, scene.here('f')) == (OLD if age == 'old' else 'ENOENT'))


# --- rule 8 ---

@case(8, 'a writer that gets {name} {when} ({age} file, {descriptors})', name=('SIGKILL', 'SIGTERM'), age=('new', 'old'),
      when=('before a write leaves the old state', 'after a write keeps that write'),
      descriptors=('one descriptor', 'two descriptors', 'a dup', 'a child that has ended'))
def killed(scene, name, when, age, descriptors):
    if age == 'old':
        scene.plant('f')
    data = NEW if 'after' in when else None
    writer, fd = scene.writing('f', data)
    if descriptors == 'two descriptors':
        scene.writing('f', data and data[:4], O_RDWR, writer)
    elif descriptors == 'a dup':
        writer(os.dup, fd)
    elif descriptors == 'a child that has ended':
        writer.in_child(os.getpid)
    writer.kill(getattr(signal, name))
    scene.expect_committed('f', data) if data else expect_old(scene, age)


CHANGES = {'a write in place': (os.write, (b'THE',), b'THE' + OLD[3:]), 'an ftruncate': (os.ftruncate, (3,), OLD[:3]),
           'an ftruncate to zero': (os.ftruncate, (0,), b''), 'an fallocate': (os.posix_fallocate, (0, 20), OLD.ljust(20, b'\0'))}


@case(8, 'a kill keeps {change}', local=True, change=CHANGES)
def killed_after(scene, change):
    function, arguments, content = CHANGES[change]
    scene.plant('f')
    writer, fd = scene.writing('f', None, O_WRONLY)
    writer(function, fd, *arguments)
    writer.kill()
    scene.expect_committed('f', content)


@case(8, 'a kill undoes a truncation although the process has {what}', what=('appended to a log', 'made the file its standard error'))
def killed_beside(scene, what):
    scene.plant('f')
    scene.plant('log')
    writer, fd = scene.writing('f', None)
    if 'appended' in what:
        scene.writing('log', NEW, O_WRONLY | os.O_APPEND, writer)
    else:
        writer(os.dup2, fd, 2)
    writer.kill()
    expect_old(scene)


@case(8, 'an open descriptor copies all of the old version after the writer {how} ({copies} before)', copies=('no copy', 'a copy'),
      how=('has emptied the file and is killed', 'has closed in vain'))
def copy_after_loss(scene, how, copies):
    scene.mkdir('small')
    scene.plant('small/f', MUCH)
    reader, fd = scene.writing('small/f', None, O_RDWR)
    if copies == 'a copy':
        reader(calls.read_by_sendfile, fd, len(MUCH), 0)
    writer, written = scene.writing('small/f', None if 'emptied' in how else NEW)
    if 'killed' in how:
        writer.kill()
    else:
        writer(os.pwrite, written, NEW, len(MUCH))
        writer(calls.read_by_sendfile, scene.writing('small/f', None, O_RDWR, writer)[1], len(NEW), 0)
        scene.limit('small', len(MUCH))
        expect('the close', calls.outcome(writer, os.close, written), 'EDQUOT')
    expect('the copy', reader(calls.read_by_sendfile, fd, 2 * len(MUCH), 0), MUCH)


@case(8, 'a new descriptor copies all of the old version after a writer with {descriptors} {how} and {end}',
      descriptors=('one descriptor', 'two descriptors'), end=('is killed',), how=('has emptied the file', 'has emptied and unlocked the file'))
@case(8, 'a new descriptor copies all of the old version after a writer with {descriptors} {how} and {end}',
      descriptors=('one descriptor', 'two descriptors'), end=('closes in vain',),
      how=('has emptied the file', 'has emptied and unlocked the file', 'has shortened the file', 'has written'))
def new_copy_after_loss(scene, descriptors, how, end):
    scene.mkdir('small')
    scene.plant('small/f', MUCH)
    writer = scene.writing('small/f', None, O_WRONLY)[0] if descriptors == 'two descriptors' else None
    writer, written = scene.writing('small/f', NEW if 'written' in how else None, O_WRONLY if 'shortened' in how else REWRITE, writer)
    if 'shortened' in how:
        writer(os.ftruncate, written, 1)
    elif 'unlocked' in how:
        writer(calls.lock, written, 'flock')
        writer(calls.unlock, written, 'flock')
    if end == 'is killed':
        writer.kill()
    else:
        writer(os.pwrite, written, NEW, len(MUCH))
        writer(os.pwrite, written, NEW, 0)
        scene.limit('small', len(MUCH))
        expect('the close', calls.outcome(writer, os.close, written), 'EDQUOT')
    reader, fd = scene.reading('small/f')
    expect('the copy', reader(calls.read_by_sendfile, fd, 2 * len(MUCH), 0), MUCH)


def read_under_lock(lock, kind, path):
    calls.lock(os.open(lock, O_RDWR), kind)
    return calls.get(path)


@case(8, 'the next holder finds the writes of a killed holder of {kind} (lock opened {order})', local=True, kind=('flock', 'fcntl'),
      order=('first', 'last'))
def killed_holder(scene, kind, order):
    scene.plant('f')
    scene.plant('lock')
    holder = Process()
    fds = {name: holder(os.open, scene.here(name), O_RDWR) for name in (('lock', 'f') if order == 'first' else ('f', 'lock'))}
    holder(calls.lock, fds['lock'], kind)
    holder(os.write, fds['f'], NEW)
    successor = Process()
    successor.begin(read_under_lock, scene.there('lock'), kind, scene.there('f'))
    holder.kill()
    expect('what the next holder reads', successor.result(), NEW)


@case(8, 'a killed {who} takes nothing from a writer that lives', local=True, who=('child', 'reader', 'unrelated writer'))
def survivor(scene, who):
    scene.plant('f')
    victim = scene.reading('f')[0] if who == 'reader' else None
    writer, fd = scene.writing('f')
    if who == 'unrelated writer':
        victim, _ = scene.writing('f', None, O_WRONLY)
    (victim or Process(writer)).kill()
    writer(os.close, fd)
    scene.expect_committed('f', NEW)


@case(8, 'a killed writer keeps what it has written after a commit', local=True)
def after_commit(scene):
    writer, fd = scene.writing('f')
    writer(os.fsync, fd)
    writer(os.write, fd, b'last words')
    writer.kill()
    scene.expect_committed('f', NEW + b'last words')


# --- rule 9 ---

def write_through_each(scene, name):
    """One process writes a file through a descriptor for each call that must report a loss."""
    writer = Process()
    return writer, {call: scene.writing(name, MUCH, O_WRONLY | O_CREAT, writer)[1] for call in NEXT_CALLS}


def expect_close(writer, fd, result):
    expect('the result of the close', calls.outcome(writer, os.close, fd), result)


def expect_reports_of_loss(scene, name, writer, fds, error):
    """A mount may instead keep the writes and commit them later. Then nothing is lost, and no call has to fail."""
    results = {call: calls.outcome(writer, *NEXT_CALLS[call](fd)) for call, fd in fds.items()}
    writer.exit()
    if scene.committed(name)[1:len(MUCH)] != MUCH[1:]:
        expect('the results of the next calls', results, dict.fromkeys(fds, error))


@case(9, 'each descriptor learns of a commit that was refused at {moment} ({age} file)', moment=('fsync', 'an announcement', 'a close'),
      age=('new', 'old'))
def refused(scene, moment, age):
    scene.mkdir('small')
    if age == 'old':
        scene.plant('small/f')
    writer, fds = write_through_each(scene, 'small/f')
    _, fd = scene.writing('small/f', b'x', O_WRONLY, writer)
    scene.limit('small', 100)
    result = calls.outcome(writer, *(os.mkdir, scene.here('d')) if moment == 'an announcement' else NEXT_CALLS[moment.split()[-1]](fd))
    if moment == 'a close' and result is None:  # Only the last close has to commit.
        result = calls.outcome(writer, os.fsync, fds['fsync'])
        del fds['fsync']
    expect('the result', result, 'EDQUOT')
    scene.limit('small', 0)
    expect_reports_of_loss(scene, 'small/f', writer, fds, 'EDQUOT')


@case(9, 'the next {call} reports a periodic commit that was refused', call=NEXT_CALLS)
def refused_by_timer(scene, call):
    """The second file is written later, so its arrival shows that the first file's commit has been answered."""
    scene.use('timed')
    scene.mkdir('small')
    scene.plant('small/f')
    scene.plant('later')
    scene.limit('small', 100)
    writer, fd = scene.writing('small/f', None)
    if calls.outcome(writer, os.write, fd, MUCH) == 'EDQUOT':
        scene.expect_committed('small/f', OLD)
    else:
        other, other_fd = scene.writing('later')
        wait_until('the later write arrives', lambda: scene.committed('later') == NEW)
        other(os.fsync, other_fd)
        scene.limit('small', 0)
        expect_reports_of_loss(scene, 'small/f', writer, {call: fd}, 'EDQUOT')


@case(9, 'a writer learns of a commit that was refused at the open of an unrelated reader')
def refused_for_reader(scene):
    scene.mkdir('small')
    scene.plant('small/f')
    writer, fds = write_through_each(scene, 'small/f')
    scene.limit('small', 100)
    expect('what the reader gets', Process()(calls.get, scene.here('small/f')), OLD, MUCH)
    scene.limit('small', 0)
    expect_reports_of_loss(scene, 'small/f', writer, fds, 'EDQUOT')


@case(9, 'two processes that write one new file both learn of its refusal')
def refused_for_two(scene):
    scene.mkdir('small')
    writers = [scene.writing('small/f', MUCH, O_WRONLY | O_CREAT) for _ in range(2)]
    scene.limit('small', 100)
    for writer, fd in writers:
        expect_close(writer, fd, 'EDQUOT')


@case(9, 'a descriptor that lost nothing reports nothing')
def no_loss(scene):
    scene.mkdir('small')
    scene.plant('small/f')
    scene.plant('other')
    writer, fd = scene.writing('small/f', MUCH)
    reading = writer(os.open, scene.here('small/f'), O_RDONLY)
    _, other = scene.writing('other', process=writer)
    scene.limit('small', 100)
    expect_close(writer, fd, 'EDQUOT')
    expect_close(writer, reading, None)
    expect_close(writer, other, None)
    writer(calls.put, scene.here('small/f'), NEW)
    scene.expect_committed('small/f', NEW)


@case(9, 'each descriptor learns of writes that were lost with the {what}', what=('session',))
@case(9, 'each descriptor learns of writes that were lost with the {what}', needs='resent_calls', what=('worker',))
def lost(scene, what):
    scene.use('killed_writer' if what == 'worker' else 'brief')
    scene.plant('f')
    writers = {name: write_through_each(scene, name) for name in ('f', 'new')}
    scene.kill_worker() if what == 'worker' else scene.expire_session()
    for name, (writer, fds) in writers.items():
        expect_reports_of_loss(scene, name, writer, fds, 'ESTALE')


@case(3, 'a rename does not publish a file whose writes were lost with the {what}', what=('session',))
@case(3, 'a rename does not publish a file whose writes were lost with the {what}', needs='resent_calls', what=('worker',))
def lost_before_rename(scene, what):
    scene.use('killed_writer' if what == 'worker' else 'brief')
    scene.plant('config')
    writer, fd = scene.writing('f', NEW[:5])
    writer(os.fsync, fd)
    writer(os.write, fd, NEW[5:])
    scene.kill_worker() if what == 'worker' else scene.expire_session()
    result = calls.outcome(writer, os.rename, scene.here('f'), scene.here('config'))
    scene.expect_committed('config', NEW if result is None else OLD)
