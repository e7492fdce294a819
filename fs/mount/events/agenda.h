/* agenda.h - one queue of items for each directory, and the order in which the directories take turns. Pure.
 *
 * Each queue is ordered by its items' ages. A directory is left out while it has no room, or while its first item waits
 * for another item. So no turn is spent twice on a directory that cannot go on. */
#ifndef PACT_AGENDA_H
#define PACT_AGENDA_H

#include <stdbool.h>
#include <stdint.h>

struct agenda;
struct agenda_item;

/* The number orders items of the same zxid. */
struct agenda_age {
    uint64_t zxid, number;
};

/* Returns whether a directory may take a turn. */
typedef bool (*agenda_room)(void *arg, uint64_t directory);

struct agenda *agenda_new(void);
void agenda_free(struct agenda *agenda); /* All items must have been removed. */

/* Adds an item to a directory's queue. If the item is not the youngest there, the next agenda_next sorts all queues. */
struct agenda_item *agenda_add(struct agenda *agenda, uint64_t directory, struct agenda_age age, void *owner);
/* Adds an item directly behind another one, with the same age. */
struct agenda_item *agenda_add_behind(struct agenda_item *other, void *owner);
/* Removes and frees *item unless it is NULL, and sets it to NULL. It works like agenda_wake too. */
void agenda_remove(struct agenda *agenda, struct agenda_item **item);

void *agenda_owner(const struct agenda_item *item);
bool agenda_is_older(const struct agenda_item *item, const struct agenda_item *other);
bool agenda_is_first(const struct agenda_item *item);
/* Returns whether a new item of this age would come before the item, or directly behind it at the queue's end. */
bool agenda_covers(const struct agenda_item *item, struct agenda_age age);

/* Returns the first item of the next directory that has room, or NULL. The item stays in its queue. A directory without
 * room is left out until agenda_note_room. If `room` is NULL, all directories have room. */
struct agenda_item *agenda_next(struct agenda *agenda, agenda_room room, void *arg);
void agenda_note_room(struct agenda *agenda, uint64_t directory);
/* Leaves the directory of `first` out until that item or `awaited` is woken. `awaited` must not be the younger item,
 * or directories could wait for each other. */
void agenda_wait(struct agenda_item *first, struct agenda_item *awaited);
/* Ends the waits for the item, and the item's own wait. */
void agenda_wake(struct agenda *agenda, struct agenda_item *item);

#endif
