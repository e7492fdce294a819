/* generated.h - a local file that a service reads. The last good file stays until a checked one is in place, and only
 * then comes the reload. A reload that is due is marked on the disk, so that a restarted recipe repeats the reload. */
#ifndef PACT_RECIPES_GENERATED_H
#define PACT_RECIPES_GENERATED_H

#include <stdint.h>

#include "fs/recipes/base/files.h"

/* Each recipe keeps its released files, so that old and new programs exclude each other and share the mark. */
enum generated_layout {
    LAYOUT_RENDER,    /* .FILE.state is the lock, and is not empty while a reload is due. */
    LAYOUT_DISCOVERY, /* .FILE.lock is the lock, and FILE.reload exists while a reload is due. */
};

struct generated {
    /* The caller sets these. */
    enum generated_layout layout;
    const char *check;   /* A shell command that gets the new file as $1, or NULL. */
    char *const *reload; /* NULL if there is none. */

    struct pathname path, draft_path, mirror, mark;
    int draft;          /* The caller writes the new content to this descriptor. */
    uint64_t reload_ms; /* When the reload is due, on clock_boot_ms, or NO_LIMIT_MS. */
};

/* The functions that return a bool print a message on failure. */

/* Takes the lock, which lasts until the process ends. */
bool generated_open(struct generated *file, const char *path);
/* Opens an empty draft with the file's owner and permissions. generated_discard must follow after a success. */
bool generated_begin(struct generated *file);
/* Checks the draft and puts it in place, unless the file has that content already. */
bool generated_install(struct generated *file);
void generated_discard(struct generated *file);
/* Runs the reload if it is due. */
void generated_reload(struct generated *file);

#endif
