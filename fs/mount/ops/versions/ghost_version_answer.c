#include "fs/mount/ops/versions/ghost_version_answer.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/events/ghost_thread.h"
#include "fs/mount/versions/versions.h"

/* Returns for how many seconds the kernel may cache the attributes. A substituted owner is only for this ghost. */
static double describe_version(struct mount *mount, const struct version *version, struct stat *attr)
{
    inode_attr(mount, &version->stat, attr);
    const bool substituted = id_map_substitute(atomic_load(&mount->ghosts)->ids, attr);
    return version->is_fixed && !substituted ? VERSIONS_KEEP_S : 0;
}

static struct stat versions_directory_attr(void)
{
    return (struct stat){.st_ino = VERSIONS_DIRECTORY,
                         .st_mode = S_IFDIR | 0700,
                         .st_nlink = 2,
                         .st_uid = geteuid(),
                         .st_gid = getegid()};
}

/* The kernel ends the watches of a file when its last link is removed. So a version to be removed has one link, and one
 * more for each name that the view still counts. The view keeps a file whose other names are not subscribed. */
static nlink_t links_before_removal(struct mount *mount, uint64_t id)
{
    struct node_stat stat;
    return 1 + (mount_stat(mount, id, &stat) == ERR_OK ? stat.names : 0);
}

static void reply_shown(struct mount *mount, fuse_req_t req, const char *name)
{
    struct ghost_thread *thread = ghosts_thread(mount->ghosts, req);
    struct fuse_entry_param entry = {0};
    struct version version;
    mutex_lock(&thread->lock);
    const struct ghost_change *touch = thread->change;
    const bool removes = touch && touch->kind == GHOST_DELETE;
    entry.ino = touch && !strcmp(name, touch->name) ? touch->id : 0;
    mutex_unlock(&thread->lock);
    if (!versions_count(mount->versions, entry.ino, &version)) {
        send_reply_err(req, ENOENT);
        return;
    }
    entry.attr_timeout = describe_version(mount, &version, &entry.attr);
    if (removes)
        entry.attr.st_nlink = links_before_removal(mount, version.stat.id);
    if (send_reply_entry(req, &entry))
        versions_forget(mount->versions, entry.ino, 1);
}

bool ghost_versions_look_up(struct mount *mount, fuse_req_t req, fuse_ino_t parent, const char *name)
{
    if (version_is(parent)) {
        reply_shown(mount, req, name);
        return true;
    }
    if (parent != control_ino(CONTROL_DIRECTORY, mount->root) || strcmp(name, VERSIONS_DIRECTORY_NAME) != 0)
        return false;
    send_reply_entry(req, &(struct fuse_entry_param){.ino = VERSIONS_DIRECTORY,
                                                     .attr = versions_directory_attr(),
                                                     .attr_timeout = VERSIONS_KEEP_S});
    return true;
}

void ghost_versions_attr(struct mount *mount, fuse_req_t req, fuse_ino_t ino)
{
    struct stat attr = versions_directory_attr();
    struct version version;
    if (ino == VERSIONS_DIRECTORY)
        send_reply_attr(req, &attr, VERSIONS_KEEP_S);
    else if (versions_get(mount->versions, ino, &version))
        send_reply_attr(req, &attr, describe_version(mount, &version, &attr));
    else
        send_reply_err(req, ESTALE);
}
