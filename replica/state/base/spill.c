#include "replica/state/base/spill.h"

#include "proto/base/errors.h"
#include "proto/base/memory.h"
#include "replica/state/base/hash.h"

enum {
    BUCKETS = 1 << 19, /* The size of each index. A lookup among a million records reads two heads. */
    UNIT_BYTES = 8     /* `place` counts these units from 1, so 32 bits reach 32 GiB and 0 ends a chain. */
};

struct spill {
    const struct scratch *scratch;
    int code;
    uint64_t end; /* the size of the file in bytes */
    uint8_t *record;
    size_t capacity;
    uint32_t chains[SPILL_INDEXES][BUCKETS];
};

struct spill *spill_new(const struct scratch *scratch)
{
    struct spill *spill = mem_new(sizeof *spill);
    spill->scratch = scratch;
    return spill;
}

void spill_free(struct spill *spill)
{
    if (spill != NULL)
        free(spill->record);
    free(spill);
}

int spill_error(const struct spill *spill)
{
    return spill->code;
}

static uint64_t offset_of(uint32_t place)
{
    return (uint64_t)(place - 1) * UNIT_BYTES;
}

static uint32_t *chain_of(struct spill *spill, enum spill_index index, uint64_t key)
{
    return &spill->chains[index][hash_mix(key) % BUCKETS];
}

static bool read_at(struct spill *spill, uint64_t offset, void *to, size_t len)
{
    if (spill->code == ERR_OK)
        spill->code = spill->scratch->read(spill->scratch->self, offset, to, len);
    return spill->code == ERR_OK;
}

static void write_at(struct spill *spill, uint64_t offset, const void *from, size_t len)
{
    if (spill->code == ERR_OK)
        spill->code = spill->scratch->write(spill->scratch->self, offset, from, len);
}

void spill_add(struct spill *spill, const struct spill_head *head, struct bytes body)
{
    const size_t used = sizeof *head + body.len, len = (used + UNIT_BYTES - 1) / UNIT_BYTES * UNIT_BYTES;
    struct spill_head linked = *head;
    if (spill->code == ERR_OK && spill->end / UNIT_BYTES >= UINT32_MAX)
        spill->code = ERR_TOO_BIG;
    if (spill->code != ERR_OK)
        return;
    linked.place = (uint32_t)(spill->end / UNIT_BYTES + 1);
    linked.len = (uint32_t)body.len;
    for (enum spill_index index = 0; index < SPILL_INDEXES; index++) {
        uint32_t *chain = chain_of(spill, index, head->keys[index]);
        linked.next[index] = *chain;
        *chain = linked.place;
    }
    spill->record = mem_reserve(spill->record, &spill->capacity, len, 1);
    memcpy(spill->record, &linked, sizeof linked);
    memcpy(spill->record + sizeof linked, body.at, body.len);
    memset(spill->record + used, 0, len - used);
    write_at(spill, spill->end, spill->record, len);
    spill->end += len;
}

static bool search_chain(struct spill *spill, enum spill_index index, uint64_t key, uint32_t place,
                         struct spill_head *head)
{
    for (; place != 0 && read_at(spill, offset_of(place), head, sizeof *head); place = head->next[index])
        if (head->keys[index] == key && !head->taken)
            return true;
    return false;
}

bool spill_first(struct spill *spill, enum spill_index index, uint64_t key, struct spill_head *head)
{
    return search_chain(spill, index, key, *chain_of(spill, index, key), head);
}

bool spill_next(struct spill *spill, enum spill_index index, struct spill_head *head)
{
    return search_chain(spill, index, head->keys[index], head->next[index], head);
}

void spill_update(struct spill *spill, const struct spill_head *head)
{
    write_at(spill, offset_of(head->place), head, sizeof *head);
}

struct bytes spill_body(struct spill *spill, const struct spill_head *head)
{
    spill->record = mem_reserve(spill->record, &spill->capacity, head->len, 1);
    const bool found = read_at(spill, offset_of(head->place) + sizeof *head, spill->record, head->len);
    return (struct bytes){spill->record, found ? head->len : 0};
}
