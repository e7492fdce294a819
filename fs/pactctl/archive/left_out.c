#include "fs/pactctl/archive/left_out.h"

#include <inttypes.h>

#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/codec.h"
#include "replica/state/apply/apply.h"
#include "replica/state/apply/request_fields.h"
#include "replica/state/base/time_math.h"

/* --- the request --- */

static const char *action_of(enum op_kind kind)
{
    static const char *const actions[] = {
        [OP_CREATE] = "creates", [OP_DELETE] = "deletes", [OP_RENAME] = "renames", [OP_CHECK] = "checks",
        [OP_LOCK] = "locks",     [OP_UNLOCK] = "unlocks", [OP_LINK] = "links"};
    return (size_t)kind < sizeof actions / sizeof *actions && actions[kind] != NULL ? actions[kind] : "changes";
}

static void keep_first_where(void *arg, struct bytes *field, enum field_kind kind)
{
    struct where *first = arg;
    if (kind == FIELD_PATH && first->id == 0)
        *first = *CONTAINER_OF(field, struct where, path);
}

/* Returns the path of the operation's znode, which the caller frees, or NULL if the operation has no znode. */
static char *path_of_operation(const struct state *state, const struct request *op)
{
    struct where at = {.id = op->kind == OP_LOCK ? op->lock.id : op->kind == OP_UNLOCK ? op->unlock.id : 0};
    request_each_field(op, keep_first_where, &at);
    if (at.id == 0)
        return NULL;
    const struct node *node = state_node(state, at.id);
    char *base = node != NULL ? path_of(state, node) : mem_text("(a deleted znode)");
    if (at.path.len == 0)
        return base;
    char *path = mem_format("%s/%.*s", at.id != ROOT_ID ? base : "", (int)at.path.len, (const char *)at.path.at);
    free(base);
    return path;
}

/* A multi is described by its first operation that is more than a condition. The caller frees the text. */
static char *describe_request(const struct state *state, const struct request *request)
{
    const struct request *op = request;
    size_t count = 0;
    for (size_t i = 0; request->kind == OP_MULTI && i < request->multi.count; i++)
        if (request->multi.ops[i].kind != OP_CHECK && count++ == 0)
            op = &request->multi.ops[i];
    char *path = path_of_operation(state, op), *text;
    if (path == NULL)
        text = mem_text(op->kind == OP_CLOSE_SESSION    ? "ends a session"
                        : op->kind == OP_CREATE_SESSION ? "begins a session"
                        : op->kind == OP_DRAFT          ? "is a part of a large request"
                                                        : "names no znode");
    else if (count > 1)
        text = mem_format("%s %s, as the first of %zu changes", action_of(op->kind), path, count);
    else
        text = mem_format("%s %s", action_of(op->kind), path);
    free(path);
    return text;
}

/* A large request has sent its paths ahead, in the session's draft. The caller frees the text. */
static char *describe_entry(const struct state *state, const struct entry *entry)
{
    struct request_copy copy;
    uint8_t *rest = NULL;
    request_copy_init(&copy, &entry->request);
    const bool has_paths =
        entry->request.drafted == 0 || state_peek_draft(state, entry->session, &copy.request, &rest) == ERR_OK;
    char *text = has_paths ? describe_request(state, &copy.request) : mem_text("ends a large request");
    request_copy_free(&copy);
    free(rest);
    return text;
}

/* --- the author --- */

/* The beginning and the end of a session count as that session's entries. The caller frees the text. */
static char *describe_author(const struct state *state, const struct entry *entry)
{
    const struct request *request = &entry->request;
    const struct op_create_session *begun = &request->create_session;
    const struct author *author = &entry->author;
    const uint64_t id = request->kind == OP_CLOSE_SESSION ? request->close_session.session : entry->session;
    struct session_info session;
    if (request->kind == OP_CREATE_SESSION)
        return mem_format("host=%.*s", (int)begun->host.len, begun->host.len > 0 ? (const char *)begun->host.at : "");
    if (!state_session(state, id, &session))
        return mem_text(id == 0 ? "the replicas themselves" : "a session that has ended");
    if (session.client)
        return mem_format("host=%s session=0x%" PRIx64, session.host, id);
    if (author->pid == 0)
        return mem_format("host=%s pid=%" PRIu32, session.host, session.pid);
    if (author->pid == AUTHOR_PID_UNKNOWN)
        return mem_format("host=%s uid=%" PRIu32, session.host, author->uid);
    return mem_format("host=%s uid=%" PRIu32 " pid=%" PRIu32 " command=%s", session.host, author->uid, author->pid,
                      author->command);
}

static void print_first_entry(const struct state *state, const struct entry *entry, const char *time)
{
    char *request = describe_entry(state, entry), *author = describe_author(state, entry);
    fail("the entry at zxid 0x%" PRIx64 " (%s) %s; its author is %s", entry->zxid, time, request, author);
    free(request);
    free(author);
}

/* --- the log --- */

void left_out_warn(struct store *store, const struct state *state)
{
    struct log_reader *log = NULL;
    struct arena *arena = arena_new();
    char time[TIME_TEXT_BYTES] = "time unknown";
    int64_t offset_ns = time_minus(state_date_ns(state), state_stamp_ns(state));
    uint64_t count = 0, zxid = 0;
    struct bytes bytes;
    int code = log_reader_open(store, state_zxid(state), &log);
    for (; code == ERR_OK && (code = log_reader_next(log, &zxid, &bytes)) == ERR_OK && zxid != 0; count++) {
        struct entry entry;
        arena_reset(arena);
        if (decode_entry(bytes, arena, &entry) != ERR_OK)
            continue;
        offset_ns = entry.has_base ? entry.base.offset_ns : offset_ns;
        time_text(time_plus(entry.stamp_ns, offset_ns), time);
        if (count == 0)
            print_first_entry(state, &entry, time);
    }
    fail("warning: the backup leaves out %s%" PRIu64 " %s, up to zxid 0x%" PRIx64
         " (%s), which may have been acknowledged. Keep the directory",
         code != ERR_OK ? "at least " : "", count, count == 1 ? "entry" : "entries", store_last_zxid(store), time);
    log_reader_close(log);
    arena_free(arena);
}
