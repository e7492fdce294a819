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
    struct inquiry *inquiry = mem_alloc(sizeof *inquiry + path.len);
    *inquiry = (struct inquiry){.until_ms = now_ms + queries->wait_ms, .answered = answered, .arg = arg};
    inquiry->asked = (struct message_query){.id = ++queries->last_id, .query = *query};
    if (path.len > 0)
        memcpy(inquiry->path, path.at, path.len);
    inquiry->asked.query.at.path.at = inquiry->path;
    LL_APPEND(queries->list, inquiry);
}

static void end_inquiry(struct queries *queries, struct inquiry *inquiry, int code)
{
    LL_DELETE(queries->list, inquiry);
    LL_APPEND(queries->done, inquiry);
    inquiry->answer.code = code;
}

static void begin_anew(struct inquiry *inquiry)
{
    inquiry->sent = false;
    inquiry->records.len = 0;
    inquiry->answer.zxid = 0;
}

const struct message_query *queries_next(struct queries *queries)
{
    size_t under_way = 0;
    if (!queries->known)
        return NULL;
    for (struct inquiry *inquiry = queries->list; inquiry != NULL && under_way < LIMIT_QUERIES;
         inquiry = inquiry->next) {
        if (!inquiry->sent) {
            inquiry->sent = true;
            return &inquiry->asked;
        }
        under_way++;
    }
    return NULL;
}

void queries_link(struct queries *queries)
{
    queries->known = false;
    for (struct inquiry *inquiry = queries->list; inquiry != NULL; inquiry = inquiry->next)
        begin_anew(inquiry);
}

void queries_known(struct queries *queries, uint32_t kinds)
{
    queries->known = true;
    queries->kinds = kinds;
    for (struct inquiry *inquiry = queries->list, *next; inquiry != NULL; inquiry = next) {
        next = inquiry->next;
        if (inquiry->asked.query.kind > kinds)
            end_inquiry(queries, inquiry, ERR_NOT_SUPPORTED);
    }
}

static void append_records(struct buffer *to, struct bytes from)
{
    to->at = mem_reserve(to->at, &to->capacity, to->len + from.len, 1);
    if (from.len > 0)
        memcpy(to->at + to->len, from.at, from.len);
    to->len += from.len;
}

/* Validates all records once, so that the readers of an answer need not handle malformed ones. */
static int check(const struct buffer *records)
{
    struct bytes rest = {records->at, records->len};
    struct told told;
    while (told_next(&rest, &told))
        continue;
    return rest.len == 0 ? ERR_OK : ERR_CORRUPT;
}

int queries_hear(struct queries *queries, const struct message_answer *part, uint64_t now_ms)
{
    struct inquiry *inquiry;
    LL_SEARCH_SCALAR(queries->list, inquiry, asked.id, part->id);
    if (inquiry == NULL || !inquiry->sent)
        return ERR_OK; /* The query has timed out. */
    if (part->code == ERR_BUSY || part->code == ERR_NO_QUORUM) {
        begin_anew(inquiry);
        return part->code == ERR_BUSY ? ERR_OK : ERR_NO_QUORUM;
    }
    inquiry->until_ms = now_ms + queries->wait_ms;
    append_records(&inquiry->records, part->records);
    if (inquiry->answer.zxid == 0)
        inquiry->answer.zxid = part->zxid;
    if (part->last || part->code != ERR_OK)
        end_inquiry(queries, inquiry, part->code != ERR_OK ? part->code : check(&inquiry->records));
    return ERR_OK;
}

void queries_expire(struct queries *queries, uint64_t now_ms, int code)
{
    for (struct inquiry *inquiry = queries->list, *next; inquiry != NULL; inquiry = next) {
        next = inquiry->next;
        if (inquiry->until_ms <= now_ms)
            end_inquiry(queries, inquiry, code);
    }
}

uint64_t queries_deadline(const struct queries *queries)
{
    uint64_t deadline_ms = UINT64_MAX;
    for (const struct inquiry *inquiry = queries->list; inquiry != NULL; inquiry = inquiry->next)
        deadline_ms = inquiry->until_ms < deadline_ms ? inquiry->until_ms : deadline_ms;
    return deadline_ms;
}

struct inquiry *queries_done(struct queries *queries)
{
    struct inquiry *done = queries->done;
    queries->done = NULL;
    return done;
}

void queries_tell(struct inquiry *done)
{
    while (done != NULL) {
        struct inquiry *inquiry = done;
        done = inquiry->next;
        inquiry->answer.records = (struct bytes){inquiry->records.at, inquiry->records.len};
        inquiry->answered(inquiry->arg, &inquiry->answer);
        buffer_free(&inquiry->records);
        free(inquiry);
    }
}
