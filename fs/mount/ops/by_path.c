#include "fs/mount/ops/by_path.h"

#include <stdlib.h>
#include <string.h>

#include "fs/mount/cache/inode_last.h"
#include "fs/mount/cache/inode_path.h"
#include "fs/mount/files/file.h"
#include "fs/mount/ops/caller.h"
#include "fs/mount/view/inode_attr.h"
#include "fs/mount/view/unnamed.h"
#include "proto/memory.h"

struct node_change *by_path_new(uint64_t id, enum retry retry, size_t room)
{
    struct node_change *change = mem_new(sizeof *change + room);
    change->id = id;
    change->certain = retry == RETRY_CURRENT || unnamed_is(id);
    return change;
}

/* --- the check --- */

/* Puts a name before the part of `path` that begins at *start. Returns false if there is no room. */
static bool prepend(char path[LIMIT_PATH_BYTES], size_t *start, struct bytes name)
{
    const size_t slash = *start < LIMIT_PATH_BYTES;
    if (name.len + slash > *start)
        return false;
    if (slash)
        path[--*start] = '/';
    *start -= name.len;
    memcpy(path + *start, name.at, name.len);
    return true;
}

/* Finds the path of the znode's last lookup, from as high up in the mount as `path` has room for. Returns false if
 * there was no lookup: the file was created through a descriptor, or is the mount's root. */
static bool find_path(struct mount *mount, uint64_t id, char path[LIMIT_PATH_BYTES], struct where *at)
{
    char name[LIMIT_NAME_BYTES + 1];
    size_t start = LIMIT_PATH_BYTES;
    at->id = inodes_found_as(mount->inodes, id, name);
    if (!at->id)
        return false;
    prepend(path, &start, bytes_of_text(name));
    const struct state *state = client_lock(mount->client);
    const struct node *directory = state_node(state, at->id);
    while (directory && at->id != mount->root && node_parent_id(directory) &&
           prepend(path, &start, node_name(directory))) {
        at->id = node_parent_id(directory);
        directory = node_parent(state, directory);
    }
    client_unlock(mount->client);
    at->path = (struct bytes){path + start, LIMIT_PATH_BYTES - start};
    return true;
}

/* Returns whether the kernel repeats the call after ESTALE. The mount does not see who has a directory or a fifo
 * open. If /proc does not say, a call on what may be open counts as one by descriptor. */
static bool came_by_path(fuse_req_t req, uint64_t id)
{
    struct mount *mount = mount_of(req);
    struct node_stat stat;
    const bool unseen = inode_stat(mount, id, &stat) == ERR_OK && (stat.kind == KIND_DIRECTORY || stat.special);
    if (!unseen && !files_is_open(mount->files, inode_of(mount, id)))
        return true;
    return caller_follows_path(fuse_req_ctx(req)->pid);
}

/* --- submitting --- */

static void submit(fuse_req_t req, struct node_change *change, bool checks);

static void end_change(fuse_req_t req, struct node_change *change, int code)
{
    struct node_stat stat;
    change->gone = code == ERR_NO_NODE && change->certain && mount_stat(mount_of(req), change->id, &stat) != ERR_OK;
    change->finish(req, change, code);
    free(change);
}

/* The check fails with other errors if the key may not change the directory. The change then goes without it. */
static void finish_submitted(struct call *call, const struct result *result)
{
    struct node_change *change = call->arg;
    const bool check_failed = call->finish_value && result->code != ERR_OK && result->zxid && !result->failed;
    const bool stale = result->code == ERR_NO_NODE || (check_failed && result->code == ERR_NOT_DIR);
    if (stale && !change->certain && came_by_path(call->req, change->id)) {
        retry_expect(call->req, change->id);
        end_change(call->req, change, ERR_NO_NODE);
        return;
    }
    change->certain |= stale;
    if (check_failed)
        submit(call->req, change, false);
    else
        end_change(call->req, change, result->code);
}

/* The check renames the path onto itself. That changes nothing, and fails unless the path leads to the znode. */
static void submit(fuse_req_t req, struct node_change *change, bool checks)
{
    char path[LIMIT_PATH_BYTES];
    struct where at;
    struct request ops[1 + sizeof change->ops / sizeof *change->ops];
    size_t count = 0;
    struct call *call = call_new(req, finish_submitted);
    call->arg = change;
    call->finish_value = checks && find_path(call->mount, change->id, path, &at);
    if (call->finish_value)
        ops[count++] =
            (struct request){.kind = OP_RENAME, .rename = {.from = at, .to = at, .expect_from_id = change->id}};
    for (size_t i = 0; i < change->count; i++)
        ops[count++] = change->ops[i];
    const struct request all = {.kind = OP_MULTI, .multi = {ops, count}};
    call_submit(call, count == 1 ? ops : &all);
}

void by_path_submit(fuse_req_t req, struct node_change *change)
{
    if (unnamed_is(change->id))
        end_change(req, change, ERR_NO_NODE);
    else
        submit(req, change, !change->certain);
}
