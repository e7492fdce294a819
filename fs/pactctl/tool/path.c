#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/client/text/escape.h"
#include "fs/pactctl/tool/long_names.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"

/* It ends with a NUL from the first time on. */
static void grow_path(struct path *path, size_t more)
{
    size_t used = path->room != NULL ? path->capacity - path->start : 1, capacity = 2 * (path->capacity + more) + 1;
    char *room = mem_alloc(capacity);
    memcpy(room + capacity - used, path->room != NULL ? path->room + path->start : "", used);
    free(path->room);
    *path = (struct path){room, capacity - used, capacity};
}

void path_prepend(struct path *path, const char *name)
{
    size_t len = strlen(name);
    if (path->start < len + 1)
        grow_path(path, len + 1);
    path->start -= len;
    memcpy(path->room + path->start, name, len);
    path->room[--path->start] = '/';
}

char *path_take(struct path *path)
{
    if (path->room == NULL) /* the root */
        path_prepend(path, "");
    return memmove(path->room, path->room + path->start, path->capacity - path->start);
}

char *path_of(const struct state *state, const struct node *node)
{
    struct path path = {0};
    for (const struct node *parent; (parent = node_parent(state, node)) != NULL; node = parent)
        path_prepend(&path, node_name(node).at);
    return path_take(&path);
}

void print_escaped(const char *text, void (*escape)(const char *text, char *to, size_t cap))
{
    size_t cap = ESCAPED * strlen(text) + ESCAPED + 1;
    char *escaped = mem_alloc(cap);
    escape(text, escaped, cap);
    fputs(escaped, stdout);
    free(escaped);
}

void print_path(const char *path, const char *to)
{
    print_escaped(path, escape_line);
    if (to != NULL) {
        fputs(" -> ", stdout);
        print_escaped(to, escape_line);
    }
    putchar('\n');
}

const struct node *find_node(const struct state *state, const char *path, int *code)
{
    struct where at = where_of(path);
    char *room = shorten_where(&at);
    const struct node *node = state_find(state, at, code);
    free(room);
    return node;
}

const struct node *find_or_fail(const struct state *state, const char *path)
{
    int code;
    if (check_path(path) != EXIT_DONE)
        return NULL;
    const struct node *node = find_node(state, path, &code);
    if (node == NULL)
        fail("%s: %s", path, error_text(code));
    return node;
}

char *quote_for_shell(const char *path)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./";
    if (path[strspn(path, plain)] == '\0')
        return mem_text(path);
    char *quoted = mem_alloc(4 * strlen(path) + sizeof "''"), *to = stpcpy(quoted, "'");
    for (; *path != '\0'; path++)
        to = *path == '\'' ? stpcpy(to, "'\\''") : mempcpy(to, path, 1);
    memcpy(to, "'", sizeof "'");
    return quoted;
}
