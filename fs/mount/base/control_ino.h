/* control_ino.h - the inode numbers of the files in .pact (control.h): the top bit, then the kind, then the directory's
 * id. */
#ifndef PACT_CONTROL_INO_H
#define PACT_CONTROL_INO_H

#define FUSE_USE_VERSION 314
#include <fuse_lowlevel.h>
#include <stdbool.h>

/* The kernel keeps these numbers across a reload, so a new file comes last. An earlier release must take the node ID
 * of that file for one of its own; see control_ino.c. */
enum control {
    CONTROL_NONE,
    CONTROL_DIRECTORY, /* .pact itself */
    CONTROL_STAT,
    CONTROL_CHILDREN,
    CONTROL_QUOTA,
    CONTROL_DATA,
    CONTROL_LOCKS,
    CONTROL_SESSION, /* This file and the next three exist only in the mount's root. */
    CONTROL_ENSEMBLE,
    CONTROL_CALLS,
    CONTROL_METRICS,
    CONTROL_AT, /* The directory .pact/at, which shows history. */
    CONTROL_TXN,
    CONTROL_TURN,
    CONTROL_END,
};

#define CONTROL_NAME ".pact"

bool control_is(fuse_ino_t ino);
bool control_writable(enum control kind);
/* Returns the name of a file in .pact, or that of .pact itself for CONTROL_DIRECTORY. */
const char *control_file_name(enum control kind);
enum control control_kind(fuse_ino_t ino);
uint64_t control_id(fuse_ino_t ino); /* Returns the id of the directory. */
fuse_ino_t control_ino(enum control kind, uint64_t id);

#endif
