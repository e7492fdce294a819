"""import_check.py FILE [errors] - writes a ZooKeeper snapshot with a znode for each thing that an import reports."""
import struct
import sys
import zlib


def text(data):
    return struct.pack('>i', len(data)) + data


def acl(number, scheme, name):
    return struct.pack('>qii', number, 1, 31) + text(scheme) + text(name)


def znode(path, data=b'', acl_number=-1, owner=0):
    return text(path) + text(data) + struct.pack('>qqqqqiiiqq', acl_number, 1, 1, 0, 0, 0, 0, 0, owner, 1)


acls = [acl(1, b'sasl', b'kafka'), acl(2, b'x509', b'CN=solr'), acl(3, b'token', b'a'), acl(4, b'sasl', b'u' * 20000)]
znodes = [znode(b''), znode(b'/plain'), znode(b'/tls', acl_number=2), znode(b'/custom', acl_number=3),
          znode(b'/busy', acl_number=9), znode(b'/.pact'), znode(b'/lease', owner=-2**56 + 2**40 - 1),
          znode(b'/zookeeper'), znode(b'/zookeeper/quota'), znode(b'/zookeeper/quota/plain'),
          znode(b'/zookeeper/quota/plain/zookeeper_limits', b'count=5,bytes=-1')]
znodes += [znode(b'/kafka%d' % i, acl_number=1) for i in range(30)]
if len(sys.argv) > 2:  # These cannot be stored.
    znodes += [znode(b'/large', b'x' * (2**24 + 1)), znode(b'/' + b'n' * 8193), znode(b'/guarded', acl_number=4)]
body = b'ZKSN' + struct.pack('>iqii', 2, -1, 0, len(acls)) + b''.join(acls + znodes) + text(b'/')
with open(sys.argv[1], 'wb') as file:
    file.write(body + struct.pack('>q', zlib.adler32(body)) + text(b'/'))
