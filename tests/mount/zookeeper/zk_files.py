"""Writes the files of a ZooKeeper, so that tests of a switch need no Java.

The snapshot has /app, /app/owner, which is an ephemeral of SESSION, and the znodes of the options. Each transaction of the log sets
/app to its own number. The log has ZooKeeper's digests.
"""
import argparse
import gzip
import pathlib
import struct
import zlib

SESSION = 0x4600001234560001  # Server 70 has opened it.
TIME_MS = 1700000000000
SET_DATA = 5


def buffer(data): return struct.pack('>i', len(data)) + data


def digest_of(path, data, czxid, mzxid, version, creations, owner):
    stat = struct.pack('>qqqqqiiiq', czxid, mzxid, czxid, TIME_MS, TIME_MS, version, creations, 0, owner)
    return 0 if path.startswith(b'/zookeeper/') else zlib.crc32(path + data + stat)


def znodes(options):
    """Yields the path, the data, the number of children and the owner."""
    yield from ((b'', b'', 1, 0), (b'/zookeeper', b'', 0, 0), (b'/zookeeper/quota', b'', 0, 0))
    if not options.release_3_4:
        yield b'/zookeeper/config', b'', 0, 0
    yield from ((b'/app', b'0', 1, 0), (b'/app/owner', b'me', 0, SESSION))
    for item in options.znode:
        path, _, data = item.encode().partition(b'=')
        yield path, data, 0, 0
    for number in range(options.bulk):
        if number % 1000 == 0:
            yield b'/bulk-%d' % (number // 1000), b'', 1000, 0
        yield b'/bulk-%d/znode-%d' % (number // 1000, number), b'%100d' % number, 0, 0


def snapshot(options, zxid):
    content = bytearray(b'ZKSN' + struct.pack('>iqiqii', 2, -1, 1, SESSION, options.timeout, 0))
    digest = 0
    for path, data, children, owner in znodes(options):
        content += buffer(path) + buffer(data)
        content += struct.pack('>qqqqqiiiqq', -1, zxid, zxid, TIME_MS, TIME_MS, 0, children, 0, owner, zxid)
        digest += digest_of(path, data, zxid, zxid, 0, children, owner)
    for section in buffer(b'/'), struct.pack('>qiq', zxid, 2, digest):
        content += section
        content += struct.pack('>q', zlib.adler32(content)) + buffer(b'/')
    return content, digest


def log(options, zxid, digest):
    def digest_of_app(number): return digest_of(b'/app', b'%d' % number, zxid, zxid + number, number, 1, 0)
    content = b'ZKLG' + struct.pack('>iq', 2, 0)
    for number in range(1, options.writes + 1):
        record = struct.pack('>qiqqi', SESSION, number, zxid + number, TIME_MS, SET_DATA) + buffer(b'/app') + buffer(b'%d' % number)
        record += struct.pack('>iiq', number, 2, digest - digest_of_app(0) + digest_of_app(number) + options.wrong_digest)
        content += struct.pack('>q', zlib.adler32(record)) + buffer(record) + b'B'
    return content + bytes(4096)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument('snapshots', type=pathlib.Path)
    parser.add_argument('logs', type=pathlib.Path)
    for name, default in ('--epoch', 1), ('--writes', 3), ('--bulk', 0), ('--timeout', 300000):
        parser.add_argument(name, type=int, default=default)
    parser.add_argument('--znode', action='append', default=[], metavar='PATH[=DATA]')
    parser.add_argument('--release-3-4', action='store_true')
    parser.add_argument('--gzip', action='store_true')
    parser.add_argument('--wrong-digest', action='store_true')
    options = parser.parse_args()
    zxid = options.epoch << 32 | 1
    content, digest = snapshot(options, zxid)
    for directory in options.snapshots, options.logs:
        directory.mkdir(exist_ok=True)
    (options.snapshots / f'snapshot.{zxid:x}{".gz" * options.gzip}').write_bytes(gzip.compress(content) if options.gzip else content)
    (options.logs / f'log.{zxid + 1:x}').write_bytes(log(options, zxid, digest))
    for name in 'currentEpoch', 'acceptedEpoch':
        (options.snapshots / name).write_text(str(options.epoch))


main()
