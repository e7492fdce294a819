#include "fs/mount/ops/commit/new_attr.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/inode_path.h"
#include "fs/mount/files/file_attr.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/ops/commit/commit.h"
#include "fs/mount/ops/common/call.h"
#include "fs/mount/processes/author.h"
#include "proto/base/memory.h"
#include "replica/state/base/acl.h"
#include "replica/state/principal.h"

/* --- staging --- */

/* Returns whether a user other than the caller might lose access. That must not wait: another host can open an unborn
 * file with O_CREAT, and checks the committed attributes. */
static bool takes_access(uid_t caller, const struct node_stat *was, const struct node_stat *is)
{
    const bool own = was->uid == caller;
    const uint32_t lost = was->mode & ~is->mode & (own ? ~(uint32_t)S_IRWXU : ~0u);
    const bool private = !(was->mode & (S_IRWXG | S_IRWXO));
    return lost || (is->uid != was->uid && !(own && private)) || (is->gid != was->gid && !private);
}

/* Returns whether the replicas will accept the change. A refusal at the commit would lose the file's data as well. */
static bool is_granted_change(struct mount *mount, const struct node_stat *was, const struct node_stat *is)
{
    struct client_info info;
    struct session_info session;
    struct principal_info principal;
    client_info(mount->client, &info);
    if (!info.judged)
        return true;
    const struct state *state = client_lock(mount->client);
    const struct node *node = state_node(state, was->id);
    const bool granted = info.state == CLIENT_CONNECTED && node && state_session(state, was->unborn_of, &session) &&
                         state_principal(state, session.principal, &principal) && principal.grant_count &&
                         principal_may(state, session.principal, node, ACL_ADMIN) &&
                         (!principal.fixed || (is->uid == was->uid && is->gid == was->gid));
    client_unlock(mount->client);
    return granted;
}

/* A change is not staged if it needs the replicas. They supply the time for "now", and check the path of a call that
 * may have used one (by_path.h). */
static bool may_stage_attr(fuse_req_t req, fuse_ino_t ino, const struct op_set_attr *set)
{
    struct mount *mount = mount_of(req);
    char name[LIMIT_NAME_BYTES + 1];
    struct node_stat was;
    if (set->mask & (ATTR_ATIME_NOW | ATTR_MTIME_NOW) || mount_stat(mount, set->at.id, &was) != ERR_OK ||
        !was.unborn_of || was.unborn_of != atomic_load(&mount->own_session) ||
        inodes_found_as(mount->inodes, was.id, name))
        return false;
    struct node_stat is = was;
    files_show_attr(mount->files, ino, &is);
    inode_set_attr(&is, set, 0);
    return !takes_access(fuse_req_ctx(req)->uid, &was, &is) && is_granted_change(mount, &was, &is);
}

bool new_attr_stage(fuse_req_t req, fuse_ino_t ino, const struct op_set_attr *set)
{
    struct mount *mount = mount_of(req);
    struct handle *writer = may_stage_attr(req, ino, set) ? files_next_writer(mount->files, ino, 0) : NULL;
    if (!writer)
        return false;
    handle_relock(writer);
    const bool staged = writer->unborn && !writer->ended && commit_is_possible(writer) && !handle_lost(writer) &&
                        files_stage_attr(mount->files, writer->file, set);
    if (staged)
        handle_mark(writer, HANDOVER_STAGED, true);
    if (staged && set->mask & ATTR_MTIME)
        files_set_mtime(mount->files, ino, &set->mtime_ns);
    handle_unlock(writer);
    return staged;
}

/* --- sending --- */

struct attr_sender {
    struct file *file;
    void (*done)(void *arg, int code);
};

static void finish_attr(struct call *call, const struct result *result)
{
    const struct attr_sender *sender = call->copy;
    files_end_attr(call->mount, sender->file, result->code);
    handle_unref(call->handle);
    if (sender->done)
        sender->done(call->arg, result->code == ERR_NO_NODE ? ERR_OK : result->code);
}

bool new_attr_send(fuse_req_t req, fuse_ino_t ino, void (*done)(void *arg, int code), void *arg)
{
    struct mount *mount = mount_of(req);
    struct request request = {.kind = OP_SET_ATTR};
    struct handle *writer = files_has_attr(mount->files, ino) ? files_next_writer(mount->files, ino, 0) : NULL;
    if (!writer)
        return false;
    handle_relock(writer);
    const struct attr_sender sender = {writer->file, done};
    if (!files_send_attr(mount->files, sender.file, &request.set_attr)) {
        handle_unlock(writer);
        return false;
    }
    pthread_mutex_unlock(&writer->lock);
    /* This call gets no kernel request number, because the next worker must find the caller's own request under that
     * number. */
    struct call *call = call_new_own(mount, finish_attr);
    call->handle = writer;
    call->author = author_of(req);
    call->copy = mem_copy(&sender, sizeof sender);
    call->arg = arg;
    call_submit(call, &request);
    return true;
}
