"""load.py WAY PATH-OR-URL - the readers of table.py that are written in Python."""
import http.client
import os
import shutil
import sys
import threading
import urllib.request

OUTPUT = threading.Lock()


def read(path):
    with open(path, 'rb') as file:
        return file.read()


def chunks(path):
    """The buffer reads up to the end for the first chunk, and once more for the second."""
    with open(path, 'rb') as file:
        return b''.join(iter(lambda: file.read(1 << 16), b''))


def copyfile(path):
    return read(shutil.copyfile(path, f'copy{threading.get_ident()}'))


def fstat(path):
    with open(path, 'rb', buffering=0) as file:
        return file.read(os.fstat(file.fileno()).st_size)


def fetch(url):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60) as answer:
        return answer.read()


def repeat(load, source):
    while True:
        try:
            line = load(source)
        except (OSError, http.client.HTTPException) as error:
            line = f'!{error!r}'.encode()
        with OUTPUT:
            sys.stdout.buffer.write(line + b'\n')
            sys.stdout.buffer.flush()


for _ in range(4):
    threading.Thread(target=repeat, args=(globals()[sys.argv[1]], sys.argv[2])).start()
