/* pending.h - the life of a pending version, from its beginning to its end. Only this folder includes it. */
#ifndef PACT_PENDING_H
#define PACT_PENDING_H

#include "fs/mount/buffer/machine.h"

bool pending_has_writer(const struct pending_version *version, const struct descriptor *descriptor);
/* Returns whether the process has opened one of the version's descriptors, or was the last to write through one. */
bool pending_is_of(const struct pending_version *version, int32_t pid);
/* Returns whether that holds for a member of the family. */
bool pending_is_owned(const struct pending_version *version, const struct family *family);
/* Returns whether the version's writer may be waiting for the family's process: the writer is that process, or has
 * started it since the open. */
bool pending_is_around(const struct pending_version *version, const struct family *family);
bool pending_has_author(const struct pending_version *version, int32_t pid);
/* Returns whether the version has no descriptor but this one. */
bool pending_is_alone(const struct pending_version *version, const struct descriptor *descriptor);
/* Returns the file's buffer if the descriptor has a part in it, or else NULL. */
struct pending_version *pending_of(const struct descriptor *descriptor);
/* Returns whether the buffer, which may be NULL, is dropped if its descriptors are released now. */
bool pending_is_doomed(const struct pending_version *buffer);
/* Returns whether anything is lost if the version is not committed. */
bool pending_has_changes(const struct pending_version *version);
/* Returns whether changes that were made through the descriptor are in a version, or were lost. */
bool pending_is_dirty(const struct descriptor *descriptor);

/* Returns a new EMPTY version without writers. The caller gives it a writer, or seals it. */
struct pending_version *pending_new(struct written *written, struct written_file *file, struct author author);
/* Makes each change of a version's state, and asserts that the table of machine.h has it. */
void pending_enter(struct written *written, struct pending_version *version, enum pending_state state);
void pending_join(struct pending_version *version, struct descriptor *descriptor);
/* Takes the descriptor out of the versions, and drops a buffer that has no other descriptor. */
void pending_leave(struct written *written, struct descriptor *descriptor);
/* Puts a version into a file's list, and takes it out of the list of its previous file, if it has one. */
void pending_place(struct pending_version *version, struct written_file *file);
/* Brings the `dirty` marks of the version's writers up to date. */
void pending_mark(const struct pending_version *version);
/* Makes one edit of the version's stage: a PUT, a TRUNCATE or a GROW within LIMIT_FILE_BYTES. */
void pending_edit(struct written *written, struct pending_version *version, struct edit edit);
/* Makes a version cease to be a bare truncation. */
void pending_end_truncation(struct pending_version *version);
/* Takes all edits out of a version. */
void pending_clear(struct written *written, struct pending_version *version);
/* Makes a version QUEUED, unless it is sealed already, and sends the file's next version if it can. */
void pending_seal(struct written *written, struct pending_version *version);
void pending_send_next(struct written *written, struct written_file *file);
void pending_await(struct pending_version *version, struct awaiting awaiting); /* The waiter may be NULL. */
void pending_commit(struct written *written, struct pending_version *version, struct waiter *waiter); /* Does both. */
/* Returns whether the result of a commit says nothing against its content. */
bool is_outage(int code);
/* Tells a waiter the result of one of the versions that it waits for. */
void waiter_answer(struct written *written, struct waiter *waiter, int code);
/* Lets the version's waiters go on, with this result. */
void pending_answer(struct written *written, struct pending_version *version, int code);
/* Answers the waiters of a version that is committed or has no changes, and frees the version. */
void pending_end(struct written *written, struct pending_version *version, int code);

void timer_set(struct written *written, struct written_timer *timer); /* one interval from now */
void timer_set_at(struct written *written, struct written_timer *timer, uint64_t due_ms);
void timer_cancel(struct written *written, struct written_timer *timer);
/* Makes the calls that wait for the file look again. */
void visits_wake(struct written *written, const struct written_file *file);

/* Seals a buffer that was only waiting for another commit, or for the end of a pass. It is in commit.c. */
void timers_catch_up(struct written *written, struct written_file *file);
/* Returns the buffer if another process than the family's may be halfway through writing over the file from its
 * start, or else NULL. It is in wait.c. */
const struct pending_version *pending_overwrite(const struct written_file *file, const struct family *family);

/* --- losses: loss.c --- */

/* Call this for a version that is committed. If it is a rewrite, the file's earlier losses are forgotten. */
void pending_replace_losses(struct written *written, const struct pending_version *version);
/* Ends a version without a commit. No other function does that. `cause` is as in struct written_loss. */
void pending_discard(struct written *written, struct pending_version *version, int cause);
/* Discards a version. Its writers lose their other versions too. */
void pending_fail(struct written *written, struct pending_version *version, int code);
/* Fails the file's buffer if that is incomplete. The file may be NULL. */
void pending_fail_incomplete(struct written *written, const struct written_file *file);
/* Fails the file's versions that are not SENT and have a writer with an error. */
void pending_fail_broken(struct written *written, const struct written_file *file);
/* Gives a descriptor its error, unless it has one. */
void descriptor_break(struct written *written, struct descriptor *descriptor, int code);
/* Does so for a restored descriptor whose changes have ended with the previous worker. */
void descriptor_lose_worker(struct written *written, struct descriptor *descriptor);

/* --- bare truncations: truncation.c --- */

/* Makes a version that was just emptied a bare truncation of the file's committed content. */
void truncation_begin(struct pending_version *version, enum truncation_state state, int64_t wall_ns);
/* Follows a commit that has changed the file's content, which was `before`. */
void truncations_follow(struct written *written, struct written_file *file, const struct data *before, bool replaced);
/* Notes that the tree has all commits from before the version was sent. */
void truncations_place(const struct pending_version *answered);
/* Brings the stage of a version up to date, unless its transaction is in flight. */
void truncation_restage(struct written *written, struct pending_version *version);
/* Makes the commit of a bare truncation fail rather than remove a commit that this host has not seen. */
void truncation_guard(const struct pending_version *version, struct written_commit *commit);
/* Notes that a rewrite is finished. `opener` is its process, or 0. */
void rewrites_overtake(struct written_file *file, int32_t opener);

#endif
