/* files.h - paths, and whole reads and writes. */
#ifndef PACT_RECIPES_FILES_H
#define PACT_RECIPES_FILES_H

#include <limits.h>
#include <stdbool.h>
#include <sys/stat.h>

#include "proto/base/bytes.h"

/* Shell scripts use the lower descriptors for their own files. */
enum { FIRST_INHERITED_FD = 10 };

/* A path that does not fit is cut to a length that the kernel refuses, so it never names another file. */
struct pathname {
    char text[PATH_MAX + 1];
};
struct pathname pathname_format(const char *format, ...) __attribute__((format(printf, 1, 2)));
struct pathname pathname_join(const char *directory, const char *name);
struct pathname pathname_parent(const char *path);
struct pathname pathname_last(const char *path);
/* Replaces the path of a symlink with the path of its target. Returns false for any other path. */
bool pathname_follow_link(struct pathname *path);
/* Returns the absolute path without symlinks. The file need not exist. */
struct pathname pathname_resolve(const char *path);
/* Returns the PWD of a shell that starts in the directory. That is the inherited value if it names the directory, and
 * otherwise the path without symlinks. */
struct pathname pathname_for_pwd(const char *directory);

bool is_same_inode(const struct stat *a, const struct stat *b);

/* Bytes with a '\0' behind them. It begins as {0}, and the owner frees `at`. */
struct file_data {
    char *at;
    size_t len, room;
};
struct bytes file_data_bytes(const struct file_data *data);
struct file_data file_data_copy(const struct file_data *data);

/* The following functions return 0 or an errno. */

/* Appends what one read(2) gives. Returns ENODATA at the end of the file. */
int file_data_read_once(struct file_data *data, int fd);
/* Appends up to the end of the file. Returns EFBIG as soon as the data has more than `limit` bytes. */
int file_data_read(struct file_data *data, int fd, size_t limit);
/* Does the same from `offset`, and leaves the descriptor's own offset alone. -1 uses and moves that offset. */
int file_data_read_at(struct file_data *data, int fd, off_t offset, size_t limit);
int file_data_load(struct file_data *data, const char *path, size_t limit);
int write_fully(int fd, struct bytes bytes);
/* Creates the file with these further flags of open(2), and waits until the content is stored. */
int store_file(const char *path, int flags, struct bytes bytes);
/* Returns 0 if the name exists. */
int lookup_error(const char *path);

#endif
