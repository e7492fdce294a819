"""Directed cases for rule 6: a reader keeps its version."""
import mmap
import os
import subprocess
from os import O_APPEND, O_RDONLY, O_RDWR, SEEK_CUR, SEEK_END, SEEK_SET

import calls
from cases import NEW, OLD, case, expect, wait_until
from process import Failure, Process

SIZES = {'small': (40, 60), 'longer': (20_000, 50_000), 'shorter': (50_000, 20_000), 'equally long': (20_000, 20_000),
         'large': (3 << 20, 2 << 20), 'empty': (20_000, 0)}
PLACES = {'another host': 'there', 'this host': 'here'}


def versions(sizes):
    return (calls.pattern(tag, size) for tag, size in enumerate(SIZES[sizes]))


def by_seeking_back(fd):
    """Reads as bash does for `read`: a block, and then a seek back to the end of the line."""
    data = b''
    while block := os.read(fd, 100_000):
        line = block[:len(block) // 2 + 5]
        os.lseek(fd, len(line) - len(block), SEEK_CUR)
        data += line
    return data


def by_fstat(fd):
    return os.read(fd, max(0, os.fstat(fd).st_size - os.lseek(fd, 0, SEEK_CUR)))


def from_the_end(fd):
    """Reads as unzip and tac do."""
    start, end = os.lseek(fd, 0, SEEK_CUR), os.lseek(fd, 0, SEEK_END)
    middle = max(start, (start + end) // 2)
    tail = os.pread(fd, max(0, end - middle), middle)
    return os.pread(fd, middle - start, start) + tail


def copied(copy, fd):
    sink = os.memfd_create('sink')
    while copy(fd, sink):
        pass
    os.lseek(sink, 0, SEEK_SET)
    return calls.read_rest(sink)


def by_sendfile(fd):
    return copied(lambda source, sink: os.sendfile(sink, source, None, 1 << 20), fd)


def by_splice(fd):
    out, into = os.pipe()
    return copied(lambda source, sink: os.write(sink, os.read(out, os.splice(source, into, 1 << 16))), fd)


def by_copy_file_range(fd):
    """The kernel copies only within one filesystem."""
    path = os.path.dirname(os.readlink(f'/proc/self/fd/{fd}')) + '/copy'
    sink = os.open(path, O_RDWR | os.O_CREAT)
    while os.copy_file_range(fd, sink, 1 << 20):
        pass
    os.close(sink)
    return calls.get(path)


READS = {'read': calls.read_rest, 'seeks back': by_seeking_back, 'fstat and read': by_fstat, 'SEEK_END and pread': from_the_end}
THROUGH_PAGES = {'sendfile': by_sendfile, 'splice': by_splice, 'copy_file_range': by_copy_file_range}


def expect_rest(reader, fd, how, *allowed):
    """The kernel has one set of pages for a file, so a call that uses them may fail instead."""
    got = calls.outcome(reader, (READS | THROUGH_PAGES)[how], fd)
    if not (how in THROUGH_PAGES and isinstance(got, str)):
        expect('the rest of the file', got, *allowed)


@case(6, 'a reader goes on with {how} when {place} writes a version that is {sizes}', local=True, how=READS | THROUGH_PAGES,
      place=('this host',), sizes=('longer', 'shorter'))
@case(6, 'a reader goes on with {how} when {place} writes a version that is {sizes}', local=True, how=READS | THROUGH_PAGES,
      place=('another host',), sizes=SIZES)
def keeps(scene, how, place, sizes):
    old, new = versions(sizes)
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    reader(os.read, fd, 10)
    scene.replace('f', new, PLACES[place])
    expect('the size in stat by another process', os.stat(scene.here('f')).st_size, len(new))
    expect('what a new reader gets', Process()(calls.get, scene.here('f')), new)
    expect_rest(reader, fd, how, old[10:])


@case(6, 'a reader that has only opened the file gets one whole version with {how}', local=True, how=READS | THROUGH_PAGES)
def only_opened(scene, how):
    old, new = versions('longer')
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    scene.replace('f', new)
    expect_rest(reader, fd, how, old, new)


@case(6, 'a reader that has called fstat reads a version of that size if the new one is {sizes}', local=True, sizes=('longer', 'shorter'))
def only_measured(scene, sizes):
    old, new = versions(sizes)
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    size = reader(os.fstat, fd).st_size
    scene.replace('f', new)
    expect('the content', reader(os.read, fd, size), old, new)


@case(6, '{how} does not mix after another reader has copied the new version', local=True, how=THROUGH_PAGES)
def shared_pages(scene, how):
    old, new = versions('equally long')
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    expect('the start', reader(calls.read_by_sendfile, fd, 5000, 0), old[:5000])
    reader(os.lseek, fd, 5000, SEEK_SET)
    scene.replace('f', new)
    second, second_fd = scene.reading('f')
    expect('what the new reader gets', second(by_sendfile, second_fd), new)
    second(os.close, second_fd)
    expect_rest(reader, fd, how, old[5000:])
    third, third_fd = scene.reading('f')
    expect('what a new reader gets afterwards', third(calls.read_by_sendfile, third_fd, len(new), 1), new[1:])


# An old kernel keeps no pages of a file with direct I/O, and sends a request for each copy.
@case(6, 'the kernel copies pages that another descriptor has filled without a request, which limits this rule', needs='shared_mappings')
def kernel_pages(scene):
    def reads():
        counts = dict(line.split() for line in calls.get(scene.here('../.pact/calls')).decode().splitlines())
        return int(counts['read'])

    def refaults():
        return int(subprocess.check_output(os.path.join(os.path.dirname(__file__), '../../support/refaults')))

    old, _ = versions('equally long')
    scene.plant('f', old)
    (first, first_fd), (second, second_fd) = scene.reading('f'), scene.reading('f')
    expect('the first copy', first(by_sendfile, first_fd), old)
    reads()
    before, start, evicted = reads(), reads(), refaults()
    expect('the second copy', second(by_sendfile, second_fd), old)
    requests, evicted = reads() - start - (start - before), refaults() - evicted
    if requests > evicted:
        raise Failure(f'the second copy has made {requests} requests, and the kernel has evicted {evicted} pages')


def mapped_bytes(fd):
    return mmap.mmap(fd, 0, access=mmap.ACCESS_COPY)[:]


@case(6, 'a mapping shows the newest version, and its process lives on')
def mapping(scene):
    old, new = versions('equally long')
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    reader(os.read, fd, 10)
    scene.replace('f', new)
    expect('the mapping', reader(mapped_bytes, fd), new)


@case(6, 'three readers keep three versions', local=True)
def several(scene):
    texts, readers = [calls.pattern(tag, 100 * tag) for tag in (2, 3, 1)], []
    scene.plant('f')
    for text in texts:
        scene.replace('f', text)
        reader, fd = scene.reading('f')
        reader(os.read, fd, 1)
        readers.append((reader, fd))
    scene.replace('f', NEW)
    for (reader, fd), text in zip(readers, texts):
        expect('the size', reader(os.fstat, fd).st_size, len(text))
        expect('the content', reader(calls.read_rest, fd), text[1:])


@case(6, 'a process that opens the file again has the old version in one descriptor and the new one in the other', local=True)
def two_descriptors(scene):
    scene.plant('f')
    reader, first = scene.reading('f')
    reader(os.read, first, 1)
    scene.replace('f', NEW)
    second = reader(os.open, scene.here('f'), O_RDONLY)
    expect('the sizes', [reader(os.fstat, fd).st_size for fd in (first, second)], [len(OLD), len(NEW)])
    expect('the contents', [reader(calls.read_rest, fd) for fd in (first, second)], [OLD[1:], NEW])


@case(6, 'a child goes on with the version of an inherited descriptor by {how}', local=True, how=READS)
def inherited(scene, how):
    scene.plant('f')
    reader, fd = scene.reading('f')
    reader(os.read, fd, 4)
    scene.replace('f', NEW)
    expect_rest(Process(reader), fd, how, OLD[4:])


@case(6, 'a reader keeps its version across {event}', local=True,
      event=('its own mkdir', 'its write to another file', 'chmod', 'an append'))
def undisturbed(scene, event):
    scene.plant('f')
    reader, fd = scene.reading('f')
    reader(os.read, fd, 4)
    scene.replace('f', NEW)
    {'its own mkdir': lambda: reader(os.mkdir, scene.here('d')),
     'its write to another file': lambda: reader(calls.put, scene.here('g'), NEW),
     'chmod': lambda: os.chmod(scene.there('f'), 0o664), 'an append': lambda: calls.put(scene.there('f'), NEW, O_APPEND)}[event]()
    scene.catch_up()
    expect_rest(reader, fd, 'seeks back', OLD[4:])


@case(6, 'a reader keeps its version across a reconnect, with {how}', how=('read', 'fstat and read', 'sendfile'))
def reconnect(scene, how):
    scene.use('relayed')
    old, new = versions('longer')
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    reader(os.read, fd, 10)
    scene.disconnect()
    scene.replace('f', new)
    expect_rest(reader, fd, how, old[10:])


@case(6, 'a new worker does not mix versions if the file is replaced {when} the kill', needs='resent_calls', when=('before', 'after'))
def new_worker(scene, when):
    scene.use('killed_reader')
    old, new = versions('equally long')
    scene.plant('f', old)
    scene.plant('unchanged', old)
    readers = {how: scene.reading('f') for how in ('read', 'seeks back', 'sendfile')}
    bystander, unchanged = scene.reading('unchanged')
    for reader, fd in *readers.values(), (bystander, unchanged):
        reader(os.read, fd, 10)
    for event in ('replace', 'kill') if when == 'before' else ('kill', 'replace'):
        scene.kill_worker() if event == 'kill' else scene.replace('f', new)
    for how, (reader, fd) in readers.items():
        got = calls.outcome(reader, (READS | THROUGH_PAGES)[how], fd)
        if not isinstance(got, str):
            expect(f'the rest by {how}', got, old[10:])
    expect('the rest of a file that did not change', bystander(calls.read_rest, unchanged), old[10:])


# --- readers that move on ---

@case(6, 'a descriptor moves on when its process {event}', local=True,
      event=('takes flock on the file', 'takes fcntl on the file', 'takes flock on another file', 'takes fcntl on another file',
             'writes through it', 'writes through another descriptor', 'reads offset 0 again'))
def moves_on(scene, event):
    scene.plant('f')
    scene.plant('lock')
    reader, fd = scene.writing('f', None, O_RDWR)
    reader(os.read, fd, 4)
    scene.overwrite('f', NEW)
    if event.startswith('takes'):
        reader(calls.lock, fd if 'the file' in event else reader(os.open, scene.here('lock'), O_RDWR), event.split()[1])
    elif event.startswith('writes'):
        reader(os.pwrite, fd if event.endswith('it') else reader(os.open, scene.here('f'), O_RDWR), NEW[:1], 0)
    else:
        expect('the start', reader(os.pread, fd, 4, 0), NEW[:4])
    expect('the size', reader(os.fstat, fd).st_size, len(NEW))
    expect('the rest', reader(calls.read_rest, fd), NEW[4:])


def rewind_and_read(fd):
    os.lseek(fd, 0, SEEK_SET)
    return calls.read_rest(fd)


@case(6, 'a poller of offset 0 gets each version from {place} by {how}', local=True, place=PLACES, how=('pread', 'lseek and read'))
def poller(scene, place, how):
    scene.plant('f')
    reader, fd = scene.reading('f')
    poll = (os.pread, fd, 1000, 0) if how == 'pread' else (rewind_and_read, fd)
    expect('the first version', reader(*poll), OLD)
    for text in NEW, b'short', b'', b'other', b'equal':
        scene.overwrite('f', text, PLACES[place])
        expect('the next version', reader(*poll), text)


@case(6, 'a reader follows appends and changes in place from {place}', local=True, place=PLACES)
def follows(scene, place):
    scene.plant('f')
    reader, fd = scene.reading('f')
    reader(calls.read_rest, fd)
    Process()(calls.put, scene.on(PLACES[place], 'f'), NEW, O_APPEND)
    scene.catch_up()
    expect('the size', reader(os.fstat, fd).st_size, len(OLD + NEW))
    expect('the appended text', reader(calls.read_rest, fd), NEW)
    Process()(calls.put, scene.on(PLACES[place], 'f'), b'XXXX', 0)
    scene.catch_up()
    expect('the changed bytes', reader(os.pread, fd, 2, 2), b'XX')


@case(6, 'a reader at the end that asks again comes to see a longer version', local=True)
def asks_again(scene):
    scene.plant('f')
    reader, fd = scene.reading('f')
    reader(calls.read_rest, fd)
    scene.overwrite('f', OLD + NEW)
    expect('the result of three more reads', b''.join(reader(os.read, fd, 1000) for _ in range(3)), NEW)


def run_tail(path, output, options):
    return subprocess.Popen(['tail', '-s', '0.02', f'--pid={os.getpid()}', *options.split(), path], stdout=os.open(output, os.O_WRONLY),
                            stderr=subprocess.DEVNULL).pid


@case(6, 'tail {options} follows a log on {place} across {event}', local=True, options=('-f', '-F', '-f ---disable-inotify'), place=PLACES,
      event=('a rewrite', 'a truncation'))
def tail(scene, options, place, event):
    output, path = f'{scene.work}/tail.out', scene.on(PLACES[place], 'log')
    calls.put(output, b'')
    scene.plant('log', b'the first line, which is long\n')
    Process()(run_tail, scene.here('log'), output, options)
    writer = Process()

    def printed(line):
        wait_until(f'tail prints {line}', lambda: calls.get(output).endswith(line))

    printed(b'long\n')
    writer(calls.put, path, b'second\n', O_APPEND)
    printed(b'second\n')
    if event == 'a truncation':
        writer(os.truncate, path, 0)
    writer(calls.put, path, b'third\n', O_APPEND if event == 'a truncation' else os.O_TRUNC)
    printed(b'third\n')
    writer(calls.put, path, b'fourth\n', O_APPEND)
    printed(b'fourth\n')
    expect('the output', calls.get(output), b'the first line, which is long\nsecond\nthird\nfourth\n')


def overwrite_in_place(scene, process, data, mount):
    process(calls.put, scene.on(mount, 'f'), data, 0)
    scene.catch_up()


@case(6, 'a reader from the start gets no mix if {place} writes {sizes} content over the file', place=PLACES,
      sizes=('longer', 'equally long'))
def scan_keeps(scene, place, sizes):
    old, new = versions(sizes)
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    start = reader(os.read, fd, 100)
    overwrite_in_place(scene, Process(), new, PLACES[place])
    expect('the reading', start + reader(calls.read_rest, fd), old)
    expect('a second reading', reader(os.pread, fd, len(new) + 1, 0), new)


@case(5, 'a reader from the start does not see half of what is being written over the file')
def scan_skips_half(scene):
    old, new = versions('equally long')
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    scene.writing('f', new[:1000], os.O_WRONLY)
    expect('the reading', reader(calls.read_rest, fd), old)


@case(6, 'a reader from the start follows a change in place after {event}', local=True,
      event=('a seek', 'a lock', 'a new name', 'its own write', 'a write of its child', 'a change further on'))
def scan_ends(scene, event):
    old, new = versions('equally long')
    new = old[:100] + new[100:] if event == 'a change further on' else new
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    reader(os.read, fd, 100)
    writer = {'its own write': reader, 'a write of its child': reader.in_child}.get(event)
    overwrite_in_place(scene, writer or Process(), new, 'here' if writer else 'there')
    if event == 'a lock':
        reader(calls.lock, fd, 'flock')
    elif event == 'a new name':
        reader(os.mkdir, scene.here('lock'))
    offset = 200 if event == 'a seek' else 100
    expect('the next read', reader(os.pread, fd, 100, offset), new[offset:offset + 100])


def size_at(fd):
    return os.fstat(fd).st_size


@case(6, 'fstat tells two descriptors apart whose numbers are not in the order of their opens', local=True)
def reused_number(scene):
    scene.plant('f')
    reader, first = scene.reading('f')
    old = reader(os.open, scene.here('f'), O_RDONLY)
    reader(os.read, old, 1)
    scene.replace('f', NEW)
    reader(os.close, first)
    new = reader(os.open, scene.here('f'), O_RDONLY)
    expect('the sizes', (reader(size_at, old), reader(size_at, new)), (len(OLD), len(NEW)))


@case(6, 'a follower by fstat and {how} with a second descriptor gets a {sizes} version', local=True,
      how=('read', 'pread', 'read after pread', 'sendfile'), sizes=('longer', 'shorter'))
def follower_with_sibling(scene, how, sizes):
    """Only read(2) leaves the descriptor's position at the end, so the other ways look like another thread's fstat(2)."""
    def fetch(offset):
        if how.startswith('read'):
            reader(os.lseek, fd, offset, SEEK_SET)
            return reader(os.read, fd, 1 << 20)
        return reader(os.pread if how == 'pread' else calls.read_by_sendfile, fd, 1 << 20, offset)

    old, new = versions(sizes)
    scene.plant('f', old)
    reader, fd = scene.reading('f')
    reader(os.open, scene.here('f'), O_RDONLY)
    expect('the first version', fetch(0) if how == 'read' else reader(os.pread, fd, 1 << 20, 0), old)
    scene.overwrite('f', new)
    expect('the size', reader(size_at, fd), len(new))
    offset = len(old) if len(new) > len(old) else 0
    expect('the new bytes', fetch(offset), new[offset:])
