"""written_files.py CASE HERE THERE - one case of written_files.sh. HERE and THERE are one directory on two mounts."""
import os
import select
import signal
import subprocess
import sys
import time
from os import O_APPEND, O_CREAT, O_RDWR, O_TRUNC, O_WRONLY

CASE, HERE, THERE = sys.argv[1:4]
PATH = HERE + '/' + CASE


def put(text):
    with open(PATH, 'w') as file:
        file.write(text)


def there(name=CASE):
    """Returns what the other host reads once it is up to date, or None if there is no such file."""
    subprocess.run(['sync', THERE], check=True)
    try:
        with open(THERE + '/' + name) as file:
            return file.read()
    except FileNotFoundError:
        return None


def expect(got, wanted):
    assert got == wanted, '%r instead of %r' % (got, wanted)


def shell(script, **options):
    return subprocess.Popen(['bash', '-c', script, PATH], text=True, **options)


def after_kill(script, wanted):
    """Runs a writer that is killed, first of a new file and then over an old one."""
    for old in None, 'old\n':
        if old:
            put(old)
        shell('ulimit -c 0; ' + script, stderr=subprocess.DEVNULL).wait()
        expect(there(), old if wanted is None else wanted)


# --- killed writers ---

def crash_report():
    for name in 'ABRT', 'SEGV', 'TERM', 'KILL', 'PIPE':
        after_kill(f'exec env --default-signal sh -c \'echo fatal; kill -{name} $$\' >"$0"', 'fatal\n')
        os.unlink(PATH)


def own_log():
    after_kill('exec python3 -c "import os, sys; log = open(sys.argv[1], \'w\'); print(\'fatal\', file=log, flush=True); os.abort()" "$0"',
               'fatal\n')


def log_of_child():
    with open(PATH, 'w') as log:
        job = shell('read -r; echo fatal; kill -KILL $$', stdin=subprocess.PIPE, stdout=log)
    job.communicate('\n')
    expect(there(), 'fatal\n')


def silent():
    for redirection in '>"$0"', '>"$0" 2>&1', '2>"$0"':
        after_kill(f'exec {redirection}; kill -KILL $$', None)
        os.unlink(PATH)


# --- readers on the writer's host ---

def writer():
    """Starts a process that opens the file and, for each line that it is sent, writes it and answers."""
    return shell('exec 3>"$0"; echo; while read -r line; do echo "$line" >&3; echo; done',
                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=1)


def tell(process, line):
    process.stdin.write(line + '\n')
    process.stdout.readline()


def parent_reads():
    put('old\n')
    process = writer()
    process.stdout.readline()
    for written in 'one\n', 'one\ntwo\n':
        tell(process, written.split()[-1])
        with open(PATH) as file:
            expect(file.read(), written)
    process.communicate()


def reader_waits_for_whole():
    put('old\n')
    process = writer()
    process.stdout.readline()
    began = time.monotonic()
    tell(process, 'one')
    reader = subprocess.Popen(['cat', PATH], stdout=subprocess.PIPE, text=True)
    select.select([reader.stdout], [], [], 0.2)  # A reader that does not wait ends within this time.
    tell(process, 'two')
    process.communicate()
    within_second = time.monotonic() - began < 1
    got = reader.communicate()[0]
    assert got == 'one\ntwo\n' or (got == 'one\n' and not within_second), got


def second_from_first_write():
    """The open is 0.7 s old at the first write. The commit must still leave that write its second."""
    put('old\n')
    fd = os.open(PATH, O_WRONLY | O_TRUNC)
    time.sleep(0.7)
    began = time.monotonic()
    os.write(fd, b'new\n')
    while there() == 'old\n':
        time.sleep(0.02)
    assert time.monotonic() - began > 0.99, time.monotonic() - began
    os.close(fd)


def follows_appends():
    for size in 10, 20000:
        put('x' * size)
        with open(PATH, 'rb', buffering=0) as reader:
            expect(len(reader.read(size)), size)
            for line in b'one\n', b'two\n':
                with open(THERE + '/' + CASE, 'ab') as other:
                    other.write(line)
                subprocess.run(['sync', HERE], check=True)
                expect(reader.read(100), line)
            with open(THERE + '/' + CASE, 'w') as other:
                other.write('y' * (size + 100))
            subprocess.run(['sync', HERE], check=True)
            expect(reader.read(100), b'')  # A version that was rewritten does not continue the old one.


# --- commit=0 ---

def write_through():
    put('old\n')
    fd = os.open(PATH, O_RDWR | O_TRUNC)
    expect(there(), '')
    os.write(fd, b'written')
    expect(there(), 'written')
    os.ftruncate(fd, 5)
    expect(there(), 'writt')
    os.posix_fallocate(fd, 0, 6)
    expect(there(), 'writt\0')
    os.close(fd)
    fd = os.open(PATH + '-new', O_WRONLY | O_CREAT | O_APPEND)
    expect(there(CASE + '-new'), '')
    os.close(fd)
    os.unlink(PATH)
    after_kill('exec >"$0"; kill -KILL $$', '')


signal.alarm(120)
globals()[CASE]()
