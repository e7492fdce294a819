"""Measures for tests/bench/switch.

cost FILE COMMAND...   runs the command, and writes its processor time in seconds and its peak memory in MiB to FILE
gaps PORT...           writes in one session, and prints the seconds between each two writes
"""
import itertools
import pathlib
import resource
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parent.parent / 'mount/zookeeper'))
from zookeeper_client import Client

PAUSE_S = 0.02


def cost(file, *command):
    subprocess.run(command, check=True)
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    pathlib.Path(file).write_text(f'{used.ru_utime + used.ru_stime:.1f} {used.ru_maxrss >> 10}\n')


def gaps(*ports):
    client, last = Client(), time.monotonic()
    client.be_impatient()
    for port in itertools.cycle(ports):
        try:
            if client.connect(port) == 'expired':
                sys.exit('the session has expired')
            while True:
                client.set('/app', 'x')
                before, last = last, time.monotonic()
                print(f'{last - before:.1f}', flush=True)
                time.sleep(PAUSE_S)
        except OSError:
            time.sleep(PAUSE_S)


{'cost': cost, 'gaps': gaps}[sys.argv[1]](*sys.argv[2:])
