/* The history says when a path was written, but not which version resulted: a transaction may write twice, and a rename
 * or an earlier revert sets any version. So the version is read from a *sample*, which is the tree at a moment between
 * the last write and the znode's end. One sample usually serves all znodes. */
#include "fs/pactctl/apply/versions.h"

#include <inttypes.h>

#include "fs/pactctl/archive/subtree.h"
#include "fs/pactctl/tool/past_changes.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/base/path.h"

enum { SAMPLES_MAX = 32 }; /* A replica builds each sample from its disk. */

/* A path whose znode comes back. Its item has the highest versions that are known so far. */
struct returning {
    struct plan_item *item;
    uint64_t written_zxid; /* the last write to the znode that has the path, or 0 */
    uint64_t writes;       /* the transactions that have written the path */
    bool lacks_sample;
};

struct version_search {
    const struct plan_sides *sides;
    struct returning *list; /* sorted by path */
    size_t count;
    uint64_t samples[SAMPLES_MAX]; /* ascending zxids */
    size_t sample_count;
};

/* --- paths --- */

/* A znode that has had its path all along needs nothing, because a write raises its version. */
static bool is_returning(const struct plan_item *item, uint64_t since)
{
    struct node_stat is;
    if (item->wanted == NULL || !item->wanted->stat.any_kind)
        return false;
    if (!(item->parts & PART_CONTENT))
        return item->action == PLAN_CREATE;
    node_stat(item->present, &is);
    return is.version < item->wanted->stat.version || (since != 0 && is.czxid > since);
}

static int compare_returning(const void *one, const void *other)
{
    const struct returning *a = one, *b = other;
    return strcmp(a->item->path, b->item->path);
}

/* Returns the first path that begins with this text, or the one that would follow. */
static struct returning *first_with_prefix(const struct version_search *search, struct bytes prefix)
{
    size_t low = 0;
    for (size_t high = search->count; low < high;) {
        const size_t middle = (low + high) / 2;
        if (strncmp(search->list[middle].item->path, prefix.at, prefix.len) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return search->list + low;
}

static struct returning *find_returning(const struct version_search *search, struct bytes path)
{
    struct returning *found = path.len > 0 ? first_with_prefix(search, path) : NULL;
    return found != NULL && found < search->list + search->count && bytes_are(path, found->item->path) ? found : NULL;
}

/* --- the history --- */

enum path_event { PATH_ENDS = 1, PATH_WRITTEN = 2 };

static void need_sample(struct version_search *search, struct returning *path, uint64_t last_zxid)
{
    const size_t count = search->sample_count;
    if (count > 0 && search->samples[count - 1] >= number_min(path->written_zxid, last_zxid))
        return;
    if (count < SAMPLES_MAX)
        search->samples[search->sample_count++] = last_zxid;
    else
        path->lacks_sample = true;
}

static void note_path(struct version_search *search, struct returning *path, uint64_t zxid, unsigned events)
{
    if (path == NULL)
        return;
    if ((events & PATH_ENDS) && path->written_zxid != 0) {
        need_sample(search, path, zxid - 1);
        path->written_zxid = 0;
    }
    if (events & PATH_WRITTEN) {
        path->written_zxid = zxid;
        path->writes++;
        path->item->versions.data++;
    }
}

/* A name has come or gone. That also concerns its directory, and after a rename the paths below. */
static void note_past_name(struct version_search *search, struct bytes path, uint64_t zxid, unsigned events,
                           bool with_subtree)
{
    struct bytes above, name;
    if (path.len == 0)
        return;
    path_split(path, &above, &name);
    const struct returning *parent = find_returning(search, above);
    if (parent != NULL)
        parent->item->versions.children++;
    note_path(search, find_returning(search, path), zxid, events);
    if (!with_subtree)
        return;
    char *prefix = mem_format("%.*s/", (int)path.len, (const char *)path.at);
    struct returning *below = first_with_prefix(search, bytes_of_text(prefix));
    for (; below < search->list + search->count && strncmp(below->item->path, prefix, path.len + 1) == 0; below++)
        note_path(search, below, zxid, events);
    free(prefix);
}

static void note_past_change(void *arg, const struct audit_change *change)
{
    struct version_search *search = arg;
    struct returning *path = find_returning(search, change->path);
    switch (change->event) {
    case AUDIT_CHANGED:
        note_path(search, path, change->zxid, PATH_WRITTEN);
        break;
    case AUDIT_ATTRIBUTES:
        if (path != NULL)
            path->item->versions.attributes++;
        break;
    case AUDIT_CREATED:
    case AUDIT_LINKED:
        note_past_name(search, change->path, change->zxid, PATH_WRITTEN, false);
        break;
    case AUDIT_DELETED:
        note_past_name(search, change->path, change->zxid, PATH_ENDS, false);
        break;
    case AUDIT_RENAMED:
        note_past_name(search, change->path, change->zxid, change->exchange ? PATH_ENDS | PATH_WRITTEN : PATH_ENDS,
                       true);
        note_past_name(search, change->to, change->zxid, PATH_WRITTEN, true);
        break;
    default:
        break;
    }
}

/* --- trees --- */

static void read_versions(const struct version_search *search, const struct state *state, const struct node *top)
{
    for (size_t i = 0; top != NULL && i < search->count; i++) {
        struct plan_item *item = search->list[i].item;
        const char *below = item->path + strlen(search->sides->path);
        struct node_stat stat;
        int code;
        const struct node *node =
            *below == '\0'
                ? top
                : state_find(state, (struct where){node_own_id(top), bytes_of_text(below + (*below == '/'))}, &code);
        if (node == NULL)
            continue;
        node_stat(node, &stat);
        item->versions.data = (uint32_t)number_max(item->versions.data, stat.version);
        item->versions.attributes = (uint32_t)number_max(item->versions.attributes, stat.aversion);
        item->versions.children = (uint32_t)number_max(item->versions.children, stat.cversion);
    }
}

/* Returns false if a sample cannot be loaded. */
static bool read_samples(const struct tool *tool, const struct version_search *search)
{
    struct tool reader = *tool;
    int code = EXIT_DONE;
    reader.client = NULL;
    for (size_t i = 0; i < search->sample_count && code == EXIT_DONE; i++) {
        char *when = mem_format("0x%" PRIx64, search->samples[i]);
        struct subtree sample = {.path = search->sides->path, .when = when, .may_be_missing = true};
        code = subtree_load(&reader, &sample);
        read_versions(search, sample.state, sample.top);
        state_free(sample.state);
        free(when);
    }
    tool_close(&reader);
    return code == EXIT_DONE;
}

/* --- the result --- */

/* Without a sample, each transaction counts as the most writes that it can hold. Clients read a version as a signed
 * number, so half of that range is left for later writes. */
static void bound_last_version(const struct returning *path)
{
    const uint64_t bound = path->item->versions.data + path->writes * LIMIT_LARGE_MULTI;
    if (path->lacks_sample)
        path->item->versions.data = (uint32_t)number_max(path->item->versions.data, number_min(bound, INT32_MAX / 2));
}

/* Going back to the old data or attributes is a change too. */
static void pass_last_versions(struct plan_item *item)
{
    if (item->versions.data != item->wanted->stat.version)
        item->versions.data++;
    if (item->versions.attributes != item->wanted->stat.aversion)
        item->versions.attributes++;
}

static void warn_of_unknown(const struct version_search *search, bool has_history)
{
    const char *first = NULL;
    size_t count = 0;
    for (size_t i = 0; i < search->count; i++) {
        if (has_history && !search->list[i].lacks_sample)
            continue;
        first = first != NULL ? first : search->list[i].item->path;
        count++;
    }
    if (count > 0 && !search->sides->is_quiet)
        fail("warning: the last version is unknown for %zu of the znodes, such as %s; restart the ZooKeeper clients "
             "that "
             "may remember a higher version",
             count, first);
}

void versions_raise(struct tool *tool, const struct plan_sides *sides, uint64_t since, struct plan *plan)
{
    struct version_search search = {.sides = sides, .list = mem_array(plan->count + 1, sizeof *search.list)};
    for (size_t i = 0; i < plan->count; i++) {
        struct plan_item *item = &plan->items[i];
        if (!is_returning(item, since))
            continue;
        const struct node_stat *old = &item->wanted->stat;
        item->versions = (struct plan_versions){old->version, old->aversion, old->cversion};
        search.list[search.count++] = (struct returning){.item = item};
    }
    qsort(search.list, search.count, sizeof *search.list, compare_returning);
    const struct past_changes later = {sides->path, QUERY_ALL_BELOW, since, UINT64_MAX, note_past_change, &search};
    const bool has_changes = search.count > 0 && since != 0 && past_changes_read(tool, &later);
    const bool has_samples = read_samples(tool, &search);
    read_versions(&search, sides->state, sides->top);
    for (size_t i = 0; i < search.count; i++) {
        bound_last_version(&search.list[i]);
        pass_last_versions(search.list[i].item);
    }
    warn_of_unknown(&search, has_changes && has_samples);
    free(search.list);
}
