"""handshake_vectors.py FILE - prints the file of vectors again, with each result computed from the file's inputs."""
import sys
from pathlib import Path

import handshake_spec as spec

inputs = Path(sys.argv[1]).read_text().partition('\n\nmount.')[0]
lines = (line.split() for line in inputs.splitlines() if line and not line.startswith('#'))
given = {name: bytes.fromhex(value) for name, value in lines}
seed, e, link = given['seed'], given['e'], spec.number(given['link'])
pair_seed = spec.pair_seed(seed, spec.number(given['low']), spec.number(given['high']))
# Each kind has the client's key, and the replica's static secret.
keys = {
    'mount': (spec.mount_key(seed), spec.static_secret(seed)),
    'replica': (spec.replica_key(seed), spec.static_secret(seed)),
    'principal': (spec.principal_key(given['c'], spec.mount_key(seed).S), spec.static_secret(seed)),
    'none': (spec.NO_KEY, bytes(32)),
    'pair': (spec.mount_key(pair_seed), spec.static_secret(pair_seed)),
}


def print_results(prefix, **results):
    for name, value in results.items():
        if value:
            print(f'{prefix}.{name} {value.hex()}')


def print_link(prefix, handshake, ack):
    _, to_replica, to_client = handshake.finish(ack)
    print_results(prefix, HELLO=handshake.hello, HELLO_ACK=ack, to_replica=to_replica, to_client=to_client,
                  CONFIRM=spec.seal(to_replica, spec.pack_header(spec.VERSION, spec.CONFIRM, link, 1)),
                  DATA=spec.seal(to_replica, spec.pack_header(spec.VERSION, spec.DATA, link, 2), given['message']),
                  PING=spec.seal(to_client, spec.pack_header(spec.VERSION, spec.PING, link, 1, 1)))


print(inputs)
for kind, (key, s) in keys.items():
    print()
    print_results(kind, psk=key.psk, S=key.S)
    begun = spec.Handshake(key, e)
    print_link(kind, begun, spec.make_ack(key, s, begun.hello, link, given['r']))
