#include "fs/client/keep.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/view/view_read.h"

struct keep {
    char *path;
    uint64_t id;   /* The znode at the path, for which SUBSCRIBE_KEEP was sent, or 0 if there is none. */
    uint64_t was;  /* The value of `id` before the last resolution. */
    uint64_t *way; /* The directories along the path. The view has their names, or has asked for them. */
    size_t way_count, way_capacity;
    uint64_t content; /* For a file, the zxid of the last version whose content was asked for. */
};

struct keeps {
    char *root;
    uint64_t root_id;   /* 0 until the id is known. */
    bool asked_by_path; /* SUBSCRIBE_KEEP of the root was asked for before its id was known */
    size_t count;
    struct keep list[];
};

static struct bytes trimmed(const char *path)
{
    path += strspn(path, "/");
    size_t len = strlen(path);
    while (len > 0 && path[len - 1] == '/')
        len--;
    return (struct bytes){path, len};
}

void asks_add(struct asks *asks, enum subscription_kind kind, uint64_t id, const char *path)
{
    asks->list = mem_reserve(asks->list, &asks->capacity, asks->count + 1, sizeof *asks->list);
    asks->list[asks->count++] = (struct subscribe_item){.kind = kind, .id = id, .path = trimmed(path)};
}

struct keeps *keeps_new(const char *root, uint64_t root_id, const char *const *paths)
{
    size_t count = 0;
    while (paths != NULL && paths[count] != NULL)
        count++;
    struct keeps *keeps = mem_new(sizeof *keeps + count * sizeof *keeps->list);
    keeps->root = mem_text(root);
    keeps->root_id = trimmed(root).len == 0 ? ROOT_ID : root_id;
    for (; keeps->count < count; keeps->count++)
        keeps->list[keeps->count].path = mem_text(paths[keeps->count]);
    return keeps;
}

void keeps_free(struct keeps *keeps)
{
    if (keeps == NULL)
        return;
    for (size_t i = 0; i < keeps->count; i++) {
        free(keeps->list[i].path);
        free(keeps->list[i].way);
    }
    free(keeps->root);
    free(keeps);
}

/* --- resolving --- */

static bool is_kept(const struct keeps *keeps, uint64_t id)
{
    for (size_t i = 0; i < keeps->count; i++)
        if (keeps->list[i].id == id)
            return true;
    return false;
}

static void pass_directory(struct keep *keep, size_t depth, const struct state *view, const struct node *directory,
                           struct asks *asks)
{
    if (depth < keep->way_count && keep->way[depth] == node_own_id(directory))
        return;
    keep->way = mem_reserve(keep->way, &keep->way_capacity, depth + 1, sizeof *keep->way);
    keep->way[depth] = node_own_id(directory);
    keep->way_count = depth + 1;
    if (node_is_partial(directory) || !state_is_view(view))
        asks_add(asks, SUBSCRIBE_NAMES, node_own_id(directory), "");
}

/* Returns the znode at the path, or NULL if the view has none there. */
static const struct node *resolve(struct keep *keep, const struct state *view, const struct node *node,
                                  struct asks *asks)
{
    const char *rest = keep->path + strspn(keep->path, "/");
    size_t depth = 0;
    while (node != NULL && *rest != '\0' && node_has_names(node)) {
        const size_t len = strcspn(rest, "/");
        pass_directory(keep, depth++, view, node, asks);
        node = node_child(view, node, rest, len);
        rest += len + strspn(rest + len, "/");
    }
    keep->way_count = depth;
    return node == NULL || *rest != '\0' ? NULL : node_znode(node);
}

/* Resolves a path anew, and asks for the content of a file there. */
static void follow(struct keeps *keeps, struct keep *keep, const struct state *view, struct asks *asks)
{
    const struct node *node = resolve(keep, view, state_node(view, keeps->root_id), asks);
    struct node_stat stat;
    keep->was = keep->id;
    keep->id = node == NULL ? 0 : node_own_id(node);
    if (node == NULL || !data_is_absent(node_data(node)))
        return;
    node_stat(node, &stat);
    if (keep->was != keep->id || keep->content != stat.change_zxid)
        asks_add(asks, SUBSCRIBE_CONTENT, keep->id, "");
    keep->content = stat.change_zxid;
}

static bool is_within(const struct state *view, const struct node *node, const struct node *top)
{
    while (node != NULL && node != top)
        node = node_parent(view, node);
    return node != NULL;
}

/* Returns whether SUBSCRIBE_KEEP must be sent for this path. For a directory that the key may not read, the replica
 * keeps the granted directories below it instead. Ending another keep above or below the path can undo that, so the
 * path is then asked for again. */
static bool must_ask(const struct keeps *keeps, const struct keep *keep, const struct state *view)
{
    const struct node *node = state_node(view, keep->id);
    if (node == NULL || !node_has_names(node))
        return false;
    bool is_asked = keeps->asked_by_path && keep->id == keeps->root_id && !node_is_partial(node), is_undone = false;
    for (const struct keep *other = keeps->list; other < keeps->list + keeps->count; other++) {
        is_asked |= other->was == keep->id;
        const struct node *ended = other->was == 0 || is_kept(keeps, other->was) ? NULL : state_node(view, other->was);
        is_undone |= ended != NULL && (is_within(view, ended, node) || is_within(view, node, ended));
    }
    return !is_asked || is_undone;
}

void keeps_follow(struct keeps *keeps, const struct state *view, struct asks *asks)
{
    int code;
    if (keeps->root_id == 0) {
        const struct node *root = state_find(view, (struct where){ROOT_ID, trimmed(keeps->root)}, &code);
        keeps->root_id = root == NULL ? 0 : node_own_id(root);
    }
    for (size_t i = 0; i < keeps->count && keeps->root_id != 0; i++)
        follow(keeps, &keeps->list[i], view, asks);
    for (size_t i = 0; i < keeps->count; i++)
        if (keeps->list[i].was != 0 && !is_kept(keeps, keeps->list[i].was))
            asks_add(asks, SUBSCRIBE_UNKEEP, keeps->list[i].was, "");
    for (size_t i = 0; i < keeps->count; i++)
        if (must_ask(keeps, &keeps->list[i], view))
            asks_add(asks, SUBSCRIBE_KEEP, keeps->list[i].id, "");
    keeps->asked_by_path = false;
}

/* Asking for the root by its path saves listing it twice, first to learn its id. */
void keeps_begin(struct keeps *keeps, const struct state *view, struct asks *asks)
{
    bool keeps_root = false;
    for (size_t i = 0; i < keeps->count; i++) {
        struct keep *keep = &keeps->list[i];
        keep->id = keep->was = keep->content = 0;
        keep->way_count = 0;
        keeps_root |= trimmed(keep->path).len == 0;
    }
    keeps_follow(keeps, view, asks);
    if (state_zxid(view) > 0 || *keeps->root == '\0' || (keeps_root && keeps->root_id != 0))
        return;
    keeps->asked_by_path = keeps_root;
    if (keeps->root_id != 0)
        asks_add(asks, SUBSCRIBE_NAMES, keeps->root_id, "");
    else
        asks_add(asks, keeps_root ? SUBSCRIBE_KEEP : SUBSCRIBE_NAMES, ROOT_ID, keeps->root);
}

/* --- subscriptions that must stay --- */

bool keeps_cover(const struct keeps *keeps, const struct state *view, const struct node *node)
{
    while (keeps->count > 0 && node != NULL && !is_kept(keeps, node_own_id(node)))
        node = node_parent(view, node);
    return keeps->count > 0 && node != NULL;
}

bool keeps_pass(const struct keeps *keeps, uint64_t id)
{
    for (size_t i = 0; i < keeps->count; i++)
        for (size_t depth = 0; depth < keeps->list[i].way_count; depth++)
            if (keeps->list[i].way[depth] == id)
                return true;
    return false;
}
