"""Shows each difference from ZooKeeper that pactfs-zookeeper(7) lists, so that the lists have nothing false.

Usage: zookeeper_differences.py PACTD-PORT ZOOKEEPER-PORT RELEASE MANUAL
"""
import sys
import time

from zookeeper_compare import BAD_ARGUMENTS, INVALID_ACL, NO_AUTH, NO_NODE, NO_WATCHER, OPEN, Long, Server, failure_of


def create(path, acl=OPEN, mode=0, op='create'): return (op, path, b'', acl, mode)
def everybody(perms): return [(perms, 'world', 'anyone')]


# A row has words of the manual's item, requests, and the replica's error for the last request. A number chooses the next client.
DIFFERENCES = [
    ('whatever the tree has', [('multi', ('delete', '/missing', -1), create('/a', []))], INVALID_ACL),
    ('invalid or empty path', [('getData', '', False)], NO_NODE),
    ('above U+FFFF', [create('/\U0001f600')], 0),
    ('.pact', [create('/.pact')], BAD_ARGUMENTS),
    ('delete of a missing', [create('/kept', everybody(5)), ('delete', '/kept/missing', -1)], NO_NODE),
    ('its own session', [create('/kept/own', mode=1), ('delete', '/kept/own', -1)], 0),
    ('even for a container', [('multi', create('/box', mode=4))], 0),
    ('check outside', [create('/two'), ('check', '/two', -1)], 0),
    ('multiRead sets', [('multiRead', ('getData', '/two', True)), ('setData', '/two', b'', -1)], 0),
    ('mode of addWatch', [('addWatch', '/two//', 0)], BAD_ARGUMENTS),
    ('createTTL', [(*create('/lasting', op='createTTL'), Long(1000))], 0),
    ('sasl and x509', [create('/subject', [(31, 'x509', 'no subject')])], 0),
    ('one colon', [create('/colons', [(31, 'digest', 'a:b:')])], INVALID_ACL),
    ('five bits', [create('/bits', everybody(255)), ('getACL', '/bits')], 0),
    ('aversion of the root', [('setACL', '/', OPEN, 1)], 0),
    ('only quotas', [create('/zookeeper/more')], NO_AUTH),
    ('Limits for', [(*create('/long', mode=5, op='createTTL'), Long(1 << 39))], BAD_ARGUMENTS),
]
ONLY_3_8 = [
    ('exists needs', [create('/secret', everybody(2)), ('exists', '/secret', False)], NO_AUTH),
    ('result of create2', [('multi', create('/three', op='create2'))], 0),
    ('replace each other', [('addWatch', '/two', 1), ('addWatch', '/two', 0), create('/two/below')], 0),
    ('Data and Children', [('addWatch', '/kept', 0), ('removeWatches', '/kept', 2)], NO_WATCHER),
    ("client's own watches", [('exists', '/awaited', True), 1, ('checkWatches', '/awaited', 2)], NO_WATCHER),
    ('IPv6', [create('/six', [(31, 'ip', '::1')])], 0),
]


def outcome(server, steps):
    """Returns the last reply and the events, or None if the server does not answer, or closes the connection."""
    who = 0
    try:
        for step in steps:
            if isinstance(step, int):
                who = step
            else:
                reply = server.ask(who, [step])[0]
        return reply, server.events()
    except OSError:
        return None


def differs(ports, words, steps, error):
    pactd, zookeeper = [Server(port) for port in ports]
    zookeeper.clients[0].socket.settimeout(5 if words == 'check outside' else 60)  # ZooKeeper 3.8 never answers that request.
    ours, theirs = outcome(pactd, steps), outcome(zookeeper, steps)
    assert failure_of(steps[-1], ours[0])[2] == error, '%s: pactd answers %r' % (words, ours)
    for client in pactd.clients + zookeeper.clients:
        client.drop()
    return ours != theirs


def keeps_unused_container(port, seconds):
    server, deadline = Server(port), time.monotonic() + seconds
    while (is_kept := server.ask(0, [('exists', '/unused', False)]) != [NO_NODE]) and time.monotonic() < deadline:
        time.sleep(1)
    return is_kept


def differs_in_containers(ports, release):
    """Only 3.10.0 is given the time to delete the container."""
    for port in ports:
        Server(port).ask(0, [create('/unused', mode=4, op='createContainer')])
    start = time.monotonic()
    is_deleted = not keeps_unused_container(ports[1], 400 if release == '3.10.0' else 0)
    assert not is_deleted or time.monotonic() - start > 290, 'ZooKeeper deletes the container before five minutes'
    assert keeps_unused_container(ports[0], 0), 'pactd deletes the container'
    return is_deleted


def accepts_password(port):
    try:
        return Server(port).clients[0].sasl('ann', 'secret') == 'done'
    except LookupError:
        return False


def differs_in_passwords(ports, _):
    assert accepts_password(ports[0]), 'pactd refuses the password'
    return not accepts_password(ports[1])


def differs_in_multi_read(ports, _):
    def reads(count): return differs(ports, 'multiRead', [('multiRead', *[('getChildren', '/two/below', False)] * count)], 0)
    assert not reads(1000), 'the servers differ at 1,000 operations'
    return reads(1001)


ONLY_3_10 = [('never had a child', differs_in_containers), ('DIGEST-MD5', differs_in_passwords), ('1,000', differs_in_multi_read)]


def main():
    ports, release = sys.argv[1:3], sys.argv[3]
    with open(sys.argv[4], encoding='utf-8') as manual:
        lists = manual.read().split('### Replies and events')[1].split('\n#')[0].split('These cases differ only from ')
    for text, rows, only in zip(lists, (DIFFERENCES, ONLY_3_8, ONLY_3_10), ('', '3.8.0', '3.10.0'), strict=True):
        assert text.startswith(only), 'the manual has no list for %s' % only
        for item, (words, *how) in zip(text.split('\n- ')[1:], rows, strict=True):
            assert words in item, 'the manual lacks "%s"' % words
            is_different = how[0](ports, release) if callable(how[0]) else differs(ports, words, *how)
            assert is_different == (only in ('', release)), '%s: the servers %s' % (words, 'differ' if is_different else 'agree')


if __name__ == '__main__':
    main()
