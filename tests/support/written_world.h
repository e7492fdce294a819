/* written_world.h - the world around the state machine of open files: the programs, the tree and the replicas. The
 * functions check the machine's invariants after each input, and assert with cmocka. */
#ifndef PACT_TEST_WRITTEN_WORLD_H
#define PACT_TEST_WRITTEN_WORLD_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fs/mount/buffer/machine.h"

enum { FILES = 3, FDS = 6, CALLS = 8, FLIGHTS = 64, INTERVAL_MS = 1000 };
enum { READ = 1, WRITE = 2, CREATE = 4, UNCONFIRMED = 8 };
/* CHILD is a child of PARENT. The mount cannot see the process UNSEEN. */
enum { UNSEEN, PARENT, CHILD, STRANGER, PROCESSES };

struct file {
    struct written_file *written; /* NULL while the file is not open. */
    struct committed tree;
};

struct fd {
    struct descriptor *descriptor; /* NULL while it is closed. */
    struct bookmark bookmark;
};

struct call {
    struct waiter waiter;
    bool waits;
};

struct world {
    struct written written;
    struct file files[FILES];
    struct fd fds[FDS];
    struct call calls[CALLS];
    struct written_commit flights[FLIGHTS]; /* The commits without an answer, the oldest first. */
    size_t flight_count;
    uint64_t sessions, random;
    struct written_loss loss; /* The last one. */
    unsigned loss_count;
    bool is_child_reaped;
};

extern struct world world;
extern struct written *const machine;

/* Each actor is a millisecond later than the last one. */
struct actor world_actor_of(int32_t pid);
/* Checks the invariants, and takes the commits and the answers. Call it after a direct input to the machine. */
void world_take_outputs(void);
/* Returns NULL if all calls wait. */
struct call *world_new_call(bool final);
/* Ends the inputs of a call, and returns the call. */
struct call *world_await(struct call *call);

/* --- the tree --- */

struct written_file *world_open_file(struct file *file);
void world_tell_tree(struct file *file);
void world_edit_tree(struct file *file, const struct edit *edits, size_t count);
void world_replace_remotely(struct file *file, const char *text);
void world_make_unborn(struct file *file);
bool world_is_in_tree(const struct file *file);

/* --- the replicas --- */

/* Answers a commit in flight. With ERR_OK, the commit is applied to the tree first. */
void world_answer_flight(size_t index, int code);
/* Answers the oldest commit. */
void world_answer(int code);

/* --- the programs. Each function gives one input, and takes the outputs. --- */

struct descriptor *world_open_at(struct fd *fd, struct file *file, int32_t pid, unsigned flags);
void world_close_fd(struct descriptor *descriptor);
void world_put(struct descriptor *descriptor, int32_t pid, uint64_t offset, const char *text);
/* Gives the write of a mapped page, for which the kernel has chosen this descriptor. */
void world_store(struct descriptor *descriptor, uint64_t offset, const char *text);
void world_empty(struct descriptor *descriptor, int32_t pid);
struct call *world_append(struct descriptor *descriptor, int32_t pid, const char *text);
struct call *world_flush(struct descriptor *descriptor);
/* Gives the FLUSH of a process that has no duplicate and no heir. */
struct call *world_close_by(struct descriptor *descriptor, int32_t pid, bool killed);
struct call *world_release(struct descriptor *descriptor);
struct call *world_announce(int32_t pid, struct announcement announcement);
struct call *world_settle(struct file *file, int32_t pid);

/* --- the mount --- */

void world_pass(uint64_t ms, bool reachable);
void world_set_session(uint64_t session);
void world_free_file(struct file *file);
/* Closes all descriptors as a killed worker does: the bookmarks stay as they are. */
void world_drop_machine(void);
/* Drops the machine as a killed worker does, and restores the descriptors from their bookmarks. */
void world_replace_worker(void);
/* These two are cmocka's setup and teardown. Each file begins with eight dots. */
int world_begin(void **unused);
int world_end(void **unused);

#endif
