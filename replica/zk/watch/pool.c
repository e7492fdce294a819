#include "replica/zk/watch/pool.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"

enum { CHUNK_RECORDS = 1024, BUCKETS_MIN = 64 };

void pool_init(struct pool *pool, size_t record_bytes, uint32_t (*hash)(const void *record))
{
    *pool = (struct pool){.record_bytes = record_bytes,
                          .hash = hash,
                          .buckets = mem_new(BUCKETS_MIN * sizeof *pool->buckets),
                          .bucket_count = 1,
                          .bucket_capacity = BUCKETS_MIN};
}

void pool_free(struct pool *pool)
{
    for (uint32_t i = 0; i * CHUNK_RECORDS < pool->made; i++)
        free(pool->chunks[i]);
    free(pool->chunks);
    free(pool->buckets);
    *pool = (struct pool){0};
}

void *pool_at(const struct pool *pool, uint32_t number)
{
    assert(number > 0 && number <= pool->made);
    const uint32_t index = number - 1;
    return pool->chunks[index / CHUNK_RECORDS] + index % CHUNK_RECORDS * pool->record_bytes;
}

static struct pool_head *head_at(const struct pool *pool, uint32_t number)
{
    return pool_at(pool, number);
}

/* --- buckets ---
 *
 * Linear hashing: buckets are split in turn, one for each record that is added. `low` is the largest power of two that
 * is not above their number; those below bucket_count - low have been split. */

static uint32_t bucket_low(const struct pool *pool)
{
    return 1u << (31 - __builtin_clz(pool->bucket_count));
}

static uint32_t *bucket_of(const struct pool *pool, uint32_t hash)
{
    const uint32_t low = bucket_low(pool), wide = hash & (2 * low - 1);
    return &pool->buckets[wide < pool->bucket_count ? wide : hash & (low - 1)];
}

static void bucket_put(struct pool *pool, uint32_t number)
{
    struct pool_head *head = head_at(pool, number);
    uint32_t *bucket = bucket_of(pool, pool->hash(head));
    head->next = *bucket;
    *bucket = number;
}

static void bucket_split(struct pool *pool)
{
    if (pool->bucket_count == pool->bucket_capacity) {
        pool->bucket_capacity *= 2;
        pool->buckets = mem_grow(pool->buckets, pool->bucket_capacity * sizeof *pool->buckets);
    }
    uint32_t *old = &pool->buckets[pool->bucket_count - bucket_low(pool)], number = *old;
    *old = 0;
    pool->buckets[pool->bucket_count++] = 0;
    while (number != 0) {
        const uint32_t next = head_at(pool, number)->next;
        bucket_put(pool, number);
        number = next;
    }
}

uint32_t pool_find(const struct pool *pool, uint32_t hash)
{
    return *bucket_of(pool, hash);
}

/* --- records --- */

static void chunk_add(struct pool *pool)
{
    const uint32_t chunk = pool->made / CHUNK_RECORDS;
    pool->chunks = mem_grow(pool->chunks, (chunk + 1) * sizeof *pool->chunks);
    pool->chunks[chunk] = mem_new(CHUNK_RECORDS * pool->record_bytes);
    pool->made += CHUNK_RECORDS;
    for (uint32_t i = 0; i < CHUNK_RECORDS; i++) { /* the lowest number is used first */
        const uint32_t number = pool->made - i;
        head_at(pool, number)->next = pool->free;
        pool->free = number;
    }
}

uint32_t pool_add(struct pool *pool, const void *record)
{
    if (pool->free == 0)
        chunk_add(pool);
    const uint32_t number = pool->free;
    struct pool_head *head = head_at(pool, number);
    pool->free = head->next;
    memcpy(head, record, pool->record_bytes);
    if (++pool->count > pool->bucket_count)
        bucket_split(pool);
    bucket_put(pool, number);
    return number;
}

void pool_remove(struct pool *pool, uint32_t number)
{
    struct pool_head *head = head_at(pool, number);
    uint32_t *link = bucket_of(pool, pool->hash(head));
    while (*link != number)
        link = &head_at(pool, *link)->next;
    *link = head->next;
    head->next = pool->free;
    pool->free = number;
    pool->count--;
}
