/* touched.c - records which nodes and locks an entry has changed, so that views can be updated. See view.h. */
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/base/wire.h"
#include "replica/state/lock.h"

void state_watch(struct state *state, struct touches *touches)
{
    state->touches = touches;
    if (touches != NULL)
        touches->after_zxid = state->zxid;
}

void touches_clear(struct touches *touches)
{
    for (size_t i = 0; i < touches->count; i++)
        data_unref(touches->list[i].before);
    touches->count = touches->lock_count = touches->lock_records.len = 0;
    touches->body.session = 0;
}

void touches_free(struct touches *touches)
{
    touches_clear(touches);
    free(touches->list);
    free(touches->locks);
    view_bytes_free(&touches->lock_records);
    *touches = (struct touches){0};
}

static int compare_touched(const void *a, const void *b)
{
    uint64_t first = ((const struct touched *)a)->id, second = ((const struct touched *)b)->id;
    return (first > second) - (first < second);
}

void touches_sort(struct touches *touches)
{
    if (touches->count > 1)
        qsort(touches->list, touches->count, sizeof *touches->list, compare_touched);
}

const struct touched *touches_find(const struct touches *touches, uint64_t id)
{
    struct touched key = {.id = id};
    return touches->count == 0 ? NULL
                               : bsearch(&key, touches->list, touches->count, sizeof *touches->list, compare_touched);
}

/* --- from the journal --- */

static uint64_t owner_of(const struct more_attr *more)
{
    return more->ephemeral_owner != 0 ? more->ephemeral_owner : more->unborn_of;
}

static struct touched *add_touched(struct touches *touches, const struct node *node)
{
    touches->list = mem_reserve(touches->list, &touches->capacity, touches->count + 1, sizeof *touches->list);
    struct touched *touched = &touches->list[touches->count++];
    *touched = (struct touched){.id = node->id,
                                .znode = node_is_link(node) ? node->more->attr.target : node->id,
                                .is = (node->attr.touch & REMOVED) == 0,
                                .session = node->more == NULL ? 0 : owner_of(&node->more->attr)};
    touched->to = touched->is ? node_parent_id(node) : 0;
    return touched;
}

static void note_touched(struct state *state, const struct node *node, const struct image *image)
{
    const struct node *before = &image->node;
    struct touched *touched = add_touched(state->touches, node);
    touched->was = true;
    touched->from = node_parent_id(before);
    touched->placed = before->parent != node->parent || !bytes_equal(node_name(before), node_name(node));
    touched->itself = node->attr.change_zxid == state->zxid;
    touched->access = before->attr.mode != node->attr.mode || before->attr.uid != node->attr.uid ||
                      before->attr.gid != node->attr.gid;
    if (touched->session == 0 && before->more != NULL)
        touched->session = owner_of(&image->more.more.attr);
    touched->born = before->more != NULL && image->more.more.attr.unborn_of != 0 && !node_is_unborn(node);
    if (node_is_directory(before))
        directory_place_of(before, &touched->place);
    touched->written = before->attr.data != node->attr.data;
    if (touched->written)
        touched->before = data_ref(before->attr.data);
}

void touches_note_nodes(struct state *state)
{
    const struct journal *journal = &state->journal;
    for (size_t i = 0; i < journal->step_count; i++) {
        const struct step *step = &journal->steps[i];
        if (step->kind == STEP_TOUCH)
            note_touched(state, step->node, &journal->images[step->image]);
        else if (step->kind == STEP_ADD && (step->node->attr.touch & REMOVED) == 0)
            add_touched(state->touches, step->node)->itself = true;
    }
}

/*
 * Closing a file changes nothing, so the file is not in the journal. It is added here, because the views that contain
 * the file must still get the event.
 */
void touches_note_close(struct state *state, const struct changes *changes)
{
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        const struct node *node = change->kind == CHANGE_CLOSE_WRITE ? tree_node(state, change->id) : NULL;
        if (node == NULL || node_touched_zxid(node) == state->zxid)
            continue;
        struct touched *touched = add_touched(state->touches, node);
        touched->was = touched->itself = true;
        touched->from = touched->to;
    }
}

/* --- locks --- */

void touches_note_lock(struct state *state, const struct lock *lock, bool enters)
{
    struct touches *touches = state->touches;
    touches->locks =
        mem_reserve(touches->locks, &touches->lock_capacity, touches->lock_count + 1, sizeof *touches->locks);
    size_t at = touches->lock_records.len;
    view_write_lock(&touches->lock_records, state, lock, enters);
    touches->locks[touches->lock_count++] = (struct touched_lock){
        .id = lock->locked->by_id.key, .session = lock->session, .at = at, .len = touches->lock_records.len - at};
}

/* --- nodes by their own ids --- */

const struct node *state_entry(const struct state *state, uint64_t id)
{
    return tree_entry(state, id);
}

uint64_t node_own_id(const struct node *node)
{
    return node->id;
}

const struct node *node_znode(const struct node *name)
{
    return node_target(name);
}

bool node_is_hard_link(const struct node *node)
{
    return node_is_link(node);
}

bool node_has_names(const struct node *node)
{
    return node_is_directory(node);
}

/* --- large files and directories --- */

bool node_is_large_file(const struct node *node)
{
    const struct node *file = node_target(node);
    return file->attr.kind == KIND_FILE && data_size(file->attr.data) > LIMIT_BLOCK_BYTES;
}

/*
 * Every name adds to the sum, so the loop ends after a bounded number of names. A hard link to a file in the same
 * directory adds no content.
 */
bool node_is_large_directory(const struct node *directory)
{
    size_t bytes = 0, large_bytes = 0;
    for (const struct node *name = node_first_child(directory); name != NULL; name = name->next) {
        const struct node *znode = node_target(name);
        const size_t size = znode == name || znode->parent != directory ? data_size(znode->attr.data) : 0;
        bytes += VIEW_NODE_BYTES + size;
        large_bytes += node_is_large_file(name) ? size : 0;
        if (bytes > LIMIT_WHOLE_DIRECTORY_BYTES || large_bytes > LIMIT_LISTED_CONTENT_BYTES)
            return true;
    }
    return false;
}
