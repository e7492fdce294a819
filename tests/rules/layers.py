#!/usr/bin/python3
"""Checks what each folder of the product includes.

A folder may include the headers of the libraries that it links in CMakeLists.txt. replica/README.md and fs/README.md
give the reasons for that order. The test first shows that it finds planted violations.
"""
import re
import sys

from libraries import folder_of, product_sources, usable_folders

# These headers have only plain structs, so a folder may include them without linking the codec.
PLAIN_HEADERS = {'proto/request.h', 'proto/query.h', 'proto/message.h'}
# fs/ may use only these folders and headers of replica/. proto/ may use none.
SHARED_WITH_FS = {
    'replica/state': 'A client keeps its copy of the tree in the same structures as a replica.',
    'replica/state/base': 'That tree is made of these value types, such as the content of a file.',
    'replica/state/access': 'A mount predicts what its key may do, so that a buffered write is refused at the open.',
    'replica/state/apply': 'A client checks and splits its requests, and a full copy applies the log.',
    'replica/state/load': 'A full copy begins with a snapshot.',
    'replica/view': 'A client reads the records and the answers that this folder writes.',
    'replica/backup': 'pactctl writes the backups that a replica restores.',
    'replica/zk/convert': 'pactctl converts names and ACL lists as the ZooKeeper port does.',
    'replica/zk/secrets': 'The check of a switch reads a JAAS file as the replica will.',
    'replica/runtime/embedded.h': 'pactfs can start a replica in its own process.',
}
# Pure folders include only system headers for types and memory.
PURE_FOLDERS = ('replica/zab', 'replica/state', 'replica/view', 'fs/client/session', 'fs/mount/buffer')
PURE_HEADERS = set('assert.h endian.h errno.h inttypes.h limits.h stdarg.h stdatomic.h stdbool.h stddef.h stdint.h stdio.h '
                   'stdlib.h string.h uthash.h utlist.h xxhash.h'.split())
USABLE = usable_folders()


def may_include(path, header):
    if header.endswith('.pb-c.h'):
        return path.startswith('proto/codec')
    if folder_of(path) == 'fs/pactctl/switch' and folder_of(header) == 'replica/store':
        return True  # A switch from or to ZooKeeper converts the store of a stopped replica.
    if header.startswith('replica/') and not path.startswith('replica/'):
        if path.startswith('proto/') or SHARED_WITH_FS.keys().isdisjoint({header, folder_of(header)}):
            return False
    if header in PLAIN_HEADERS and not path.startswith(('proto/base/', 'replica/zab/')):
        return True
    if header == 'proto/zab_message.h' and folder_of(path) == 'replica/zab':
        return True
    return folder_of(header) in USABLE[folder_of(path)]


def violations(sources):
    """Yields a line for each violation. `sources` maps paths to their text."""
    for path, text in sources.items():
        if folder_of(path) not in USABLE:
            yield f'{path} is in no library'
            continue
        for quote, header in re.findall(r'^\s*#\s*include\s+(["<])([^">]+)', text, re.M):
            if quote == '"' and not may_include(path, header):
                yield f'{path} may not include {header}'
            if quote == '<' and path.startswith(PURE_FOLDERS) and header not in PURE_HEADERS:
                yield f'{path} is pure, and may not include <{header}>'


PLANTED = [
    {'replica/state/tree.c': '#include "proto/codec.h"'},
    {'replica/state/apply/apply.c': '  #  include <time.h>'},
    {'replica/state/tree.c': '#include "replica/state/load/pager.h"'},
    {'replica/zab/vote.h': '#include "replica/state/state.h"'},
    {'replica/zk/watch/watches.c': '#include "replica/runtime/replica.h"'},
    {'replica/runtime/loop/stream.c': '#include "replica/runtime/mounts/attach.h"'},
    {'fs/client/session/learner.c': '#include <pthread.h>'},
    {'fs/pactctl/main.c': '#include "replica/store/store.h"'},
    {'fs/mount/ops/open.c': '#include "replica/runtime/embedded.h"'},
    {'fs/mount/cache/cache.c': '#include "fs/mount/files/file.h"'},
    {'fs/mount/ops/open.c': '#include "pact.pb-c.h"'},
    {'replica/store/log.c': '#include "replica/state/state.h"'},
    {'proto/base/limits.h': '#include "proto/request.h"'},
    {'proto/peer.h': '#include "replica/zab/zab.h"'},
    {'fs/pactfs/main.c': '#include "replica/state/credential/table.h"'},
    {'fs/new/a.c': ''},
]
for planted in PLANTED:
    assert len(list(violations(planted))) == 1, f'a planted violation was not found: {planted}'
assert not list(violations({'replica/state/tree.c': '#include "proto/base/errors.h"\n#include <string.h>'}))

product = product_sources()
found = list(violations(product))
if found:
    sys.exit('\n'.join(found))
print(f'layers: {len(PLANTED)} planted violations found; {len(product)} files in {len(USABLE)} folders keep the rules')
