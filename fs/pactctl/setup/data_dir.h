/* data_dir.h - takes a data directory away from its replica, for leave and restore.
 *
 * The replica's files are set aside in a subdirectory, because the data directory itself may be a mount point.
 *
 * The functions that return an exit code print a message first, unless the code is EXIT_DONE. */
#ifndef PACT_DATA_DIR_H
#define PACT_DATA_DIR_H

#include <stdbool.h>

struct data_dir {
    const char *path; /* borrowed */
    int fd;           /* -1 if the directory does not exist */
    int lock;         /* the replica's lock, after data_dir_lock; otherwise -1 */
    char *former;     /* the subdirectory that data_dir_set_aside has filled, or NULL */
};

/* Returns whether a file of this name is the replica's. The quickstart, for example, has a subdirectory there. */
bool is_replica_file(const char *name);

/* Returns whether a file of this name goes wherever the replica's log goes. */
bool is_store_file(const char *name);

/* A missing directory is no error. Call data_dir_close even after a failure. */
int data_dir_open(struct data_dir *data, const char *path);
/* Returns whether a replica has locked the directory. */
bool data_dir_is_in_use(const struct data_dir *data);
/* Returns whether the replica has ended because its ensemble has gone on without this data. That stays true if
 * data_dir_set_aside is interrupted. */
bool data_dir_is_superseded(const struct data_dir *data);
/* Sends SIGTERM to a replica that uses the directory, waits for its exit, and keeps other replicas out. */
int data_dir_lock(struct data_dir *data);
/* Moves the replica's files to a new subdirectory former-TIME, if there are any. It also finishes a move that was
 * interrupted. The directory must be locked. */
int data_dir_set_aside(struct data_dir *data);
/* Deletes all that data_dir_set_aside has ever moved. */
int data_dir_delete_former(struct data_dir *data);
void data_dir_unlock(struct data_dir *data);
void data_dir_close(struct data_dir *data);

#endif
