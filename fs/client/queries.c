#include "fs/client/queries.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "replica/view/query_result.h"

void queries_add(struct queries *queries, const struct query *query, uint64_t now_ms, client_answered answered,
                 void *arg)
{
    const struct bytes path = query->at.path;
    struct pending_query *pending = mem_alloc(sizeof *pending + path.len);
    *pending = (struct pending_query){.until_ms = now_ms + queries->wait_ms, .answered = answered, .arg = arg};
    pending->asked = (struct message_query){.id = ++queries->last_id, .query = *query};
    if (path.len > 0)
        memcpy(pending->path, path.at, path.len);
    pending->asked.query.at.path.at = pending->path;
    LL_APPEND(queries->list, pending);
}

static void end_query(struct queries *queries, struct pending_query *pending, int code)
{
    LL_DELETE(queries->list, pending);
    LL_APPEND(queries->done, pending);
    pending->answer.code = code;
}

static void begin_anew(struct pending_query *pending)
{
    pending->sent = false;
    pending->records.len = 0;
    pending->answer.zxid = 0;
}

const struct message_query *queries_next(struct queries *queries)
{
    size_t under_way = 0;
    if (!queries->known)
        return NULL;
    for (struct pending_query *pending = queries->list; pending != NULL && under_way < LIMIT_QUERIES;
         pending = pending->next) {
        if (!pending->sent) {
            pending->sent = true;
            return &pending->asked;
        }
        under_way++;
    }
    return NULL;
}

void queries_link(struct queries *queries)
{
    queries->known = false;
    for (struct pending_query *pending = queries->list; pending != NULL; pending = pending->next)
        begin_anew(pending);
}

void queries_known(struct queries *queries, uint32_t kinds)
{
    queries->known = true;
    queries->kinds = kinds;
    for (struct pending_query *pending = queries->list, *next; pending != NULL; pending = next) {
        next = pending->next;
        if (pending->asked.query.kind > kinds)
            end_query(queries, pending, ERR_NOT_SUPPORTED);
    }
}

/* Validates all records once, so that the readers of an answer need not handle malformed ones. The items of
 * proto/audit.h are checked when they are decoded. */
static int check(const struct buffer *records)
{
    struct bytes rest = {records->at, records->len};
    struct query_item item;
    while (query_next_item(&rest, &item))
        continue;
    return rest.len == 0 ? ERR_OK : ERR_CORRUPT;
}

int queries_hear(struct queries *queries, const struct message_answer *part, uint64_t now_ms)
{
    struct pending_query *pending;
    LL_SEARCH_SCALAR(queries->list, pending, asked.id, part->id);
    if (pending == NULL || !pending->sent)
        return ERR_OK; /* The query has timed out. */
    if (part->code == ERR_BUSY || part->code == ERR_NO_QUORUM) {
        begin_anew(pending);
        return part->code == ERR_BUSY ? ERR_OK : ERR_NO_QUORUM;
    }
    pending->until_ms = now_ms + queries->wait_ms;
    buffer_append(&pending->records, part->records);
    if (pending->answer.zxid == 0)
        pending->answer.zxid = part->zxid;
    const bool is_checked = part->code == ERR_OK && pending->asked.query.kind != QUERY_AUDIT;
    if (part->last || part->code != ERR_OK)
        end_query(queries, pending, is_checked ? check(&pending->records) : part->code);
    return ERR_OK;
}

void queries_expire(struct queries *queries, uint64_t now_ms, int code)
{
    for (struct pending_query *pending = queries->list, *next; pending != NULL; pending = next) {
        next = pending->next;
        if (pending->until_ms <= now_ms)
            end_query(queries, pending, code);
    }
}

uint64_t queries_deadline(const struct queries *queries)
{
    uint64_t deadline_ms = UINT64_MAX;
    for (const struct pending_query *pending = queries->list; pending != NULL; pending = pending->next)
        deadline_ms = pending->until_ms < deadline_ms ? pending->until_ms : deadline_ms;
    return deadline_ms;
}

struct pending_query *queries_done(struct queries *queries)
{
    struct pending_query *done = queries->done;
    queries->done = NULL;
    return done;
}

void queries_tell(struct pending_query *done)
{
    while (done != NULL) {
        struct pending_query *pending = done;
        done = pending->next;
        pending->answer.records = (struct bytes){pending->records.at, pending->records.len};
        pending->answered(pending->arg, &pending->answer);
        buffer_free(&pending->records);
        free(pending);
    }
}
