/* Expands the wildcards *, ? and […] in paths, as a shell does. A wildcard matches within one name, and does not match
 * a leading dot. */
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/tool/ask.h"
#include "fs/pactctl/tool/long_names.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"

#define WILDCARDS "*?["

static void add_path(struct paths *paths, char *path)
{
    paths->list = mem_grow(paths->list, (paths->count + 1) * sizeof path);
    paths->list[paths->count++] = mem_check(path);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

int list_names(struct tool *tool, const char *path, const char *pattern, struct paths *names)
{
    const struct query query = {.kind = QUERY_NODES, .at = where_of(path), .depth = 1};
    struct reply reply = {0};
    struct query_item item;
    int code = ask(tool, &query, &reply);
    reply_next(&reply, &item); /* The first record is the directory itself. */
    while (reply_next(&reply, &item)) {
        char *name =
            pattern == NULL ? mem_text(item.node.name.at) : ask_full_name(tool, item.node.stat.id, item.node.name);
        if (pattern == NULL || (item.node.stat.unborn_of == 0 && fnmatch(pattern, name, FNM_PERIOD) == 0))
            add_path(names, name);
        else
            free(name);
    }
    reply_free(&reply);
    if (names->count > 0)
        qsort(names->list, names->count, sizeof *names->list, by_name);
    return is_of_path(code) ? ERR_OK : code; /* A directory that has disappeared has no names. */
}

/* Adds the paths below `path` that match `pattern`, one component of the pattern for each level. */
static int match_below(struct tool *tool, const char *path, const char *pattern, struct paths *paths)
{
    struct paths names = {0};
    pattern += strspn(pattern, "/");
    if (*pattern == '\0') {
        add_path(paths, strdup(*path != '\0' ? path : "/"));
        return ERR_OK;
    }
    char *name = mem_check(strndup(pattern, strcspn(pattern, "/"))), *below = NULL;
    int code = list_names(tool, path, name, &names);
    for (size_t i = 0; i < names.count && code == ERR_OK; i++) {
        below = mem_format("%s/%s", path, names.list[i]);
        code = match_below(tool, below, pattern + strlen(name), paths);
        free(below);
    }
    free_paths(&names);
    free(name);
    return code;
}

/* The search starts at the last directory before the first wildcard, so the directories above it are not listed. */
static int match(struct tool *tool, const char *pattern, struct paths *paths)
{
    size_t end = strcspn(pattern, WILDCARDS "\\"), len = 0;
    while (end > 0 && pattern[end - 1] != '/')
        end--;
    char *above = mem_alloc(end + 1);
    for (size_t i = 0; i < end; i++)
        if (pattern[i] != '/' || (pattern[i + 1] != '/' && i + 1 < end))
            above[len++] = pattern[i];
    above[len] = '\0';
    int code = match_below(tool, above, pattern + end, paths);
    free(above);
    return code;
}

/* Lists the znodes that match the wildcards, sorted by name, and fails if none does. A path without wildcards is
 * returned unchanged. Returns an exit code. Call free_paths even after a failure. */
static int expand_path(struct tool *tool, const char *path, struct paths *paths)
{
    const struct query query = {.kind = QUERY_NODES, .at = where_of(path)};
    struct reply reply = {0};
    int code = ERR_OK;
    *paths = (struct paths){0};
    if (check_path(path) != EXIT_DONE)
        return EXIT_FAILED;
    if (strpbrk(path, WILDCARDS) != NULL) { /* A znode whose name contains these characters wins over the pattern. */
        code = ask(tool, &query, &reply);
        reply_free(&reply);
        paths->by_pattern = code != ERR_OK;
    }
    if (paths->by_pattern && is_of_path(code))
        code = match(tool, path, paths);
    else if (code == ERR_OK)
        add_path(paths, strdup(path));
    if (code != ERR_OK)
        return fail_to_ask(tool, path, code);
    return paths->count > 0 ? EXIT_DONE : fail("%s: no znode matches", path);
}

/* Returns a pattern that matches only this path. The caller frees it. */
static char *escape_wildcards(const char *path)
{
    char *pattern = mem_alloc(2 * strlen(path) + 1), *to = pattern;
    for (; *path != '\0'; path++) {
        if (strchr(WILDCARDS "\\", *path) != NULL)
            *to++ = '\\';
        *to++ = *path;
    }
    *to = '\0';
    return pattern;
}

/* Returns whether the path has wildcards, and a backslash escapes each of them. */
static bool is_escaped(const char *path)
{
    const char *at = path;
    while (*(at += strcspn(at, WILDCARDS "\\")) == '\\' && at[1] != '\0')
        at += 2;
    return *at == '\0' && strpbrk(path, WILDCARDS) != NULL;
}

/* fail() would show each backslash as an octal escape, which nobody could paste. */
static int refuse_ambiguous(const char *path, const char *escaped)
{
    char *quoted = quote_for_shell(escaped);
    char *text = mem_format(
        "%s is the name of a znode, and also a pattern for others; to remove only that znode, write %s", path, quoted);
    if (text_has_control(text))
        fail("%s", text);
    else
        fprintf(stderr, "pactctl: %s\n", text);
    free(text);
    free(quoted);
    return EXIT_FAILED;
}

int check_unambiguous(struct tool *tool, const char *path)
{
    struct node_stat stat;
    if (strpbrk(path, WILDCARDS) == NULL || ask_stat(tool, where_of(path), &stat) != ERR_OK)
        return EXIT_DONE;
    struct paths all = {0}, named = {0};
    char *escaped = escape_wildcards(path);
    int error = match(tool, path, &all), code = EXIT_DONE;
    if (error == ERR_OK && all.count == 1)
        error = match(tool, escaped, &named);
    const bool matches_itself = named.count == 1 && strcmp(*all.list, *named.list) == 0;
    /* The pattern does nothing for a key that may not list the directory. */
    if (error != ERR_OK && error != ERR_ACCESS)
        code = fail_to_ask(tool, path, error);
    else if (is_escaped(path) || (error == ERR_OK && all.count > 0 && !matches_itself))
        code = refuse_ambiguous(path, escaped);
    free_paths(&all);
    free_paths(&named);
    free(escaped);
    return code;
}

int each_path(struct tool *tool, const char *path, int (*visit)(struct tool *tool, const char *path, bool by_pattern))
{
    struct paths paths;
    int code = expand_path(tool, path, &paths);
    for (size_t i = 0; i < paths.count; i++) {
        int one = visit(tool, paths.list[i], paths.by_pattern);
        if (one != EXIT_DONE)
            code = one;
    }
    free_paths(&paths);
    return code;
}

void free_paths(struct paths *paths)
{
    for (size_t i = 0; i < paths->count; i++)
        free(paths->list[i]);
    free(paths->list);
}
