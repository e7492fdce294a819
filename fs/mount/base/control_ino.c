#include "fs/mount/base/control_ino.h"

#include "proto/base/limits.h"

#define CONTROL_BIT   (1ull << 63)
#define CONTROL_SHIFT 56
/* Release 1.6.0 indexes a table with the kind, and ignores this bit. So `turn` has the kind of `stat` and this bit.
 * After a reload to that release, an open `turn` is a harmless file that refuses locks. */
#define TURN_BIT      (1ull << 55)

bool control_is(fuse_ino_t ino)
{
    return ino & CONTROL_BIT;
}

enum control control_kind(fuse_ino_t ino)
{
    return ino & TURN_BIT ? CONTROL_TURN : (enum control)((ino & ~CONTROL_BIT) >> CONTROL_SHIFT);
}

uint64_t control_id(fuse_ino_t ino)
{
    return ino & LIMIT_NODE_ID;
}

fuse_ino_t control_ino(enum control kind, uint64_t id)
{
    const bool is_turn = kind == CONTROL_TURN;
    return CONTROL_BIT | (uint64_t)(is_turn ? CONTROL_STAT : kind) << CONTROL_SHIFT | (is_turn ? TURN_BIT : 0) | id;
}

bool control_writable(enum control kind)
{
    return kind == CONTROL_CHILDREN || kind == CONTROL_QUOTA || kind == CONTROL_DATA;
}

const char *control_file_name(enum control kind)
{
    static const char *const names[CONTROL_END] = {[CONTROL_DIRECTORY] = CONTROL_NAME,
                                                   [CONTROL_STAT] = "stat",
                                                   [CONTROL_CHILDREN] = "children",
                                                   [CONTROL_QUOTA] = "quota",
                                                   [CONTROL_DATA] = "data",
                                                   [CONTROL_LOCKS] = "locks",
                                                   [CONTROL_SESSION] = "session",
                                                   [CONTROL_ENSEMBLE] = "ensemble",
                                                   [CONTROL_CALLS] = "calls",
                                                   [CONTROL_METRICS] = "metrics",
                                                   [CONTROL_AT] = "at",
                                                   [CONTROL_TXN] = "txn",
                                                   [CONTROL_TURN] = "turn"};
    return names[kind];
}
