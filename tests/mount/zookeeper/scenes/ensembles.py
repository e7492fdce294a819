"""Three members of ZooKeeper or of pactd on loopback, both with their default timing, and their faults."""
import contextlib
import fcntl
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).parent
WORK = pathlib.Path(os.environ['WORK'])
JAVA = ['java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData', '-Xms128m',
        '-cp', f'/usr/share/java/slf4j-nop.jar:/usr/share/java/zookeeper.jar:{WORK}']
MEMBERS = (1, 2, 3)
PEER, SECOND, CLIENT = 2880, 3880, 2180  # A member adds its id to these ports. The test has a network of its own.
SERVERS = ','.join(f'127.0.0.1:{CLIENT + member}' for member in MEMBERS)


def spawn(stack, name, command, **options):
    """Starts a process that ends with the ExitStack, and also if this process is killed."""
    with open(WORK / f'{name}.log', 'a') as log:
        process = subprocess.Popen(['setpriv', '--pdeathsig=KILL', *map(str, command)], **{'stdout': log, 'stderr': log, **options})
    stack.callback(process.wait)
    stack.callback(process.kill)
    return process


def eventually(condition, seconds=90):
    deadline = time.monotonic() + seconds
    while not (result := condition()) and time.monotonic() < deadline:
        time.sleep(0.05)
    return result


def mode_of(member):
    with contextlib.suppress(OSError), socket.create_connection(('127.0.0.1', CLIENT + member), 2) as connection:
        connection.sendall(b'srvr')
        found = re.search(r'Mode: (leader|follower)', connection.makefile().read())
        return found and found[1]


class Ensemble:
    def __init__(self, stack, round_trip_ms):
        self.stack, self.processes = stack, {}
        self.home = pathlib.Path(tempfile.mkdtemp(dir=WORK))
        self.host = '127.0.0.2' if round_trip_ms else '127.0.0.1'  # where a member finds the others
        for member in MEMBERS:
            for port in (PEER, SECOND) if round_trip_ms else ():
                link = [sys.executable, HERE / '../../support/slow_link.py', port + member, 10**9, round_trip_ms, self.host]
                spawn(stack, 'links', link, stdout=subprocess.PIPE).stdout.readline()
            (self.home / f'stall-{member}').touch()
            self.start(member)

    def start(self, member):
        environment = dict(os.environ, LD_PRELOAD=WORK / 'stall.so', STALL_FILE=self.home / f'stall-{member}')
        self.processes[member] = spawn(self.stack, f'{type(self).__name__}-{member}', self.command(member), env=environment)

    def await_leader(self):
        """Returns the leader when all members serve."""
        def find():
            modes = {mode_of(member): member for member in MEMBERS}
            return None not in modes and modes.get('leader')
        return eventually(find) or sys.exit(f'the members of {type(self).__name__} do not all serve')

    @contextlib.contextmanager
    def stalled(self, members):
        with contextlib.ExitStack() as gates:
            for member in members:
                fcntl.flock(gates.enter_context(open(self.home / f'stall-{member}')), fcntl.LOCK_EX)
            yield


class ZooKeeper(Ensemble):
    def command(self, member):
        data = self.home / str(member)
        data.mkdir(exist_ok=True)
        (data / 'myid').write_text(str(member))
        settings = ['tickTime=2000', 'initLimit=10', 'syncLimit=5', 'maxClientCnxns=0', 'admin.enableServer=false',
                    f'dataDir={data}', f'clientPort={CLIENT + member}', 'clientPortAddress=127.0.0.1']
        settings += [f'server.{i}={"127.0.0.1" if i == member else self.host}:{PEER + i}:{SECOND + i}' for i in MEMBERS]
        (data / 'zoo.cfg').write_text('\n'.join(settings))
        return [*JAVA, 'org.apache.zookeeper.server.quorum.QuorumPeerMain', data / 'zoo.cfg']


class Pactd(Ensemble):
    def __init__(self, programs, *arguments):
        self.programs = programs
        super().__init__(*arguments)

    def command(self, member):
        return [f'{self.programs}/pactd', '--id', member, '--data', self.home / str(member), '--listen', '127.0.0.1',
                '--ensemble', ','.join(f'{i}={self.host}:{PEER + i}:{SECOND + i}' for i in MEMBERS), '--zookeeper', CLIENT + member]
