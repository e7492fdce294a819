/*
 * pool.h - a pool of small records of one size, addressed by 32-bit numbers and found by hash. The functions are pure.
 *
 * The pool makes a million watches cheap. Records have no allocator header, and links are numbers instead of pointers.
 * The hash table grows by one bucket at a time, so that no call takes long. Running out of memory ends the process
 * (proto/base/memory.h).
 */
#ifndef PACT_ZK_POOL_H
#define PACT_ZK_POOL_H

#include <stddef.h>
#include <stdint.h>

/* Each record begins with this. */
struct pool_head {
    uint32_t next; /* the next record in the bucket; only the pool sets it */
};

struct pool {
    size_t record_bytes;
    uint32_t (*hash)(const void *record); /* must stay the same while the record is in the pool */
    uint8_t **chunks;
    uint32_t made; /* the number of allocated records, which are numbered from 1 */
    uint32_t free; /* the head of the free list */
    uint32_t count;
    uint32_t *buckets; /* as many as there are records, and always one or more */
    uint32_t bucket_count, bucket_capacity;
};

void pool_init(struct pool *pool, size_t record_bytes, uint32_t (*hash)(const void *record));
void pool_free(struct pool *pool);

/* Returns the record with this number. Records never move in memory. */
void *pool_at(const struct pool *pool, uint32_t number);
/* Copies `record` into the pool and sets its head. Returns its number. */
uint32_t pool_add(struct pool *pool, const void *record);
void pool_remove(struct pool *pool, uint32_t number);

/*
 * Returns the first record in the bucket of a hash. Follow head.next until it is 0. The bucket may also have records
 * with other hashes.
 */
uint32_t pool_find(const struct pool *pool, uint32_t hash);

#endif
