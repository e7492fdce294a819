/*
 * trail.h - the audit trail: short records of the changes within a time span, in a bounded amount of memory.
 *
 * Each record has an owner. A full trail drops the oldest records of the owner that takes the most space, so an owner
 * with no more than an equal share loses nothing. For each owner, one gap covers all records that were dropped early.
 *
 * The functions are pure.
 */
#ifndef PACT_TRAIL_H
#define PACT_TRAIL_H

#include "proto/base/limits.h"
#include "proto/codec.h"

enum { TRAIL_OWNER_BYTES = LIMIT_PRINCIPAL_BYTES + 16 };

/* The state after an entry. */
struct trail_point {
    uint64_t zxid;
    int64_t stamp_ns;
};

/* A record with an empty body is a gap: changes of the owner are missing after `previous` and up to `at`. */
struct trail_record {
    struct bytes owner; /* at most TRAIL_OWNER_BYTES; empty stands for anybody */
    uint64_t previous;  /* the zxid of the entry before */
    struct trail_point at;
    uint32_t index; /* of the change within its entry */
    struct bytes body;
};

struct audit_trail;

struct audit_trail *trail_new(int64_t span_ns, size_t max_bytes); /* never NULL */
void trail_free(struct audit_trail *trail);                       /* NULL is allowed */
size_t trail_bytes(const struct audit_trail *trail);              /* the memory of its records */

/* Copies a record or a gap. Records must come in the order of their entries. */
void trail_add(struct audit_trail *trail, const struct trail_record *record);
/* Notes that all records up to this entry were added. */
void trail_advance(struct audit_trail *trail, struct trail_point end);
/* Notes that all entries so far are committed. */
void trail_commit(struct audit_trail *trail);
/*
 * Makes the trail end at a state that may have been loaded from a snapshot. Records are dropped if they are newer
 * than the state, or not known to be committed. Entries that the trail then lacks become a gap of anybody.
 */
void trail_resume(struct audit_trail *trail, struct trail_point state);
/* Returns whether a stamp is so recent that the time span begins before it. */
bool trail_spans(const struct audit_trail *trail, int64_t stamp_ns);

/* --- images: the trail as bytes, which do not depend on the machine --- */

struct trail_image {
    struct trail_point begin, end; /* The records up to `begin` have expired. */
    struct bytes rest;
};

/* Appends an image with the gaps and the records up to the zxid `until`. */
void trail_pack(struct audit_trail *trail, uint64_t until, struct buffer *to);
/* Fills a new trail from an image of committed entries. Returns false, and adds nothing, if the image is malformed.
 */
bool trail_unpack(struct audit_trail *trail, struct bytes from);
/* These two borrow from the bytes, and return false at their end. The gaps come first, and then the oldest record. */
bool trail_image_open(struct bytes from, struct trail_image *image);
bool trail_image_next(struct trail_image *image, struct trail_record *record);

#endif
