"""table.py cells [COUNT] | table.py play WORK READER COLUMN SECONDS - real readers load a file that is rewritten 50 times a second.

`cells` prints the program that a cell needs, its reader and its column. With COUNT, it prints Python's two threaded readers on an
ordinary mount, the control, and that many cells which PACT_SEED chooses.
`play` prints how many loads were whole, torn and failed, and fails if that breaks the promise of docs/reference/guarantees.md.

A reader is a program that loads the file for ever, and prints one line for each load. The line of a failed load begins with `!`."""
import collections
import contextlib
import hashlib
import itertools
import multiprocessing
import os
import random
import signal
import socket
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
PATIENCE_S = int(os.environ.get('PATIENCE', 60))
VERSIONS = 1000
LEAST_VERSIONS = 3  # A cell whose reader has seen fewer shows nothing.
CP_REFUSAL = b'was replaced while being copied'  # cp says that on any filesystem if the inode changes between its stat(2) and its open.

# A column names the directories of the writer and of the reader. It is exact if the manual promises a whole version to every reader.
Column = collections.namedtuple('Column', 'writer reader renames is_exact')
COLUMNS = {
    'ordinary': Column('there', 'here', False, False),
    'own-host': Column('here', 'here', False, False),
    'versions': Column('there', 'versions', False, True),
    'rename': Column('there', 'here', True, True),
    'own-host-rename': Column('here', 'here', True, True),
    'local': Column('local', 'local', False, False),
}
CONTROL = 'python-read', 'local'  # This cell must have a torn load, which shows that the test can see one.


def text(version):
    """Neighbouring versions differ in their length, and in each word."""
    return (b'%04d,' % version * 800)[:900 + version * 1237 % 3001]


def git_name(content):
    return hashlib.sha1(b'blob %d\0%s' % (len(content), content)).hexdigest().encode()


def rewrite(path, renames):
    for version in itertools.cycle(range(VERSIONS)):
        with open(f'{path}.new' if renames else path, 'wb') as file:
            file.write(text(version))
        if renames:
            os.rename(f'{path}.new', path)
        time.sleep(0.02)


@contextlib.contextmanager
def running(words, **options):
    with subprocess.Popen(words, stdin=subprocess.DEVNULL, start_new_session=True, **options) as process:
        try:
            yield process
        finally:
            os.killpg(process.pid, signal.SIGKILL)


# --- the readers. Each is a context that gives the command for a path. ---

def command(*words):
    return lambda path: contextlib.nullcontext([*words, path])


def shell(script):
    return command('sh', '-c', f'while :; do line=$({script} 2>&1) || printf !; echo "$line"; done')


def python(way):
    return command(sys.executable, '-B', f'{HERE}/load.py', way)


def server(words_for):
    @contextlib.contextmanager
    def serving(path):
        port = int(os.environ['HTTP_PORT'])
        with running(words_for(os.path.dirname(path), port), stderr=subprocess.DEVNULL, env=os.environ | {'HOME': os.getcwd()}) as process:
            while process.poll() is None and not is_listening(port):
                time.sleep(0.02)
            with python('fetch')(f'http://127.0.0.1:{port}/{os.path.basename(path)}') as words:
                yield words
    return serving


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(('127.0.0.1', port)) == 0


def nginx(settings):
    def words(root, port):
        temporary = ''.join(f'{kind}_temp_path temporary; ' for kind in ('client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'))
        with open('nginx.conf', 'w') as file:
            file.write(f'daemon off; master_process off; pid nginx.pid; events {{}} http {{ access_log off; {temporary} '
                       f'server {{ listen 127.0.0.1:{port}; root {root}; {settings} }} }}')
        return 'nginx', '-p', os.getcwd(), '-c', 'nginx.conf', '-e', 'stderr'
    return server(words)


def caddy(root, port):
    return 'caddy', 'file-server', '--root', root, '--listen', f'127.0.0.1:{port}'


# The manual promises a whole version on any mount to a reader that does not rely on the file's size.
Reader = collections.namedtuple('Reader', 'program start reads_to_end line_of', defaults=(bytes,))
READERS = {
    'cat': Reader('cat', shell('cat "$0"'), True),
    'cp': Reader('cp', shell('{ cp "$0" copy && cat copy; }'), True),
    'git': Reader('git', shell('git hash-object "$0"'), True, git_name),
    'python-read': Reader('python3', python('read'), True),
    'python-chunks': Reader('python3', python('chunks'), True),
    'java-readAllBytes': Reader('javac', command('java', 'Load', 'readAllBytes'), True),
    'go-ReadFile': Reader('go', command('./load'), True),
    'python-copyfile': Reader('python3', python('copyfile'), False),
    'python-fstat': Reader('python3', python('fstat'), False),
    'java-readAllLines': Reader('javac', command('java', 'Load', 'readAllLines'), False),
    'java-copy': Reader('javac', command('java', 'Load', 'copy'), False),
    'node-readFile': Reader('node', command('node', f'{HERE}/load.js'), False),
    'nginx': Reader('nginx', nginx('sendfile on; try_files $uri =404;'), False),
    'nginx-without-sendfile': Reader('nginx', nginx('try_files $uri =404;'), False),
    'nginx-open_file_cache': Reader('nginx', nginx('sendfile on; open_file_cache max=10; open_file_cache_valid 1s;'), False),
    'caddy': Reader('caddy', server(caddy), False),
}


def compile_reader(program):
    if program == 'javac' and not os.path.exists('Load.class'):
        subprocess.run(['javac', '-d', '.', f'{HERE}/Load.java'], check=True)
    if program == 'go' and not os.path.exists('load'):
        subprocess.run(['go', 'build', '-o', 'load', f'{HERE}/load.go'], check=True, env={'GOCACHE': f'{os.getcwd()}/go'} | os.environ)


# --- one cell ---

def judge(lines, reader, is_promised, must_tear, seconds):
    """Returns the counts, and the first wrong line. The time begins with the first load."""
    whole = {reader.line_of(text(version)) for version in range(VERSIONS)}
    counts, seen, wrong, began = collections.Counter(), set(), None, None
    for line in lines:
        line, began = line[:-1], began or time.monotonic()
        if line.startswith(b'!cp:') and line.endswith(CP_REFUSAL):
            continue
        outcome = 'whole' if line in whole else 'failed' if line.startswith(b'!') else 'torn'
        counts[outcome] += 1
        if outcome == 'whole':
            seen.add(line)
        else:
            wrong = wrong or line
        has_shown = counts['torn'] if must_tear else wrong or len(seen) >= LEAST_VERSIONS if is_promised else True
        if has_shown and time.monotonic() > began + seconds:
            return counts, wrong
    sys.exit(f'the reader has ended after {counts}')


def play(work, reader_name, column_name, seconds):
    reader, column, name = READERS[reader_name], COLUMNS[column_name], f'{reader_name}.{column_name}'
    is_promised = column.is_exact or (reader.reads_to_end and column_name != 'local')
    must_tear = (reader_name, column_name) == CONTROL
    os.chdir(work)
    compile_reader(reader.program)
    signal.signal(signal.SIGALRM, lambda *_: sys.exit('the reader hangs, or sees no change'))
    signal.alarm(int(seconds) + PATIENCE_S)
    with open(f'{column.writer}/{name}', 'wb') as file:
        file.write(text(0))
    subprocess.run(['sync', column.reader], check=True)
    writer = multiprocessing.get_context('fork').Process(target=rewrite, args=(f'{column.writer}/{name}', column.renames))
    writer.start()
    try:
        with reader.start(f'{work}/{column.reader}/{name}') as words, running(words, stdout=subprocess.PIPE) as process:
            counts, wrong = judge(process.stdout, reader, is_promised, must_tear, int(seconds))
        if not writer.is_alive():
            sys.exit('the writer has failed')
    finally:
        writer.kill()
    print(f'{reader_name:24}{column_name:16}{counts["whole"]:7} whole{counts["torn"]:7} torn{counts["failed"]:7} failed')
    if is_promised and wrong is not None:
        sys.exit(f'a load gave {len(wrong)} bytes: {wrong[:100]} ... {wrong[-30:]}')


def list_cells(count=None):
    cells = list(itertools.product(READERS, COLUMNS))
    if count:
        promised = [(reader, column) for reader, column in cells if COLUMNS[column].is_exact or READERS[reader].reads_to_end]
        drawn = random.Random(os.environ['PACT_SEED']).sample([cell for cell in promised if cell[1] != 'local'], int(count))
        cells = dict.fromkeys([CONTROL, ('python-read', 'ordinary'), ('python-chunks', 'ordinary'), *drawn])
    for reader, column in cells:
        print(READERS[reader].program, reader, column)


{'cells': list_cells, 'play': play}[sys.argv[1]](*sys.argv[2:])
