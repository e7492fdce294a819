#include "fs/mount/events/agenda.h"

#include <assert.h>
#include <stdlib.h>
#include <uthash.h>
#include <utlist.h>

#include "proto/base/memory.h"

/* A queue is never empty, and is always in one line: the agenda's `turns` or `full`, or an item's `waiters`. */
struct queue {
    uint64_t directory;
    struct agenda_item *items;
    struct queue **line;
    struct queue *prev, *next;
    UT_hash_handle hh;
};

struct agenda_item {
    void *owner;
    struct agenda_age age;
    struct queue *queue, *waiters;
    struct agenda_item *prev, *next;
};

struct agenda {
    struct queue *by_directory, *turns, *full;
    bool is_unsorted;
};

struct agenda *agenda_new(void)
{
    return mem_new(sizeof(struct agenda));
}

void agenda_free(struct agenda *agenda)
{
    assert(!agenda->by_directory);
    free(agenda);
}

/* --- queues --- */

static struct queue *find_queue(const struct agenda *agenda, uint64_t directory)
{
    struct queue *queue;
    HASH_FIND(hh, agenda->by_directory, &directory, sizeof directory, queue);
    return queue;
}

static void join_line(struct queue *queue, struct queue **line)
{
    queue->line = line;
    DL_APPEND(*line, queue);
}

static void leave_line(struct queue *queue)
{
    assert(queue != *queue->line || queue->next || queue->prev == queue);
    DL_DELETE(*queue->line, queue);
}

static void change_line(struct queue *queue, struct queue **line)
{
    leave_line(queue);
    join_line(queue, line);
}

static void release_line(struct agenda *agenda, struct queue **line)
{
    for (struct queue *queue = *line, *next; queue; queue = next) {
        next = queue->next;
        join_line(queue, &agenda->turns);
    }
    *line = NULL;
}

/* --- items --- */

static int compare_ages(struct agenda_age one, struct agenda_age other)
{
    if (one.zxid != other.zxid)
        return one.zxid < other.zxid ? -1 : 1;
    return (one.number > other.number) - (one.number < other.number);
}

static int compare_items(const struct agenda_item *one, const struct agenda_item *other)
{
    return compare_ages(one->age, other->age);
}

static struct agenda_item *item_new(struct queue *queue, struct agenda_age age, void *owner)
{
    struct agenda_item *item = mem_new(sizeof *item);
    *item = (struct agenda_item){.owner = owner, .age = age, .queue = queue};
    return item;
}

struct agenda_item *agenda_add(struct agenda *agenda, uint64_t directory, struct agenda_age age, void *owner)
{
    struct queue *queue = find_queue(agenda, directory);
    if (queue) {
        agenda->is_unsorted |= compare_ages(age, queue->items->prev->age) < 0;
    } else {
        queue = mem_new(sizeof *queue);
        queue->directory = directory;
        HASH_ADD(hh, agenda->by_directory, directory, sizeof queue->directory, queue);
        join_line(queue, &agenda->turns);
    }
    struct agenda_item *item = item_new(queue, age, owner);
    DL_APPEND(queue->items, item);
    return item;
}

struct agenda_item *agenda_add_behind(struct agenda_item *other, void *owner)
{
    struct agenda_item *item = item_new(other->queue, other->age, owner);
    DL_APPEND_ELEM(other->queue->items, other, item);
    return item;
}

void agenda_remove(struct agenda *agenda, struct agenda_item **item)
{
    struct agenda_item *removed = *item;
    if (!removed)
        return;
    struct queue *queue = removed->queue;
    *item = NULL;
    agenda_wake(agenda, removed);
    DL_DELETE(queue->items, removed);
    free(removed);
    if (queue->items)
        return;
    leave_line(queue);
    HASH_DEL(agenda->by_directory, queue);
    free(queue);
}

void *agenda_owner(const struct agenda_item *item)
{
    return item->owner;
}

bool agenda_is_older(const struct agenda_item *item, const struct agenda_item *other)
{
    return compare_items(item, other) < 0;
}

bool agenda_is_first(const struct agenda_item *item)
{
    return item->queue->items == item;
}

bool agenda_covers(const struct agenda_item *item, struct agenda_age age)
{
    return !item->next || age.zxid < item->age.zxid;
}

/* --- turns --- */

/* Any queue may get another first item, so all waits end. The sort is stable. */
static void sort_queues(struct agenda *agenda)
{
    for (struct queue *queue = agenda->by_directory; queue; queue = queue->hh.next) {
        DL_SORT(queue->items, compare_items);
        change_line(queue, &agenda->turns);
    }
    agenda->is_unsorted = false;
}

struct agenda_item *agenda_next(struct agenda *agenda, agenda_room room, void *arg)
{
    if (agenda->is_unsorted)
        sort_queues(agenda);
    if (!room)
        release_line(agenda, &agenda->full);
    while (agenda->turns) {
        struct queue *queue = agenda->turns;
        const bool has_room = !room || room(arg, queue->directory);
        change_line(queue, has_room ? &agenda->turns : &agenda->full);
        if (has_room)
            return queue->items;
    }
    return NULL;
}

void agenda_note_room(struct agenda *agenda, uint64_t directory)
{
    struct queue *queue = find_queue(agenda, directory);
    if (queue && queue->line == &agenda->full)
        change_line(queue, &agenda->turns);
}

void agenda_wait(struct agenda_item *first, struct agenda_item *awaited)
{
    assert(agenda_is_first(first) && first->queue != awaited->queue && !agenda_is_older(first, awaited));
    change_line(first->queue, &awaited->waiters);
}

void agenda_wake(struct agenda *agenda, struct agenda_item *item)
{
    struct queue *queue = item->queue;
    release_line(agenda, &item->waiters);
    if (agenda_is_first(item) && queue->line != &agenda->turns && queue->line != &agenda->full)
        change_line(queue, &agenda->turns);
}
