/* ghost_change.h - one thing to announce: what changed, by ids and names. */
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
    GHOST_TOUCH, /* the content of a virtual file, which has no name that matters */
};

/* Names are NUL-terminated and borrowed; "" for the mount's root, which has parent 0. */
struct ghost_change {
    enum ghost_kind kind;
    enum node_kind node_kind;
    uint64_t id;            /* the znode; GHOST_TOUCH: the inode */
    uint64_t name_id;       /* of a further name of a file (node_name_id); 0: its first, which has the znode's id */
    uint64_t parent;        /* the directory of `name` */
    uint64_t to_parent;     /* RENAME, EXCHANGE: of `to_name`. CREATE: where the znode was announced before, or 0 */
    uint64_t other;         /* RENAME: the znode it replaces, or 0; EXCHANGE: the one at to_name */
    uint64_t other_name_id; /* as name_id */
    enum node_kind other_kind;
    bool linked;     /* DELETE: the znode lives on, by another name. RENAME: the one that it replaces does */
    bool data;       /* CREATE: with content, which is announced too */
    bool stays_open; /* DATA, CREATE: no writer has closed the file, so CLOSE_WRITE is not raised */
    bool unmodified; /* DATA: a writer has only closed the file, so MODIFY is not raised */
    bool reopened;   /* DATA, CREATE: the file was written again after the close, so MODIFY follows CLOSE_WRITE */
    bool own;        /* DATA: committed through this mount, whose kernel raises all but the MODIFY after it */
    bool nameless;   /* DATA, ATTR: found by its inode; it has got another name through this mount */
    uint64_t zxid;   /* of the entry that brought it; 0: none did */
    const char *name, *to_name;
};

#endif
