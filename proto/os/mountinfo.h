/* mountinfo.h - reads the kernel's table of the mounts in a process's namespace (proc(5)). */
#ifndef PACT_MOUNTINFO_H
#define PACT_MOUNTINFO_H

#include <stdbool.h>
#include <stdio.h>
#include <sys/types.h>

/* A table that is being read, and its current line. */
struct mountinfo {
    FILE *file; /* NULL: the table cannot be read, and has no lines */
    long long id, parent;
    dev_t device;
    char *root, *point, *type, *source; /* without escapes; valid until the next line */
    uid_t owner;                        /* The user who has made a FUSE mount, or else 0. */
    char *text;
    size_t room;
};

/* pid 0 is the caller. Returns false if the table cannot be read; it is to be closed either way. */
bool mountinfo_open(struct mountinfo *table, pid_t pid);
/* Goes to the next line. Returns false at the end. */
bool mountinfo_next(struct mountinfo *table);
void mountinfo_close(struct mountinfo *table);

#define MOUNT_TYPE        "fuse.pactfs"
#define MOUNT_PLACEHOLDER "pactfs-placeholder" /* The source of the empty filesystem that stands in for a mount. */
enum mounted { MOUNTED_NOTHING, MOUNTED_PLACEHOLDER, MOUNTED_PACTFS, MOUNTED_OTHER };
/* Returns what is on top at exactly this path. It asks no filesystem. */
enum mounted mountinfo_top(const char *point);

#endif
