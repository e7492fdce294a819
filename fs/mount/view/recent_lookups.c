#include "fs/mount/view/recent_lookups.h"

#include <pthread.h>
#include <stdlib.h>

#include "proto/memory.h"

struct slot {
    struct node_stat stat; /* id 0: empty */
    struct data *data;
    struct xattrs xattrs;
};

struct recent_lookups {
    pthread_mutex_t lock;
    size_t next;
    struct slot slots[FOUND_LOOKUPS];
};

struct recent_lookups *recent_lookups_new(void)
{
    struct recent_lookups *lookups = mem_new(sizeof *lookups);
    pthread_mutex_init(&lookups->lock, NULL);
    return lookups;
}

static void slot_empty(struct slot *slot)
{
    data_unref(slot->data);
    xattrs_free(&slot->xattrs);
}

void recent_lookups_free(struct recent_lookups *lookups)
{
    for (size_t i = 0; i < FOUND_LOOKUPS; i++)
        slot_empty(&lookups->slots[i]);
    pthread_mutex_destroy(&lookups->lock);
    free(lookups);
}

static struct slot *slot_find(struct recent_lookups *lookups, uint64_t id)
{
    for (size_t i = 0; i < FOUND_LOOKUPS; i++)
        if (lookups->slots[i].stat.id == id)
            return &lookups->slots[i];
    return NULL;
}

void recent_lookups_add(struct recent_lookups *lookups, const struct node *node)
{
    struct slot found = {.data = data_ref(node_data(node)), .xattrs = xattrs_copy(node_xattrs(node), node_acl(node))};
    node_stat(node, &found.stat);
    pthread_mutex_lock(&lookups->lock);
    struct slot *slot = slot_find(lookups, found.stat.id);
    if (!slot) {
        slot = &lookups->slots[lookups->next];
        lookups->next = (lookups->next + 1) % FOUND_LOOKUPS;
    }
    struct slot before = *slot;
    *slot = found;
    pthread_mutex_unlock(&lookups->lock);
    slot_empty(&before);
}

bool recent_lookups_find(struct recent_lookups *lookups, uint64_t id, struct node_stat *stat, struct data **data)
{
    pthread_mutex_lock(&lookups->lock);
    const struct slot *slot = slot_find(lookups, id);
    if (slot) {
        *stat = slot->stat;
        *data = data_ref(slot->data);
    }
    pthread_mutex_unlock(&lookups->lock);
    return slot;
}

bool recent_lookups_xattrs(struct recent_lookups *lookups, uint64_t id, struct xattrs *copy)
{
    pthread_mutex_lock(&lookups->lock);
    const struct slot *slot = slot_find(lookups, id);
    if (slot)
        *copy = xattrs_copy(slot->xattrs.packed, slot->xattrs.acl);
    pthread_mutex_unlock(&lookups->lock);
    return slot;
}
