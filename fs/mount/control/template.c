#include "fs/mount/control/template.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/base/checkpoint.h"
#include "fs/mount/processes/inquiry.h"
#include "fs/mount/processes/process.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

enum {
    SLOTS = 256,       /* templates remembered at once; the oldest goes first */
    MOMENT_MS = 2000,  /* how long one is remembered */
    NAME_BYTES = 1024, /* FUSE's longest name; longer ones are not remembered */
};

struct carried_template {
    uint64_t parent, id; /* id 0: free */
    pid_t tgid;
    uint64_t until_ms;
    char name[NAME_BYTES + 1];
};

struct templates {
    struct mutex lock;
    size_t next;
    struct carried_template slots[SLOTS];
};

struct templates *templates_new(void)
{
    struct templates *templates = mem_new(sizeof *templates);
    mutex_init(&templates->lock, RANK_TEMPLATES);
    return templates;
}

void templates_free(struct templates *templates)
{
    mutex_destroy(&templates->lock);
    free(templates);
}

/* Finds the newest slot with this name, in this thread group unless tgid is 0. */
static struct carried_template *slot_find(struct templates *templates, uint64_t parent, const char *name, pid_t tgid)
{
    uint64_t now = clock_ms();
    for (size_t i = 1; i <= SLOTS; i++) {
        struct carried_template *slot = &templates->slots[(templates->next + SLOTS - i) % SLOTS];
        if (slot->id && slot->parent == parent && (!tgid || slot->tgid == tgid) && slot->until_ms > now &&
            !strcmp(slot->name, name))
            return slot;
    }
    return NULL;
}

void templates_add(struct templates *templates, uint64_t parent, const char *name, pid_t tid, uint64_t id)
{
    pid_t tgid = process_of(tid);
    if (!tgid || strlen(name) > NAME_BYTES)
        return;
    mutex_lock(&templates->lock);
    struct carried_template *slot = slot_find(templates, parent, name, tgid);
    if (!slot) {
        slot = &templates->slots[templates->next];
        templates->next = (templates->next + 1) % SLOTS;
    }
    slot->parent = parent;
    slot->id = id;
    slot->tgid = tgid;
    slot->until_ms = clock_ms() + MOMENT_MS;
    memcpy(slot->name, name, strlen(name) + 1);
    mutex_unlock(&templates->lock);
}

uint64_t templates_find(struct templates *templates, uint64_t parent, const char *name, pid_t tid)
{
    mutex_lock(&templates->lock);
    bool any = slot_find(templates, parent, name, 0);
    mutex_unlock(&templates->lock);
    pid_t tgid = any ? process_of(tid) : 0;
    if (!tgid)
        return 0;
    mutex_lock(&templates->lock);
    const struct carried_template *slot = slot_find(templates, parent, name, tgid);
    uint64_t id = slot ? slot->id : 0;
    mutex_unlock(&templates->lock);
    return id && inquire_creates(tid) == ANSWER_NO ? id : 0;
}

void templates_export(const struct templates *templates, struct checkpoint *checkpoint)
{
    for (size_t i = 0; i < SLOTS; i++) {
        const struct carried_template *slot = &templates->slots[(templates->next + i) % SLOTS];
        if (slot->id)
            checkpoint_put(checkpoint, slot, sizeof *slot);
    }
    checkpoint_end_list(checkpoint);
}

void templates_import(struct templates *templates, struct checkpoint *checkpoint)
{
    while (checkpoint_next(checkpoint, &templates->slots[templates->next], sizeof *templates->slots))
        templates->next = (templates->next + 1) % SLOTS;
}
