#include "fs/pactctl/archive/import_surplus.h"

#include "fs/pactctl/archive/losses.h"
#include "fs/pactctl/tool/ask.h"
#include "fs/pactctl/tool/long_names.h"
#include "fs/pactctl/zookeeper/zk_restore.h"
#include "proto/base/memory.h"

enum { SUBTREES_SHOWN = 20 };

/* A directory of the destination, whose children follow later in the query's result. */
struct compared_directory {
    uint64_t id;
    char *path;
    const struct zk_znode *original; /* NULL if the directory is surplus. */
    UT_hash_handle hh;
};

struct comparison {
    struct tool *tool;
    struct surplus *surplus;
    struct compared_directory *directories;
};

static void note_compared(struct comparison *comparison, uint64_t id, const char *path, const struct zk_znode *original)
{
    struct compared_directory *directory = mem_new(sizeof *directory);
    *directory = (struct compared_directory){.id = id, .path = mem_text(path), .original = original};
    HASH_ADD(hh, comparison->directories, id, sizeof directory->id, directory);
}

static void free_directories(struct comparison *comparison)
{
    struct compared_directory *directory = comparison->directories, *next;
    HASH_CLEAR(hh, comparison->directories);
    for (; directory != NULL; directory = next) {
        next = directory->hh.next;
        free(directory->path);
        free(directory);
    }
}

/* A replaced znode keeps its lifetime. A znode that would end before its original therefore only shares the name. */
static bool ends_sooner(const struct surplus *surplus, const struct node_stat *stat, const struct zk_znode *original)
{
    if (stat->ephemeral_owner != 0)
        return true;
    if (!surplus->knows_lifetimes)
        return false;
    return (stat->container && original->owner != ZK_OWNER_CONTAINER) ||
           (stat->ttl_ms != 0 && zk_znode_ttl_ms(original) == 0);
}

/* Returns the source's znode that will replace the item, or NULL. */
static const struct zk_znode *find_original(const struct comparison *comparison, const struct zk_znode *parent,
                                            const struct query_item *item)
{
    char *name = ask_full_name(comparison->tool, item->node.stat.id, item->node.name);
    char *path = mem_format("%s/%s", parent->path, name);
    const struct zk_znode *found =
        zk_tree_find(comparison->surplus->source, (struct jute_bytes){path, (int32_t)strlen(path)});
    free(path);
    free(name);
    if (found == NULL || found->fate == ZK_GONE || zk_is_left_out(found))
        return NULL;
    return ends_sooner(comparison->surplus, &item->node.stat, found) ? NULL : found;
}

static void compare_item(struct comparison *comparison, const struct query_item *item)
{
    struct surplus *surplus = comparison->surplus;
    const struct node_stat *stat = &item->node.stat;
    const struct compared_directory *parent;
    HASH_FIND(hh, comparison->directories, &stat->parent, sizeof stat->parent, parent);
    /* Each ensemble has its own /zookeeper, which an import neither copies nor deletes. */
    if (parent == NULL || (stat->parent == ROOT_ID && bytes_are(item->node.name, "zookeeper")))
        return;
    const struct zk_znode *original =
        parent->original == NULL ? NULL : find_original(comparison, parent->original, item);
    char *path = mem_format("%s/%.*s", parent->path, (int)item->node.name.len, (const char *)item->node.name.at);
    if (stat->kind == KIND_DIRECTORY)
        note_compared(comparison, stat->id, path, original);
    if (original != NULL) {
        free(path);
        return;
    }
    surplus->list = mem_reserve(surplus->list, &surplus->capacity, surplus->count + 1, sizeof *surplus->list);
    surplus->list[surplus->count++] = (struct surplus_znode){path, stat->id, .is_top = parent->original != NULL};
}

int surplus_find(struct tool *tool, struct surplus *surplus)
{
    const char *path = *surplus->below == '\0' ? "/" : surplus->below;
    const struct query query = {
        .kind = QUERY_NODES, .at = where_of(path), .depth = QUERY_ALL_BELOW, .detail = TELL_STAT};
    struct comparison comparison = {.tool = tool, .surplus = surplus};
    struct reply reply = {0};
    struct query_item item;
    const int code = ask(tool, &query, &reply);
    if (code == ERR_OK && reply_next(&reply, &item)) {
        note_compared(&comparison, item.node.stat.id, surplus->below, zk_tree_next(surplus->source, NULL));
        while (reply_next(&reply, &item))
            compare_item(&comparison, &item);
    }
    free_directories(&comparison);
    reply_free(&reply);
    return code == ERR_OK || code == ERR_NO_NODE ? EXIT_DONE : fail_to_ask(tool, path, code);
}

void surplus_report(const struct surplus *surplus, bool lists_all)
{
    size_t subtrees = 0;
    for (size_t i = 0; i < surplus->count; i++)
        if (surplus->list[i].is_top && (subtrees++ < SUBTREES_SHOWN || lists_all))
            fail("warning: %s: the source does not have this znode", surplus->list[i].path);
    if (subtrees > SUBTREES_SHOWN && !lists_all)
        fail("warning: %zu more are not shown; import -n --delete lists them all", subtrees - SUBTREES_SHOWN);
    if (subtrees > 0)
        fail("warning: import --delete removes these znodes with their children, %zu in all", surplus->count);
}

void surplus_warn_of_losses(struct tool *tool, const struct surplus *surplus)
{
    uint64_t *ids = mem_array(surplus->count + 1, sizeof *ids);
    for (size_t i = 0; i < surplus->count; i++)
        ids[i] = surplus->list[i].id;
    losses_warn(tool, ids, surplus->count);
    free(ids);
}

void surplus_free(struct surplus *surplus)
{
    for (size_t i = 0; i < surplus->count; i++)
        free(surplus->list[i].path);
    free(surplus->list);
}
