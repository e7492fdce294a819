/* The handlers of multi and multiRead are here, because they look up the opcodes of their operations. */
#include "replica/zk/opcodes.h"

#include "replica/zk/auth.h"
#include "replica/zk/reads.h"
#include "replica/zk/refusal.h"
#include "replica/zk/reply.h"
#include "replica/zk/reply_watches.h"

/* Counts the operations of a multi or multiRead. Returns false if the request is malformed. */
static bool count_operations(struct jute_reader body, int32_t multi, size_t *count)
{
    struct zk_request one;
    for (*count = 0; jute_next_op(&body, multi, &one); ++*count)
        continue;
    return !body.bad;
}

static enum zk_error convert_multi(struct conversion *conversion, const struct zk_request *from, struct request *to)
{
    struct jute_reader body = conversion->body;
    struct zk_request one;
    size_t count;
    if (!count_operations(body, from->op, &count))
        return ZK_MARSHALLINGERROR;
    if (count > LIMIT_LARGE_MULTI)
        return ZK_BADARGUMENTS;
    struct request *ops = conversion_take(conversion, count, sizeof *ops);
    *to = (struct request){.kind = OP_MULTI, .multi = {ops, count}};
    for (int32_t i = 0; jute_next_op(&body, from->op, &one); i++) {
        const enum zk_error error = convert_operation(conversion, opcode_find(one.op)->convert, &one, &ops[i]);
        if (error != ZK_OK) {
            conversion->failed = i + 1;
            return error;
        }
    }
    return ZK_OK;
}

static void add_result(struct output *results, const struct zk_reply *reply, enum zk_error error)
{
    struct jute_writer writer;
    do {
        writer = output_begin(results);
        if (!reply)
            jute_write_multi_end(&writer);
        else if (error == ZK_OK)
            jute_write_result(&writer, reply);
        else
            jute_write_failure(&writer, error);
    } while (!output_end(results, &writer));
}

/* An operation that fails does not affect the others. Reading stops early only if reply_fields will refuse the size. */
static enum zk_error read_multi(struct call *call)
{
    struct output results = {0};
    struct call one = *call;
    size_t count;
    if (!count_operations(call->body, call->request.op, &count))
        return ZK_MARSHALLINGERROR;
    while (results.len <= reply_limit(call->queue, call->request.op) &&
           jute_next_op(&call->body, call->request.op, &one.request))
        add_result(&results, &one.reply, opcode_find(one.request.op)->handle(&one));
    add_result(&results, NULL, ZK_OK);
    output_free(call->scratch);
    *call->scratch = results;
    call->reply.results = (struct jute_bytes){results.at, (int32_t)results.len};
    return ZK_OK;
}

static enum zk_error refuse_unknown(struct call *call)
{
    refusal_log(call->queue, "closing the connection, because opcode %d is not supported", call->request.op);
    call->queue->ended = true;
    return ZK_UNIMPLEMENTED;
}

/* These choose the field of struct opcode that takes the handler. */
#define HANDLER_WRITE convert
#define HANDLER_READ  handle
#define HANDLER_SYNC  handle
#define HANDLER_CLOSE handle
#define HANDLER_PING  handle
#define HANDLER_AUTH  handle
#define HANDLER_SASL  handle

#define X(name, number, short_name, its_kind, multi, handler, ...)                                                     \
    {.op = number, .abbreviation = short_name, .kind = OPCODE_##its_kind, .HANDLER_##its_kind = handler},
static const struct opcode opcodes[] = {ZK_OPCODE_TABLE(X)};
#undef X

const struct opcode *opcode_find(int32_t op)
{
    static const struct opcode unknown = {.abbreviation = "NA", .kind = OPCODE_READ, .handle = refuse_unknown};
    for (size_t i = 0; i < sizeof opcodes / sizeof *opcodes; i++)
        if (opcodes[i].op == op)
            return &opcodes[i];
    return &unknown;
}
