/* open.h - makes the handle of an open, once everything that the open needs is in the view. */
#ifndef PACT_OPEN_H
#define PACT_OPEN_H

#include <fcntl.h>

#include "fs/mount/files/content.h"
#include "fs/mount/files/file.h"
#include "fs/mount/files/origin.h"

struct opening {
    fuse_ino_t ino;
    struct fuse_file_info fi;
    struct content_wait content;
    bool spares_content; /* It appends or rewrites, and does without the old content. */
    bool is_unchecked;   /* It goes on in a long outage, with a fixed origin. */
    bool made;           /* the call has created the file, which is unborn */
    bool current;       /* The call's path led to the file at some time during the call. The file may be gone by now. */
    bool repeated;      /* the kernel may be repeating the call, and would not do that a second time */
    uint64_t began_ms;  /* When the open first had to wait for another process, or 0. */
    struct trail trail; /* Set only for an open for writing. */
    struct origin *origin; /* Owned. NULL if the first commit need not check the path. */
};

static inline bool open_writes(int flags)
{
    return (flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC);
}

/* Opens a handle if the file may be opened, and stores it in opening->fi.fh. Takes over the origin. Returns ERR_OK, or
 * an error and no handle. The caller answers ERR_NO_NODE with ESTALE. With ERR_BUSY the visit has to wait, and the
 * opening keeps its origin. */
int open_handle(fuse_req_t req, struct opening *opening, struct visit *visit);

#endif
