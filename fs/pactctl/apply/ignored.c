#include "fs/pactctl/apply/ignored.h"

#include "fs/pactctl/tool/capture.h"
#include "proto/base/memory.h"

enum { NAMED_FILES = 10 };

static int compare_file_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Returns the files' sorted paths below the directory. */
static struct paths list_ignored(const char *directory)
{
    /* With core.fsmonitor, git would start a program that the checkout names. */
    const char *const command[] = {
        "git", "-C", directory, "-c", "core.fsmonitor=", "ls-files", "-zoi", "--exclude-standard", NULL};
    struct paths names = {0};
    size_t len = 0, capacity = 0;
    char *list = capture_output(command, -1, 0, &len);
    for (size_t at = 0; list != NULL && at < len; at += strlen(list + at) + 1) {
        names.list = mem_reserve(names.list, &capacity, names.count + 1, sizeof *names.list);
        names.list[names.count++] = mem_text(list + at);
    }
    if (names.count > 0)
        qsort(names.list, names.count, sizeof *names.list, compare_file_names);
    free(list);
    return names;
}

void ignored_warn(const struct plan *plan, const char *directory, const char *path)
{
    struct paths names = plan->count > 0 ? list_ignored(directory) : (struct paths){0};
    size_t count = 0;
    for (size_t i = 0; names.count > 0 && i < plan->count; i++) {
        const char *name = plan->items[i].path + strlen(path);
        name += *name == '/';
        if (plan->items[i].action != PLAN_DELETE &&
            bsearch(&name, names.list, names.count, sizeof *names.list, compare_file_names) != NULL &&
            ++count <= NAMED_FILES)
            fail("warning: apply publishes %s, which git ignores; --exclude leaves a file out", name);
    }
    if (count > NAMED_FILES)
        fail("warning: in all, apply publishes %zu files that git ignores", count);
    free_paths(&names);
}
