#include "replica/view/held.h"

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/view/view_read.h"

enum { HELD_LEAST_BYTES = 64 }; /* Less content is not worth naming. */

static void collect_files(struct held_contents *held, const struct state *tree, bool large)
{
    const struct node *node = NULL;
    struct node_stat stat;
    while (held->count < LIMIT_HELD_FILES && (node = view_next_node(tree, node)) != NULL) {
        if (node_has_names(node) || node_is_large_file(node) != large || data_is_absent(node_data(node)) ||
            data_size(node_data(node)) < HELD_LEAST_BYTES)
            continue;
        node_stat(node, &stat);
        if (!stat.withheld)
            held_add(held, stat.id, data_ref(node_data(node)));
    }
}

struct held_contents held_collect(const struct state *tree)
{
    struct held_contents held = {.zxid = state_zxid(tree)};
    collect_files(&held, tree, true);
    collect_files(&held, tree, false);
    held_sort(&held);
    return held;
}

void held_clear(struct held_contents *held)
{
    for (size_t i = 0; i < held->count; i++)
        data_unref(held->list[i].data);
    free(held->list);
    *held = (struct held_contents){0};
}

void held_add(struct held_contents *held, uint64_t id, struct data *data)
{
    held->list = mem_reserve(held->list, &held->capacity, held->count + 1, sizeof *held->list);
    held->list[held->count++] = (struct held_content){id, data};
}

/* An element begins with its id, so number_compare serves here and in held_find. */
void held_sort(struct held_contents *held)
{
    if (held->count > 1)
        qsort(held->list, held->count, sizeof *held->list, number_compare);
}

struct data *held_find(const struct held_contents *held, uint64_t id)
{
    if (held->count == 0)
        return NULL;
    const struct held_content *found = bsearch(&id, held->list, held->count, sizeof *held->list, number_compare);
    return found != NULL ? found->data : NULL;
}
