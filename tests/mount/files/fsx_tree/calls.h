/* calls.h - the operations of the test. Each makes random calls on one host, and compares their results with the
 * model. An operation that finds nothing to work on does nothing. */
#ifndef PACT_TESTS_FSX_TREE_CALLS_H
#define PACT_TESTS_FSX_TREE_CALLS_H

#include "tests/mount/files/fsx_tree/model.h"

/* --- changes.c --- */

/* These three do not wait until the host has heard of the other host's changes. */
void do_rewrite(int host);
void do_append(int host);
void do_chmod(int host);

void do_replace(int host);
void do_rename(int host);
void do_link(int host);
void do_unlink(int host);
/* Moves a directory across the grant's border. */
void do_move(int host);
/* Creates a file with a lifetime token. */
void do_lifetime(int host);
/* Creates a file through a descriptor that may write, although the file's mode forbids writing. */
void do_read_only(int host);
/* Starts a process that owns a new file, or ends the one that was started last on this host. */
void do_owner(int host);
void end_owners(void);

/* --- reads.c --- */

/* From now on each open for reading must show the newest state, as consistency=open promises. */
void reads_must_be_current(void);
/* These two do not wait either. */
void do_read(int host);
void do_reopen(int host);

/* Keeps a descriptor of a file, for do_reopen. */
void do_hold(int host);
/* Compares a directory's names, attributes and contents with the model. */
void do_list(int host);
void check_directory(int host, int directory);
/* Reads other directories, so that a mount with little memory evicts those of the model. */
void do_browse(int host);

/* --- watches.c --- */

/* Begins to watch on a host that raises events. The other functions ignore other hosts. */
void watches_begin(int host);
/* Watches a single file. */
void do_watch(int host);
/* Creates and removes a name in a directory that the other host watches. */
void do_blink(int host);
/* Waits for every event that is owed to the host. */
void do_listen(int host);
/* Notes that each watch of the file is owed these events. */
void watches_owe(const struct file *file, uint32_t mask);
/* Notes that the team has appended to the file. The close is reported after close(2), if the key still allows that. */
void watches_owe_late_close(const struct file *file);
/* Notes which watched files have lost their last visible name. It runs after each operation. */
void watches_review(void);

#endif
