/* data.h - a znode's data: one immutable, reference-counted version of at most LIMIT_FILE_BYTES.
 *
 * Data is held in blocks of LIMIT_BLOCK_BYTES that versions share, so that an append or a small edit of a large file
 * costs its own size. Counts are atomic: a reader in another thread may keep a version while the tree moves on. */
#ifndef PACT_DATA_H
#define PACT_DATA_H

#include "proto/request.h"

struct data;

/* A version holding a copy of the bytes. len ≤ LIMIT_FILE_BYTES (asserted). Never NULL; the caller owns one count. */
struct data *data_new(const void *at, size_t len);

/* Returns a placeholder for content that a view does not have. It has the size and the hash of the content, and reads
 * as zeros. LIMIT_BLOCK_BYTES < size ≤ LIMIT_FILE_BYTES (asserted). The caller owns one count. */
struct data *data_absent(size_t size, uint64_t hash);

/* NULL is allowed in all of the following and means empty. */
struct data *data_ref(struct data *data);
void data_unref(struct data *data);
size_t data_size(const struct data *data);
bool data_is_absent(const struct data *data); /* made by data_absent */

/* The sum over blocks of a hash of (block, index): part of the digest. 0 for empty data. */
uint64_t data_hash(const struct data *data);

/* Copies up to len bytes from offset; returns how many (0 at or past the end). */
size_t data_read(const struct data *data, uint64_t offset, void *to, size_t len);

/* Carries out the edits on `from` and gives a new version in *to (one count, the caller's; NULL if it is empty);
 * `from` is untouched.
 * ERR_OK, or ERR_TOO_BIG or ERR_INVALID with *to untouched. Blocks not edited are shared. */
int data_edit(const struct data *from, const struct edit *edits, size_t count, struct data **to);

/* Fills in the data of an EDIT_REMOVE_HEAD: the file's version and its count of rewrites, both little-endian. */
void data_head_mark(uint32_t version, uint32_t rewrites, uint8_t mark[HEAD_MARK_BYTES]);

/* Works like data_edit with one EDIT_APPEND, for a draft. The result has at most LIMIT_DRAFT_BYTES (asserted). */
struct data *data_append(const struct data *from, struct bytes bytes);

/* Whether `after` has bytes at or after *offset that `before` does not share with it: where, a block at most. Only of
 * versions of more than one block; then both have their sizes, and each block that is not told is the same. */
bool data_next_difference(const struct data *before, const struct data *after, uint64_t *offset, size_t *len);

#endif
