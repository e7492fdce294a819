/* Reads any bytes as the requests of a ZooKeeper client, or as a server's replies. No read may be out of bounds, and
 * each decoded record must encode to the same record. The first byte chooses requests or replies. Frames follow, each
 * with its length. tests/fuzz/seeds_jute.c makes the seeds. */
#include "proto/jute/jute.h"
#include "tests/support/jute_multi.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(bool good)
{
    if (!good)
        abort();
}

/* Allocates exactly the needed size, so that the sanitizer reports an overrun of one byte. */
static struct jute_writer writer_for(size_t len)
{
    return (struct jute_writer){malloc(len + (len == 0)), len, 0};
}

static void same_request(const struct zk_request *request)
{
    struct jute_writer size = {0};
    jute_write_request(&size, request);
    struct jute_writer first = writer_for(size.len), second = writer_for(size.len);
    jute_write_request(&first, request);
    struct jute_reader reader = {first.at, first.len, false};
    struct zk_request again;
    check(jute_read_request(&reader, request->op, &again) == ZK_OK && reader.left == 0);
    jute_write_request(&second, &again);
    check(first.len == size.len && second.len == size.len && memcmp(first.at, second.at, size.len) == 0);
    free(first.at);
    free(second.at);
}

static void same_reply(const struct zk_reply *reply)
{
    struct jute_writer size = {0};
    jute_write_reply(&size, reply);
    struct jute_writer first = writer_for(size.len), second = writer_for(size.len);
    jute_write_reply(&first, reply);
    struct jute_reader reader = {first.at, first.len, false};
    struct zk_reply again;
    check(jute_read_reply(&reader, reply->op, &again) == ZK_OK && reader.left == 0);
    jute_write_reply(&second, &again);
    check(first.len == size.len && second.len == size.len && memcmp(first.at, second.at, size.len) == 0);
    free(first.at);
    free(second.at);
}

/* Checks that every item of a decoded list can be read. */
static void walk_lists(const struct zk_request *request)
{
    struct jute_list acls = request->acl;
    struct zk_acl acl;
    int32_t count = acls.count < 0 ? 0 : acls.count;
    while (jute_next_acl(&acls, &acl))
        count--;
    check(count == 0);
    for (int i = 0; i < ZK_WATCH_LISTS; i++) {
        struct jute_list texts = request->watches[i];
        struct jute_bytes text;
        count = texts.count < 0 ? 0 : texts.count;
        while (jute_next_text(&texts, &text))
            count--;
        check(count == 0);
    }
}

static void take_request(struct jute_reader *reader)
{
    struct zk_request_header header;
    struct zk_request request;
    if (!jute_read_request_header(reader, &header) || jute_read_request(reader, header.op, &request) != ZK_OK)
        return;
    walk_lists(&request);
    same_request(&request);
    if (header.op == ZK_OP_MULTI || header.op == ZK_OP_MULTI_READ)
        while (jute_next_op(reader, header.op, &request))
            same_request(&request);
}

static void take_reply(struct jute_reader *reader)
{
    struct zk_reply_header header;
    struct zk_reply reply;
    int32_t error;
    if (!jute_read_reply_header(reader, &header) || header.error != ZK_OK)
        return;
    /* A real client remembers the opcode of its request. Here the xid stands for the opcode. */
    if (jute_read_reply(reader, header.xid, &reply) != ZK_OK)
        return;
    same_reply(&reply);
    if (header.xid == ZK_OP_MULTI || header.xid == ZK_OP_MULTI_READ)
        while (jute_next_result(reader, &reply, &error))
            if (reply.op != ZK_OP_ERROR && reply.op != ZK_OP_CHECK)
                same_reply(&reply);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    bool first = true;
    if (size == 0)
        return 0;
    const bool is_server = data[0] & 1;
    data++;
    size--;
    for (; size >= 4; first = false) {
        const int32_t wanted = jute_frame_length(data);
        const size_t len = wanted < 0 || (size_t)wanted > size - 4 ? size - 4 : (size_t)wanted;
        uint8_t *frame = malloc(len + (len == 0));
        memcpy(frame, data + 4, len);
        struct jute_reader reader = {frame, len, false};
        struct zk_connect connect;
        struct zk_connected connected;
        if (first && is_server)
            jute_read_connect(&reader, &connect);
        else if (first)
            jute_read_connected(&reader, &connected);
        else if (is_server)
            take_request(&reader);
        else
            take_reply(&reader);
        free(frame);
        data += 4 + len;
        size -= 4 + len;
    }
    return 0;
}
