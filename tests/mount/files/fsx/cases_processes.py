"""Directed cases for processes that are large, or hard to see in /proc."""
import ctypes
import os
import resource
import threading
from os import O_RDONLY

import calls
from cases import NEW, OLD, REWRITE, case, expect
from process import Failure, Process

CLONE_NEWNS = 0x20000


def open_many(has_gaps):
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    fds = [os.eventfd(0) for _ in range(min(10_000, most - 100))]
    for fd in fds[500::3000] * has_gaps:
        os.close(fd)


def start_threads():
    threading.stack_size(1 << 16)
    for _ in range(2000):
        threading.Thread(target=threading.Event().wait, daemon=True).start()


def enter_namespace():
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS):
        raise OSError(ctypes.get_errno(), 'unshare')


BEFORE_OPEN = {'10,000 descriptors': (open_many, False), '10,000 descriptors with gaps': (open_many, True), '2,000 threads': (start_threads,)}
AFTER_OPEN = {'a chroot': (os.chroot, '.'), 'a new mount namespace': (enter_namespace,), '10,000 later descriptors': (open_many, False)}


def opened_with(scene, trait, flags):
    scene.plant('f')
    process = Process()
    process(os.chdir, scene.here())
    process(*BEFORE_OPEN.get(trait, (os.getpid,)))
    fd = process(os.open, 'f', flags)
    process(*AFTER_OPEN.get(trait, (os.getpid,)))
    return process, fd


@case(5, 'a writer with {trait} commits at the close of its last duplicate, and not before', trait=BEFORE_OPEN | AFTER_OPEN)
def duplicates(scene, trait):
    writer, fd = opened_with(scene, trait, REWRITE)
    for part in NEW[:5], NEW[5:]:
        writer(os.close, writer(os.dup, fd))
        fd, original = writer(os.dup, fd), fd
        writer(os.close, original)
        scene.expect_committed('f', OLD)
        writer(os.write, fd, part)
    writer(os.close, fd)
    scene.expect_committed('f', NEW)


@case(6, 'fstat shows a reader with {trait} the version of each descriptor', local=True, trait=BEFORE_OPEN | AFTER_OPEN)
def sizes(scene, trait):
    reader, old = opened_with(scene, trait, O_RDONLY)
    scene.replace('f', NEW)
    new = reader(os.open, 'f', O_RDONLY)
    fds = old, new, reader(os.dup, new), reader(os.dup, old), old, new
    expect('the sizes', [reader(os.fstat, fd).st_size for fd in fds], [len(text) for text in (OLD, NEW, NEW, OLD, OLD, NEW)])


@case(6, 'fstat shows a daemon the version of a descriptor that it has inherited', local=True)
def daemon_size(scene):
    scene.plant('f')
    parent, fd = scene.reading('f')
    daemon = Process(parent)
    parent.exit()
    scene.replace('f', NEW)
    scene.reading('f')
    expect('the size', daemon(os.fstat, fd).st_size, len(OLD))


@case(2, 'the mount reads /proc no more often for the empty close of a process with {trait}', needs='descriptor_counts',
      trait=BEFORE_OPEN)
def cost(scene, trait):
    def reads_for(process):
        before = int(calls.get(f'/proc/{scene.worker()}/io').split()[5])
        for _ in range(20):
            process(calls.put, 'f', b'')
        return int(calls.get(f'/proc/{scene.worker()}/io').split()[5]) - before

    plain, large = (reads_for(opened_with(scene, each, O_RDONLY)[0]) for each in (None, trait))
    if large > 3 * plain:
        raise Failure(f'{large} read calls instead of about {plain}')


def in_descendant(depth, function, *arguments):
    if not depth:
        function(*arguments)
    elif pid := os.fork():
        os.waitpid(pid, 0)
    else:
        try:
            in_descendant(depth - 1, function, *arguments)
        finally:
            os._exit(0)


@case(3, "a new name follows the writes of an ancestor {depth} generations above", local=True, depth=(20, 140))
def deep(scene, depth):
    scene.plant('f')
    writer, _ = scene.writing('f')
    writer(in_descendant, depth, os.mkdir, scene.here('done'))
    scene.expect_committed('f', NEW)
