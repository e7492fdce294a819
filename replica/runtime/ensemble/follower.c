/* The leader feeds a follower from the log as it feeds mounts, but sends every appended entry, committed or not. */
#include <assert.h>

#include "replica/runtime/ensemble/ensemble.h"

static bool sink_open(void *to)
{
    const struct member *member = to;
    return member->greeted;
}

static size_t sink_queued(void *to)
{
    const struct member *member = to;
    return mesh_queued_bytes(member->mesh, member->id);
}

static uint64_t sink_limit(const struct replica *replica)
{
    return zab_last(replica->ensemble.zab);
}

static void sink_snapshot_begin(struct replica *replica, void *to, uint64_t zxid, uint64_t nodes)
{
    const struct member *member = to;
    report(REPORT_INFO, "member %u gets a snapshot of %llu znodes", member->id, (unsigned long long)nodes);
    ensemble_snapshot_begun(replica, member->id, zxid);
}

static void sink_snapshot_chunk(struct replica *replica, void *to, struct bytes chunk)
{
    const struct member *member = to;
    peers_send(replica, member->id, &(struct peer_message){.kind = PEER_SNAPSHOT_CHUNK, .chunk = chunk});
}

static void sink_snapshot_end(struct replica *replica, void *to)
{
    const struct member *member = to;
    peers_send(replica, member->id, &(struct peer_message){.kind = PEER_SNAPSHOT_END});
}

static uint32_t epoch_of(const struct batch *batch, size_t index, struct arena *arena)
{
    struct entry entry;
    arena_reset(arena);
    int code = decode_entry(batch->list[index], arena, &entry);
    assert(code == ERR_OK);
    return (uint32_t)(entry.zxid >> 32);
}

/* Returns how many entries from `from` on share an epoch, since a message holds only one epoch. Counters have no gaps,
 * so only a batch whose ends differ in epoch needs a scan. */
static size_t of_one_epoch(struct replica *replica, const struct batch *batch, size_t from)
{
    uint32_t epoch = epoch_of(batch, from, replica->request_arena);
    size_t count = batch->count - from;
    if (epoch == (uint32_t)(batch->last >> 32))
        return count;
    for (count = 1; epoch_of(batch, from + count, replica->request_arena) == epoch; count++)
        continue;
    return count;
}

static void encode(struct zab_message zab, const struct bytes *list, struct buffer *to)
{
    struct peer_message message = {.kind = PEER_ENTRIES, .entries = {zab, list, zab.count}};
    int code = encode_peer_message(&message, to);
    assert(code == ERR_OK);
}

/* The encoded message is cached, since all followers that are up to date need the same one. */
static void sink_entries(struct replica *replica, void *to, const struct batch *batch)
{
    struct stream_cache *cache = &replica->ensemble.follower_cache;
    struct member *member = to;
    bool cached = stream_cached(cache, batch, zab_committed(replica->ensemble.zab));
    if (batch->first >> 32 == batch->last >> 32) {
        if (!cached)
            encode(zab_entries(replica->ensemble.zab, batch->after, batch->first, (uint32_t)batch->count), batch->list,
                   &cache->message);
        peers_send_encoded(replica, member, &cache->message);
        return;
    }
    cache->last = 0; /* several messages */
    uint64_t previous = batch->after, first = batch->first;
    for (size_t i = 0, count; i < batch->count && member->greeted; i += count) {
        count = of_one_epoch(replica, batch, i);
        encode(zab_entries(replica->ensemble.zab, previous, first, (uint32_t)count), batch->list + i,
               &replica->encoded);
        peers_send_encoded(replica, member, &replica->encoded);
        previous = first + count - 1;
        first = i + count < batch->count ? ((uint64_t)epoch_of(batch, i + count, replica->request_arena) << 32 | 1) : 0;
    }
}

/* Drops the link. The follower reconnects, and gets a snapshot if one is ahead of that follower. Otherwise the log is
 * read again. */
static void sink_missing(struct replica *replica, void *to, int code)
{
    uint64_t begins = code == ERR_NO_NODE ? store_base_zxid(replica->store) : stream_snapshot_zxid(replica);
    replica_notify_zab(replica, &(struct zab_event){.kind = ZAB_PURGED, .zxid = begins});
    ensemble_drop(replica, to, code);
}

static const struct stream_sink follower_sink = {
    .open = sink_open,
    .queued = sink_queued,
    .limit = sink_limit,
    .snapshot_begin = sink_snapshot_begin,
    .snapshot_chunk = sink_snapshot_chunk,
    .snapshot_end = sink_snapshot_end,
    .entries = sink_entries,
    .missing = sink_missing,
};

void follower_feed(struct replica *replica, struct member *member, uint64_t after, bool snapshot)
{
    follower_unfeed(replica, member);
    replica->ensemble.follower_cache.last = 0; /* the cached message names the term, so a new term must not reuse it */
    if (stream_start(replica, &member->stream, &follower_sink, member, after, snapshot) == ERR_OK &&
        member->stream.snapshot == snapshot)
        return;
    /* The log was purged after Zab's decision, or is unreadable. */
    follower_unfeed(replica, member);
    sink_missing(replica, member, after < store_base_zxid(replica->store) ? ERR_NO_NODE : ERR_IO);
}

void follower_unfeed(struct replica *replica, struct member *member)
{
    stream_end(replica, &member->stream);
}

bool followers_pump(struct replica *replica)
{
    bool more = false;
    for (size_t i = 0; i < replica->ensemble.member_count; i++)
        more |= stream_pump(replica, &replica->ensemble.members[i]->stream);
    return more;
}
