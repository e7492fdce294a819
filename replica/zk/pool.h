/* pool.h - small records of one size, known by numbers of four bytes, and found by a hash. Pure.
 *
 * A million watches must be cheap: no allocation has a head of its own, a link is a number, and the hash table grows by
 * one bucket at a time, so that no call takes long. Exhausted memory ends the process (proto/memory.h). */
#ifndef PACT_ZK_POOL_H
#define PACT_ZK_POOL_H

#include <stddef.h>
#include <stdint.h>

/* Each record begins with this. */
struct pool_head {
    uint32_t next; /* of the same bucket; the pool's own */
};

struct pool {
    size_t record_bytes;
    uint32_t (*hash)(const void *record); /* must stay the same while the record is in the pool */
    uint8_t **chunks;
    uint32_t made; /* records that have memory; they are numbered from 1 */
    uint32_t free; /* a list of those that are free */
    uint32_t count;
    uint32_t *buckets; /* as many as there are records, and always one or more */
    uint32_t bucket_count, bucket_capacity;
};

void pool_init(struct pool *pool, size_t record_bytes, uint32_t (*hash)(const void *record));
void pool_free(struct pool *pool);

/* The record of a number; it stays where it is. */
void *pool_at(const struct pool *pool, uint32_t number);
/* Copies `record` into the pool, but for its head. Returns its number. */
uint32_t pool_add(struct pool *pool, const void *record);
void pool_remove(struct pool *pool, uint32_t number);

/* The records of a hash, and some others: begin with pool_find, go on with `next` of the head; 0: no more. */
uint32_t pool_find(const struct pool *pool, uint32_t hash);

#endif
