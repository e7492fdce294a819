/* ls: what is below a path, in order of name. The replicas tell it in their own order, each znode after its directory.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/client/escape.h"
#include "fs/pactctl/ask.h"
#include "proto/memory.h"

struct listed {
    size_t at, parent; /* places in the answer, of itself and its directory; that of the path asked for is 0 */
    uint64_t id, size;
    const char *name; /* borrowed from the answer */
    uint32_t version;
    enum node_kind kind;
};

struct listing {
    const struct tool *tool;
    bool deep;
    char *path; /* of what is being listed: owned, as long as the longest so far */
    size_t path_capacity;
    struct listed *list;
    size_t count, capacity;
};

/* --- as it was told --- */

static void add_listed(struct listing *listing, const struct listed *listed)
{
    listing->list = mem_reserve(listing->list, &listing->capacity, listing->count + 1, sizeof *listing->list);
    listing->list[listing->count++] = *listed;
}

/* An unborn file is there for its own host alone. */
static void read_listing(struct listing *listing, struct reply *reply, uint64_t top)
{
    size_t above = 0; /* the last one told, or a directory above it */
    add_listed(listing, &(struct listed){.parent = SIZE_MAX, .id = top, .name = ""});
    for (struct told told; reply_next(reply, &told);) {
        const struct node_stat *stat = &told.node.stat;
        while (above > 0 && listing->list[above].id != stat->parent)
            above = listing->list[above].parent;
        struct listed listed = {.at = listing->count,
                                .parent = above,
                                .id = stat->id,
                                .size = stat->size,
                                .name = told.node.name.at,
                                .version = stat->version,
                                .kind = stat->kind};
        if (stat->unborn_of != 0)
            continue;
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

/* The first that is in this directory. */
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

/* --- as it is shown --- */

static void print_listed(const struct tool *tool, const struct node_stat *stat, const char *path, const char *shown)
{
    if (tool->json)
        json_print(json_pack("{s:o,s:s,s:I,s:I}", "path", json_text(path, strlen(path)), "kind", kind_name(stat->kind),
                             "size", (json_int_t)stat->size, "version", (json_int_t)stat->version));
    else
        print_path(shown, NULL);
}

/* Puts a name behind the path, and gives back the path's length with it. */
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
    size_t at, next; /* its place in the answer; its next child in the sorted list */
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
            continue; /* it was told twice, as it went away and came back meanwhile */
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

/* Puts the path that was asked for at the beginning, without the slashes that it may end with. */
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

static bool list_all; /* -R */

/* What a pattern means is told with its path, as ls(1) does; a path that was given has only its children told. */
static int list_path(struct tool *tool, const char *path, bool by_pattern)
{
    struct listing listing = {.tool = tool, .deep = list_all};
    struct reply reply = {0};
    struct told top;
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
    free(listing.list);
    free(listing.path);
    return code;
}

int command_ls(struct tool *tool, int count, char **words)
{
    list_all = count > 1 && strcmp(words[1], "-R") == 0;
    int arguments = count - (list_all ? 2 : 1);
    if (arguments > 1 || (arguments == 1 && words[count - 1][0] == '-'))
        return usage("ls takes -R and a path");
    int code = tool_reach(tool);
    return code == EXIT_DONE ? each_path(tool, arguments == 1 ? words[count - 1] : "/", list_path) : code;
}
