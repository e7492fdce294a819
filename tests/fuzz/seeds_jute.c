/* seeds_jute tests/fuzz/corpus/fuzz_jute - writes the seeds of fuzz_jute into that directory. Each operation gets one
 * seed with a client's requests, and one with the replies. */
#include "proto/jute/jute.h"
#include "tests/support/jute_multi.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT(literal)                                                                                                  \
    {                                                                                                                  \
        literal, sizeof(literal) - 1                                                                                   \
    }

static const int32_t ops[] = {ZK_OP_CREATE,         ZK_OP_DELETE,           ZK_OP_EXISTS,
                              ZK_OP_GET_DATA,       ZK_OP_SET_DATA,         ZK_OP_GET_ACL,
                              ZK_OP_SET_ACL,        ZK_OP_GET_CHILDREN,     ZK_OP_SYNC,
                              ZK_OP_PING,           ZK_OP_GET_CHILDREN2,    ZK_OP_CHECK,
                              ZK_OP_MULTI,          ZK_OP_CREATE2,          ZK_OP_RECONFIG,
                              ZK_OP_CHECK_WATCHES,  ZK_OP_CREATE_TTL,       ZK_OP_MULTI_READ,
                              ZK_OP_AUTH,           ZK_OP_SET_WATCHES,      ZK_OP_SASL,
                              ZK_OP_GET_EPHEMERALS, ZK_OP_SET_WATCHES2,     ZK_OP_GET_ALL_CHILDREN_NUMBER,
                              ZK_OP_ADD_WATCH,      ZK_OP_CREATE_CONTAINER, ZK_OP_REMOVE_WATCHES,
                              ZK_OP_WHO_AM_I,       ZK_OP_CLOSE_SESSION};

static const uint8_t texts[] = "\0\0\0\2/a\0\0\0\2/b";
static const uint8_t entry[] = "\0\0\0\x1f\0\0\0\5world\0\0\0\6anyone";

static struct zk_request request_of(int32_t op)
{
    struct zk_request request = {.op = op,
                                 .path = TEXT("/a"),
                                 .data = TEXT("data"),
                                 .acl = {1, entry, sizeof entry - 1},
                                 .version = -1,
                                 .scheme = TEXT("digest"),
                                 .joining = {NULL, -1},
                                 .leaving = TEXT("1"),
                                 .members = {NULL, -1}};
    for (int i = 0; i < ZK_WATCH_LISTS; i++)
        request.watches[i] = (struct jute_list){2, texts, sizeof texts - 1};
    return request;
}

static struct zk_reply reply_of(int32_t op)
{
    return (struct zk_reply){.op = op,
                             .path = TEXT("/a"),
                             .data = {NULL, -1},
                             .texts = {2, texts, sizeof texts - 1},
                             .acl = {1, entry, sizeof entry - 1},
                             .ids = {1, entry + 4, sizeof entry - 5},
                             .stat = {.czxid = 1, .version = 2}};
}

static void write_requests(struct jute_writer *writer, int32_t op)
{
    size_t frame = jute_begin_frame(writer);
    jute_write_connect(writer, &(struct zk_connect){.timeout_ms = 10000, .password = TEXT("0123456789abcdef")});
    jute_end_frame(writer, frame);
    frame = jute_begin_frame(writer);
    jute_write_request_header(writer, &(struct zk_request_header){1, op});
    const struct zk_request request = request_of(op), set = request_of(ZK_OP_SET_DATA),
                            get = request_of(ZK_OP_GET_DATA);
    jute_write_request(writer, &request);
    if (op == ZK_OP_MULTI || op == ZK_OP_MULTI_READ) {
        jute_write_op(writer, op == ZK_OP_MULTI ? &set : &get);
        jute_write_multi_end(writer);
    }
    jute_end_frame(writer, frame);
}

static void write_replies(struct jute_writer *writer, int32_t op)
{
    size_t frame = jute_begin_frame(writer);
    jute_write_connected(writer, &(struct zk_connected){.session = 1, .password = TEXT("0123456789abcdef")});
    jute_end_frame(writer, frame);
    frame = jute_begin_frame(writer);
    /* fuzz_jute takes the xid for the opcode. */
    jute_write_reply_header(writer, &(struct zk_reply_header){op, 1, ZK_OK});
    const struct zk_reply reply = reply_of(op), set = reply_of(ZK_OP_SET_DATA);
    jute_write_reply(writer, &reply);
    if (op == ZK_OP_MULTI || op == ZK_OP_MULTI_READ) {
        jute_write_result(writer, &set);
        jute_write_failure(writer, ZK_NONODE);
        jute_write_multi_end(writer);
    }
    jute_end_frame(writer, frame);
}

static void save(const char *directory, const char *kind, int32_t op, const struct jute_writer *writer)
{
    char path[4096];
    const int len = snprintf(path, sizeof path, "%s/%s-%03d", directory, kind, op);
    FILE *file = len < 0 || (size_t)len >= sizeof path ? NULL : fopen(path, "wb");
    if (file == NULL || writer->len > writer->size || fwrite(writer->at, 1, writer->len, file) != writer->len ||
        fclose(file) != 0) {
        perror(path);
        exit(1);
    }
}

int main(int argc, char **argv)
{
    uint8_t room[1024];
    if (argc != 2) {
        fputs("usage: seeds_jute DIRECTORY\n", stderr);
        return 2;
    }
    for (size_t i = 0; i < sizeof ops / sizeof *ops; i++) {
        struct jute_writer writer = {room, sizeof room, 1};
        room[0] = 1;
        write_requests(&writer, ops[i]);
        save(argv[1], "request", ops[i], &writer);
        writer.len = 1;
        room[0] = 0;
        write_replies(&writer, ops[i]);
        save(argv[1], "reply", ops[i], &writer);
    }
    return 0;
}
