"""stale_writes.py NEAR FAR LOCAL RELAY_PID WORKER_PID GROUP - the cases of stale_writes.sh.

Each case makes a change through the mount NEAR while the relay of the mount FAR is stopped, so FAR cannot have seen the
change when its call begins. The call's error and the resulting tree must be those of the same steps in LOCAL.
WORKER_PID is the process that serves FAR."""
import contextlib
import errno
import fcntl
import glob
import os
import signal
import stat
import subprocess
import sys
import threading
import time
from os import O_APPEND, O_CREAT, O_RDWR, O_TRUNC, O_WRONLY

NEAR, FAR, LOCAL = sys.argv[1:4]
RELAY, WORKER = map(int, sys.argv[4:6])


def put(path, text, flags=O_WRONLY | O_CREAT | O_TRUNC):
    fd = os.open(path, flags, 0o644)
    try:
        if text:
            os.write(fd, text)
    finally:
        os.close(fd)


def sync(directory):
    fd = os.open(directory, os.O_RDONLY)
    os.fsync(fd)
    os.close(fd)


def tree(top):
    found = {}
    for directory, directories, files in os.walk(top):
        for name in directories + files:
            path = os.path.join(directory, name)
            mode = os.lstat(path).st_mode
            with open(path if stat.S_ISREG(mode) else os.devnull, 'rb') as file:
                found[os.path.relpath(path, top)] = (stat.filemode(mode), file.read())
    return found


def prepare(top):
    os.makedirs(top + '/d')
    os.mkdir(top + '/other')
    put(top + '/d/f', b'old content\n')
    put(top + '/other/f', b'other\n')
    put(top + '/d/linked', b'two names\n')
    os.link(top + '/d/linked', top + '/second')
    os.symlink('d', top + '/current')


def replace_file(top):
    put(top + '/next', b'next\n')
    os.rename(top + '/next', top + '/d/f')


def replace_directory(top):
    os.rename(top + '/d', top + '/away')
    os.mkdir(top + '/d')


def replace_filled_directory(top):
    os.rename(top + '/d', top + '/away')
    os.rename(top + '/other', top + '/d')


def remove_directory(top):
    os.unlink(top + '/d/f')
    os.unlink(top + '/d/linked')
    os.rmdir(top + '/d')


def make_directory_anew(top):
    remove_directory(top)
    os.mkdir(top + '/d')


def switch_link(top):
    os.symlink('other', top + '/next')
    os.rename(top + '/next', top + '/current')


def remove(top):
    os.unlink(top + '/d/f')


def move_file(top):
    os.rename(top + '/d/f', top + '/away')


def move_directory(top):
    os.rename(top + '/d', top + '/away')


def remove_link(top):
    os.unlink(top + '/d/linked')


def writes(name, flags, text=b'new\n'):
    def call(top):
        put(top + '/' + name, text, flags)
    call.__name__ = 'open(%s, %#o), write(%r)' % (name, flags, text)
    return call


def makes_directory(top):
    os.mkdir(top + '/d/made')


def unlinks(top):
    os.unlink(top + '/d/f')


def renames_out(top):
    os.rename(top + '/d/f', top + '/out')


def renames_in(top):
    os.rename(top + '/second', top + '/d/in')


def shell_writes(top):
    subprocess.run(['bash', '-c', 'echo new >"$0"/d/f; echo more >>"$0"/d/f', top], check=True)


def locks(top):
    """The lock must be on the file that has the name afterwards."""
    fd = os.open(top + '/d/f', O_WRONLY | O_CREAT | O_APPEND, 0o644)
    try:
        fcntl.flock(fd, fcntl.LOCK_EX)
        with open(top + '/d/f') as other:
            fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
    finally:
        os.close(fd)


def writes_in_working_directory(top):
    put('f', b'new\n')
    put('made', b'new\n')


def outcome(call, top):
    try:
        call(top)
    except OSError as error:
        # A write or a close cannot return ENOENT for the path of the open, so ESTALE counts as the same.
        return 'no such file' if error.errno in (errno.ENOENT, errno.ESTALE) else errno.errorcode[error.errno]
    return 'ok'


def status_of(thread):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(thread + '/status') as file:
        return [line for line in file if line.startswith(('State:', 'voluntary_ctxt_switches:'))]
    return ['State:\tX (dead)\n']


def states_of(pid):
    return [status_of(thread)[0] for thread in glob.glob(f'/proc/{pid}/task/*')]


def stop_relay():
    """The threads run on until one of them has taken the signal, and could pass on a part of the change meanwhile."""
    os.kill(RELAY, signal.SIGSTOP)
    while not all('stopped' in state or 'dead' in state for state in states_of(RELAY)):
        time.sleep(0.001)


def waits_for_relay(caller):
    """The caller sleeps all the while, and no thread of the mount has anything to do."""
    before = status_of(caller)
    time.sleep(0.01)
    states = states_of(WORKER) + before[:1]
    return all('sleeping' in state for state in states) and status_of(caller) == before


def outcome_behind(call, top):
    """Lets the relay go on only when the call waits for it. Any earlier, the call could meet a change that is half made."""
    caller, ended = f'/proc/self/task/{threading.get_native_id()}', threading.Event()

    def resume():
        while not ended.is_set() and not waits_for_relay(caller):
            pass
        os.kill(RELAY, signal.SIGCONT)

    resumer = threading.Thread(target=resume)
    resumer.start()
    try:
        return outcome(call, top)
    finally:
        ended.set()
        resumer.join()


def run(near, far, change, call):
    prepare(near)
    sync(os.path.dirname(far))
    tree(far)
    os.chdir(far + '/d' if call is writes_in_working_directory else '/')
    if near != far:
        sync(os.path.dirname(far))  # Just after an answer, an open leaves the check of its path to the commit.
        stop_relay()
    perform = outcome_behind if near != far else outcome
    try:
        if call.__name__.startswith('opened'):
            result = perform(lambda top: call(top, lambda: (change(near), os.kill(RELAY, signal.SIGCONT))), far)
        else:
            change(near)
            result = perform(call, far)
    finally:
        os.kill(RELAY, signal.SIGCONT)
        os.chdir('/')
    sync(os.path.dirname(near))
    return result, tree(near)


def opened(flags):
    """The open comes first. If it returns while the relay is stopped, it has cost no round trip."""
    def call(top, then):
        fd = os.open(top + '/d/f', flags, 0o644)
        if 'stopped' in states_of(RELAY)[0]:
            print('an open has not waited')
        then()
        os.write(fd, b'new\n')
        os.fsync(fd)
        os.close(fd)
    call.__name__ = 'opened before with %#o' % flags
    return call


REPLACE, APPEND = O_WRONLY | O_CREAT | O_TRUNC, O_WRONLY | O_CREAT | O_APPEND
OF_FILE = (remove, replace_file, move_file)
OF_DIRECTORY = (move_directory, replace_directory, replace_filled_directory, remove_directory, make_directory_anew)
GROUPS = {
    'ordinary': [(change, writes('d/f', flags)) for change in OF_FILE + OF_DIRECTORY for flags in (REPLACE, APPEND)] +
                [(remove, writes('d/f', REPLACE, b'')), (remove, writes('d/f', APPEND, b'')), (remove, shell_writes),
                 (remove, locks), (replace_file, locks), (replace_directory, writes_in_working_directory)],
    'in-place': [(change, writes('d/f', flags)) for change in OF_FILE + (replace_directory,)
                 for flags in (O_WRONLY, O_RDWR | O_CREAT)],
    'links': [(remove_link, writes('d/linked', REPLACE)), (switch_link, writes('current/f', APPEND)),
              (switch_link, writes('current/made', REPLACE))],
    'names': [(change, call) for change in (move_directory, replace_directory, make_directory_anew)
              for call in (writes('d/made', REPLACE), makes_directory)],
    'removals': [(change, call) for change in (move_directory, replace_filled_directory)
                 for call in (unlinks, renames_out, renames_in)],
    'opened': [(change, opened(flags)) for change in OF_FILE + (replace_directory,) for flags in (REPLACE, APPEND)],
}


def main():
    wrong = 0
    for number, (change, call) in enumerate(GROUPS[sys.argv[6]]):
        name = '/%s-%d' % (sys.argv[6], number)
        wanted, got = run(LOCAL + name, LOCAL + name, change, call), run(NEAR + name, FAR + name, change, call)
        # A name that the kernel had cached uses up the kernel's one retry. The call then fails, and has done nothing.
        may_fail = sys.argv[6] == 'removals' and got[0] == 'no such file'
        if may_fail:
            wanted = got[0], run(LOCAL + name + '-idle', LOCAL + name + '-idle', change, sync)[1]
        if got != wanted:
            wrong += 1
            print('%s, then %s: %s, locally %s;' % (change.__name__, call.__name__, got[0], wanted[0]),
                  sorted(got[1].items() - wanted[1].items()), 'locally', sorted(wanted[1].items() - got[1].items()))
    return wrong > 0


sys.exit(main())
