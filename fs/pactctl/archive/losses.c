#include "fs/pactctl/archive/losses.h"

#include "fs/pactctl/tool/ask.h"
#include "proto/base/number.h"

static size_t warn_of_grants(struct tool *tool, const uint64_t *ids, size_t count)
{
    struct reply reply = {0};
    struct node_stat stat;
    const char *principal = "";
    size_t found = 0;
    ask(tool, &(struct query){.kind = QUERY_PRINCIPALS}, &reply);
    for (struct query_item item; reply_next(&reply, &item);) {
        if (item.kind == ITEM_PRINCIPAL)
            principal = item.principal.name.at;
        if (item.kind != ITEM_GRANT || item.grant.path.len == 0 ||
            ask_stat(tool, where_of(item.grant.path.at), &stat) != ERR_OK ||
            bsearch(&stat.id, ids, count, sizeof *ids, number_compare) == NULL)
            continue;
        fail("warning: deleting %s ends the grant (%s) of %s", (const char *)item.grant.path.at,
             item.grant.write ? "rw" : "r", principal);
        found++;
    }
    reply_free(&reply);
    return found;
}

static size_t warn_of_locks(struct tool *tool, const uint64_t *ids, size_t count)
{
    struct reply reply = {0};
    const char *path = NULL;
    size_t found = 0;
    ask(tool, &(struct query){.kind = QUERY_LOCKS}, &reply);
    for (struct query_item item; reply_next(&reply, &item);) {
        if (item.kind == ITEM_LOCKED)
            path =
                bsearch(&item.locked.id, ids, count, sizeof *ids, number_compare) != NULL ? item.locked.path.at : NULL;
        if (item.kind != ITEM_LOCK || path == NULL || item.lock.info.waiting)
            continue;
        fail("warning: deleting %s ends the lock that process %u on %s holds", path, item.lock.info.pid,
             item.lock.host);
        found++;
    }
    reply_free(&reply);
    return found;
}

size_t losses_warn(struct tool *tool, uint64_t *ids, size_t count)
{
    if (count == 0)
        return 0;
    qsort(ids, count, sizeof *ids, number_compare);
    const size_t grants = warn_of_grants(tool, ids, count);
    return grants + warn_of_locks(tool, ids, count);
}
