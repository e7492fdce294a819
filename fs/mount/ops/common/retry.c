#include "fs/mount/ops/common/retry.h"

#include "fs/mount/base/handover.h"
#include "fs/mount/cache/inode_path.h"
#include "replica/os/clock.h"

enum {
    RETRY_MS = 2000, /* The kernel repeats a call as soon as its thread runs. */
    SLOTS = 8,       /* How many slots are searched for one thread. */
};

/* A slot of handover.retries has the thread's number plus one in its upper half. Its lower half has the second
 * (CLOCK_MONOTONIC) until which the thread's lookups wait. */
static uint64_t caller_bits(fuse_req_t req)
{
    return ((uint64_t)fuse_req_ctx(req)->pid + 1) << 32;
}

static _Atomic uint64_t *slot_at(fuse_req_t req, unsigned i)
{
    return &mount_of(req)->handover->retries[((unsigned)fuse_req_ctx(req)->pid + i) % HANDOVER_RETRIES];
}

/* Returns the caller's slot and its value, or NULL. */
static _Atomic uint64_t *find_slot(fuse_req_t req, uint64_t *value)
{
    for (unsigned i = 0; i < SLOTS; i++) {
        *value = atomic_load(slot_at(req, i));
        if ((*value ^ caller_bits(req)) <= UINT32_MAX)
            return slot_at(req, i);
    }
    return NULL;
}

static bool take_slot(fuse_req_t req)
{
    uint64_t value;
    _Atomic uint64_t *slot = find_slot(req, &value);
    return slot && atomic_compare_exchange_strong(slot, &value, 0);
}

/* Calls that were never repeated leave their slots taken. If no slot is free, one is overwritten. */
static void fill_slot(fuse_req_t req, uint32_t until_s)
{
    const uint64_t value = caller_bits(req) | until_s;
    take_slot(req);
    for (unsigned i = 0; i < SLOTS; i++) {
        uint64_t nobody = 0;
        if (atomic_compare_exchange_strong(slot_at(req, i), &nobody, value))
            return;
    }
    atomic_store(slot_at(req, 0), value);
}

enum retry retry_take(fuse_req_t req, uint64_t id)
{
    const bool expected = take_slot(req);
    if (inodes_take_current(mount_of(req)->inodes, id, fuse_req_ctx(req)->pid))
        return RETRY_CURRENT;
    return expected ? RETRY_EXPECTED : RETRY_NONE;
}

enum retry retry_peek(fuse_req_t req, uint64_t id)
{
    uint64_t value;
    if (!inodes_take_current(mount_of(req)->inodes, id, fuse_req_ctx(req)->pid))
        return find_slot(req, &value) ? RETRY_EXPECTED : RETRY_NONE;
    retry_found(req, id);
    return RETRY_CURRENT;
}

void retry_expect(fuse_req_t req, uint64_t id)
{
    fill_slot(req, (uint32_t)((clock_ms() + RETRY_MS) / 1000));
    retry_found(req, id);
}

void retry_expect_by_name(fuse_req_t req)
{
    fill_slot(req, 0);
}

bool retry_must_sync(fuse_req_t req)
{
    uint64_t value;
    return find_slot(req, &value) && clock_ms() / 1000 <= (value & UINT32_MAX);
}

void retry_found(fuse_req_t req, uint64_t id)
{
    inodes_set_current(mount_of(req)->inodes, id, fuse_req_ctx(req)->pid, clock_ms() + RETRY_MS);
}
