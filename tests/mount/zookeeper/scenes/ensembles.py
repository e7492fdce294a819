"""Three members of ZooKeeper or of pactd on loopback, both with their default timing, and their faults."""
import contextlib
import fcntl
import itertools
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).parent
WORK = pathlib.Path(os.environ['WORK'])
JAVA = ['java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData', '-Xms128m', '-Djava.net.preferIPv4Stack=true',
        '-cp', f'/usr/share/java/slf4j-nop.jar:/usr/share/java/zookeeper.jar:{WORK}']
MEMBERS = (1, 2, 3)
PEER, SECOND, CLIENT, HTTP = 2880, 3880, 2180, 7380  # A member adds its id to these ports. The test has a network of its own.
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
    def __init__(self, stack, round_trip_ms=0, can_be_cut=False):
        self.stack, self.processes, self.relays = stack, {}, {}
        self.home = pathlib.Path(tempfile.mkdtemp(dir=WORK))
        self.host = '127.0.0.2' if round_trip_ms else '127.0.0.1'  # where a member finds the others
        for source, target in itertools.permutations(MEMBERS, 2) if can_be_cut else ():
            self.link(source, target)
        for member in MEMBERS:
            for port in (PEER, SECOND) if round_trip_ms else ():
                self.relay(port + member, round_trip_ms, self.host)
            (self.home / f'stall-{member}').touch()
            self.start(member)

    def relay(self, port, round_trip_ms, host):
        link = [sys.executable, HERE / '../../support/slow_link.py', port, 10**9, round_trip_ms, host]
        process = spawn(self.stack, 'links', link, stdout=subprocess.PIPE)
        process.stdout.readline()
        return process

    def link(self, source, target):
        self.relays[source, target] = [self.relay(port + target, 0, f'127.0.1.{source}') for port in (PEER, SECOND)]

    def balance(self):
        """Starts HAProxy before the members, and returns its address."""
        lines = ['listen members', f'bind 127.0.0.1:{CLIENT}', 'balance roundrobin', *self.HEALTH_CHECK]
        lines += [f'server m{i} 127.0.0.1:{CLIENT + i} check port {self.HEALTH_PORT + i} inter 250 fall 2' for i in MEMBERS]
        (self.home / 'haproxy.cfg').write_text('\n'.join(lines) + '\n')
        spawn(self.stack, 'haproxy', ['haproxy', '-n', 1000, '-f', self.home / 'haproxy.cfg'])
        assert eventually(lambda: mode_of(0)), 'HAProxy finds no healthy member'
        return f'127.0.0.1:{CLIENT}'

    def start(self, member):
        environment = dict(os.environ, LD_PRELOAD=WORK / 'stall.so', STALL_FILE=self.home / f'stall-{member}')
        if self.relays:
            environment['DETOUR_HOST'] = f'127.0.1.{member}'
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

    @contextlib.contextmanager
    def cut_off(self, member):
        """Afterwards the member and its relays start anew, because a stopped relay has collected dead connections."""
        links = [ends for ends in self.relays if member in ends]
        relays = [relay for ends in links for relay in self.relays[ends]]
        for relay in relays:
            relay.send_signal(signal.SIGSTOP)
        yield
        for process in self.processes[member], *relays:
            process.kill()
            process.wait()
        for ends in links:
            self.link(*ends)
        self.start(member)


class ZooKeeper(Ensemble):
    HEALTH_PORT, HEALTH_CHECK = CLIENT, ('option tcp-check', 'tcp-check send srvr', 'tcp-check expect string Mode:')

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
    HEALTH_PORT, HEALTH_CHECK = HTTP, ('option httpchk /ready',)

    def __init__(self, programs, *arguments):
        self.programs = programs
        super().__init__(*arguments)

    def command(self, member):
        return [f'{self.programs}/pactd', '--id', member, '--data', self.home / str(member), '--listen', '127.0.0.1',
                '--ensemble', ','.join(f'{i}={self.host}:{PEER + i}:{SECOND + i}' for i in MEMBERS), '--zookeeper', CLIENT + member,
                '--http', f'127.0.0.1:{HTTP + member}']
