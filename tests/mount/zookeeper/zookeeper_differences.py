"""Shows each difference from ZooKeeper that pactfs-zookeeper(7) lists, so that the list has nothing false.

Usage: zookeeper_differences.py PACTD-PORT ZOOKEEPER-PORT MANUAL
"""
import sys

from zookeeper_compare import BAD_ARGUMENTS, INVALID_ACL, NO_AUTH, NO_NODE, NO_WATCHER, OPEN, Long, Server, failure_of


def create(path, acl=OPEN, mode=0, op='create'): return (op, path, b'', acl, mode)
def everybody(perms): return [(perms, 'world', 'anyone')]


# A row has words of the manual's item, requests, and the replica's error for the last request. A number chooses the next client.
DIFFERENCES = [
    ('whatever the tree has', [('multi', ('delete', '/missing', -1), create('/a', []))], INVALID_ACL),
    ('invalid or empty path', [('getData', '', False)], NO_NODE),
    ('above U+FFFF', [create('/\U0001f600')], 0),
    ('.pact', [create('/.pact')], BAD_ARGUMENTS),
    ('exists needs', [create('/secret', everybody(2)), ('exists', '/secret', False)], NO_AUTH),
    ('delete of a missing', [create('/kept', everybody(5)), ('delete', '/kept/missing', -1)], NO_NODE),
    ('its own session', [create('/kept/own', mode=1), ('delete', '/kept/own', -1)], 0),
    ('result of create2', [('multi', create('/two', op='create2'))], 0),
    ('check outside', [('check', '/two', -1)], 0),
    ('multiRead sets', [('multiRead', ('getData', '/two', True)), ('setData', '/two', b'', -1)], 0),
    ('replace each other', [('addWatch', '/two', 1), ('addWatch', '/two', 0), create('/two/below')], 0),
    ('Data and Children', [('addWatch', '/kept', 0), ('removeWatches', '/kept', 2)], NO_WATCHER),
    ("client's own watches", [('exists', '/awaited', True), 1, ('checkWatches', '/awaited', 2)], NO_WATCHER),
    ('mode of addWatch', [('addWatch', '/two//', 0)], BAD_ARGUMENTS),
    ('createTTL', [(*create('/lasting', op='createTTL'), Long(1000))], 0),
    ('IPv6', [create('/six', [(31, 'ip', '::1')])], 0),
    ('sasl and x509', [create('/subject', [(31, 'x509', 'no subject')])], 0),
    ('one colon', [create('/colons', [(31, 'digest', 'a:b:')])], INVALID_ACL),
    ('five bits', [create('/bits', everybody(255)), ('getACL', '/bits')], 0),
    ('aversion of the root', [('setACL', '/', OPEN, 1)], 0),
    ('only quotas', [create('/zookeeper/more')], NO_AUTH),
    ('Limits for', [(*create('/long', mode=5, op='createTTL'), Long(1 << 39))], BAD_ARGUMENTS),
]


def outcome(server, steps):
    """Returns the last reply and the events, or None if the server does not answer."""
    who = 0
    for step in steps:
        if isinstance(step, int):
            who = step
            continue
        try:
            reply = server.ask(who, [step])[0]
        except OSError:
            return None
    return reply, server.events()


def main():
    with open(sys.argv[3], encoding='utf-8') as manual:
        items = manual.read().split('### Replies and events')[1].split('\n#')[0].split('\n- ')[1:]
    assert len(items) == len(DIFFERENCES), 'the manual has %d items' % len(items)
    for item, (words, steps, error) in zip(items, DIFFERENCES):
        assert words in item, 'the manual lacks "%s"' % words
        pactd, zookeeper = [Server(port) for port in sys.argv[1:3]]
        zookeeper.clients[0].socket.settimeout(5 if words == 'check outside' else 60)  # ZooKeeper never answers that request.
        ours, theirs = outcome(pactd, steps), outcome(zookeeper, steps)
        assert failure_of(steps[-1], ours[0])[2] == error, '%s: pactd answers %r' % (words, ours)
        assert ours != theirs, '%s: both servers answer %r' % (words, ours)
        for client in pactd.clients + zookeeper.clients:
            client.drop()


if __name__ == '__main__':
    main()
