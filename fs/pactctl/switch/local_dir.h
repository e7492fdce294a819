/* local_dir.h - durable changes in a directory that may belong to a service's user. No function follows a symlink in
 * the directory.
 *
 * The functions that return an exit code print a message first, unless the code is EXIT_DONE. */
#ifndef PACT_SWITCH_LOCAL_DIR_H
#define PACT_SWITCH_LOCAL_DIR_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>

/* All zeros mean that it is not open. */
struct local_dir {
    char *path;
    int fd;
};

int local_dir_open(struct local_dir *dir, const char *path);
/* Opens a subdirectory. If `like` is not NULL, a missing one is created with that owner and mode. Close `dir` even
 * after a failure. */
int local_dir_enter(struct local_dir *dir, const struct local_dir *parent, const char *name, const struct stat *like);
void local_dir_close(struct local_dir *dir);

/* Prints errno for a name in the directory, and returns EXIT_FAILED. */
int local_dir_fail(const struct local_dir *dir, const char *name);
/* Returns all zeros if the name does not exist. Any other error ends the process with a message. */
struct stat local_dir_stat(const struct local_dir *dir, const char *name);
/* Calls `visit` for each name until it fails. */
int local_dir_each(const struct local_dir *dir, int (*visit)(const struct local_dir *dir, const char *name, void *arg),
                   void *arg);
int local_dir_sync(const struct local_dir *dir);
/* Keeps other switches out until the directory is closed. */
int local_dir_lock(const struct local_dir *dir);

/* Replaces a file by an empty one with the owner of `like` and its permissions to read. Returns NULL after a message.
 */
FILE *local_dir_create(const struct local_dir *dir, const char *name, const struct stat *like);
/* Syncs and closes such a file, and syncs its name. */
int local_dir_finish(const struct local_dir *dir, const char *name, FILE *file);
int local_dir_write(const struct local_dir *dir, const char *name, const char *content, const struct stat *like);
/* Removes a file, or a subdirectory with its files. A missing name is no error. */
int local_dir_remove(const struct local_dir *dir, const char *name);

/* Between these two calls, the files that other code creates belong to the directory's owner. */
void local_dir_act_as_owner(const struct local_dir *dir);
void local_dir_act_as_caller(void);

/* Returns `prefix` followed by a time in seconds since 1970, as in former-20270102T060000Z. The caller frees it. */
char *dated_name(const char *prefix, uint64_t seconds);

#endif
