#include "fs/mount/cache/read_ahead.h"

#include <stdlib.h>

#include "fs/client/ranked_lock.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "replica/view/view_read.h"

enum {
    WALK_PAUSE_MS = 1000, /* A walk or a batch has ended if it pauses for so long. */
    WALK_LOOK = 256,      /* How many names are searched for the next directories. */
    BATCHES = 61,         /* Directories share these slots by their ids. A collision only ends a batch. */
    BATCH_FROM = 3,       /* So many misses make a batch. */
    BATCH_DOUBLINGS = 8,
    BATCH_MOST = 1 << BATCH_DOUBLINGS,
    BATCH_FILE_BYTES = 16 * KIB,          /* A larger file counts as several. */
    BATCH_LOOK = LIMIT_SUBSCRIPTIONS / 4, /* Among more names, only misses in the order of the listing are a batch. */
};

/* The thread that opened a directory last. */
struct walker {
    pid_t tid;
    uint64_t directory, opened_ms;
    unsigned steps; /* How often it has moved on to a sibling directory. */
};

struct batch {
    uint64_t directory;
    uint64_t missed, missed_ms; /* The znode of the last miss, and its time. */
    unsigned misses;
};

struct read_ahead {
    struct mutex lock;
    struct walker walker;
    struct batch batches[BATCHES];
};

struct read_ahead *read_ahead_new(void)
{
    struct read_ahead *ahead = mem_new(sizeof *ahead);
    mutex_init(&ahead->lock, RANK_READ_AHEAD);
    return ahead;
}

void read_ahead_free(struct read_ahead *ahead)
{
    mutex_destroy(&ahead->lock);
    free(ahead);
}

/* --- walks --- */

/* Returns whether `from` is a sibling of the directory, or lies below one. */
static bool is_beside(const struct state *state, const struct node *directory, const struct node *from)
{
    while (from && node_parent(state, from) != node_parent(state, directory))
        from = node_parent(state, from);
    return from && from != directory;
}

/* Moves the walker to the directory. Returns how many of the following siblings it is likely to open. */
static unsigned note_step(struct read_ahead *ahead, const struct state *state, const struct node *directory, pid_t tid)
{
    struct walker *walker = &ahead->walker;
    const uint64_t now_ms = clock_ms();
    mutex_lock(&ahead->lock);
    const bool goes_on = walker->tid == tid && now_ms - walker->opened_ms < WALK_PAUSE_MS;
    const bool beside = goes_on && is_beside(state, directory, state_node(state, walker->directory));
    const unsigned steps = goes_on ? walker->steps : 0;
    *walker = (struct walker){tid, node_own_id(directory), now_ms, steps + (beside && steps < WALK_AHEAD)};
    mutex_unlock(&ahead->lock);
    return beside ? steps : 0;
}

void read_ahead_opened(struct mount *mount, uint64_t directory, pid_t tid)
{
    uint64_t ids[WALK_AHEAD];
    size_t count = 0;
    const struct state *state = client_lock(mount->client);
    const struct node *node = state_is_view(state) ? state_node(state, directory) : NULL;
    unsigned ahead =
        node && state_view_bytes(state) < mount->memory ? note_step(mount->read_ahead, state, node, tid) : 0;
    for (unsigned looked = 0; ahead && looked < WALK_LOOK && (node = node_next_sibling(node)); looked++) {
        ahead -= node_has_names(node);
        if (node_is_partial(node))
            ids[count++] = node_own_id(node);
    }
    client_unlock(mount->client);
    for (size_t i = 0; i < count; i++)
        client_subscribe_ahead(mount->client, SUBSCRIBE_NAMES, ids[i]);
}

/* --- batches --- */

/* Returns whether `to` is among the next siblings of `from`. NULL stands for the end of the directory. */
static bool comes_within(const struct node *from, const struct node *to, unsigned most)
{
    for (unsigned i = 0; from && from != to && i < most; i++)
        from = node_next_sibling(from);
    return from == to;
}

/* Returns how many siblings are worth asking for. */
static size_t note_miss(struct read_ahead *ahead, const struct state *state, const struct node *node)
{
    const uint64_t directory = node_parent_id(node), now_ms = clock_ms();
    struct batch *batch = &ahead->batches[directory % BATCHES];
    mutex_lock(&ahead->lock);
    const bool goes_on = batch->directory == directory && now_ms < batch->missed_ms + WALK_PAUSE_MS &&
                         (comes_within(state_node(state, batch->missed), node, 2 * BATCH_MOST) ||
                          comes_within(node_first_child(node_parent(state, node)), NULL, BATCH_LOOK));
    const unsigned misses = goes_on ? (unsigned)number_min(batch->misses + 1, BATCH_DOUBLINGS) : 1;
    *batch = (struct batch){directory, node_own_id(node), now_ms, misses};
    mutex_unlock(&ahead->lock);
    return misses < BATCH_FROM ? 0 : (size_t)1 << misses;
}

/* Returns for how many siblings a node counts, or 0 if it needs no request. */
static size_t weight_in_batch(const struct node *node, bool of_directories)
{
    if (of_directories)
        return node_is_partial(node);
    if (node_is_hard_link(node) || !data_is_absent(node_data(node)) ||
        data_size(node_data(node)) > LIMIT_UNDIVIDED_BYTES)
        return 0;
    return 1 + data_size(node_data(node)) / BATCH_FILE_BYTES;
}

/* Most programs follow the order of the listing, so the search begins after the miss. */
static size_t find_siblings(const struct node *directory, const struct node *missed, size_t wanted, uint64_t *ids)
{
    const struct node *node = missed;
    size_t count = 0;
    for (size_t looked = 0, weight = 0; looked < BATCH_LOOK && weight < wanted; looked++) {
        node = node_next_sibling(node) ? node_next_sibling(node) : node_first_child(directory);
        if (!node || node == missed)
            break;
        const size_t more = weight_in_batch(node, node_has_names(missed));
        weight += more;
        if (more)
            ids[count++] = node_own_id(node);
    }
    return count;
}

void read_ahead_missed(struct mount *mount, uint64_t id)
{
    uint64_t ids[BATCH_MOST];
    size_t count = 0;
    const struct state *state = client_lock(mount->client);
    const struct node *node = state_node(state, id), *directory = node ? node_parent(state, node) : NULL;
    const enum subscription_kind kind = node && node_has_names(node) ? SUBSCRIBE_NAMES : SUBSCRIBE_CONTENT;
    if (directory && state_view_bytes(state) < mount->memory) {
        const size_t room = (size_t)((mount->memory - state_view_bytes(state)) / BATCH_FILE_BYTES);
        count =
            find_siblings(directory, node, (size_t)number_min(note_miss(mount->read_ahead, state, node), room), ids);
    }
    client_unlock(mount->client);
    for (size_t i = 0; i < count; i++)
        client_subscribe_ahead(mount->client, kind, ids[i]);
}
