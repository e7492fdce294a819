/* new_key.h - gives a principal a new key, in a file and at the replicas.
 *
 * The key is on the disk before the replicas learn of it, so that no principal has a key that nobody holds. The file is
 * named PATH.pending until the replicas have the key. A command that finds such a file goes on with that key if the
 * replicas have the key. Otherwise the key may have been revoked, so the command deletes the file and begins anew. */
#ifndef PACT_PACTCTL_NEW_KEY_H
#define PACT_PACTCTL_NEW_KEY_H

#include "fs/pactctl/tool/ask.h"

enum key_choice { KEY_NEW_OR_PENDING, KEY_ONLY_PENDING };

bool new_key_is_pending(const char *path);
/* Submits an OP_GRANT or an OP_REKEY with the key, in the tool's session. The file `path` must not exist. Returns
 * EXIT_DONE, or prints a message and returns another exit code. With KEY_ONLY_PENDING, no key is made. */
int new_key_submit(struct tool *tool, const struct request *request, const char *name, const char *path,
                   enum key_choice choice);

#endif
