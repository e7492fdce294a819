#include "replica/runtime/mounts/queries.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "replica/runtime/history/audit_follow.h"
#include "replica/runtime/history/past.h"
#include "replica/runtime/leader/leader_query.h"
#include "replica/runtime/loop/attachment.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/view/query_result.h"

/* A client that waits for an earlier state gets a keepalive this often, and one that follows gets an empty page. */
enum { ALIVE_MS = 1000 };

struct pending_query {
    struct pending_query *prev, *next;
    uint64_t id;                 /* the client's */
    uint64_t awaited_zxid;       /* must be applied before the query is answered; 0: not known yet */
    struct query_cursor *cursor; /* NULL: not begun */
    struct past *past;           /* the earlier state for a QUERY_PAST, or the replay for a QUERY_AUDIT; or NULL */
    struct audit_page *page; /* the answer to a QUERY_AUDIT once it is ready; it belongs to `past` or to the follower */
    uint64_t moved_ms;       /* when a part was last sent */
    struct query query;      /* at.path borrows from `path` */
    char path[];
};

static void send_part(struct replica *replica, struct attachment *attachment, const struct message_answer *part)
{
    attachment_send(replica, attachment, &(struct message){.kind = MESSAGE_ANSWER, .answer = *part});
}

static void refuse_query(struct replica *replica, struct attachment *attachment, uint64_t id, int code)
{
    const uint64_t zxid = code == ERR_TOO_EARLY ? store_earliest_zxid(replica->store) : 0;
    send_part(replica, attachment, &(struct message_answer){.id = id, .code = code, .zxid = zxid, .last = true});
}

static void end_follower(struct attachment *attachment)
{
    audit_follow_end(attachment->replica, attachment->follower);
    attachment->follower = NULL;
}

static void forget(struct attachment *attachment, struct pending_query *pending)
{
    /* Drops a page that was not read to its end, because the follower's next page would not continue from there. */
    if (pending->page)
        end_follower(attachment);
    if (pending->cursor)
        query_end(pending->cursor);
    past_close(pending->past);
    DL_DELETE(attachment->queries, pending);
    free(pending);
}

void pending_queries_forget(struct attachment *attachment)
{
    while (attachment->queries)
        forget(attachment, attachment->queries);
    end_follower(attachment);
}

static void await_commit_point(struct replica *replica, struct attachment *attachment, uint64_t id, uint64_t zxid)
{
    (void)replica;
    struct pending_query *pending;
    DL_FOREACH(attachment->queries, pending)
    {
        if (pending->id == id && !pending->awaited_zxid) {
            pending->awaited_zxid = zxid ? zxid : 1; /* The first entry sets the cluster's id. */
            return;
        }
    }
}

void pending_queries_add(struct replica *replica, struct attachment *attachment, const struct message_query *asked)
{
    const struct bytes path = asked->query.at.path;
    const struct pending_query *other;
    size_t count;
    DL_COUNT(attachment->queries, other, count);
    if (count >= LIMIT_QUERIES || replica_is_alone(replica, clock_ms())) {
        refuse_query(replica, attachment, asked->id, count >= LIMIT_QUERIES ? ERR_TOO_MANY : ERR_NO_QUORUM);
        return;
    }
    struct pending_query *pending = mem_alloc(sizeof *pending + path.len);
    *pending = (struct pending_query){
        .id = asked->id, .awaited_zxid = asked->seen, .query = asked->query, .moved_ms = clock_ms()};
    if (path.len)
        memcpy(pending->path, path.at, path.len);
    pending->query.at.path.at = pending->path;
    DL_APPEND(attachment->queries, pending);
    if (!asked->seen)
        leader_query_level(replica, attachment, asked->id, await_commit_point);
}

void pending_queries_send_away(struct replica *replica, struct attachment *attachment)
{
    while (attachment->queries) {
        uint64_t id = attachment->queries->id;
        forget(attachment, attachment->queries);
        refuse_query(replica, attachment, id, ERR_NO_QUORUM);
    }
}

/* Returns whether the tree has reached the query's zxid and contains only entries known to be committed. */
static bool can_answer(const struct replica *replica, const struct pending_query *pending)
{
    uint64_t applied = pipeline_applied(replica);
    return replica->serving && pending->awaited_zxid && applied >= pending->awaited_zxid &&
           applied == state_zxid(replica->state);
}

/* --- the past --- */

/* No past state is built for a client that may not even see the present one. */
static int begin_past(struct replica *replica, const struct attachment *attachment, struct pending_query *pending)
{
    struct query rooted = pending->query;
    int code;
    rooted.at = (struct where){ROOT_ID, query_past_path(replica->state, attachment->principal, &pending->query, &code)};
    if (code == ERR_OK && rooted.moment.zxid > pipeline_applied(replica))
        code = ERR_TOO_LATE;
    if (code == ERR_OK && !replica->history.has_past) /* Only one is built at a time, so this query may have to wait. */
        code = past_open(replica, &rooted, &pending->past);
    free((void *)(uintptr_t)rooted.at.path.at);
    return code;
}

/* The past was built for one path. If the directory has moved meanwhile, the client has to ask again. */
static int check_unmoved(const struct replica *replica, const struct attachment *attachment,
                         const struct pending_query *pending)
{
    int code;
    const struct bytes path = query_past_path(replica->state, attachment->principal, &pending->query, &code);
    if (code == ERR_OK && !bytes_equal(path, past_asked_path(pending->past)))
        code = ERR_BUSY;
    free((void *)(uintptr_t)path.at);
    return code;
}

/* The root is open to every key, which then gets the changes within its grants. */
static int check_audit(struct replica *replica, const struct attachment *attachment, const struct query *query)
{
    int code = query->at.id == ROOT_ID ? ERR_OK : ERR_INVALID;
    if (code == ERR_OK && query->at.path.len > 0)
        free((void *)(uintptr_t)query_past_path(replica->state, attachment->principal, query, &code).at);
    return code == ERR_OK && query->moment.zxid > pipeline_applied(replica) ? ERR_TOO_LATE : code;
}

/* A follower begins at the entry at which the replay will end. */
static int begin_replay(struct replica *replica, struct attachment *attachment, struct pending_query *pending)
{
    const struct query *query = &pending->query;
    end_follower(attachment);
    int code = check_audit(replica, attachment, query);
    if (code != ERR_OK || replica->history.has_past)
        return code;
    if (query->follows)
        code = audit_follow_begin(replica, attachment->principal, query, &attachment->follower);
    return code == ERR_OK ? past_open_audit(replica, attachment->principal, query, &pending->past) : code;
}

/* Works like has_state for a QUERY_AUDIT. */
static bool has_page(struct replica *replica, struct attachment *attachment, struct pending_query *pending, int *code)
{
    struct audit_page *live = pending->past ? NULL : audit_follow_page(replica, attachment->follower, &pending->query);
    if (live) {
        if (!audit_page_is_empty(live) || clock_ms() - pending->moved_ms >= ALIVE_MS)
            pending->page = live;
        return pending->page != NULL;
    }
    if (!pending->past)
        *code = begin_replay(replica, attachment, pending);
    if (pending->past && past_is_over(pending->past, code) && *code == ERR_OK)
        pending->page = past_page(pending->past);
    return pending->page != NULL;
}

/* Returns whether the state that the query is about is available. If not, *code is ERR_OK while it may still come, or
 * says why it never will. */
static bool has_state(struct replica *replica, struct attachment *attachment, struct pending_query *pending, int *code)
{
    *code = ERR_OK;
    if (pending->query.kind == QUERY_AUDIT)
        return pending->page || has_page(replica, attachment, pending, code);
    if (pending->query.kind != QUERY_PAST || pending->cursor)
        return true;
    if (!pending->past)
        *code = begin_past(replica, attachment, pending);
    if (!pending->past || !past_is_over(pending->past, code))
        return false;
    if (*code == ERR_OK)
        *code = check_unmoved(replica, attachment, pending);
    return *code == ERR_OK;
}

static void say_alive(struct replica *replica, struct attachment *attachment, struct pending_query *pending)
{
    if (clock_ms() - pending->moved_ms < ALIVE_MS)
        return;
    pending->moved_ms = clock_ms();
    send_part(replica, attachment, &(struct message_answer){.id = pending->id});
}

/* Returns false if the state is not available. The client is then kept waiting, or refused if the state never will
 * be. */
static bool await_state(struct replica *replica, struct attachment *attachment, struct pending_query *pending)
{
    int code;
    if (has_state(replica, attachment, pending, &code))
        return true;
    if (code == ERR_OK) {
        say_alive(replica, attachment, pending);
        return false;
    }
    uint64_t id = pending->id;
    forget(attachment, pending);
    replica_wake(replica, 0); /* The next turn serves the next query. */
    refuse_query(replica, attachment, id, code);
    return false;
}

/* --- answering --- */

static struct query_cursor *begin_cursor(struct replica *replica, const struct attachment *attachment,
                                         const struct pending_query *pending, int *code)
{
    const struct query *query = &pending->query;
    if (query->kind == QUERY_OWN_KEY)
        return query_begin_own_key(replica->state, attachment->principal, attachment->key, replica->keys.public_key);
    if (!pending->past)
        return query_begin(replica->state, attachment->principal, query, code);
    return query_begin_past(past_state(pending->past), replica->state, attachment->principal, query, code);
}

static void read_cursor(struct replica *replica, const struct attachment *attachment, struct pending_query *pending,
                        struct message_answer *part)
{
    part->zxid = state_zxid(pending->past ? past_state(pending->past) : replica->state);
    if (!pending->cursor)
        pending->cursor = begin_cursor(replica, attachment, pending, &part->code);
    if (pending->cursor)
        part->code = query_read(pending->cursor, replica->scratch, LIMIT_ANSWER_BYTES, &part->records.len, &part->last);
}

static void read_page(struct replica *replica, struct pending_query *pending, struct message_answer *part)
{
    part->zxid = state_zxid(replica->state);
    part->code = audit_page_read(pending->page, replica->state, replica->scratch, LIMIT_ANSWER_BYTES,
                                 &part->records.len, &part->last);
    if (part->last)
        pending->page = NULL;
}

static void answer_next(struct replica *replica, struct attachment *attachment, struct pending_query *pending)
{
    struct message_answer part = {.id = pending->id, .last = true};
    if (pending->page)
        read_page(replica, pending, &part);
    else
        read_cursor(replica, attachment, pending, &part);
    part.records.at = replica->scratch;
    part.last |= part.code != ERR_OK;
    pending->moved_ms = clock_ms();
    if (part.last)
        forget(attachment, pending);
    if (part.last || part.records.len)
        send_part(replica, attachment, &part); /* Sending may end the link and free its queries. */
}

bool pending_queries_pump(struct replica *replica, struct attachment *attachment)
{
    struct pending_query *pending = attachment->queries;
    if (!pending || !attachment->peer || !can_answer(replica, pending))
        return false;
    if (!await_state(replica, attachment, pending))
        return false;
    if (peer_queued_bytes(attachment->peer) < STREAM_AHEAD_BYTES) {
        answer_next(replica, attachment, pending);
        return attachment->queries != NULL;
    }
    if ((pending->cursor || pending->page) && clock_ms() - pending->moved_ms > SNAPSHOT_STALL_MS)
        attachment_refuse(replica, attachment, ERR_UNREACHABLE, "the client has stopped reading its answer");
    return false;
}
