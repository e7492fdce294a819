"""handshake_vectors.py FILE - prints the file of vectors again, with each result computed from the file's inputs."""
import sys
from pathlib import Path

import handshake_spec as spec

inputs = Path(sys.argv[1]).read_text().partition('\n\nmount.')[0]
lines = (line.split() for line in inputs.splitlines() if line and not line.startswith('#'))
given = {name: bytes.fromhex(value) for name, value in lines}
seed, e, link = given['seed'], given['e'], spec.number(given['link'])
keys = {
    'mount': spec.mount_key(seed),
    'replica': spec.replica_key(seed),
    'principal': spec.principal_key(given['c'], spec.mount_key(seed).S),
    'none': spec.NO_KEY,
    'pair': spec.pair_key(seed, spec.number(given['low']), spec.number(given['high'])),
}

print(inputs)
for kind, key in keys.items():
    hello = spec.make_hello(key, given['client_nonce'], e)
    ack = spec.expected_ack(key, e, hello, link, given['replica_nonce'], spec.public(given['r']))
    derived = spec.derive(key, e, hello, ack)
    results = {
        'psk': key.psk,
        'S': key.S,
        'HELLO': hello,
        'HELLO_ACK': ack,
        'to_replica': derived.to_replica,
        'to_client': derived.to_client,
        'CONFIRM': spec.seal(derived.to_replica, spec.pack_header(spec.CONFIRM, link, 1)),
        'DATA': spec.seal(derived.to_replica, spec.pack_header(spec.DATA, link, 2), given['message']),
        'PING': spec.seal(derived.to_client, spec.pack_header(spec.PING, link, 1, 1)),
    }
    print()
    for name, value in results.items():
        if value:
            print(f'{kind}.{name} {value.hex()}')
