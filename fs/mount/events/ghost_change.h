/* ghost_change.h - one change that a ghost must announce to inotify watchers, described by ids and names. */
#ifndef PACT_GHOST_CHANGE_H
#define PACT_GHOST_CHANGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/request.h"

enum ghost_kind {
    GHOST_CREATE = 1,
    GHOST_DELETE,
    GHOST_RENAME,
    GHOST_EXCHANGE,
    GHOST_DATA,
    GHOST_ATTR,
    GHOST_TOUCH, /* The content of a virtual file has changed. No name is needed. */
};

/* Names are NUL-terminated and borrowed; "" for the mount's root, which has parent 0. */
struct ghost_change {
    enum ghost_kind kind;
    enum node_kind node_kind;
    uint64_t id;      /* The znode, or for GHOST_TOUCH the inode. */
    uint64_t name_id; /* The id of a hard link (node_name_id), or 0 for a file's first name. */
    uint64_t parent;  /* The directory of `name`. A RENAME with 0 brings the znode from nowhere. */
    /* RENAME, EXCHANGE: the directory of `to_name`. CREATE: the directory in which the znode was announced before, or
     * 0. */
    uint64_t to_parent;
    uint64_t other;         /* RENAME: the replaced znode, or 0. EXCHANGE: the znode at `to_name`. */
    uint64_t other_name_id; /* The name_id of `other`. */
    enum node_kind other_kind;
    uint64_t replaced_in; /* DELETE: the directory of the local rename that has replaced the znode, or 0. */
    bool linked;          /* The znode that loses its name in a DELETE or RENAME still has another hard link. */
    bool data;            /* CREATE: the file has content, which is announced too. */
    bool stays_open;      /* DATA, CREATE: no writer has closed the file, so CLOSE_WRITE is not raised */
    bool unmodified;      /* DATA: a writer has only closed the file, so MODIFY is not raised */
    bool reopened;        /* DATA, CREATE: the file was written again after the close, so MODIFY follows CLOSE_WRITE */
    bool own; /* DATA: this mount committed it, so its kernel raises all events except the MODIFY after the commit. */
    bool nameless; /* DATA, ATTR: the node was renamed through this mount, so it is opened by its inode. */
    bool returns;  /* CREATE: the kernel still has this directory, which had left the key's grant. */
    uint64_t zxid; /* The entry that made the change, or 0 if there is none. */
    const char *name, *to_name;
};

/* Returns whether a change of this kind creates, deletes or renames. */
bool ghost_structural(enum ghost_kind kind);

/* Returns the znode that loses its name in a DELETE or a RENAME, or 0. */
static inline uint64_t ghost_unlinked(const struct ghost_change *change)
{
    return change->kind == GHOST_DELETE ? change->id : change->other;
}

/* Returns the znode that loses its last name in a RENAME, or 0. */
static inline uint64_t ghost_replaced(const struct ghost_change *change)
{
    return change->kind == GHOST_RENAME && !change->linked ? change->other : 0;
}

/* Returns whether the change takes a directory from one directory to another. */
static inline bool ghost_moves_directory(const struct ghost_change *change)
{
    return change->to_parent && change->to_parent != change->parent &&
           (change->node_kind == KIND_DIRECTORY ||
            (change->kind == GHOST_EXCHANGE && change->other_kind == KIND_DIRECTORY));
}

/* Returns the directory that the change removes or replaces, or 0. */
static inline uint64_t ghost_removed_directory(const struct ghost_change *change)
{
    if (change->kind == GHOST_DELETE && change->node_kind == KIND_DIRECTORY)
        return change->id;
    return change->kind == GHOST_RENAME && change->other_kind == KIND_DIRECTORY ? change->other : 0;
}

#endif
