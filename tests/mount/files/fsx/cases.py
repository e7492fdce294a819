"""What the directed cases of open_files.sh share: their list, and the directories in which one case runs."""
import itertools
import os
import signal
import tempfile
from os import O_CREAT, O_RDONLY, O_TRUNC, O_WRONLY

import calls
from process import Failure, Process, comes_true
from search import brief

CASES = []
OLD, NEW = b'the old text\n', b'a new and longer text\n'
REWRITE = O_WRONLY | O_CREAT | O_TRUNC


def case(rule, title, local=False, needs=None, **variants):
    """Registers a case for each combination of the variants, which the title may name in braces.

    local: a local disk gives the same results, so the case itself can be checked there.
    needs: a feature of the kernel, as kernel_can names it."""
    def register(function):
        for values in itertools.product(*variants.values()):
            chosen = dict(zip(variants, values))
            CASES.append((f'rule {rule}: {title.format(**chosen)}', local, needs, function, chosen))
        return function
    return register


def show(value):
    return repr(value) if isinstance(value, bytes) and len(value) < 80 else brief(value)


def expect(what, got, *allowed):
    if got not in allowed:
        raise Failure(f'{what}: {show(got)} instead of {" or ".join(map(show, allowed))}')


def wait_until(what, condition):
    if not comes_true(condition):
        raise Failure(f'it never happens that {what}')


class Scene:
    """A new directory on the mounts that open_files.sh describes. here() and there() give paths on two hosts."""

    def __init__(self, work, is_local):
        self.work, self.is_local = work, is_local
        self.name = os.path.basename(tempfile.mkdtemp(dir=self.top('there')))
        os.chmod(self.there(), 0o755)
        self.use('here')

    def top(self, mount):
        return f'{self.work}/{"tmpfs" if self.is_local else mount}'

    def use(self, mount):
        """Chooses the mount for here()."""
        self.mount = mount
        self.catch_up()

    def on(self, mount, name=''):
        return f'{self.top(mount)}/{self.name}/{name}'

    def here(self, name=''):
        return self.on(self.mount, name)

    def there(self, name=''):
        return self.on('there', name)

    def catch_up(self):
        calls.catch_up(self.top(self.mount), self.top('there'))

    def plant(self, name, data=OLD, mode=0o644):
        calls.put(self.there(name), data)
        os.chmod(self.there(name), mode)
        self.catch_up()

    def mkdir(self, name):
        os.mkdir(self.there(name))
        self.catch_up()

    def committed(self, name):
        """Returns the content on the other host, or the name of an error."""
        calls.catch_up(self.top('there'))
        return calls.outcome(calls.get, self.there(name))

    def expect_committed(self, name, *allowed):
        expect(f'{name} on the other host', self.committed(name), *allowed)

    def writing(self, name, data=NEW, flags=REWRITE, process=None):
        """Returns a process and its descriptor, through which it has written."""
        process = process or Process()
        fd = process(os.open, self.here(name), flags, 0o644)
        if data:
            process(os.write, fd, data)
        return process, fd

    def reading(self, name):
        process = Process()
        return process, process(os.open, self.here(name), O_RDONLY)

    def overwrite(self, name, data, mount='there'):
        """An unrelated process replaces the whole content."""
        Process()(calls.put, self.on(mount, name), data)
        self.catch_up()

    def replace(self, name, data, mount='there'):
        """As overwrite(). On a local disk, it takes a rename to leave the readers their version."""
        self.overwrite(name + '.new' * self.is_local, data, mount)
        if self.is_local:
            os.rename(self.there(f'{name}.new'), self.there(name))

    def limit(self, directory, size):
        """Sets a quota. Writes that were buffered before it then fail in their commit."""
        calls.put(self.there(f'{directory}/.pact/quota'), b'nodes 0 bytes %d\n' % size)
        self.catch_up()

    def worker(self):
        supervisor = os.environ[f'SUPERVISOR_{self.mount}']
        return int(calls.get(f'/proc/{supervisor}/task/{supervisor}/children').split()[0])

    def kill_worker(self):
        worker = self.worker()
        os.kill(worker, signal.SIGKILL)
        wait_until('the worker ends', lambda: not os.path.exists(f'/proc/{worker}'))
        self.catch_up()

    def disconnect(self):
        """Breaks the connection of the mount `relayed`, which then connects again."""
        os.kill(int(os.environ['RELAY']), signal.SIGUSR2)

    def expire_session(self):
        os.mkdir(self.here('marks'))
        creator = Process()
        creator(os.mkdir, self.here('marks/{ephemeral}alive'))
        creator.exit()  # A creator that lives would be fenced, and with it the test's process group.
        calls.catch_up(self.top('there'))
        worker = self.worker()
        os.kill(worker, signal.SIGSTOP)
        try:
            wait_until('the session expires', lambda: not os.listdir(self.there('marks')))
        finally:
            os.kill(worker, signal.SIGCONT)
        wait_until('a new session begins', lambda: calls.outcome(os.mkdir, self.here('marks/again')) is None)
