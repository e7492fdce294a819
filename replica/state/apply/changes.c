#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/apply/apply_internal.h"
#include "replica/state/apply/long_name.h"
#include "replica/state/internal.h"

static void change_free(struct change *change)
{
    free(change->name);
    free(change->to_name);
    free(change->long_name);
    access_lost_free(change->access);
}

void changes_filter(struct changes *changes, bool (*keep)(const void *arg, struct change *change), const void *arg)
{
    size_t kept = 0;
    for (size_t i = 0; i < changes->count; i++) {
        if (keep(arg, &changes->list[i]))
            changes->list[kept++] = changes->list[i];
        else
            change_free(&changes->list[i]);
    }
    changes->count = kept;
}

void changes_clear(struct changes *changes)
{
    for (size_t i = 0; i < changes->count; i++)
        change_free(&changes->list[i]);
    for (size_t i = 0; i < changes->outcome_count; i++)
        free(changes->outcomes[i].name);
    changes->count = changes->outcome_count = 0;
    changes->taken = 0;
    changes->is_difference = false;
}

bool change_is_of_tree(const struct change *change)
{
    return change->kind != CHANGE_SESSION_OPEN && change->kind != CHANGE_SESSION_CLOSE && change->kind != CHANGE_LOCK;
}

bool changes_have(const struct changes *changes, enum change_kind kind)
{
    for (size_t i = 0; i < changes->count; i++)
        if (changes->list[i].kind == kind)
            return true;
    return false;
}

void changes_free(struct changes *changes)
{
    changes_clear(changes);
    free(changes->list);
    free(changes->outcomes);
    *changes = (struct changes){0};
}

char *changes_name(struct bytes name)
{
    return mem_copy(name.at, name.len);
}

struct change *changes_add(struct changes *changes, enum change_kind kind, const struct node *name)
{
    if (changes == NULL)
        return NULL;
    changes->list = mem_reserve(changes->list, &changes->capacity, changes->count + 1, sizeof *changes->list);
    struct change *change = &changes->list[changes->count++];
    *change = (struct change){.kind = kind};
    if (name == NULL)
        return change;
    const struct node *node = node_target(name);
    change->node_kind = node->attr.kind;
    change->id = node->id;
    change->name_id = node_name_id(name);
    change->parent = name->parent == NULL ? 0 : name->parent->id;
    change->new_size = data_size(node->attr.data);
    change->unborn_of = node->more == NULL ? 0 : node->more->attr.unborn_of;
    change->unborn = change->unborn_of != 0;
    change->name = changes_name(node_name(name));
    if (kind == CHANGE_DELETE && changes->for_clients)
        change->access = access_lose(node);
    if ((kind == CHANGE_DELETE || kind == CHANGE_RENAME) && changes->for_clients && node_long_name(node).len > 0)
        change->long_name = changes_name(node_long_name(node));
    return change;
}

struct change *changes_add_nameless(struct changes *changes, enum change_kind kind, uint64_t id)
{
    struct change *change = changes_add(changes, kind, NULL);
    if (change == NULL)
        return NULL;
    change->id = id;
    change->name = changes_name((struct bytes){"", 0});
    return change;
}

struct change *changes_add_copy(struct changes *changes, const struct change *change)
{
    struct change *copy = changes_add(changes, change->kind, NULL);
    *copy = *change;
    copy->name = mem_text(change->name);
    copy->to_name = change->to_name == NULL ? NULL : mem_text(change->to_name);
    copy->access = NULL;
    copy->long_name = NULL;
    return copy;
}

void changes_add_outcome(struct changes *changes, const struct node *node, struct bytes name)
{
    changes->outcomes = mem_reserve(changes->outcomes, &changes->outcome_capacity, changes->outcome_count + 1,
                                    sizeof *changes->outcomes);
    struct op_outcome *outcome = &changes->outcomes[changes->outcome_count++];
    *outcome = (struct op_outcome){.name = changes_name(name)};
    if (node != NULL)
        node_stat(node, &outcome->stat);
}
