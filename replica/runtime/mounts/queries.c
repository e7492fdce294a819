#include "replica/runtime/mounts/queries.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "replica/runtime/core/attachment.h"
#include "replica/runtime/core/pipeline.h"
#include "replica/runtime/history/past.h"
#include "replica/runtime/leader/leader_query.h"
#include "replica/view/query_result.h"

enum { ALIVE_MS = 1000 }; /* A client that waits for an earlier state gets a keepalive this often. */

struct inquiry {
    struct inquiry *prev, *next;
    uint64_t id;             /* the client's */
    uint64_t level_zxid;     /* must be applied before the query is answered; 0: not known yet */
    struct telling *telling; /* NULL: not begun */
    struct past *past;       /* the earlier state for a QUERY_PAST; NULL: not begun */
    uint64_t moved_ms;       /* when a part was last sent */
    struct query query;      /* at.path borrows from `path` */
    char path[];
};

static void send_part(struct replica *replica, struct attachment *attachment, const struct message_answer *part)
{
    attachment_send(replica, attachment, &(struct message){.kind = MESSAGE_ANSWER, .answer = *part});
}

static void refuse_inquiry(struct replica *replica, struct attachment *attachment, uint64_t id, int code)
{
    send_part(replica, attachment, &(struct message_answer){.id = id, .code = code, .last = true});
}

static void forget(struct attachment *attachment, struct inquiry *inquiry)
{
    if (inquiry->telling)
        tell_end(inquiry->telling);
    past_close(inquiry->past);
    DL_DELETE(attachment->inquiries, inquiry);
    free(inquiry);
}

void inquiries_forget(struct attachment *attachment)
{
    while (attachment->inquiries)
        forget(attachment, attachment->inquiries);
}

static void level_inquiry(struct replica *replica, struct attachment *attachment, uint64_t id, uint64_t zxid)
{
    (void)replica;
    struct inquiry *inquiry;
    DL_FOREACH(attachment->inquiries, inquiry)
    {
        if (inquiry->id == id && !inquiry->level_zxid) {
            inquiry->level_zxid = zxid ? zxid : 1; /* The first entry sets the cluster's id. */
            return;
        }
    }
}

void inquiries_add(struct replica *replica, struct attachment *attachment, const struct message_query *asked)
{
    const struct bytes path = asked->query.at.path;
    const struct inquiry *other;
    size_t count;
    DL_COUNT(attachment->inquiries, other, count);
    if (count >= LIMIT_QUERIES || replica_is_alone(replica, clock_ms())) {
        refuse_inquiry(replica, attachment, asked->id, count >= LIMIT_QUERIES ? ERR_TOO_MANY : ERR_NO_QUORUM);
        return;
    }
    struct inquiry *inquiry = mem_alloc(sizeof *inquiry + path.len);
    *inquiry =
        (struct inquiry){.id = asked->id, .level_zxid = asked->seen, .query = asked->query, .moved_ms = clock_ms()};
    if (path.len)
        memcpy(inquiry->path, path.at, path.len);
    inquiry->query.at.path.at = inquiry->path;
    DL_APPEND(attachment->inquiries, inquiry);
    if (!asked->seen)
        leader_query_level(replica, attachment, asked->id, level_inquiry);
}

void inquiries_send_away(struct replica *replica, struct attachment *attachment)
{
    while (attachment->inquiries) {
        uint64_t id = attachment->inquiries->id;
        forget(attachment, attachment->inquiries);
        refuse_inquiry(replica, attachment, id, ERR_NO_QUORUM);
    }
}

/* Returns whether the tree has reached the inquiry's zxid and contains only entries known to be committed. */
static bool can_answer(const struct replica *replica, const struct inquiry *inquiry)
{
    uint64_t applied = pipeline_applied(replica);
    return replica->serving && inquiry->level_zxid && applied >= inquiry->level_zxid &&
           applied == state_zxid(replica->state);
}

/* --- the past --- */

/* No past state is built for a client that may not even see the present one. */
static int begin_past(struct replica *replica, const struct attachment *attachment, struct inquiry *inquiry)
{
    struct query rooted = inquiry->query;
    int code;
    rooted.at = (struct where){ROOT_ID, tell_past_path(replica->state, attachment->principal, &inquiry->query, &code)};
    if (code == ERR_OK && rooted.moment.zxid > pipeline_applied(replica))
        code = ERR_TOO_LATE;
    if (code == ERR_OK && !replica->has_past) /* Only one is built at a time, so this query may have to wait. */
        code = past_open(replica, &rooted, &inquiry->past);
    free((void *)(uintptr_t)rooted.at.path.at);
    return code;
}

/* The past was built for one path. If the directory has moved meanwhile, the client has to ask again. */
static int check_unmoved(const struct replica *replica, const struct attachment *attachment,
                         const struct inquiry *inquiry)
{
    int code;
    const struct bytes path = tell_past_path(replica->state, attachment->principal, &inquiry->query, &code);
    if (code == ERR_OK && !bytes_equal(path, past_asked_path(inquiry->past)))
        code = ERR_BUSY;
    free((void *)(uintptr_t)path.at);
    return code;
}

/* Returns whether the state that the query is about is available. If not, *code is ERR_OK while it may still come, or
 * says why it never will. */
static bool has_state(struct replica *replica, const struct attachment *attachment, struct inquiry *inquiry, int *code)
{
    *code = ERR_OK;
    if (inquiry->query.kind != QUERY_PAST || inquiry->telling)
        return true;
    if (!inquiry->past)
        *code = begin_past(replica, attachment, inquiry);
    if (!inquiry->past || !past_is_over(inquiry->past, code))
        return false;
    if (*code == ERR_OK)
        *code = check_unmoved(replica, attachment, inquiry);
    return *code == ERR_OK;
}

static void say_alive(struct replica *replica, struct attachment *attachment, struct inquiry *inquiry)
{
    if (clock_ms() - inquiry->moved_ms < ALIVE_MS)
        return;
    inquiry->moved_ms = clock_ms();
    send_part(replica, attachment, &(struct message_answer){.id = inquiry->id});
}

/* Returns false if the state is not available. The client is then kept waiting, or refused if the state never will
 * be. */
static bool await_state(struct replica *replica, struct attachment *attachment, struct inquiry *inquiry)
{
    int code;
    if (has_state(replica, attachment, inquiry, &code))
        return true;
    if (code == ERR_OK) {
        say_alive(replica, attachment, inquiry);
        return false;
    }
    uint64_t id = inquiry->id;
    forget(attachment, inquiry);
    replica_wake(replica, 0); /* so that the next query is served */
    refuse_inquiry(replica, attachment, id, code);
    return false;
}

/* --- answering --- */

static struct telling *begin_telling(struct replica *replica, const struct attachment *attachment,
                                     const struct inquiry *inquiry, int *code)
{
    const struct query *query = &inquiry->query;
    if (!inquiry->past)
        return tell_begin(replica->state, attachment->principal, query, code);
    return tell_begin_past(past_state(inquiry->past), replica->state, attachment->principal, query, code);
}

static void answer_next(struct replica *replica, struct attachment *attachment, struct inquiry *inquiry)
{
    const struct state *state = inquiry->past ? past_state(inquiry->past) : replica->state;
    struct message_answer part = {.id = inquiry->id, .zxid = state_zxid(state), .last = true};
    if (!inquiry->telling)
        inquiry->telling = begin_telling(replica, attachment, inquiry, &part.code);
    if (inquiry->telling)
        part.code = tell_read(inquiry->telling, replica->scratch, LIMIT_ANSWER_BYTES, &part.records.len, &part.last);
    part.records.at = replica->scratch;
    part.last |= part.code != ERR_OK;
    inquiry->moved_ms = clock_ms();
    if (part.last)
        forget(attachment, inquiry);
    if (part.last || part.records.len)
        send_part(replica, attachment, &part); /* Sending may end the link and free its queries. */
}

bool inquiries_pump(struct replica *replica, struct attachment *attachment)
{
    struct inquiry *inquiry = attachment->inquiries;
    if (!inquiry || !attachment->peer || !can_answer(replica, inquiry))
        return false;
    if (!await_state(replica, attachment, inquiry))
        return false;
    if (peer_queued_bytes(attachment->peer) < STREAM_AHEAD_BYTES) {
        answer_next(replica, attachment, inquiry);
        return attachment->inquiries != NULL;
    }
    if (inquiry->telling && clock_ms() - inquiry->moved_ms > SNAPSHOT_STALL_MS)
        attachment_refuse(replica, attachment, ERR_UNREACHABLE, "the client does not take its answer");
    return false;
}
