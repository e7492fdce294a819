#include "fs/pactctl/tool/past_changes.h"

#include "fs/pactctl/tool/ask.h"
#include "proto/base/number.h"

/* Returns ERR_OK or an error code. The list of gaps in *end is not valid. */
static int visit_page(struct tool *tool, const struct past_changes *wanted, const struct query *query,
                      struct audit_end *end)
{
    struct arena *arena = arena_new();
    struct reply reply = {0};
    struct audit_item item = {0};
    int code = ask(tool, query, &reply);
    while (code == ERR_OK && !item.is_end) {
        arena_reset(arena);
        code = decode_audit_item(&reply.left, arena, &item);
        if (code == ERR_OK && !item.is_end && item.change.zxid <= wanted->last)
            wanted->visit(wanted->arg, &item.change);
    }
    *end = item.end;
    reply_free(&reply);
    arena_free(arena);
    return code;
}

bool past_changes_read(struct tool *tool, const struct past_changes *wanted)
{
    struct query query = {
        .kind = QUERY_AUDIT, .at = where_of(wanted->path), .depth = wanted->depth, .moment.zxid = wanted->after};
    bool is_complete = true;
    for (uint64_t last = wanted->last; query.moment.zxid < last;) {
        struct audit_end end;
        if (visit_page(tool, wanted, &query, &end) != ERR_OK)
            return false;
        is_complete &= end.oldest == 0 && end.gap_count == 0;
        last = number_min(last, end.newest);
        query.moment.zxid = end.zxid;
        query.skip = end.skip;
    }
    return is_complete;
}
