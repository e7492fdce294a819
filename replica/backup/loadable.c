#include "replica/backup/loadable.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/internal.h"
#include "replica/state/load/loader.h"

enum { SLICE_BYTES = 256 * 1024, SHOWN_PATH_BYTES = 512 };

/* Returns the znode's path, which ends with `room`. A long path loses its beginning. */
static const char *shown_path(const struct node *node, char room[SHOWN_PATH_BYTES])
{
    static const char omitted[] = {'.', '.', '.'};
    char *path = room + SHOWN_PATH_BYTES - 1;
    *path = '\0';
    for (; node->parent != NULL; node = node->parent) {
        const struct bytes name = node_name(node);
        if ((size_t)(path - room) < 1 + name.len + sizeof omitted)
            return memcpy(path - sizeof omitted, omitted, sizeof omitted);
        path -= name.len;
        memcpy(path, name.at, name.len);
        *--path = '/';
    }
    return *path != '\0' ? path : "/";
}

void loadable_explain(const struct state *state, uint64_t id, char *text, size_t text_len)
{
    char room[SHOWN_PATH_BYTES];
    const struct node *node = id != 0 ? tree_entry(state, id) : NULL;
    if (node == NULL)
        snprintf(text, text_len, "no single znode is known to be the cause");
    else
        snprintf(text, text_len, "the cause is the znode %s, last changed at zxid 0x%" PRIx64, shown_path(node, room),
                 node_last_change(node));
}

bool loadable_check(struct state *state, char *text, size_t text_len)
{
    struct snapshot_cursor *cursor = snapshot_begin(state);
    struct snapshot_loader *loader = loader_new();
    uint8_t *slice = mem_alloc(SLICE_BYTES);
    assert(cursor != NULL);
    for (size_t len; (len = snapshot_read(cursor, slice, SLICE_BYTES)) > 0;)
        if (loader_feed(loader, slice, len) != ERR_OK)
            break;
    const bool loads = loader_check_end(loader) == ERR_OK;
    if (!loads)
        loadable_explain(state, loader_refused_id(loader), text, text_len);
    free(slice);
    loader_free(loader);
    snapshot_end(cursor);
    return loads;
}
