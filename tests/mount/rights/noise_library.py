"""noise_library.py PROGRAM ROLE - makes random handshakes between dissononce and noise_peer, which plays the role."""
import os
import random
import subprocess
import sys

from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

import handshake_spec as spec

ROUNDS = 80
program, role = sys.argv[1:]
rng = random.Random(os.environ['PACT_SEED'])
peer = subprocess.Popen([program, role], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)


def send(*fields):
    for field in fields:
        print(field.hex(), file=peer.stdin)


def receive():
    """Returns None if the peer says that the handshake has failed."""
    line = peer.stdout.readline()
    assert line, 'the peer has ended'
    return None if line == 'failed\n' else bytes.fromhex(line)


def some_bytes():
    """The lengths lie around the blocks of BLAKE2b and ChaCha20, or reach Noise's limit."""
    return rng.randbytes(rng.choice([0, 1, 47, 48, 63, 64, 65, 128, rng.randrange(400), 65535 - 96]))


def damage(message):
    changed = bytearray(message)
    changed[rng.randrange(len(changed))] ^= 1 << rng.randrange(8)
    return bytes(changed)


def expect_keys(ciphers):
    for cipher in ciphers:
        assert ChaCha20Poly1305(receive()).decrypt(bytes(12), cipher.encrypt_with_ad(b'', b'text'), b'') == b'text'


def play(is_damaged):
    prologue, first_payload, second_payload = some_bytes(), some_bytes(), some_bytes()
    initiator, responder, psk = (rng.randbytes(32) for _ in range(3))
    message, payload = bytearray(), bytearray()
    if role == 'initiator':
        state = spec.noise_state(prologue, responder, None, psk, rng.randbytes(32))
        send(prologue, initiator, spec.public(responder), psk, first_payload)
        state.read_message(receive(), payload)
        assert (payload, state.rs.data) == (first_payload, spec.public(initiator))
        ciphers = state.write_message(second_payload, message)
    else:
        state = spec.noise_state(prologue, initiator, spec.public(responder), psk, rng.randbytes(32))
        send(prologue, responder, spec.public(responder), psk, second_payload)
        state.write_message(first_payload, message)
    send(damage(message) if is_damaged else message)
    if is_damaged:
        assert receive() is None
        return
    if role == 'responder':
        ciphers = state.read_message(receive(), payload)
        assert (payload, receive()) == (second_payload, spec.public(initiator))
    assert receive() == (second_payload if role == 'initiator' else first_payload)
    expect_keys(ciphers)


for number in range(ROUNDS):
    play(is_damaged=number % 4 == 3)
peer.stdin.close()
sys.exit(peer.wait())
