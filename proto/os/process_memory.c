#include "proto/os/process_memory.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "proto/base/limits.h"
#include "proto/base/number.h"

enum {
    MAPPED_BYTES = 128 * MIB, /* for libraries and stacks, which an rlimit counts although little of them is resident */
    WORKING_BYTES = 256 * MIB, /* for the log in memory, the changes kept for views, links and sessions */
    /* A follower that catches up holds its old tree, the new one and the loader's index. A leader that writes a
     * snapshot holds the old version of whatever changes meanwhile. */
    TREE_COPIES = 3,
};

/* What differs between the two versions of cgroups. */
struct hierarchy {
    const char *type;       /* of the filesystem */
    const char *controller; /* the name in /proc/self/cgroup and in the mount's options; "" in version 2 */
    const char *limits[2];  /* files; the second may be NULL */
    const char *events;     /* the file with the line "oom_kill N" */
};

static const struct hierarchy hierarchies[] = {
    {"cgroup", "memory", {"memory.limit_in_bytes", NULL}, "memory.oom_control"},
    {"cgroup2", "", {"memory.max", "memory.high"}, "memory.events"},
};

const char *memory_source_text(enum memory_source source)
{
    static const char *const texts[] = {"the machine", "its cgroup", "ulimit -v", "ulimit -d"};
    return texts[source];
}

/* Returns the memory that is left for allocations. */
static uint64_t heap_bytes(const struct process_memory *memory)
{
    const bool counts_mappings = memory->source == MEMORY_ADDRESS_SPACE || memory->source == MEMORY_DATA_SEGMENT;
    return memory->bytes - (counts_mappings ? number_min(memory->bytes / 3, MAPPED_BYTES) : 0);
}

/* The result is in whole MiB, so that machines of one type agree. */
uint64_t process_memory_tree_room(const struct process_memory *memory)
{
    const uint64_t heap = heap_bytes(memory), mib = (uint64_t)MIB;
    const uint64_t room = (heap - number_min(heap / 3, WORKING_BYTES)) / TREE_COPIES;
    return memory->bytes == 0 ? 0 : number_min(number_max(room / mib, 1) * mib, LIMIT_TREE_BYTES);
}

/* Takes the other limit if it is known and leaves less memory. Returns whether it did. */
static bool take_lower(struct process_memory *memory, uint64_t bytes, enum memory_source source)
{
    const struct process_memory other = {.bytes = bytes, .source = source};
    if (bytes == 0 || (memory->bytes != 0 && heap_bytes(&other) >= heap_bytes(memory)))
        return false;
    *memory = other;
    return true;
}

/* --- files --- */

static FILE *open_below(const char *directory, const char *name)
{
    char path[PATH_MAX];
    const int len = snprintf(path, sizeof path, "%s/%s", directory, name);
    return len < 0 || (size_t)len >= sizeof path ? NULL : fopen(path, "re");
}

/* Returns the number after the first `label` that begins a line, or 0 if there is none, as for the word "max". */
static uint64_t read_labelled(const char *directory, const char *name, const char *label)
{
    char line[256];
    bool found = false;
    FILE *file = open_below(directory, name);
    if (file == NULL)
        return 0;
    while (!found && fgets(line, sizeof line, file) != NULL)
        found = strncmp(line, label, strlen(label)) == 0;
    fclose(file);
    return found ? strtoull(line + strlen(label), NULL, 10) : 0;
}

/* --- cgroups --- */

/* Returns whether a comma-separated list has this word. An empty list has the empty word. */
static bool lists_word(char *list, const char *word)
{
    for (const char *item; (item = strsep(&list, ",")) != NULL;)
        if (strcmp(item, word) == 0)
            return true;
    return false;
}

/* Finds the process's cgroup in lines such as "4:memory:/a/b". */
static bool find_cgroup(const char *root, const struct hierarchy *hierarchy, char cgroup[PATH_MAX])
{
    char line[PATH_MAX];
    bool found = false;
    FILE *file = open_below(root, "proc/self/cgroup");
    if (file == NULL)
        return false;
    while (!found && fgets(line, sizeof line, file) != NULL) {
        char *rest = line;
        strsep(&rest, ":");
        char *controllers = strsep(&rest, ":");
        found = rest != NULL && lists_word(controllers, hierarchy->controller);
        if (found)
            snprintf(cgroup, PATH_MAX, "%.*s", (int)strcspn(rest, "\n"), rest);
    }
    fclose(file);
    return found;
}

/* The kernel writes blanks and backslashes in the table of mounts as \ooo. */
static char *unescape_octal(char *text)
{
    char *to = text;
    for (const char *from = text; *from != '\0'; from++) {
        const bool escaped = from[0] == '\\' && strspn(from + 1, "01234567") >= 3;
        *to++ = (char)(escaped ? (from[1] - '0') * 64 + (from[2] - '0') * 8 + (from[3] - '0') : *from);
        from += escaped ? 3 : 0;
    }
    *to = '\0';
    return text;
}

/* Splits a line of mountinfo. Returns false unless it mounts this hierarchy; *top is then the cgroup at *place. */
static bool mounts_hierarchy(char *line, const struct hierarchy *hierarchy, char **top, char **place)
{
    char *tail = strstr(line, " - ");
    if (tail == NULL)
        return false;
    *tail = '\0';
    tail += strlen(" - ");
    const char *type = strsep(&tail, " ");
    strsep(&tail, " ");
    char *options = strsep(&tail, "\n");
    for (int field = 0; field < 3; field++)
        strsep(&line, " ");
    *top = strsep(&line, " ");
    *place = strsep(&line, " ");
    return *place != NULL && options != NULL && strcmp(type, hierarchy->type) == 0 &&
           (*hierarchy->controller == '\0' || lists_word(options, hierarchy->controller));
}

/* Returns the rest of the cgroup's path below `top`, or NULL if the cgroup is not there. */
static const char *path_below(const char *cgroup, const char *top)
{
    const size_t len = strcmp(top, "/") == 0 ? 0 : strlen(top);
    return strncmp(cgroup, top, len) == 0 && (cgroup[len] == '/' || cgroup[len] == '\0') ? cgroup + len : NULL;
}

/* Reads the limits of a cgroup and of those above it, as far as the first `top_len` bytes of its directory. */
static void read_upwards(struct process_memory *memory, const struct hierarchy *hierarchy, char *directory,
                         size_t top_len)
{
    for (char *end = directory + strlen(directory); end != NULL && end >= directory + top_len;
         end = strrchr(directory, '/')) {
        *end = '\0';
        for (size_t i = 0; i < 2 && hierarchy->limits[i] != NULL; i++)
            if (take_lower(memory, read_labelled(directory, hierarchy->limits[i], ""), MEMORY_CGROUP))
                memory->kills = read_labelled(directory, hierarchy->events, "oom_kill ");
    }
}

static void read_hierarchy(struct process_memory *memory, const char *root, const struct hierarchy *hierarchy)
{
    char cgroup[PATH_MAX], directory[PATH_MAX], *line = NULL, *top, *place;
    size_t capacity = 0;
    FILE *mounts = find_cgroup(root, hierarchy, cgroup) ? open_below(root, "proc/self/mountinfo") : NULL;
    if (mounts == NULL)
        return;
    while (getline(&line, &capacity, mounts) > 0) {
        if (!mounts_hierarchy(line, hierarchy, &top, &place))
            continue;
        const char *below = path_below(cgroup, unescape_octal(top));
        if (below == NULL)
            continue;
        const int len = snprintf(directory, sizeof directory, "%s%s%s", root, unescape_octal(place), below);
        if (len > 0 && (size_t)len < sizeof directory)
            read_upwards(memory, hierarchy, directory, (size_t)len - strlen(below));
    }
    free(line);
    fclose(mounts);
}

/* --- all limits --- */

static uint64_t rlimit_bytes(unsigned resource)
{
    struct rlimit limit;
    return getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY ? 0 : limit.rlim_cur;
}

struct process_memory process_memory_limit(const char *root)
{
    struct process_memory memory = {0};
    const long pages = sysconf(_SC_PHYS_PAGES); /* It needs no /proc, but does not see what LXC shows there. */
    take_lower(&memory, pages > 0 ? (uint64_t)pages * (uint64_t)sysconf(_SC_PAGESIZE) : 0, MEMORY_MACHINE);
    take_lower(&memory, read_labelled(root, "proc/meminfo", "MemTotal:") * KIB, MEMORY_MACHINE);
    for (size_t i = 0; i < sizeof hierarchies / sizeof *hierarchies; i++)
        read_hierarchy(&memory, root, &hierarchies[i]);
    take_lower(&memory, rlimit_bytes(RLIMIT_AS), MEMORY_ADDRESS_SPACE);
    take_lower(&memory, rlimit_bytes(RLIMIT_DATA), MEMORY_DATA_SEGMENT);
    return memory;
}

uint64_t process_memory_used(enum memory_source source)
{
    static const char *const labels[] = {"RssAnon:", "RssAnon:", "VmSize:", "VmData:"};
    return read_labelled("/proc/self", "status", labels[source]) * KIB;
}
