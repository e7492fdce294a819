/* rm: deletes znodes. With -r the leaves go first, in transactions of LIMIT_MULTI_OPS deletions. The removal is
 * therefore atomic only if it fits into one transaction. */
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/tool/ask.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/explain.h"
#include "proto/base/memory.h"

struct deletion {
    size_t at; /* Its index in the answer, which is greater than its directory's. */
    uint64_t id, parent;
    struct bytes name; /* It points into the answer. */
    bool has_links;
};

struct deletions {
    struct deletion *list;
    size_t count, capacity;
};

static void add_deletion(struct deletions *deletions, const struct query_item *item)
{
    const struct node_stat *stat = &item->node.stat;
    deletions->list = mem_reserve(deletions->list, &deletions->capacity, deletions->count + 1, sizeof *deletions->list);
    deletions->list[deletions->count] =
        (struct deletion){deletions->count, stat->id, stat->parent, item->node.name, stat->names > 1};
    deletions->count++;
}

static int by_id(const void *a, const void *b)
{
    const struct deletion *x = a, *y = b;
    if (x->id != y->id)
        return x->id < y->id ? -1 : 1;
    return x->at < y->at ? -1 : 1;
}

static int by_place(const void *a, const void *b)
{
    const struct deletion *x = a, *y = b;
    return x->at < y->at ? -1 : 1;
}

/* A znode that moved while the query ran can appear twice in the answer. Only its last appearance is kept. */
static void forget_doubles(struct deletions *deletions)
{
    size_t count = 0;
    qsort(deletions->list, deletions->count, sizeof *deletions->list, by_id);
    for (size_t i = 0; i < deletions->count; i++) {
        const struct deletion *node = &deletions->list[i];
        if (i + 1 == deletions->count || node[1].id != node->id || node->has_links)
            deletions->list[count++] = *node;
    }
    deletions->count = count;
    qsort(deletions->list, count, sizeof *deletions->list, by_place);
}

/* Each deletion names both the place and the znode, so it spares a znode that was moved away or replaced. */
static int delete_all(struct tool *tool, const struct deletions *deletions, size_t keep, const char *path,
                      uint64_t *zxid)
{
    static struct request ops[LIMIT_MULTI_OPS];
    size_t left = deletions->count;
    struct result result = {0};
    struct progress progress = {.what = "deleted"};
    int code = EXIT_DONE;
    while (code == EXIT_DONE && left > keep) {
        size_t count = 0;
        for (; count < LIMIT_MULTI_OPS && left > keep; count++) {
            const struct deletion *node = &deletions->list[--left];
            ops[count] =
                (struct request){.kind = OP_DELETE, .delete = {.version = NO_VERSION_CHECK, .expect_id = node->id}};
            ops[count].delete.at = node->at == 0 ? where_of(path) : (struct where){node->parent, node->name};
        }
        struct request multi = {.kind = OP_MULTI, .multi = {ops, count}};
        code = tool_call(tool, &multi, path, &result);
        if (left > keep)
            progress_show(&progress, deletions->count - left, deletions->count - keep);
    }
    progress_end(&progress);
    if (zxid != NULL)
        *zxid = result.zxid;
    return code;
}

/* Deletes a subtree; the root itself stays. *zxid, unless it is NULL, gets the zxid of the last deletion. */
static int delete_tree(struct tool *tool, const char *path, uint64_t *zxid)
{
    struct deletions deletions = {0};
    struct reply reply = {0};
    struct query_item item;
    int code = ask_path(tool, path, QUERY_ALL_BELOW, TELL_LISTED, &reply, &item);
    if (code == EXIT_DONE) {
        do
            add_deletion(&deletions, &item);
        while (reply_next(&reply, &item));
        forget_doubles(&deletions);
        /* The root itself cannot be deleted. */
        code = delete_all(tool, &deletions, where_of(path).path.len == 0 ? 1 : 0, path, zxid);
    }
    reply_free(&reply);
    free(deletions.list);
    return code;
}

static int remove_tree(struct tool *tool, const char *path, bool by_pattern)
{
    uint64_t zxid;
    (void)by_pattern;
    int code = delete_tree(tool, path, &zxid);
    if (code == EXIT_DONE)
        print_done(tool, path, zxid);
    return code;
}

/* The version that the znode must have, from the command line. */
static int64_t removed_version;

static int remove_one(struct tool *tool, const char *path, bool by_pattern)
{
    struct request request = {.kind = OP_DELETE, .delete = {.at = where_of(path), .version = removed_version}};
    struct result result;
    (void)by_pattern;
    int code = tool_call(tool, &request, path, &result);
    if (code == EXIT_DONE)
        print_done(tool, path, result.zxid);
    return code;
}

int command_rm(struct tool *tool, char **words)
{
    struct request request;
    bool deep;
    int code = usage_if(make_rm_request(words, &request, &deep));
    if (code != EXIT_DONE)
        return code;
    removed_version = request.delete.version;
    code = connect_without_tree(tool, FOR_WRITES, NULL);
    if (code == EXIT_DONE)
        code = check_unambiguous(tool, words[0]);
    return code == EXIT_DONE ? each_path(tool, words[0], deep ? remove_tree : remove_one) : code;
}
