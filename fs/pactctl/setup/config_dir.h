/* config_dir.h - changes the files of the configuration directory together.
 *
 * New files are first written to the subdirectory .staging. Renaming that to .staged commits them, and they are then
 * moved into place. If the process is killed, the next config_dir_open discards .staging and finishes .staged.
 *
 * The functions that return an exit code print a message first, unless the code is EXIT_DONE. */
#ifndef PACT_CONFIG_DIR_H
#define PACT_CONFIG_DIR_H

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>

#define CONFIG_INVITED "invited" /* the subdirectory with the keys of `invite --grant` */

enum config_file {
    FILE_REPLICA_KEY,
    FILE_MOUNT_KEY,
    FILE_PACTD_CONF,
    FILE_SERVERS,
    FILE_RENUMBERED,  /* see renumbering.h */
    FILE_FORMER_CONF, /* pactd.conf from before an unfinished `host configure` */
    CONFIG_FILES
};

struct config_dir {
    char *path;               /* absolute */
    bool is_default;          /* It is /etc/pactfs, which the units read. */
    int fd;                   /* locked with flock, or -1 */
    char *created;            /* the outermost directory that config_dir_open has created, or NULL */
    char *staging;            /* the path of .staging */
    bool has_finished_commit; /* config_dir_open has moved files of an interrupted command into place. */
    struct {
        char *path;
        char *old;   /* the text before the commit; NULL if the file did not exist */
        mode_t mode; /* the mode of the old file */
        bool is_committed;
    } files[CONFIG_FILES];
};

/* Creates the directory if it is missing, locks it and reads its files. Call config_dir_close even after a failure. */
int config_dir_open(struct config_dir *dir, const char *path);
/* Creates .staging, unless it exists. Files may then be written there directly. */
int config_dir_begin(struct config_dir *dir);
/* Writes one file to .staging. */
int config_dir_stage(struct config_dir *dir, enum config_file file, const char *content);
/* Moves the staged files into place. */
int config_dir_commit(struct config_dir *dir);
/* Puts back what the commit has replaced. */
void config_dir_undo(struct config_dir *dir);
/* Deletes CONFIG_INVITED with its keys. */
int config_dir_delete_invited(const struct config_dir *dir);
/* Discards uncommitted files, and removes the directories that config_dir_open created if they are empty. */
void config_dir_close(struct config_dir *dir);

#endif
