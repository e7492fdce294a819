"""The kernel's ways to write and to read a range of a file. Mappings last until close(), as in a server."""
import contextlib
import ctypes
import errno
import fcntl
import functools
import mmap
import os
import platform
import struct

PAGE = mmap.PAGESIZE
LIBC = ctypes.CDLL(None, use_errno=True)
IO_URING_SETUP, IO_URING_ENTER = 425, 426
IO_URING_READ, IO_URING_WRITE, IO_URING_FTRUNCATE = 22, 23, 55
AIO_CALLS = {'x86_64': (206, 209, 208), 'aarch64': (0, 2, 4)}  # io_setup, io_submit and io_getevents
MAPPINGS = {}


def syscall(*arguments):
    result = LIBC.syscall(*map(ctypes.c_long, arguments))
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def count_or_raise(result):
    if result < 0:
        raise OSError(-result, os.strerror(-result))
    return result


def memory_with(data):
    """Returns memory that is aligned for direct I/O."""
    memory = mmap.mmap(-1, len(data))
    memory.write(data)
    return memory


def address_of(memory):
    return ctypes.addressof(ctypes.c_char.from_buffer(memory))


# --- asynchronous calls, one at a time ---

def io_uring_call(operation, fd, offset, address=0, length=0):
    """struct io_uring_params has the offsets of the submission queue from its word 10 on, and the others from word 20 on."""
    completions_at, entries_at, wait = 0x8000000, 0x10000000, 1
    parameters = memory_with(bytes(120))
    ring = syscall(IO_URING_SETUP, 1, address_of(parameters))
    words = struct.unpack('30I', parameters)
    submissions_tail, first_completion = words[11], words[25]
    with contextlib.ExitStack() as stack:
        stack.callback(os.close, ring)
        submissions, completions, entry = (stack.enter_context(mmap.mmap(ring, size, offset=at)) for size, at in
                                           ((submissions_tail + 4, 0), (first_completion + 16, completions_at), (64, entries_at)))
        struct.pack_into('BxxxiqQI', entry, 0, operation, fd, offset, address, length)
        struct.pack_into('I', submissions, submissions_tail, 1)
        syscall(IO_URING_ENTER, ring, 1, 1, wait, 0, 0)
        return count_or_raise(struct.unpack_from('8xi', completions, first_completion)[0])


def by_io_uring(writes, fd, memory, offset):
    return io_uring_call(IO_URING_WRITE if writes else IO_URING_READ, fd, offset, address_of(memory), len(memory))


def truncate_by_io_uring(fd, size):
    io_uring_call(IO_URING_FTRUNCATE, fd, size)


@functools.cache
def aio_context(_pid):
    if platform.machine() not in AIO_CALLS:
        raise OSError(errno.ENOSYS, 'the numbers of the calls are not known')
    context = memory_with(bytes(8))
    syscall(AIO_CALLS[platform.machine()][0], 1, address_of(context))
    return struct.unpack('q', context)[0]


def by_aio(writes, fd, memory, offset):
    context = aio_context(os.getpid())
    _, submit, get_events = AIO_CALLS[platform.machine()]
    request = memory_with(struct.pack('16xHxxIQQq16x', writes, fd, address_of(memory), len(memory), offset))
    requests, event = memory_with(struct.pack('Q', address_of(request))), memory_with(bytes(32))
    syscall(submit, context, 1, address_of(requests))
    while True:
        # Some milliseconds after the close of an io_uring, the kernel interrupts this wait. The request itself goes on.
        with contextlib.suppress(InterruptedError):
            syscall(get_events, context, 1, 1, address_of(event), 0)
            break
    return count_or_raise(struct.unpack('16xq8x', event)[0])


# --- mappings ---

def mapping_of(fd):
    """Maps the file again if fstat(2) shows another size."""
    size = os.fstat(fd).st_size
    if fd not in MAPPINGS or len(MAPPINGS[fd]) != size:
        writes = fcntl.fcntl(fd, fcntl.F_GETFL) & os.O_ACCMODE == os.O_RDWR
        MAPPINGS[fd] = mmap.mmap(fd, size, access=mmap.ACCESS_WRITE if writes else mmap.ACCESS_READ)
    return MAPPINGS[fd]


def touch(fd):
    return mapping_of(fd)[0]


def store(fd, data, offset):
    if offset + len(data) > os.fstat(fd).st_size:
        os.ftruncate(fd, offset + len(data))
    mapping_of(fd)[offset:offset + len(data)] = data
    return len(data)


def sync_mapping(fd):
    if fd in MAPPINGS:
        MAPPINGS[fd].flush()


def write_back(fd):
    """Makes the kernel write the file's dirty pages without an fsync, as it does by itself every 30 seconds."""
    wait_write_and_wait = 7
    if LIBC.sync_file_range(fd, ctypes.c_int64(0), ctypes.c_int64(0), wait_write_and_wait):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def close(fd):
    if fd in MAPPINGS:
        MAPPINGS.pop(fd).close()
    os.close(fd)


# --- copies between descriptors ---

@contextlib.contextmanager
def closing(*descriptors):
    try:
        yield descriptors
    finally:
        for fd in descriptors:
            os.close(fd)


def neighbour_of(fd):
    """copy_file_range(2) needs a file on the same filesystem."""
    return closing(os.open(os.readlink(f'/proc/self/fd/{fd}') + f'.{os.getpid()}', os.O_RDWR | os.O_CREAT))


def positioned(fd, offset):
    os.lseek(fd, offset, os.SEEK_SET)
    return fd


def send_into(fd, data, offset):
    with closing(os.memfd_create('source')) as (source,):
        return os.sendfile(positioned(fd, offset), source, 0, os.write(source, data))


def splice_into(fd, data, offset):
    with closing(*os.pipe()) as (out, into):
        return os.splice(out, fd, os.write(into, data), offset_dst=offset)


def copy_into(fd, data, offset):
    with neighbour_of(fd) as (source,):
        return os.copy_file_range(source, fd, os.write(source, data), 0, offset)


def send_from(fd, length, offset):
    with closing(os.memfd_create('sink')) as (sink,):
        return os.pread(sink, os.sendfile(sink, fd, offset, length), 0)


def splice_from(fd, length, offset):
    with closing(*os.pipe()) as (out, into):
        return os.read(out, os.splice(fd, into, length, offset_src=offset))


def copy_from(fd, length, offset):
    with neighbour_of(fd) as (sink,):
        return os.pread(sink, os.copy_file_range(fd, sink, length, offset, 0), 0)


def filled(length, fill):
    memory = mmap.mmap(-1, length)
    return memory[:fill(memory)]


WRITES = {
    'write': lambda fd, data, offset: os.write(positioned(fd, offset), data),
    'pwrite': os.pwrite,
    'writev': lambda fd, data, offset: os.writev(positioned(fd, offset), [data[:1], data[1:]]),
    'append': lambda fd, data, _offset: os.write(fd, data),
    'direct': lambda fd, data, offset: os.pwrite(fd, memory_with(data), offset),
    'mmap': store,
    'sendfile': send_into,
    'splice': splice_into,
    'copy_file_range': copy_into,
    'aio': lambda fd, data, offset: by_aio(True, fd, memory_with(data), offset),
    'io_uring': lambda fd, data, offset: by_io_uring(True, fd, memory_with(data), offset),
}
READS = {
    'read': lambda fd, length, offset: os.read(positioned(fd, offset), length),
    'pread': os.pread,
    'readv': lambda fd, length, offset: filled(length, lambda memory: os.readv(positioned(fd, offset), [memory])),
    'direct': lambda fd, length, offset: filled(length, lambda memory: os.preadv(fd, [memory], offset)),
    'mmap': lambda fd, length, offset: mapping_of(fd)[offset:offset + length],
    'sendfile': send_from,
    'splice': splice_from,
    'copy_file_range': copy_from,
    'aio': lambda fd, length, offset: filled(length, lambda memory: by_aio(False, fd, memory, offset)),
    'io_uring': lambda fd, length, offset: filled(length, lambda memory: by_io_uring(False, fd, memory, offset)),
}
OPEN_FLAGS = {'append': os.O_APPEND, 'direct': os.O_DIRECT}
PART = 8 * PAGE  # A pipe must have room for it.


def write(way, fd, data, offset):
    done = 0
    while done < len(data):
        done += WRITES[way](fd, data[done:done + PART], offset + done)


def read(way, fd, length, offset):
    data = b''
    while len(data) < length and (more := READS[way](fd, min(PART, length - len(data)), offset + len(data))):
        data += more
    return data
