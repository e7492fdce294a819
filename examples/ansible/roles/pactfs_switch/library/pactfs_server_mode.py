#!/usr/bin/python3
"""Asks this host's ZooKeeper port for the server's role. With wait_seconds, fails unless the server serves by then."""
import re
import socket
import time

from ansible.module_utils.basic import AnsibleModule  # type: ignore  # Ansible has no annotations.

ANSWER_SECONDS = 5
PAUSE_SECONDS = 0.5


def ask_mode(host: str, port: int) -> str:
    """Returns a word such as "follower", or "" if the server does not serve."""
    try:
        with socket.create_connection((host, port), ANSWER_SECONDS) as connection:
            connection.sendall(b'srvr')
            found = re.search(rb'^Mode: (leader|follower|observer|standalone)', connection.makefile('rb').read(), re.M)
    except OSError:
        return ''
    return found.group(1).decode() if found else ''


def main() -> None:
    module = AnsibleModule({'address': {'type': 'dict', 'required': True}, 'wait_seconds': {'type': 'int', 'default': 0}})
    address, wait_seconds = module.params['address'], module.params['wait_seconds']
    host, port = address['host'].strip('[]') or '127.0.0.1', address['port']
    deadline = time.monotonic() + wait_seconds
    mode = ask_mode(host, port)
    while not mode and time.monotonic() < deadline:
        time.sleep(PAUSE_SECONDS)
        mode = ask_mode(host, port)
    if wait_seconds and not mode:
        module.fail_json(msg=f'No server serves at port {port} of {host}. See the logs of ZooKeeper and pactd.')
    module.exit_json(changed=False, mode=mode)


if __name__ == '__main__':
    main()
