#include "fs/pactctl/apply/temporary_files.h"

#include "fs/pactctl/tool/past_changes.h"
#include "proto/base/memory.h"

enum { TEMPORARY_ENTRIES = 100000 }; /* A file that outlives so many entries does not count as temporary. */

/* What the history has done to a wanted name so far. */
enum name_state {
    NAME_PRESENT,   /* The name still exists. */
    NAME_RETURNING, /* The name still exists, and is a file that the plan brings back. */
    NAME_GONE,
};

struct rename_search {
    const struct reverted_tree *tree;
    enum name_state *states; /* in the order of the wanted names */
};

/* Returns NULL unless the path is that of a wanted name below the top. */
static enum name_state *state_of_name(const struct rename_search *search, struct bytes path)
{
    const struct reverted_tree *tree = search->tree;
    const size_t top_len = tree->path[1] != '\0' ? strlen(tree->path) : 0;
    const char *text = path.at;
    if (path.len <= top_len || memcmp(text, tree->path, top_len) != 0 || text[top_len] != '/')
        return NULL;
    const struct tar_znode *znode = tar_find(tree->wanted, text + top_len + 1, path.len - top_len - 1);
    return znode != NULL ? &search->states[znode - tree->wanted->list] : NULL;
}

static void follow_name(void *arg, const struct audit_change *change)
{
    const bool is_rename = change->event == AUDIT_RENAMED && !change->exchange;
    enum name_state *from = state_of_name(arg, change->path);
    if (from == NULL || (!is_rename && change->event != AUDIT_DELETED))
        return;
    const enum name_state *to = is_rename ? state_of_name(arg, change->to) : NULL;
    if (*from == NAME_RETURNING && to != NULL && *to != NAME_GONE)
        fail("note: the revert brings back %.*s, which had replaced %.*s; if that was a temporary file, remove it "
             "afterwards with pactctl rm",
             (int)change->path.len, (const char *)change->path.at, (int)change->to.len, (const char *)change->to.at);
    *from = NAME_GONE;
}

void temporary_files_note(struct tool *tool, const struct reverted_tree *tree, const struct plan *plan)
{
    struct rename_search search = {tree, mem_new((tree->wanted->count + 1) * sizeof *search.states)};
    bool has_returning = false;
    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_item *item = &plan->items[i];
        enum name_state *state = state_of_name(&search, bytes_of_text(item->path));
        const bool is_new = item->action == PLAN_CREATE || item->action == PLAN_LINK;
        if (state != NULL && is_new && item->wanted->stat.kind != KIND_DIRECTORY) {
            *state = NAME_RETURNING;
            has_returning = true;
        }
    }
    if (has_returning)
        past_changes_read(tool, &(struct past_changes){tree->path, QUERY_ALL_BELOW, tree->zxid,
                                                       tree->named_zxid + TEMPORARY_ENTRIES, follow_name, &search});
    free(search.states);
}
