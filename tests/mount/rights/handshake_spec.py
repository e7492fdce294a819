"""A second implementation of the link's keys, handshake and frames, without I/O.

It follows the section "The link" of proto/README.md, and uses its names. Change it from that text, never from the C code.
Noise itself is Debian's dissononce."""
import struct
from collections import namedtuple
from hashlib import blake2b

from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from dissononce.dh.x25519.private import PrivateKey
from dissononce.extras.dh.dangerous.dh_nogen import NoGenDH
from dissononce.extras.meta.protocol.factory import NoiseProtocolFactory

QUIET_HELLO, HELLO, HELLO_ACK, REJECT, CONFIRM, DATA, URGENT, PING, CLOSE, BATCH = range(10)
VERSION = 3
PROLOGUE = b'pactfs link 3'
HEADER = struct.Struct('<2sBBQQQI')
STATUS_REQUEST = bytes.fromhex('6a00')

Header = namedtuple('Header', 'magic version type link sequence acknowledged rest')
Key = namedtuple('Key', 'name psk S c', defaults=[None])
Derived = namedtuple('Derived', 'link to_replica to_client')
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
    return Key(number(public(c)[:8]), digest(32, dh(c, S), b'pactfs principal'), S, c)


def pair_seed(seed, low, high):
    return digest(32, static_secret(seed), struct.pack('<II', low, high))


def parse_key(text):
    title, *lines = text.splitlines()
    return {
        'pactfs mount key 1': lambda psk, S: Key(0, psk, S),
        'pactfs replica key 1': lambda seed, previous=None: replica_key(seed),
        'pactfs principal key 1': principal_key,
    }[title](*map(bytes.fromhex, lines))


def pack_header(version, frame_type, link=0, sequence=0, acknowledged=0, rest=0):
    return HEADER.pack(b'PF', version, frame_type, link, sequence, acknowledged, rest)


def header(frame):
    return Header(*HEADER.unpack_from(frame))


def expected_reject(hello, code, cluster=None):
    cluster_hash = number(digest(16, b'', cluster)[:8]) | 1 if cluster else 0
    return with_checksum(pack_header(2, REJECT, sequence=cluster_hash, rest=code) + hello[32:48])


def seal(key, head, content=b''):
    return head + ChaCha20Poly1305(key).encrypt(bytes(4) + head[12:20], content, head)


def unseal(key, frame):
    return ChaCha20Poly1305(key).decrypt(bytes(4) + frame[12:20], frame[32:], frame[:32])


# --- the handshake ---

def noise_state(prologue, secret, responder, psk, ephemeral):
    """Returns the state of an initiator, or that of a responder if `responder` is None."""
    protocol = NoiseProtocolFactory().get_noise_protocol('Noise_IKpsk2_25519_ChaChaPoly_BLAKE2b')
    state = protocol.create_handshakestate(dh=NoGenDH(protocol.dh, PrivateKey(ephemeral)))
    state.initialize(protocol.pattern, responder is not None, prologue, s=protocol.dh.generate_keypair(PrivateKey(secret)),
                     rs=responder and protocol.dh.create_public(responder), psks=(psk,))
    return state


def noise_secrets(key):
    """Returns the client's static secret, and Noise's psk."""
    return (key.c, bytes(32)) if key.c else (kdf(32, key.psk, 5, b'pactlink'), kdf(32, key.psk, 6, b'pactlink'))


def frame_hello(key, message, frame_type=HELLO):
    hint = digest(16, key.S or public(bytes(32)), message)[:8]
    return with_checksum(pack_header(VERSION, frame_type, sequence=number(hint)) + message)


def frame_ack(hello, message):
    return with_checksum(pack_header(VERSION, HELLO_ACK, sequence=number(hello[32:40])) + message)


def make_ack(key, s, hello, link, r):
    state, message = noise_state(PROLOGUE, s, None, noise_secrets(key)[1], r), bytearray()
    state.read_message(hello[32:], bytearray())
    state.write_message(struct.pack('<QQ', link, 0), message)
    return frame_ack(hello, bytes(message))


class Handshake:
    """The client's side. `hello` is its first frame, and `finish` checks the answer."""

    def __init__(self, key, e):
        secret, psk = noise_secrets(key)
        self.state, message = noise_state(PROLOGUE, secret, key.S or public(bytes(32)), psk, e), bytearray()
        self.state.write_message(struct.pack('<Q', key.name), message)
        self.hello = frame_hello(key, bytes(message))

    def finish(self, ack):
        payload = bytearray()
        to_replica, to_client = self.state.read_message(ack[32:], payload)
        assert ack == frame_ack(self.hello, ack[32:]) and payload[8:] == bytes(8)
        return Derived(number(payload[:8]), to_replica._key, to_client._key)
