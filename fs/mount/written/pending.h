/* pending.h - the life of a pending version, from its beginning to its end. Only this folder includes it. */
#ifndef PACT_PENDING_H
#define PACT_PENDING_H

#include "fs/mount/written/written.h"

static inline bool pending_is_sealed(const struct pending_version *version)
{
    return version->state == PENDING_QUEUED || version->state == PENDING_SENT;
}

/* Returns whether writes can join the version. */
static inline bool pending_is_open(const struct pending_version *version)
{
    return version->state == PENDING_EMPTY || version->state == PENDING_WRITTEN;
}

bool pending_has_writer(const struct pending_version *version, const struct descriptor *descriptor);
/* Returns whether one of the version's descriptors was opened or written by a member of the family. */
bool pending_is_owned(const struct pending_version *version, const struct family *family);
/* Returns whether all processes of the host see the version. */
bool pending_is_public(const struct pending_version *version);
/* Returns whether the version is dropped when the process `opener` is killed. */
bool pending_dies_with(const struct pending_version *version, int32_t opener);
/* Returns whether the version has no descriptor but this one. */
bool pending_is_alone(const struct pending_version *version, const struct descriptor *descriptor);
/* Returns the version that the descriptor writes to and that is not sealed, or NULL. */
struct pending_version *pending_of(const struct descriptor *descriptor);
/* Returns whether changes that were made through the descriptor are in a version, or were lost. */
bool pending_is_dirty(const struct descriptor *descriptor);

/* Returns a new EMPTY version without writers. The caller gives it a writer, or seals it. */
struct pending_version *pending_new(struct written *written, struct written_file *file, const struct actor *actor);
void pending_join(struct pending_version *version, struct descriptor *descriptor);
/* Puts a version into a file's list, and takes it out of the list of its previous file, if it has one. */
void pending_place(struct pending_version *version, struct written_file *file);
/* Brings the `dirty` marks of the version's writers up to date. */
void pending_mark(const struct pending_version *version);
/* Makes a version QUEUED, unless it is sealed already, and sends the file's next version if it can. */
void pending_seal(struct written *written, struct pending_version *version);
void pending_send_next(struct written *written, struct written_file *file);
void pending_await(struct pending_version *version, struct waiter *waiter); /* The waiter may be NULL. */
/* Tells a waiter the result of one of the versions that it waits for. */
void waiter_answer(struct written *written, struct waiter *waiter, int code);
/* Lets the version's waiters go on, with this result. */
void pending_answer(struct written *written, struct pending_version *version, int code);
/* Makes an open version DORMANT. */
void pending_suspend(struct written *written, struct pending_version *version);
/* Answers the version's waiters and frees it. */
void pending_end(struct written *written, struct pending_version *version, int code);
/* Ends a version whose changes are lost. Its writers get the error, and lose their other versions too. */
void pending_fail(struct written *written, struct pending_version *version, int code);
/* Fails the file's versions that are not SENT and have a writer with an error. */
void pending_fail_broken(struct written *written, const struct written_file *file);
/* Makes a SENT version the first QUEUED one, or fails it if a writer has got an error meanwhile. */
void pending_requeue(struct written *written, struct pending_version *version);
/* Ends the truncations and creations that wait in the file, and that a change numbered `changed` has overtaken. */
void pending_supersede(struct written *written, struct written_file *file, uint64_t changed);
/* Gives a descriptor its error, unless it has one. */
void descriptor_break(struct written *written, struct descriptor *descriptor, int code);

void timer_set(struct written *written, struct written_timer *timer, uint64_t now_ms); /* one interval from now */
void timer_cancel(struct written *written, struct written_timer *timer);
/* Seals a version whose interval ended while another commit of the file was under way. It is in commit.c. */
void timers_catch_up(struct written *written, struct written_file *file, uint64_t now_ms);

/* --- generations: generation.c --- */

/* Makes the descriptors that read a generation fall behind, with `last` as the generation's last content. */
void generation_end(struct written *written, struct written_file *file, uint64_t generation, struct data *last,
                    int64_t mtime_ns);
/* Makes a descriptor read a generation that has not ended. */
void generation_enter(struct written *written, struct descriptor *descriptor, uint64_t generation);
void generation_fall_behind(struct written *written, struct descriptor *descriptor);
/* Records the content that a descriptor is shown, unless its scan keeps the previous content. */
void generation_keep(struct descriptor *descriptor, struct data *data, int64_t mtime_ns);
/* Sets the file's committed content. `replaced` begins a new generation. */
void generation_commit(struct written *written, struct written_file *file, struct committed now, bool replaced);
/* Moves on the descriptors of the family's process, which has changed the file. Its ancestors' descriptors that are
 * behind learn which child to wait for. */
void generation_changed_by(struct written *written, struct written_file *file, const struct family *family);
/* Puts each version of the file that changes it in place onto the newest content below it. */
void generation_rebase(struct written_file *file);

/* --- scans: scan.c --- */

/* Returns whether two contents agree in their first `end` bytes. `before` must have that many. */
bool scan_same_start(const struct data *before, const struct data *after, uint64_t end);
bool scan_continues(const struct descriptor *descriptor, uint64_t offset);
/* Returns whether a read at this offset begins or continues a scan. Unless it continues one, the old scan ends. */
bool scan_includes(const struct written *written, struct descriptor *descriptor, uint64_t offset);
/* Returns whether the descriptor's scan must go on with the kept content instead of `data`. */
bool scan_refuses(struct descriptor *descriptor, const struct data *data);
/* Ends the scans that must see a change by this family. `writer` is the descriptor of the change, or NULL. */
void scans_end(struct written_file *file, const struct descriptor *writer, const struct family *family);

#endif
