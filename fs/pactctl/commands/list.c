/* ls: lists what is below a path, sorted by name. The replicas return the znodes unsorted, each after its directory. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/client/text/escape.h"
#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/tool/ask.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/long_names.h"
#include "proto/base/memory.h"

struct listed {
    size_t at, parent; /* The indexes of the znode and its directory in the answer. The requested path has index 0. */
    uint64_t id, size;
    char *name; /* The listing owns it. */
    uint32_t version;
    enum node_kind kind;
};

struct listing {
    struct tool *tool;
    bool deep;
    char *path; /* The path that is being listed. The listing owns the buffer, which only grows. */
    size_t path_capacity;
    struct listed *list;
    size_t count, capacity;
};

/* --- reading the answer --- */

static void add_listed(struct listing *listing, const struct listed *listed)
{
    listing->list = mem_reserve(listing->list, &listing->capacity, listing->count + 1, sizeof *listing->list);
    listing->list[listing->count++] = *listed;
}

/* Skips files whose creation is not committed yet, because only their own host sees them. */
static void read_listing(struct listing *listing, struct reply *reply, uint64_t top)
{
    size_t above = 0; /* The index of the previous znode, or of a directory above it. */
    add_listed(listing, &(struct listed){.parent = SIZE_MAX, .id = top, .name = mem_text("")});
    for (struct query_item item; reply_next(reply, &item);) {
        const struct node_stat *stat = &item.node.stat;
        while (above > 0 && listing->list[above].id != stat->parent)
            above = listing->list[above].parent;
        struct listed listed = {.at = listing->count,
                                .parent = above,
                                .id = stat->id,
                                .size = stat->size,
                                .version = stat->version,
                                .kind = stat->kind};
        if (stat->unborn_of != 0)
            continue;
        listed.name = ask_full_name(listing->tool, stat->id, item.node.name);
        add_listed(listing, &listed);
        above = listed.at;
    }
}

static int by_directory_and_name(const void *a, const void *b)
{
    const struct listed *x = a, *y = b;
    if (x->parent != y->parent)
        return x->parent < y->parent ? -1 : 1;
    return strcmp(x->name, y->name);
}

/* Returns the index of a directory's first child in the sorted list. */
static size_t find_children(const struct listing *listing, size_t parent)
{
    size_t from = 0, to = listing->count;
    while (from < to) {
        size_t middle = from + (to - from) / 2;
        if (listing->list[middle].parent < parent)
            from = middle + 1;
        else
            to = middle;
    }
    return from;
}

/* --- printing --- */

static void print_listed(const struct tool *tool, const struct node_stat *stat, const char *path, const char *shown)
{
    if (tool->json)
        json_print(json_pack("{s:o,s:s,s:I,s:I}", "path", json_text(path, strlen(path)), "kind", kind_name(stat->kind),
                             "size", (json_int_t)stat->size, "version", (json_int_t)stat->version));
    else
        print_path(shown, NULL);
}

/* Appends a name to the first `len` bytes of the path, and returns the new length. */
static size_t extend_path(struct listing *listing, size_t len, const char *name)
{
    size_t name_len = strlen(name), end = len + 1 + name_len;
    listing->path = mem_reserve(listing->path, &listing->path_capacity, end + 1, 1);
    listing->path[len] = '/';
    memcpy(listing->path + len + 1, name, name_len + 1);
    return end;
}

/* A directory whose children are being printed. */
struct open_directory {
    size_t at, next; /* Its index in the answer, and the index of its next child in the sorted list. */
    size_t path_len;
};

/* A tree can be LIMIT_DEPTH deep, so the open directories are on the heap. */
static void print_below(struct listing *listing, size_t path_len)
{
    size_t depth = 1, capacity = 0;
    struct open_directory *open = mem_reserve(NULL, &capacity, depth, sizeof *open);
    *open = (struct open_directory){0, find_children(listing, 0), path_len};
    while (depth > 0) {
        struct open_directory *directory = &open[depth - 1];
        if (directory->next == listing->count || listing->list[directory->next].parent != directory->at) {
            depth--;
            continue;
        }
        const struct listed *listed = &listing->list[directory->next++];
        if (listed > listing->list && by_directory_and_name(listed - 1, listed) == 0)
            continue; /* The name was removed and created again during the query, so it appears twice. */
        size_t end = extend_path(listing, directory->path_len, listed->name);
        const struct node_stat stat = {.kind = listed->kind, .size = listed->size, .version = listed->version};
        print_listed(listing->tool, &stat, listing->path, listing->deep ? listing->path : listed->name);
        if (!listing->deep)
            continue;
        open = mem_reserve(open, &capacity, depth + 1, sizeof *open);
        open[depth++] = (struct open_directory){listed->at, find_children(listing, listed->at), end};
    }
    free(open);
}

/* Starts the path buffer with the requested path, without trailing slashes. Returns its length. */
static size_t begin_path(struct listing *listing, const char *path)
{
    const struct where at = where_of(path);
    if (at.path.len == 0)
        return 0;
    char *name = mem_check(strndup(at.path.at, at.path.len));
    size_t len = extend_path(listing, 0, name);
    free(name);
    return len;
}

static bool list_all;

const struct option_row ls_options[] = {
    {"-R", OPTION_FLAG(list_all), "list the whole subtree"},
    {0},
};

/* A path that a pattern has matched is printed itself, as in ls(1). Of a literal path only the children are printed. */
static int list_path(struct tool *tool, const char *path, bool by_pattern)
{
    struct listing listing = {.tool = tool, .deep = list_all};
    struct reply reply = {0};
    struct query_item top;
    int code = ask_path(tool, path, list_all ? QUERY_ALL_BELOW : 1, TELL_LISTED, &reply, &top);
    if (code == EXIT_DONE) {
        const struct node_stat *stat = &top.node.stat;
        if (by_pattern && (list_all || stat->kind != KIND_DIRECTORY)) {
            print_listed(tool, stat, path, path);
        } else if (by_pattern && !tool->json) {
            print_escaped(path, escape_line);
            puts(":");
        }
        read_listing(&listing, &reply, stat->id);
        qsort(listing.list, listing.count, sizeof *listing.list, by_directory_and_name);
        print_below(&listing, begin_path(&listing, path));
    }
    reply_free(&reply);
    for (size_t i = 0; i < listing.count; i++)
        free(listing.list[i].name);
    free(listing.list);
    free(listing.path);
    return code;
}

int command_ls(struct tool *tool, char **words)
{
    int code = connect_without_tree(tool, FOR_QUERIES, NULL);
    return code == EXIT_DONE ? each_path(tool, words[0] != NULL ? words[0] : "/", list_path) : code;
}
