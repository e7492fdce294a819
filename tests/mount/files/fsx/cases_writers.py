"""Directed cases for rules 1, 2, 4, 5 and 7: what a writer sees, when it commits, and what stat(2) shows."""
import os
import signal
import subprocess
import threading
import time
from os import O_APPEND, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_SYNC, O_TRUNC, O_WRONLY

import calls
from cases import NEW, OLD, REWRITE, case, expect, wait_until
from process import PATIENCE_S, Process

AGES = ('new', 'old')
NOBODY = 65534


def prepare(scene, age, name='f'):
    """Returns what the other host reads before a commit."""
    if age == 'old':
        scene.plant(name)
    return OLD if age == 'old' else 'ENOENT'


def shell(directory, script):
    return subprocess.run(['bash', '-c', script], cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout


def version(scene, name):
    scene.catch_up()
    return int(os.getxattr(scene.there(name), 'user.pact.version'))


# --- rule 1 ---

SCRIPTS = {
    '{ echo a; echo b >>f; } >f': b'a\nb\n',
    '{ echo a; /bin/echo b >>f; } >f': b'a\nb\n',
    '{ /bin/echo a; echo b >>f; } >f': b'a\nb\n',
    'bash -c "echo a; echo b >&2" >f 2>>f': b'a\nb\n',
    'bash -c "echo a >&2; echo bcd" >f 2>f': b'bcd\n',
    '{ echo abc; echo d >f; echo e; } >f': b'd\n\0\0e\n',
    '{ echo abc; truncate -s 2 f; } >f': b'ab',
    '{ echo abc; printf X 1<>f; } >f': b'Xbc\n',
    '{ echo abc; cp f g; cat g; } >f': b'abc\nabc\n',
    '{ echo abc; stat -c %s f; } >f': b'abc\n4\n',
    '{ echo a; ln f g; echo b >>g; } >f': b'a\nb\n',
    'exec 3>f 4<f; echo a >&3; read -r line <&4; echo "$line$line" >&3': b'a\naa\n',
}


@case(1, '{script} ({age} file)', local=True, script=SCRIPTS, age=AGES)
def one_file(scene, script, age):
    prepare(scene, age)
    expect('the output of cat', Process()(shell, scene.here(), f'{script}; cat f'), SCRIPTS[script])
    scene.expect_committed('f', SCRIPTS[script])


def in_thread(function, *arguments):
    results = []
    thread = threading.Thread(target=lambda: results.append(calls.outcome(function, *arguments)))
    thread.start()
    thread.join()
    return results[0]


@case(1, 'a {relative} sees buffered writes ({age} file)', local=True, relative=('thread', 'child', 'grandchild'), age=AGES)
def relatives(scene, relative, age):
    prepare(scene, age)
    writer, _ = scene.writing('f')
    reader = {'thread': lambda *call: writer(in_thread, *call), 'child': writer.in_child,
              'grandchild': lambda *call: Process(writer).in_child(*call)}[relative]
    expect('the size', reader(os.stat, scene.here('f')).st_size, len(NEW))
    expect('the content', reader(calls.get, scene.here('f')), NEW)


@case(1, 'a copy and {how} of a log that is written without O_APPEND duplicate no line ({age} file, mount {mount})', local=True,
      how=('ftruncate', 'O_TRUNC'), age=AGES, mount=('here', 'timed'))
def copytruncate(scene, how, age, mount):
    scene.use(mount)
    prepare(scene, age, 'log')
    daemon, fd = scene.writing('log', b'1\n')
    daemon(os.fsync, fd)
    daemon(os.write, fd, b'2\n')
    rotator, log = scene.writing('log', None, O_RDWR)
    rotator(calls.put, scene.here('log.1'), rotator(calls.read_rest, log))
    rotator(*(os.ftruncate, log, 0) if how == 'ftruncate' else (calls.put, scene.here('log'), b''))
    rotator(os.close, log)
    daemon(os.write, fd, b'3\n')
    daemon(os.close, fd)
    lines = [scene.committed(name).replace(b'\0', b'') for name in ('log.1', 'log')]
    expect('the two logs', lines, [b'1\n2\n', b'3\n'])


@case(1, 'the writes of an unrelated process on the host keep their order: {how}, and {first} closes first', local=True,
      how=('overwrite', 'append', 'ftruncate', 'truncate'), first=('the first', 'the second'))
def real_order(scene, how, first):
    scene.plant('f', b'0123456789')
    writers = [scene.writing('f', b'aaaa', O_WRONLY), scene.writing('f', None, O_WRONLY | O_APPEND * (how == 'append'))]
    second, fd = writers[1]
    if how in ('overwrite', 'append'):
        second(os.write, fd, b'bb')
    else:
        second(os.truncate, fd if how == 'ftruncate' else scene.here('f'), 2)
    for process, fd in writers if first == 'the first' else writers[::-1]:
        process(os.close, fd)
    scene.expect_committed('f', {'overwrite': b'bbaa456789', 'append': b'aaaa456789bb'}.get(how, b'aa'))


@case(1, 'the close of a child commits, although the child has inherited another descriptor of the file', local=True)
def inheriting_child(scene):
    scene.plant('f')
    parent, fd = scene.writing('f', None, O_RDWR)
    for text in NEW, OLD:
        parent.in_child(calls.put, scene.here('f'), text)
        expect('what the parent reads', parent(os.pread, fd, 100, 0), text)
        scene.expect_committed('f', text)


@case(1, 'a file from O_TMPFILE stays usable after it has got and lost a name', local=True, needs='tmpfile')
def named_and_removed(scene):
    process, fd = scene.writing('', NEW, O_RDWR | os.O_TMPFILE)
    process(calls.link_descriptor, fd, scene.here('f'))
    process(os.unlink, scene.here('f'))
    expect('the size', process(os.fstat, fd).st_size, len(NEW))


@case(1, 'sendfile gets all buffered writes after another host has renamed the file')
def copy_after_rename(scene):
    scene.plant('f')
    writer, fd = scene.writing('f', NEW, O_RDWR)
    os.rename(scene.there('f'), scene.there('g'))
    scene.catch_up()
    wait_until('the rename is announced', lambda: b'\nevents_pending 0\n' in calls.get(scene.top('here') + '/.pact/session'))
    expect('the copy', writer(calls.read_by_sendfile, fd, 100, 0), NEW)


@case(1, 'the stat of another process changes no {result} of a writer that has used pages, and writes a {size} version', local=True,
      size=('longer', 'shorter'), result=('copy', 'offset'))
def after_foreign_stat(scene, size, result):
    old, new = (OLD, NEW) if size == 'longer' else (NEW, OLD)
    scene.plant('f', old)
    writer, fd = scene.writing('f', None, O_RDWR)
    expect('the first copy', writer(calls.read_by_sendfile, fd, 100, 0), old)
    _, appending = scene.writing('f', None, O_WRONLY | O_APPEND, writer)
    scene.writing('f', new, process=writer)
    Process()(os.stat, scene.here('f'))
    if result == 'copy':
        expect('the second copy', writer(calls.read_by_sendfile, fd, 100, 0), new)
    else:
        writer(os.write, appending, b'x')
        expect('the offset after an append', writer(os.lseek, appending, 0, os.SEEK_CUR), len(new) + 1)


# --- rule 2 ---

@case(2, 'buffered writes are one change at {moment}', moment=('the last close', 'fsync', 'fdatasync', 'an append', 'O_SYNC', 'exit'))
def one_change(scene, moment):
    scene.plant('f')
    before = version(scene, 'f')
    writer, fd = scene.writing('f', NEW[:5])
    writer(os.write, fd, NEW[5:-1])
    if moment in ('an append', 'O_SYNC'):
        fd = writer(os.open, scene.here('f'), O_WRONLY | (O_APPEND if moment == 'an append' else O_SYNC))
    scene.expect_committed('f', OLD)
    writer(os.pwrite, fd, b'\n', len(NEW) - 1)
    if moment == 'exit':
        writer.exit()
    elif moment not in ('an append', 'O_SYNC'):
        writer({'the last close': os.close, 'fsync': os.fsync, 'fdatasync': os.fdatasync}[moment], fd)
    scene.expect_committed('f', NEW)
    expect('the number of new versions', version(scene, 'f') - before, 1)


@case(2, 'fsync through another descriptor commits the writes of the process ({age} file)', local=True, age=AGES)
def fsync_of_reader(scene, age):
    prepare(scene, age)
    writer, _ = scene.writing('f')
    writer(os.fsync, writer(os.open, scene.here('f'), O_RDONLY))
    scene.expect_committed('f', NEW)


@case(2, 'the commit interval commits a file that stays open ({age} file)', local=True, age=AGES)
def interval(scene, age):
    scene.use('timed')
    prepare(scene, age)
    writer, fd = scene.writing('f')
    wait_until('the first write arrives', lambda: scene.committed('f') == NEW)
    writer(os.write, fd, b'more')
    wait_until('the second write arrives', lambda: scene.committed('f') == NEW + b'more')


@case(2, 'a commit leaves the bytes that another host has changed', local=True)
def other_bytes(scene):
    scene.plant('f', b'0123456789')
    writer, fd = scene.writing('f', b'aa', O_RDWR)
    calls.put(scene.there('f'), b'bbbb', 0)
    writer(os.close, fd)
    scene.expect_committed('f', b'aabb456789', *[b'bbbb456789'] * scene.is_local)


@case(2, 'buffered writes outlast a reconnect ({age} file)', age=AGES)
def reconnect(scene, age):
    scene.use('relayed')
    before = prepare(scene, age)
    writer, fd = scene.writing('f', NEW[:5])
    scene.disconnect()
    scene.catch_up()
    scene.expect_committed('f', before)
    writer(os.write, fd, NEW[5:])
    scene.disconnect()
    writer(os.close, fd)
    scene.expect_committed('f', NEW)


# --- rule 4 ---

def read_as_nobody(path):
    os.setgroups([])
    os.setgid(NOBODY)
    os.setuid(NOBODY)
    return calls.outcome(calls.get, path)


OPENINGS = {'chmod': (os.chmod, 0o644), 'chown': (os.chown, NOBODY, -1), 'chgrp': (os.chown, -1, NOBODY), 'chmod 604': (os.chmod, 0o604)}


@case(4, '{how} by {target} does not open the old content to another user (after {written})', local=True, how=OPENINGS,
      target=('descriptor', 'path', 'a child', 'an unrelated process'), written=('a rewrite', 'a write in place', 'a bare truncation'))
def secret(scene, how, target, written):
    scene.plant('key', b'secret', 0o640)
    public = b'' if written == 'a bare truncation' else b'public'
    writer, fd = scene.writing('key', public, O_WRONLY if written == 'a write in place' else REWRITE)
    function, *arguments = OPENINGS[how]
    caller = {'a child': writer.in_child, 'an unrelated process': Process()}.get(target, writer)
    caller(function, fd if target == 'descriptor' else scene.here('key'), *arguments)
    scene.catch_up()
    for path in scene.there('key'), scene.here('key'):
        expect('what the other user reads', Process()(read_as_nobody, path), 'EACCES', public)
    writer(os.close, fd)
    scene.catch_up()
    wait_until('the other user reads the new content', lambda: Process()(read_as_nobody, scene.there('key')) == public)


@case(4, 'new content is not shown under a mode that was taken away before it was written ({age} file)', local=True, age=AGES)
def closing(scene, age):
    prepare(scene, age)
    writer, fd = scene.writing('f', None)
    writer(os.fchmod, fd, 0o600)
    writer(os.write, fd, b'secret')
    writer(os.fsync, fd)
    scene.catch_up()
    expect('what the other user reads', Process()(read_as_nobody, scene.there('f')), 'EACCES')


@case(4, 'a time that is set by {target} comes with the content, and stays ({age} file, {time} time)', local=True,
      target=('descriptor', 'path'), age=AGES, time=('a given', 'the current'))
def times(scene, target, age, time):
    if prepare(scene, age) == OLD:
        os.utime(scene.there('f'), (5, 5))
        scene.catch_up()
    writer, fd = scene.writing('f')
    writer(os.utime, fd if target == 'descriptor' else scene.here('f'), (1000, 1000) if time == 'a given' else None)
    given = writer(os.fstat, fd).st_mtime_ns
    if time == 'a given':
        expect('the time in fstat', given, 1000 * 10 ** 9)
    if scene.committed('f') == OLD:
        expect('the time of the old content', os.stat(scene.there('f')).st_mtime, 5)
    else:
        scene.expect_committed('f', NEW, 'ENOENT')
    writer(os.close, fd)
    scene.expect_committed('f', NEW)
    expect('the time after the close', os.stat(scene.there('f')).st_mtime_ns, given)


@case(4, 'a write replaces a time that was set before it ({age} file)', local=True, age=AGES)
def write_after_time(scene, age):
    prepare(scene, age)
    writer, fd = scene.writing('f')
    writer(os.utime, fd, (1000, 1000))
    writer(os.write, fd, b'more')
    writer(os.close, fd)
    scene.catch_up()
    expect('whether the set time stayed', os.stat(scene.there('f')).st_mtime == 1000, False)


# --- rule 5 ---

def log_line(scene, writer, fd):
    writer(calls.put, scene.here('log'), b'a line\n', O_APPEND)
    scene.expect_committed('log', OLD + b'a line\n')


def foreign_announcements(scene, writer, fd):
    other = Process()
    other(os.mkdir, scene.here('d'))
    other(os.rename, scene.here('d'), scene.here('e'))
    other(calls.pass_lock, scene.here('log'), 'flock')
    other(calls.put, scene.here('new'), NEW)


HARMLESS = {
    'an append to a log': log_line,
    'the rewrite of another file': lambda scene, writer, fd: writer(calls.put, scene.here('log'), NEW),
    'fsync of another file': lambda scene, writer, fd: writer(os.fsync, scene.writing('log', process=writer)[1]),
    'chmod of another file': lambda scene, writer, fd: writer(os.chmod, scene.here('log'), 0o666),
    'taking a lock': lambda scene, writer, fd: writer(calls.lock, writer(os.open, scene.here('log'), O_RDWR), 'flock'),
    'the close of a dup': lambda scene, writer, fd: writer(os.close, writer(os.dup, fd)),
    'the exit of a child': lambda scene, writer, fd: writer.in_child(os.getpid),
    'a read by the writer': lambda scene, writer, fd: writer(calls.get, scene.here('f')),
    'a read by a child': lambda scene, writer, fd: writer.in_child(calls.get, scene.here('f')),
    'stat by an unrelated process': lambda scene, writer, fd: Process()(os.stat, scene.here('f')),
    'announcements of an unrelated process': foreign_announcements,
}


@case(5, 'half a rewrite is not committed by {event}', event=HARMLESS)
def whole(scene, event):
    scene.plant('f')
    scene.plant('log')
    writer, fd = scene.writing('f', NEW[:5])
    HARMLESS[event](scene, writer, fd)
    scene.expect_committed('f', OLD)
    writer(os.write, fd, NEW[5:])
    writer(os.close, fd)
    scene.expect_committed('f', NEW)


@case(5, 'two writers on {place} that each empty the file commit a whole version each', place=('one host', 'two hosts'))
def rivals(scene, place):
    scene.plant('f')
    second = Process()
    first, first_fd = scene.writing('f', b'a' * 20)
    scene.use('here' if place == 'one host' else 'relayed')
    second.begin(os.open, scene.here('f'), REWRITE)
    if place == 'two hosts':
        second(os.write, second_fd := second.result(), b'b' * 5)
    first(os.write, first_fd, b'a' * 20)
    first(os.close, first_fd)
    if place == 'one host':  # The second open has waited for the close.
        second(os.write, second_fd := second.result(), b'b' * 5)
    scene.expect_committed('f', b'a' * 40)
    second(os.write, second_fd, b'b' * 5)
    second(os.close, second_fd)
    scene.expect_committed('f', b'b' * 10)


# --- rule 7 ---

def stamp(status):
    return status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns


def pass_a_tick():
    """The clock of a file's times may advance only every 10 ms."""
    time.sleep(0.011)


WRITES = {'a new file': ('new', REWRITE), 'an exclusive file': ('new', O_WRONLY | O_CREAT | O_EXCL), 'a rewrite': ('old', REWRITE),
          'a write in place': ('old', O_RDWR), 'an append': ('old', O_WRONLY | O_APPEND)}


@case(7, 'size and times after the last write stay at {ending} ({how})', local=True, how=WRITES,
      ending=('the close', 'fsync', 'an announcement', 'the commit interval'))
def steady(scene, how, ending):
    scene.use('timed' if ending == 'the commit interval' else 'here')
    prepare(scene, WRITES[how][0])
    writer, fd = scene.writing('f', flags=WRITES[how][1])
    written = stamp(writer(os.fstat, fd))
    expect('stat beside fstat', stamp(writer(os.stat, scene.here('f'))), written)
    pass_a_tick()
    if ending == 'fsync':
        writer(os.fsync, fd)
    elif ending == 'an announcement':
        writer(os.mkdir, scene.here('d'))
    elif ending == 'the commit interval':
        wait_until('the write arrives', lambda: scene.committed('f') in (NEW, OLD + NEW))
    expect('fstat before the close', stamp(writer(os.fstat, fd)), written)
    writer(os.close, fd)
    scene.catch_up()
    expect('stat after the close', stamp(writer(os.stat, scene.here('f'))), written)
    expect('stat on the other host', stamp(os.stat(scene.there('f'))), written)


@case(7, 'each buffered write changes the time that its writer sees ({age} file)', local=True, age=AGES)
def advancing(scene, age):
    prepare(scene, age)
    writer, fd = scene.writing('f')
    before = writer(os.fstat, fd).st_mtime_ns
    pass_a_tick()
    writer(os.pwrite, fd, b'x', 0)
    expect('whether the time advanced', writer(os.fstat, fd).st_mtime_ns > before, True)


@case(7, 'an open for writing and its close change nothing', local=True)
def untouched(scene):
    scene.plant('f')
    before = stamp(os.stat(scene.there('f')))
    pass_a_tick()
    writer, fd = scene.writing('f', None, O_RDWR | O_CREAT)
    writer(os.close, fd)
    scene.catch_up()
    expect('stat on the other host', stamp(os.stat(scene.there('f'))), before)


@case(7, 'inode, size and mtime tell quick versions of one size apart ({how}, from {hosts})', how=('rewritten', 'changed in place'),
      hosts=('one host', 'two hosts'))
def every_version(scene, how, hosts):
    scene.plant('f', b'000')
    writer, stamps = Process(), set()
    for number in range(100):
        path = scene.there('f') if hosts == 'two hosts' and number % 2 else scene.here('f')
        writer(calls.put, path, b'%03d' % number, O_TRUNC * (how == 'rewritten'))
        stamps.add(stamp(os.stat(path))[:3])
    expect('the number of different results of stat', len(stamps), 100)


def listing(path):
    return sorted(os.listdir(path)), os.stat(path).st_mtime_ns


@case(7, 'the time of a directory changes when a new file {fate}', local=True, fate=('is closed', 'is synced', 'is renamed', 'is removed',
                                                                                   'is linked', 'loses its writer'))
def directory_time(scene, fate):
    scene.mkdir('d')
    seen = {path: [listing(path)] for path in (scene.here('d'), scene.there('d'))}

    def look():
        scene.catch_up()
        for path, history in seen.items():
            history.append(listing(path))
            if history[-1][0] != history[-2][0]:
                expect(f'whether the time changed with {history[-2][0]} to {history[-1][0]}', history[-1][1] != history[-2][1], True)
        pass_a_tick()

    pass_a_tick()
    writer, fd = scene.writing('d/f', None if fate == 'loses its writer' else NEW)
    look()
    if fate == 'loses its writer':
        writer.kill()
        wait_until('the file goes', lambda: scene.is_local or not os.listdir(scene.here('d')))
    else:
        writer(*{'is closed': (os.close, fd), 'is synced': (os.fsync, fd), 'is removed': (os.unlink, scene.here('d/f')),
                 'is renamed': (os.rename, scene.here('d/f'), scene.here('d/g')),
                 'is linked': (os.link, scene.here('d/f'), scene.here('d/g'))}[fate])
    look()


@case(7, "a sync does not overtake the removal of a killed writer's new file")
def sync_follows_removal(scene):
    """The name is hidden just before its removal is sent. Only a listing without a pause meets that moment."""
    for _ in range(100):
        writer, _ = scene.writing('f', None)
        before = os.stat(scene.here()).st_mtime_ns
        os.kill(writer.pid, signal.SIGKILL)
        deadline = time.monotonic() + PATIENCE_S
        while os.listdir(scene.here()) and time.monotonic() < deadline:
            pass
        calls.catch_up(scene.here())
        expect('whether the time changed', os.stat(scene.here()).st_mtime_ns != before, True)
        writer.reap()
