/* zoo_dir.h - one of ZooKeeper's directories version-2, and its fence.
 *
 * The fence is a plain file in the place of version-2, at which ZooKeeper exits. The fence comes and goes by an atomic
 * exchange, because ZooKeeper would begin with an empty tree if the name were missing. The fenced files are *kept* in
 * version-2.before-pactfs-TIME. If version-2 is a symlink, all this happens to its target.
 *
 * The functions that return an exit code print a message first, unless the code is EXIT_DONE. Each change can be
 * repeated after a crash. */
#ifndef PACT_SWITCH_ZOO_DIR_H
#define PACT_SWITCH_ZOO_DIR_H

#include "fs/pactctl/switch/local_dir.h"
#include "replica/store/store.h"

enum zoo_dir_state { ZOO_MISSING, ZOO_EMPTY, ZOO_FILLED, ZOO_FENCED };

struct zoo_dir {
    char *path;       /* of version-2, without symlinks */
    const char *name; /* the last part of `path` */
    struct local_dir parent;
    enum zoo_dir_state state;
    uint64_t attempt; /* ZOO_FENCED: the TIME of the kept files, in seconds since 1970 */
};

/* `configured` is dataDir or dataLogDir. Call zoo_dir_close even after a failure. */
int zoo_dir_open(struct zoo_dir *dir, const char *configured);
void zoo_dir_close(struct zoo_dir *dir);
/* Returns where ZooKeeper's files are now. The caller frees the path. */
char *zoo_dir_files(const struct zoo_dir *dir);
/* Returns the epochs in those files. Neither is below the epoch of `zxid`. */
struct epochs zoo_dir_epochs(const struct zoo_dir *dir, uint64_t zxid);
bool zoo_dir_has_attempt(const struct zoo_dir *dir, uint64_t attempt);
/* Returns whether a name in `parent` is version-2, or has the files that some attempt has kept. */
bool zoo_dir_is_own_or_kept(const struct zoo_dir *dir, const char *name);
/* Returns why version-2 cannot be exchanged, or NULL. */
const char *zoo_dir_obstacle(const struct zoo_dir *dir);

int zoo_dir_fence(struct zoo_dir *dir, uint64_t attempt);
/* Puts the kept files back if there is a fence, or nothing in its place. Otherwise it removes a fence that `attempt`
 * has left unused. */
int zoo_dir_unfence(struct zoo_dir *dir, uint64_t attempt);

/* Creates an empty directory beside the fence, with the owner and mode of the kept one. The caller closes `draft`. */
int zoo_dir_begin_draft(const struct zoo_dir *dir, struct local_dir *draft);
/* Replaces the fence by that directory. */
int zoo_dir_publish_draft(struct zoo_dir *dir);
int zoo_dir_discard_draft(const struct zoo_dir *dir);

#endif
