"""Processes that make calls on command, so that one test can play several programs step by step.

Two processes that the test starts are unrelated to each other. The commands travel through pipes, because a process
with a socket could have sent its descriptors away, and a mount may treat such a process differently."""
import contextlib
import os
import signal
import time
import traceback
from multiprocessing.connection import Connection

PATIENCE_S = int(os.environ.get('PATIENCE', 60))


class Failure(Exception):
    """The filesystem did something that the rules forbid."""


def serve(test_pid, commands, answers):
    """Runs in the new process, which leaves its descriptors for the kernel to close."""
    try:
        commands = Connection(os.open(f'/proc/{test_pid}/fd/{commands}', os.O_RDONLY), writable=False)
        answers = Connection(os.open(f'/proc/{test_pid}/fd/{answers}', os.O_WRONLY), readable=False)
        answers.send((os.getpid(), None))
        while True:
            function, arguments = commands.recv()
            try:
                answers.send((function(*arguments), None))
            except OSError as error:
                answers.send((None, error))
    except EOFError:
        pass
    except Exception:
        traceback.print_exc()
    finally:
        os._exit(1)


def fork_server(inherits, *pipes):
    if os.fork() == 0:
        if not inherits:
            os.closerange(3, 65536)
        serve(*pipes)


class Process:
    """process(function, argument...) runs a module-level function in the process, and returns or raises as it does."""
    running = []

    def __init__(self, parent=None):
        """A process with a parent inherits the parent's descriptors."""
        theirs_in, ours_out = os.pipe()
        ours_in, theirs_out = os.pipe()
        self.parent = parent
        self.commands, self.answers = Connection(ours_out, readable=False), Connection(ours_in, writable=False)
        if parent:
            parent(fork_server, True, os.getpid(), theirs_in, theirs_out)
        else:
            fork_server(False, os.getpid(), theirs_in, theirs_out)
        self.doing = 'the start'
        self.pid = self.result()
        os.close(theirs_in)
        os.close(theirs_out)
        Process.running.append(self)

    def begin(self, function, *arguments):
        """Starts a call that may block. result() waits for it."""
        self.doing = function.__name__
        self.commands.send((function, arguments))

    def result(self):
        if not self.answers.poll(PATIENCE_S):
            raise Failure(f'{self.doing} hangs')
        try:
            value, error = self.answers.recv()
        except EOFError:
            raise Failure(f'the process died in {self.doing}') from None
        if error:
            raise error
        return value

    def __call__(self, function, *arguments):
        self.begin(function, *arguments)
        return self.result()

    def in_child(self, function, *arguments):
        """Makes the call in a new child, which then exits."""
        child = Process(self)
        try:
            return child(function, *arguments)
        finally:
            child.exit()

    def exit(self):
        self.begin(os._exit, 0)
        self.reap()

    def kill(self, number=signal.SIGKILL):
        os.kill(self.pid, number)
        self.reap()

    def reap(self):
        Process.running.remove(self)
        if not self.parent:
            os.waitpid(self.pid, 0)
        elif self.parent in Process.running:
            self.parent(os.waitpid, self.pid, 0)
        elif not self.answers.poll(PATIENCE_S):
            raise Failure('an orphan does not end')
        self.commands.close()
        self.answers.close()

    @staticmethod
    def kill_all():
        for process in Process.running[::-1]:
            with contextlib.suppress(Failure, OSError):
                process.kill()


def comes_true(condition, seconds=PATIENCE_S):
    """Waits for something that raises no event."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.005)
    return True
