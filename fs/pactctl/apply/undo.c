#include "fs/pactctl/apply/undo.h"

#include <inttypes.h>
#include <uthash.h>

#include "fs/pactctl/archive/subtree.h"
#include "proto/base/memory.h"

bool undo_parse(const char *text, void *field)
{
    struct undo *undo = field;
    const bool has_cluster =
        strspn(text, "0123456789abcdef") == UNDO_CLUSTER_DIGITS && text[UNDO_CLUSTER_DIGITS] == ':';
    snprintf(undo->cluster, sizeof undo->cluster, "%s", has_cluster ? text : "");
    undo->zxids = mem_grow(undo->zxids, (strlen(text) + 1) * sizeof *undo->zxids);
    undo->count = 0;
    char *list = mem_text(has_cluster ? text + UNDO_CLUSTER_DIGITS + 1 : text);
    bool is_valid = true;
    for (char *rest = list; is_valid && rest != NULL; undo->count++) {
        uint64_t *zxid = &undo->zxids[undo->count];
        is_valid = parse_change_zxid(strsep(&rest, ","), zxid) && (undo->count == 0 || *zxid > zxid[-1]);
    }
    free(list);
    return is_valid;
}

enum author_bit { BY_CHANGE = 1, BY_OTHERS = 2 };

struct touched_path {
    char *path;
    unsigned authors;
    UT_hash_handle hh;
};

static struct touched_path *find_touched(struct touched_path *paths, const char *path)
{
    struct touched_path *found;
    HASH_FIND_STR(paths, path, found);
    return found;
}

static void note_touched(struct touched_path **paths, const char *path, enum author_bit author)
{
    struct touched_path *found = find_touched(*paths, path);
    if (found == NULL) {
        found = mem_new(sizeof *found);
        found->path = mem_text(path);
        HASH_ADD_KEYPTR(hh, *paths, found->path, strlen(path), found);
    }
    found->authors |= author;
}

/* Notes the paths that differ between two states. */
static int note_difference(struct touched_path **paths, const struct subtree *earlier, const struct state *state,
                           const struct node *top, enum author_bit author)
{
    struct tar tar = {0};
    struct plan plan = {0};
    int code = subtree_as_tar(earlier, &tar);
    if (code == EXIT_DONE)
        code =
            plan_make(&(struct plan_sides){earlier->path, state, top, &tar, .deletes = true, .is_quiet = true}, &plan);
    for (size_t i = 0; i < plan.count; i++)
        note_touched(paths, plan.items[i].path, author);
    plan_free(&plan);
    tar_free(&tar);
    return code;
}

/* Goes through the states before and after each transaction. Others have made what differs in the gaps. */
static int find_authors(struct tool *tool, const struct undo *undo, const struct plan_sides *present,
                        struct touched_path **paths)
{
    struct subtree earlier = {0};
    char when[32];
    int code = EXIT_DONE;
    for (size_t i = 0; i < 2 * undo->count && code == EXIT_DONE; i++) {
        const bool is_after = i % 2 == 1;
        struct subtree later = {.path = present->path, .when = when, .may_be_missing = true};
        snprintf(when, sizeof when, "0x%" PRIx64, undo->zxids[i / 2] - !is_after);
        code = subtree_load(tool, &later);
        if (code == EXIT_DONE && i > 0)
            code = note_difference(paths, &earlier, later.state, later.top, is_after ? BY_CHANGE : BY_OTHERS);
        state_free(earlier.state);
        earlier = later;
    }
    if (code == EXIT_DONE)
        code = note_difference(paths, &earlier, present->state, present->top, BY_OTHERS);
    state_free(earlier.state);
    return code;
}

static bool lies_below(const char *path, const char *directory)
{
    return strncmp(path, directory, strlen(directory)) == 0 && path[strlen(directory)] == '/';
}

/* Fails if the item needs a directory that is missing, and that the undoing does not bring back. */
static int check_parent(struct touched_path *paths, const struct plan_sides *present, const struct plan_item *item)
{
    int error;
    if (strcmp(item->path, present->path) == 0 || (item->action != PLAN_CREATE && item->action != PLAN_LINK))
        return EXIT_DONE;
    char *parent = mem_copy(item->path, (size_t)(strrchr(item->path, '/') - item->path));
    const struct touched_path *touched = find_touched(paths, parent);
    const bool returns = touched != NULL && (touched->authors & BY_CHANGE);
    const bool exists = present->top != NULL && find_node(present->state, parent, &error) != NULL;
    const int code = returns || exists
                         ? EXIT_DONE
                         : fail("%s: the directory %s is missing; nothing was changed. Undo its removal or "
                                "rename first, or create it with pactctl mkdir -p",
                                item->path, parent);
    free(parent);
    return code;
}

/* The deletion of a directory follows those of its content, so the last spared name shows whether any content stays. */
static int keep_own_items(struct touched_path *paths, const struct plan_sides *present, struct plan *plan)
{
    char *spared = mem_text("");
    size_t count = 0;
    int code = EXIT_DONE;
    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_item item = plan->items[i];
        const struct touched_path *touched = find_touched(paths, item.path);
        if (touched == NULL || !(touched->authors & BY_CHANGE)) {
            free(spared);
            spared = item.path;
            continue;
        }
        if (code == EXIT_DONE)
            code = check_parent(paths, present, &item);
        const bool holds_more = item.action == PLAN_DELETE && lies_below(spared, item.path);
        if (code == EXIT_DONE && (holds_more || (touched->authors & BY_OTHERS)))
            code = fail("%s: somebody has changed this znode since; nothing was changed. Undo the later change first; "
                        "pactctl log shows it",
                        holds_more ? spared : item.path);
        plan->items[count++] = item;
    }
    plan->count = count;
    free(spared);
    return code;
}

static bool has_own_change(const struct touched_path *paths)
{
    while (paths != NULL && !(paths->authors & BY_CHANGE))
        paths = paths->hh.next;
    return paths != NULL;
}

int undo_narrow(struct tool *tool, const struct undo *undo, const struct plan_sides *present, struct plan *plan)
{
    struct touched_path *paths = NULL;
    tool_close(tool);
    int code = find_authors(tool, undo, present, &paths);
    if (code == EXIT_DONE && !has_own_change(paths) && !present->is_quiet)
        fail("warning: zxid 0x%" PRIx64 " has changed nothing in %s; pactctl log -r lists the changes there",
             undo->zxids[0], present->path);
    if (code == EXIT_DONE)
        code = keep_own_items(paths, present, plan);
    plan->condition.since_zxid = 0; /* Each item guards its own znode, and no other znode matters. */
    struct touched_path *next = paths;
    HASH_CLEAR(hh, paths);
    while ((paths = next) != NULL) {
        next = paths->hh.next;
        free(paths->path);
        free(paths);
    }
    return code;
}
