/* Checks the changes that are made through a handle, and passes them to the state machine. */
#include <errno.h>
#include <signal.h>

#include "fs/mount/files/handle.h"
#include "fs/mount/processes/author.h"
#include "proto/base/number.h"
#include "replica/state/tree_limit.h"

bool handle_has_data(const struct handle *handle)
{
    return handle->control == CONTROL_NONE || handle->control == CONTROL_DATA;
}

bool handle_file_is_paged(const struct handle *handle)
{
    files_lock(handle->mount);
    const bool paged = handle->file->paged;
    files_unlock(handle->mount);
    return paged;
}

/* --- callers --- */

struct written *handle_enter(struct handle *handle, pid_t tid, enum kinship kinship, struct family *family)
{
    struct written *written = files_lock(handle->mount);
    *family = family_of_thread(tid);
    files_trace(handle->mount, handle->file, kinship, family);
    return written;
}

void descriptor_follow_child(struct written *written, struct descriptor *descriptor, const struct family *family)
{
    if (descriptor->bookmark->replaced_by && kill(descriptor->bookmark->replaced_by, 0) && errno == ESRCH)
        written_move_on(written, descriptor, family);
}

/* The author is looked up once for each version and writer. That notices an execve between the open and the write, as
 * in a shell's redirection. A mapped page is written in the name of whoever makes the kernel write it, so the
 * handle's last author stands for it. */
static void note_author(struct handle *handle, fuse_req_t req)
{
    const pid_t tid = req ? fuse_req_ctx(req)->pid : 0;
    files_lock(handle->mount);
    const bool begins = written_state(&handle->descriptor) != PENDING_WRITTEN;
    files_unlock(handle->mount);
    if (tid && (tid != handle->writer || begins))
        handle->author = author_of(req);
    handle->writer = tid;
}

/* The other descriptors of a file that is emptied or scanned may belong to the caller's ancestors. */
struct actor handle_actor(struct handle *handle, fuse_req_t req, bool empties, uint64_t *size)
{
    struct family family;
    note_author(handle, req);
    const pid_t pid = handle->writer && handle->author.pid != AUTHOR_PID_UNKNOWN ? (pid_t)handle->author.pid : 0;
    handle_enter(handle, pid, empties ? KINSHIP_ANY : KINSHIP_WHOLE, &family);
    const struct descriptor *first = handle->file->written.descriptors;
    const bool needs_ancestors = first->next && family.count == 1 && (empties || written_is_scanned(first->file));
    *size = written_size(&handle->descriptor, &family);
    files_unlock(handle->mount);
    struct actor actor = actor_now(handle->author);
    actor.family = needs_ancestors ? family_read(handle->mount, pid) : family;
    actor.is_user = handle->author.uid != 0 || (req && fuse_req_ctx(req)->uid != 0);
    return actor;
}

/* --- limits --- */

/* Returns whether the quotas of the directories above the znode allow this growth. It mirrors
 * replica/state/access/quota.c. */
static bool quota_allows(struct handle *handle, uint64_t growth)
{
    struct node_stat stat;
    bool allowed = true;
    const struct state *state = client_lock(handle->mount->client);
    const struct node *node = state_node(state, handle->id);
    while (node && allowed && (node = node_parent(state, node))) {
        node_stat(node, &stat);
        allowed = !stat.max_bytes || stat.subtree_bytes - stat.size + growth <= stat.max_bytes;
    }
    client_unlock(handle->mount->client);
    return allowed;
}

/* Returns whether the limit of the whole tree allows the file this size. */
static bool tree_allows(struct handle *handle, uint64_t size)
{
    const struct state *state = client_lock(handle->mount->client);
    const struct node *node = state_node(state, handle->id);
    const bool allowed = !node || tree_has_room_for(state, node, size);
    client_unlock(handle->mount->client);
    return allowed;
}

bool file_size_fits(struct mount *mount, uint64_t before, uint64_t after)
{
    const bool fits = state_file_fits(client_lock(mount->client), before, after);
    client_unlock(mount->client);
    return fits;
}

bool handle_lost(const struct handle *handle)
{
    return handle->orphaned || atomic_load(&handle->lock_lost);
}

/* A change without bytes sets the size. */
static int take_unnamed_room(struct handle *handle, uint64_t before, uint64_t after, uint64_t len)
{
    struct mount *mount = handle->mount;
    files_lock(mount);
    const bool fits = unnamed_room_take(files_unnamed_room(mount), handle->file, handle->descriptor.opener,
                                        len ? number_max(before, after) : after);
    files_unlock(mount);
    return fits ? ERR_OK : ERR_NO_SPACE;
}

/* Errors that can be foreseen are reported here, at write(2), because shells do not see close() fail. */
int handle_may_write(struct handle *handle, uint64_t before, uint64_t after, uint64_t len)
{
    struct mount *mount = handle->mount;
    struct written *written = files_lock(mount);
    int code = handle->descriptor.writes ? written_report(written, &handle->descriptor) : ERR_INVALID;
    const enum file_state state = handle->file->written.committed.state;
    const bool is_unnamed = state == FILE_REMOVED || state == FILE_LOST;
    const bool has_room = written->bytes + len <= LIMIT_STAGED_BYTES;
    files_unlock(mount);
    if (code != ERR_OK)
        return code;
    if (handle_lost(handle))
        return ERR_SESSION_EXPIRED;
    code = is_unnamed ? ERR_OK : mount_writable(mount);
    if (code != ERR_OK)
        return code;
    if (!file_size_fits(mount, before, after))
        return ERR_TOO_BIG;
    if (!has_room)
        return ERR_NO_SPACE;
    if (is_unnamed)
        return take_unnamed_room(handle, before, after, len);
    if (handle_has_data(handle) && after > before && !quota_allows(handle, after - before))
        return ERR_QUOTA;
    if (handle_has_data(handle) && after > before && !tree_allows(handle, after))
        return ERR_TREE_FULL;
    return ERR_OK;
}

/* --- changes. A commit may fail between the check and the input, so each looks at the error again. --- */

int handle_write(struct handle *handle, fuse_req_t req, uint64_t offset, struct bytes bytes)
{
    struct descriptor *descriptor = &handle->descriptor;
    uint64_t size;
    const struct actor actor = handle_actor(handle, req, false, &size);
    int code = handle_may_write(handle, size, offset + bytes.len, bytes.len);
    struct written *written = files_lock(handle->mount);
    if (code == ERR_OK)
        code = written_report(written, descriptor);
    if (code == ERR_OK)
        code = written_write(written, descriptor, &actor, offset, bytes);
    if (code != ERR_OK)
        written_refused(written, descriptor, code);
    files_unlock(handle->mount);
    return code;
}

int handle_resize(struct handle *handle, fuse_req_t req, uint64_t size)
{
    uint64_t before;
    const struct actor actor = handle_actor(handle, req, !size, &before);
    int code = handle_may_write(handle, before, size, 0);
    struct written *written = files_lock(handle->mount);
    if (code == ERR_OK)
        code = written_report(written, &handle->descriptor);
    if (code == ERR_OK)
        code = written_resize(written, &handle->descriptor, &actor, size);
    files_unlock(handle->mount);
    return code;
}

int handle_empty(struct handle *handle, fuse_req_t req)
{
    uint64_t before;
    const struct actor actor = handle_actor(handle, req, true, &before);
    int code = handle_may_write(handle, 0, 0, 0);
    struct written *written = files_lock(handle->mount);
    if (code == ERR_OK)
        code = written_report(written, &handle->descriptor);
    if (code == ERR_OK)
        written_empty(written, &handle->descriptor, &actor);
    files_unlock(handle->mount);
    return code;
}
