"""A second implementation of the link's keys, handshake and frames, without I/O.

It follows the section "The link" of proto/README.md, and uses its names. Change it from that text, never from the C code."""
import struct
from collections import namedtuple
from hashlib import blake2b

from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

HELLO, HELLO_ACK, REJECT, CONFIRM, DATA, URGENT, PING, CLOSE, BATCH = range(1, 10)
HEADER = struct.Struct('<2sBBQQQI')
STATUS_REQUEST = bytes.fromhex('6a00')

Header = namedtuple('Header', 'magic version type link sequence acknowledged rest')
Key = namedtuple('Key', 'name psk S')
Derived = namedtuple('Derived', 'proof to_replica to_client')
NO_KEY = Key(0, bytes(32), None)


def number(data):
    return int.from_bytes(data, 'little')


def digest(n, key, data):
    return blake2b(data, digest_size=n, key=key).digest()


def kdf(n, key, key_id, context):
    return blake2b(digest_size=n, key=key, salt=struct.pack('<Q', key_id), person=context).digest()


def dh(secret, point):
    return X25519PrivateKey.from_private_bytes(secret).exchange(X25519PublicKey.from_public_bytes(point))


def public(secret):
    return dh(secret, b'\x09' + bytes(31))


def with_checksum(frame):
    return frame[:20] + digest(16, b'', frame[:20] + bytes(8) + frame[28:])[:8] + frame[28:]


def static_secret(seed):
    return kdf(32, seed, 2, b'pactkeys')


def mount_key(seed):
    return Key(0, kdf(32, seed, 1, b'pactkeys'), public(static_secret(seed)))


def replica_key(seed):
    s = static_secret(seed)
    return Key(1, digest(32, s, b'pactfs replica'), public(s))


def principal_key(c, S):
    return Key(number(public(c)[:8]), digest(32, dh(c, S), b'pactfs principal'), S)


def pair_key(seed, low, high):
    return mount_key(digest(32, static_secret(seed), struct.pack('<II', low, high)))


def parse_key(text):
    title, *lines = text.splitlines()
    return {
        'pactfs mount key 1': lambda psk, S: Key(0, psk, S),
        'pactfs replica key 1': lambda seed, previous=None: replica_key(seed),
        'pactfs principal key 1': principal_key,
    }[title](*map(bytes.fromhex, lines))


def pack_header(frame_type, link, sequence=0, acknowledged=0, rest=0):
    return HEADER.pack(b'PF', 2, frame_type, link, sequence, acknowledged, rest)


def header(frame):
    return Header(*HEADER.unpack_from(frame))


def make_hello(key, nonce, e):
    start = pack_header(HELLO, key.name, rest=key.S is not None) + nonce + public(e)
    return sign_hello(key, start)


def sign_hello(key, hello):
    mac = digest(16, kdf(32, key.psk, 1, b'pactlink'), hello[:20] + bytes(8) + hello[28:80])
    return with_checksum(hello[:80] + mac)


def derive(key, e, hello, ack):
    es = dh(e, key.S) if key.S else bytes(32)
    master = digest(32, key.psk, dh(e, ack[48:80]) + es + hello + ack[:20] + ack[28:80])
    return Derived(kdf(16, master, 2, b'pactlink'), kdf(32, master, 3, b'pactlink'), kdf(32, master, 4, b'pactlink'))


def expected_ack(key, e, hello, link, nonce, R):
    start = pack_header(HELLO_ACK, link, number(hello[32:40])) + nonce + R
    return with_checksum(start + derive(key, e, hello, start).proof)


def expected_reject(hello, code):
    return with_checksum(pack_header(REJECT, 0, rest=code) + hello[32:48])


def seal(key, head, content=b''):
    return head + ChaCha20Poly1305(key).encrypt(bytes(4) + head[12:20], content, head)


def unseal(key, frame):
    return ChaCha20Poly1305(key).decrypt(bytes(4) + frame[12:20], frame[32:], frame[:32])
