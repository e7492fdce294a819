#include "replica/state/base/table.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"

enum { BUCKETS_MIN = 16, LOAD = 3 /* elements per bucket */ };

static void allocate_buckets(struct table *table)
{
    table->slots = mem_new(table->capacity * sizeof *table->slots);
    table->filters = mem_new(table->capacity * sizeof *table->filters);
}

void table_init(struct table *table, uint64_t (*hash)(const struct link *link))
{
    *table = (struct table){.capacity = BUCKETS_MIN, .buckets = BUCKETS_MIN, .mask = BUCKETS_MIN - 1, .hash = hash};
    allocate_buckets(table);
}

void table_free(struct table *table)
{
    free(table->slots);
    free(table->filters);
}

static size_t bucket_of(const struct table *table, uint64_t hash)
{
    size_t bucket = (size_t)hash & (table->mask << 1 | 1);
    return bucket < table->buckets ? bucket : bucket & table->mask;
}

/* Returns two of a filter's 16 bits. They come from the top of the hash, which does not choose the bucket. */
static uint16_t filter_of(uint64_t hash)
{
    return (uint16_t)(1u << (hash >> 60) | 1u << (hash >> 56 & 15));
}

struct link *table_chain(const struct table *table, uint64_t hash)
{
    const size_t bucket = bucket_of(table, hash);
    return (table->filters[bucket] & filter_of(hash)) == filter_of(hash) ? table->slots[bucket] : NULL;
}

void table_prefetch(const struct table *table, uint64_t hash)
{
    const size_t bucket = bucket_of(table, hash);
    __builtin_prefetch(&table->filters[bucket], 1);
    __builtin_prefetch(&table->slots[bucket], 1);
}

static void push(struct table *table, struct link *link, uint64_t hash)
{
    const size_t bucket = bucket_of(table, hash);
    link->next = table->slots[bucket];
    table->slots[bucket] = link;
    table->filters[bucket] |= filter_of(hash);
}

static void push_chain(struct table *table, struct link *chain)
{
    while (chain != NULL) {
        struct link *next = chain->next;
        push(table, chain, table->hash(chain));
        chain = next;
    }
}

void table_reserve(struct table *table, size_t count)
{
    struct table old = *table;
    if (count / LOAD <= table->buckets)
        return;
    table->capacity = table->buckets = count / LOAD;
    while ((table->mask + 1) * 2 <= table->buckets)
        table->mask = table->mask << 1 | 1;
    allocate_buckets(table);
    for (size_t i = 0; i < old.buckets; i++)
        push_chain(table, old.slots[i]);
    table_free(&old);
}

/* Adds one bucket and moves into it what belongs there, all of it from one other bucket. */
static void split(struct table *table)
{
    if (table->buckets == table->capacity) {
        table->capacity += table->capacity / 8;
        table->slots = mem_grow(table->slots, table->capacity * sizeof *table->slots);
        table->filters = mem_grow(table->filters, table->capacity * sizeof *table->filters);
    }
    const size_t fresh = table->buckets++, from = fresh & table->mask;
    if (table->buckets == (table->mask + 1) * 2)
        table->mask = table->mask << 1 | 1;
    struct link *moving = table->slots[from];
    table->slots[from] = table->slots[fresh] = NULL;
    table->filters[from] = table->filters[fresh] = 0;
    push_chain(table, moving);
}

void table_insert(struct table *table, struct link *link)
{
    table_insert_hashed(table, link, table->hash(link));
}

void table_insert_hashed(struct table *table, struct link *link, uint64_t hash)
{
    push(table, link, hash);
    if (++table->count > table->buckets * LOAD)
        split(table);
}

void table_remove(struct table *table, struct link *link)
{
    const size_t bucket = bucket_of(table, table->hash(link));
    struct link **at = &table->slots[bucket];
    while (*at != link) {
        assert(*at != NULL);
        at = &(*at)->next;
    }
    *at = link->next;
    table->count--;
    if (table->slots[bucket] == NULL)
        table->filters[bucket] = 0;
}

static uint64_t reverse(uint64_t bits)
{
    bits = (bits & 0x5555555555555555ull) << 1 | (bits >> 1 & 0x5555555555555555ull);
    bits = (bits & 0x3333333333333333ull) << 2 | (bits >> 2 & 0x3333333333333333ull);
    bits = (bits & 0x0f0f0f0f0f0f0f0full) << 4 | (bits >> 4 & 0x0f0f0f0f0f0f0f0full);
    return __builtin_bswap64(bits);
}

struct link *table_scan(const struct table *table, uint64_t *position)
{
    uint64_t wide = table->mask << 1 | 1, bucket = reverse(*position) & wide;
    uint64_t hashes = reverse(wide) & ~(reverse(wide) << 1); /* how many the bucket covers: 2^(63-k), if it was split */
    if ((bucket & table->mask) + table->mask + 1 >= table->buckets) {
        bucket &= table->mask;
        hashes <<= 1;
    }
    *position = (*position & ~(hashes - 1)) + hashes;
    return table->slots[bucket];
}

uint64_t table_after(const struct table *table, uint64_t hash)
{
    uint64_t position = reverse(hash);
    table_scan(table, &position);
    return position;
}

bool table_passed(uint64_t position, uint64_t hash)
{
    return reverse(hash) < position;
}
