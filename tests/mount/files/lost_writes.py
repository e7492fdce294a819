"""lost_writes.py CASE MOUNT OTHER-MOUNT [PID] - one case of lost_writes.sh. /quota has room for 1,000 bytes."""
import glob
import os
import re
import signal
import sys
from os import O_CREAT, O_TRUNC, O_WRONLY

sys.path.insert(0, os.path.join(os.path.dirname(__file__), 'fsx'))
import calls
from process import Process, comes_true

MOUNT, OTHER = sys.argv[2:4]
NAME = f'/quota/team/{sys.argv[1]}'
PATH = MOUNT + NAME


def take_room(size):
    calls.put(f'{OTHER}/quota/other', bytes(size))


def sync(path=PATH):
    return calls.outcome(calls.catch_up, path)


def write_in_vain(path=PATH):
    """Returns a descriptor whose buffer the replicas will refuse."""
    take_room(0)
    fd = os.open(path, O_WRONLY | O_CREAT | O_TRUNC)
    os.write(fd, bytes(400))
    take_room(900)
    return fd


def assert_logged(name, size, pid, cause):
    line = rf'{name}: a write of {size} bytes by python3 \(pid {pid}, uid 0\) .* lost: .*{cause}'.encode()
    assert comes_true(lambda: re.search(line, calls.get(f'{MOUNT}.log'))), line


def forecast():
    take_room(900)
    fd = os.open(PATH, O_WRONLY | O_TRUNC)
    assert [calls.outcome(os.write, fd, bytes(20)) for _ in range(6)] == [20] * 5 + ['EDQUOT']
    assert calls.outcome(os.close, fd) == 'EDQUOT' and sync() is None and calls.get(PATH) == b'old'


def full_rewrite():
    for letter in b'a', b'b':
        calls.put(PATH, letter * 1000)
    assert calls.get(PATH) == b'b' * 1000


def freed_room():
    for flags, grow in ((0, lambda fd: os.write(fd, bytes(500))), (os.O_APPEND, lambda fd: os.write(fd, bytes(497))),
                        (0, lambda fd: os.ftruncate(fd, 500)), (0, lambda fd: os.posix_fallocate(fd, 0, 500))):
        calls.put(PATH, b'old')
        take_room(900)
        fd = os.open(PATH, O_WRONLY | flags)
        assert calls.outcome(grow, fd) == 'EDQUOT'
        take_room(0)
        grow(fd)
        os.close(fd)
        assert len(calls.get(PATH)) == 500


def lost_at_close():
    os.link(PATH, f'{PATH}.link')
    assert calls.outcome(os.close, write_in_vain()) == 'EDQUOT'
    assert_logged(NAME, 400, os.getpid(), 'quota')
    assert [sync(OTHER + NAME), sync(f'{PATH}.link'), sync()] == [None, 'EDQUOT', None]


def new_file():
    assert calls.outcome(os.close, write_in_vain(f'{PATH}.new')) == 'EDQUOT'
    assert (result := sync(f'{PATH}.new')) in ('EDQUOT', 'ENOENT'), result
    assert_logged(f'{NAME}.new', 400, os.getpid(), 'quota')


def removed_file():
    """sync(1) may open a lost new file just before the mount removes that file."""
    writer = write_in_vain(f'{PATH}.new')
    reader = os.open(f'{PATH}.new', os.O_RDONLY)
    assert calls.outcome(os.close, writer) == 'EDQUOT'
    assert comes_true(lambda: not os.path.exists(f'{PATH}.new'))
    calls.catch_up(MOUNT)
    assert [calls.outcome(os.fsync, reader) for _ in range(2)] == ['EDQUOT', None]


def reported():
    for report in os.fsync, lambda fd: os.write(fd, b'more'), lambda fd: calls.catch_up(PATH):
        fd = write_in_vain()
        assert calls.outcome(os.mkdir, f'{PATH}.name') == calls.outcome(report, fd) == 'EDQUOT'
        assert calls.outcome(os.close, fd) == 'EDQUOT' and sync() is None


def rewritten():
    os.link(PATH, f'{PATH}.link')
    for old, flags, text, expected in ((b'old', O_TRUNC, b'good', None), (b'', O_TRUNC, b'good', None), (b'old', O_TRUNC, b'old', None),
                                       (b'old', O_TRUNC, b'', None), (b'old', O_TRUNC | os.O_APPEND, b'good', None),
                                       (b'old', 0, b'O', 'EDQUOT'), (b'old', os.O_APPEND, b'er', 'EDQUOT')):
        calls.put(PATH, old)
        assert calls.outcome(os.close, write_in_vain()) == 'EDQUOT'
        fd = os.open(f'{PATH}.link', O_WRONLY | flags)
        os.write(fd, text)
        os.close(fd)
        assert sync() == expected, (old, flags, text)


def stranger():
    writer, caller = Process(), Process()
    for call in ((os.chmod, PATH, 0o666), (os.utime, PATH), (os.setxattr, PATH, 'user.note', b'1'), (os.link, PATH, f'{PATH}.link'),
                 (os.rename, PATH, f'{PATH}.moved')):
        fd = writer(write_in_vain)
        caller(*call)
        assert writer(calls.outcome, os.close, fd) == 'EDQUOT', call
    assert calls.get(f'{PATH}.moved') == b'old' and sync(f'{PATH}.moved') == 'EDQUOT'


def killed():
    writer = Process()
    writer(os.open, PATH, O_WRONLY | O_TRUNC)
    writer.kill()
    assert_logged(NAME, 0, writer.pid, 'killed')
    assert sync() is None and calls.get(PATH) == b'old'


def worker_dies(pid):
    calls.put(f'{PATH}.open', b'old')
    assert calls.outcome(os.close, write_in_vain()) == 'EDQUOT'
    assert_logged(NAME, 400, os.getpid(), 'quota')
    os.write(os.open(f'{PATH}.open', O_WRONLY), b'buffered')
    os.kill(int(pid), signal.SIGKILL)
    assert_logged(f'{NAME}.open', 8, os.getpid(), 'worker')
    assert sync() in ('EDQUOT', 'ESTALE') and sync(f'{PATH}.open') == 'ESTALE'
    assert sync() is None and sync(f'{PATH}.open') is None


def flood():
    for _ in range(200):
        assert calls.outcome(calls.put, PATH, bytes(2000)) == 'EDQUOT'
    metrics = calls.get(f'{MOUNT}/.pact/metrics')
    assert b'pactfs_mount_lost_writes_total 202\n' in metrics and b'pactfs_mount_lost_bytes_total 400800\n' in metrics


calls.catch_up(OTHER)
for earlier in glob.glob(f'{OTHER}/quota/team/*'):
    os.unlink(earlier)
take_room(0)
calls.catch_up(MOUNT)
calls.put(PATH, b'old')
calls.catch_up(OTHER)
try:
    globals()[sys.argv[1]](*sys.argv[4:])
finally:
    Process.kill_all()
