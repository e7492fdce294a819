#include "fs/mount/ops/common/retry.h"

#include "fs/mount/base/handover.h"
#include "fs/mount/cache/inode_path.h"
#include "proto/os/clock.h"

enum {
    RETRY_MS = 2000, /* The kernel repeats a call as soon as its thread runs. */
    PROBES = 8,      /* How many slots are searched for one thread. */
};

/* A slot of handover.retries has the thread's number plus one in its upper half. Its lower half has the second
 * (CLOCK_MONOTONIC) until which the thread's lookups wait. */
static uint64_t caller_bits(pid_t tid)
{
    return ((uint64_t)tid + 1) << 32;
}

static _Atomic uint64_t *slot_at(struct mount *mount, pid_t tid, unsigned i)
{
    return &mount->handover->retries[((unsigned)tid + i) % HANDOVER_RETRIES];
}

/* Returns the caller's slot and its value, or NULL. */
static _Atomic uint64_t *find_slot(struct mount *mount, pid_t tid, uint64_t *value)
{
    for (unsigned i = 0; i < PROBES; i++) {
        *value = atomic_load(slot_at(mount, tid, i));
        if ((*value ^ caller_bits(tid)) <= UINT32_MAX)
            return slot_at(mount, tid, i);
    }
    return NULL;
}

static bool take_slot(struct mount *mount, pid_t tid)
{
    uint64_t value;
    _Atomic uint64_t *slot = find_slot(mount, tid, &value);
    return slot && atomic_compare_exchange_strong(slot, &value, 0);
}

/* Calls that were never repeated leave their slots taken. If no slot is free, one is overwritten. */
static void fill_slot(struct mount *mount, pid_t tid, uint32_t until_s)
{
    const uint64_t value = caller_bits(tid) | until_s;
    take_slot(mount, tid);
    for (unsigned i = 0; i < PROBES; i++) {
        uint64_t nobody = 0;
        if (atomic_compare_exchange_strong(slot_at(mount, tid, i), &nobody, value))
            return;
    }
    atomic_store(slot_at(mount, tid, 0), value);
}

enum retry retry_take(fuse_req_t req, uint64_t id)
{
    const bool expected = take_slot(mount_of(req), fuse_req_ctx(req)->pid);
    if (inodes_take_current(mount_of(req)->inodes, id, fuse_req_ctx(req)->pid))
        return RETRY_CURRENT;
    return expected ? RETRY_EXPECTED : RETRY_NONE;
}

enum retry retry_peek(fuse_req_t req, uint64_t id)
{
    uint64_t value;
    if (!inodes_take_current(mount_of(req)->inodes, id, fuse_req_ctx(req)->pid))
        return find_slot(mount_of(req), fuse_req_ctx(req)->pid, &value) ? RETRY_EXPECTED : RETRY_NONE;
    retry_found(req, id);
    return RETRY_CURRENT;
}

static void expect_sync(struct mount *mount, pid_t tid)
{
    fill_slot(mount, tid, (uint32_t)((clock_ms() + RETRY_MS) / 1000));
}

static bool expects_sync(uint64_t value)
{
    return clock_ms() / 1000 <= (value & UINT32_MAX);
}

void retry_expect(fuse_req_t req, uint64_t id)
{
    expect_sync(mount_of(req), fuse_req_ctx(req)->pid);
    retry_found(req, id);
}

void retry_expect_by_name(fuse_req_t req)
{
    retry_expect_thread(mount_of(req), fuse_req_ctx(req)->pid);
}

void retry_expect_thread(struct mount *mount, pid_t tid)
{
    fill_slot(mount, tid, 0);
}

bool retry_must_sync(fuse_req_t req)
{
    uint64_t value;
    return find_slot(mount_of(req), fuse_req_ctx(req)->pid, &value) && expects_sync(value);
}

void retry_found(fuse_req_t req, uint64_t id)
{
    inodes_set_current(mount_of(req)->inodes, id, fuse_req_ctx(req)->pid, clock_ms() + RETRY_MS);
}

/* --- a reload --- */

struct carried_retry {
    pid_t tid;
};

void retries_export(struct mount *mount, struct checkpoint *checkpoint)
{
    for (size_t i = 0; i < HANDOVER_RETRIES; i++) {
        const uint64_t value = atomic_load(&mount->handover->retries[i]);
        if (!value || !expects_sync(value))
            continue;
        const struct carried_retry record = {(pid_t)((value >> 32) - 1)};
        checkpoint_put(checkpoint, &record, sizeof record);
    }
    checkpoint_end_list(checkpoint);
}

void retries_import(struct mount *mount, struct checkpoint *checkpoint)
{
    for (struct carried_retry record; checkpoint_next(checkpoint, &record, sizeof record);)
        expect_sync(mount, record.tid);
}
