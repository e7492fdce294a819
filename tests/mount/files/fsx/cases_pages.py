"""Directed cases for programs that use the kernel's pages (rules 6 and 8)."""
import os
from os import O_CREAT, O_RDWR, O_TRUNC, O_WRONLY, SEEK_SET

import calls
import ways
from cases import NEW, OLD, case, expect
from cases_readers import PLACES, by_sendfile, versions
from process import Process

BLANK = b'.' * ways.PAGE
STORED = NEW + BLANK[len(NEW):]


def mapping(scene, flags=O_RDWR):
    """Returns a process and its descriptor of the file f, which it has mapped."""
    process, fd = scene.writing('f', None, flags)
    if flags & O_TRUNC:
        process(os.ftruncate, fd, len(BLANK))
    process(ways.touch, fd)
    return process, fd


# --- rule 8: mappings ---

@case(8, 'stores outlive the kill of {victim}', local=True, needs='shared_mappings',
      victim=('their process', 'a later reader of the mapping', 'the parent that has made the mapping'))
def shared_stores(scene, victim):
    scene.plant('f', BLANK)
    first, fd = mapping(scene)
    storer = Process(first) if 'parent' in victim else first
    killed = mapping(scene)[0] if 'reader' in victim else first
    storer(ways.store, fd, NEW, 0)
    killed.kill()
    if storer is not killed:
        storer(ways.close, fd)
    scene.expect_committed('f', STORED)


@case(8, "a close commits the stores that the kernel has written through another process's descriptor", local=True,
      needs='shared_mappings')
def close_commits_stores(scene):
    scene.plant('f', BLANK)
    storer, fd = mapping(scene)
    mapping(scene)
    storer(ways.store, fd, NEW, 0)
    storer(ways.close, fd)
    scene.expect_committed('f', STORED)


@case(8, 'stores into a rewrite outlive the kill of their only process ({age} file)', local=True, needs='shared_mappings', age=('new', 'old'))
def own_stores(scene, age):
    if age == 'old':
        scene.plant('f')
    writer, fd = mapping(scene, O_RDWR | O_CREAT | O_TRUNC)
    writer(ways.store, fd, STORED, 0)
    writer.kill()
    scene.expect_committed('f', STORED)


@case(8, "a child's stores into a rewrite stay if the child ends {when} its parent's kill", local=True, needs='shared_mappings',
      when=('before', 'after'))
def heirs_stores(scene, when):
    scene.plant('f')
    parent, fd = mapping(scene, O_RDWR | O_TRUNC)
    child = Process(parent)
    child(ways.store, fd, STORED, 0)
    for end in (child.exit, parent.kill) if when == 'before' else (parent.kill, child.exit):
        end()
    scene.expect_committed('f', STORED)


@case(8, 'a journal outlives a kill with its mapped database', local=True, needs='shared_mappings')
def journal(scene):
    scene.plant('f', BLANK)
    scene.plant('journal', b'')
    writer, fd = mapping(scene)
    writer(calls.lock, fd, 'fcntl')
    scene.writing('journal', OLD, O_WRONLY | O_TRUNC, writer)
    writer(ways.store, fd, NEW, 0)
    writer.kill()
    scene.expect_committed('f', STORED)
    scene.expect_committed('journal', OLD)


# --- rule 6 ---

@case(6, 'after stat, {how} {where} gives the {sizes} version of {place}', local=True, how=('pread', 'sendfile'),
      where=('at offset 0', 'inside the last read', 'behind the last read'), sizes=('longer', 'shorter'), place=PLACES)
@case(6, 'after stat, {how} {where} gives the {sizes} version of {place}', local=True, how=('read',),
      where=('at offset 0', 'further on'), sizes=('longer',), place=PLACES)
def server(scene, how, where, sizes, place):
    old, new = versions(sizes)
    offset = {'at offset 0': 0, 'inside the last read': 9000, 'behind the last read': 10_000, 'further on': 15_000}[where]
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    reader(ways.read, how, fd, 10_000, 0)
    scene.overwrite('f', new, PLACES[place])
    expect('the size', reader(os.stat, scene.here('f')).st_size, len(new))
    expect('the range', reader(ways.read, how, fd, len(new) - offset, offset), new[offset:])


@case(6, "a child that has inherited a descriptor moves it on by stat, but only for the child's own reads")
def inherited_server(scene):
    old, new = versions('equally long')
    scene.plant('f', old)
    parent, fd = scene.reading('f')
    child = Process(parent)
    parent(os.pread, fd, 100, 0)
    scene.overwrite('f', new)
    child(os.stat, scene.here('f'))
    expect("the parent's range", parent(os.pread, fd, 100, 100), old[100:200])
    expect("the child's range", child(os.pread, fd, 100, 200), new[200:300])


@case(6, 'a shell that looks at the path of its input keeps its version')
def looking_shell(scene):
    old, new = versions('longer')
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    reader(os.read, fd, 128)
    reader(os.lseek, fd, 10, SEEK_SET)
    scene.overwrite('f', new)
    reader(os.stat, scene.here('f'))
    expect('the rest', reader(calls.read_rest, fd), old[10:])


@case(6, 'a second sendfile from offset 0 gives a {sizes} version', local=True, sizes=('longer', 'shorter'))
def second_copy(scene, sizes):
    old, new = versions(sizes)
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    reader(by_sendfile, fd)
    scene.overwrite('f', new)
    reader(os.lseek, fd, 0, SEEK_SET)
    expect('the copy', reader(by_sendfile, fd), new)


@case(6, 'fstat gives the size of a mapping after a {sizes} version', local=True, needs='shared_mappings', sizes=('longer', 'shorter'))
def mapped_size(scene, sizes):
    old, new = versions(sizes)
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    reader(ways.read, 'mmap', fd, 1, 0)
    scene.overwrite('f', new)
    expect('the size', reader(os.fstat, fd).st_size, len(new))
    expect('the mapping', reader(ways.read, 'mmap', fd, len(new), 0), new)
