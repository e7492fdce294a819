/* Tests ZooKeeper's records: the bytes that real clients and servers write, a round trip of each operation, and records
 * that are cut off or have a wrong length. */
#include "proto/jute/jute.h"
#include "tests/support/jute_multi.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static uint8_t room[4096];

static struct jute_writer writer_new(void)
{
    memset(room, 0xee, sizeof room);
    return (struct jute_writer){room, sizeof room, 0};
}

static struct jute_reader written(const struct jute_writer *writer)
{
    assert_in_range(writer->len, 0, writer->size);
    return (struct jute_reader){writer->at, writer->len, false};
}

static struct jute_bytes text(const char *of)
{
    return (struct jute_bytes){of, (int32_t)strlen(of)};
}

static void expect_text(struct jute_bytes got, const char *expected)
{
    assert_int_equal(got.len, strlen(expected));
    assert_memory_equal(got.at, expected, strlen(expected));
}

static void expect_written(const struct jute_writer *writer, const void *expected, size_t len)
{
    assert_int_equal(writer->len, len);
    assert_memory_equal(writer->at, expected, len);
}

#define EXPECT_WRITTEN(writer, literal) expect_written(writer, literal, sizeof(literal) - 1)
#define READER(literal)                 ((struct jute_reader){(const uint8_t *)(literal), sizeof(literal) - 1, false})

/* --- bytes as others write them --- */

#define CONNECT                                                                                                        \
    "\0\0\0\0"                                                                                                         \
    "\0\0\0\0\0\0\1\2"                                                                                                 \
    "\0\0\x27\x10"                                                                                                     \
    "\0\0\0\0\0\0\0\7"                                                                                                 \
    "\0\0\0\2"                                                                                                         \
    "pw"

static void old_clients_connect_without_read_only(void **state)
{
    (void)state;
    struct zk_connect connect;
    struct jute_reader old = READER(CONNECT), new = READER(CONNECT "\1"), early = READER("\0\0\0\0\0\0\0\0\0\0\0\0");
    assert_true(jute_read_connect(&old, &connect));
    assert_false(connect.has_read_only);
    assert_int_equal(connect.seen_zxid, 0x102);
    assert_int_equal(connect.timeout_ms, 10000);
    assert_int_equal(connect.session, 7);
    expect_text(connect.password, "pw");
    assert_true(jute_read_connect(&new, &connect));
    assert_true(connect.has_read_only && connect.read_only);
    assert_false(jute_read_connect(&early, &connect));

    struct jute_writer writer = writer_new();
    struct zk_connected connected = {.timeout_ms = 10000, .session = 7, .password = {room, 16}};
    jute_write_connected(&writer, &connected);
    assert_int_equal(writer.len, 36); /* and 37 with the flag */
    connected.has_read_only = true;
    writer = writer_new();
    jute_write_connected(&writer, &connected);
    assert_int_equal(writer.len, 37);
}

static void a_create_is_read_as_java_writes_it(void **state)
{
    (void)state;
    struct jute_reader reader = READER("\0\0\0\1"
                                       "\0\0\0\1" /* the header: xid 1, create */
                                       "\0\0\0\2/a"
                                       "\xff\xff\xff\xff" /* no data */
                                       "\0\0\0\1\0\0\0\x1f\0\0\0\5world\0\0\0\6anyone"
                                       "\0\0\0\3");
    struct zk_request_header header;
    struct zk_request request;
    assert_true(jute_read_request_header(&reader, &header));
    assert_int_equal(jute_read_request(&reader, header.op, &request), ZK_OK);
    assert_int_equal(reader.left, 0);
    expect_text(request.path, "/a");
    assert_int_equal(request.data.len, -1);
    assert_int_equal(request.flags, ZK_EPHEMERAL_SEQUENTIAL);
    struct zk_acl acl;
    assert_int_equal(request.acl.count, 1);
    assert_true(jute_next_acl(&request.acl, &acl));
    assert_int_equal(acl.perms, ZK_ALL);
    expect_text(acl.who.scheme, "world");
    expect_text(acl.who.id, "anyone");
    assert_false(jute_next_acl(&request.acl, &acl));
}

static void an_event_is_written_as_java_reads_it(void **state)
{
    (void)state;
    struct jute_writer writer = writer_new();
    const size_t frame = jute_begin_frame(&writer);
    jute_write_reply_header(&writer, &(struct zk_reply_header){ZK_XID_EVENT, -1, ZK_OK});
    jute_write_event(&writer, &(struct zk_event){ZK_EVENT_DATA_CHANGED, ZK_STATE_CONNECTED, text("/a")});
    jute_end_frame(&writer, frame);
    EXPECT_WRITTEN(&writer, "\0\0\0\x1e"
                            "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\0\0\0\0"
                            "\0\0\0\3\0\0\0\3\0\0\0\2/a");
    assert_int_equal(jute_frame_length(room), 30);
}

/* The reply's own error is 0, and an error for each operation follows. This is easy to misread as success. */
static void a_refused_multi_is_a_list_of_errors(void **state)
{
    (void)state;
    struct jute_writer writer = writer_new();
    jute_write_failure(&writer, ZK_OK);
    jute_write_failure(&writer, ZK_NONODE);
    jute_write_multi_end(&writer);
    EXPECT_WRITTEN(&writer, "\xff\xff\xff\xff\0\0\0\0\0\0\0\0\0"
                            "\xff\xff\xff\xff\0\xff\xff\xff\x9b\xff\xff\xff\x9b"
                            "\xff\xff\xff\xff\1\xff\xff\xff\xff");
    struct jute_reader reader = written(&writer);
    struct zk_reply reply;
    int32_t error;
    assert_true(jute_next_result(&reader, &reply, &error));
    assert_int_equal(error, ZK_OK);
    assert_true(jute_next_result(&reader, &reply, &error));
    assert_int_equal(reply.op, ZK_OP_ERROR);
    assert_int_equal(error, ZK_NONODE);
    assert_false(jute_next_result(&reader, &reply, &error));
    assert_false(reader.bad);
}

/* --- each operation --- */

static const int32_t ops[] = {
    ZK_OP_CREATE,
    ZK_OP_DELETE,
    ZK_OP_EXISTS,
    ZK_OP_GET_DATA,
    ZK_OP_SET_DATA,
    ZK_OP_GET_ACL,
    ZK_OP_SET_ACL,
    ZK_OP_GET_CHILDREN,
    ZK_OP_SYNC,
    ZK_OP_PING,
    ZK_OP_GET_CHILDREN2,
    ZK_OP_CHECK,
    ZK_OP_CREATE2,
    ZK_OP_RECONFIG,
    ZK_OP_CHECK_WATCHES,
    ZK_OP_REMOVE_WATCHES,
    ZK_OP_AUTH,
    ZK_OP_CREATE_TTL,
    ZK_OP_SET_WATCHES,
    ZK_OP_SASL,
    ZK_OP_GET_EPHEMERALS,
    ZK_OP_ADD_WATCH,
    ZK_OP_SET_WATCHES2,
    ZK_OP_WHO_AM_I,
    ZK_OP_CLOSE_SESSION,
    ZK_OP_CREATE_CONTAINER,
    ZK_OP_GET_ALL_CHILDREN_NUMBER,
};
enum { OPS = sizeof ops / sizeof *ops };

static const uint8_t texts[] = "\0\0\0\1x\0\0\0\0\xff\xff\xff\xff";                           /* "x", "", null */
static const uint8_t entry[] = "\0\0\0\1\0\0\0\6digest\0\0\0\3b:x\0\0\0\2\0\0\0\2ip\0\0\0\0"; /* two ACL entries */
static const uint8_t ids[] = "\0\0\0\2ip\0\0\0\3::1";

#define LIST(count, literal)                                                                                           \
    {                                                                                                                  \
        count, literal, sizeof(literal) - 1                                                                            \
    }

static const struct zk_stat stat = {1ll << 40, 2, 3, 4, 5, 6, 7, -8, 9, 10, 11};

/* Each field has a distinct value, so that a missing or swapped field is noticed. */
static struct zk_request sample_request(int32_t op)
{
    struct zk_request request = {
        .op = op,
        .path = text("/path"),
        .data = {"", 0},
        .acl = LIST(2, entry),
        .flags = 5,
        .ttl_ms = 1ll << 33,
        .version = -1,
        .watch = true,
        .kind = 4,
        .scheme = text("digest"),
        .seen_zxid = 99,
        .joining = text("server.1"),
        .leaving = {NULL, -1},
        .members = text("2"),
        .config = 77,
    };
    for (int i = 0; i < ZK_WATCH_LISTS; i++)
        request.watches[i] = (struct jute_list)LIST(3, texts);
    request.watches[1] = (struct jute_list){.count = 0};
    return request;
}

static struct zk_reply sample_reply(int32_t op)
{
    return (struct zk_reply){
        .op = op,
        .path = text("/path"),
        .data = {NULL, -1},
        .texts = LIST(3, texts),
        .acl = LIST(2, entry),
        .ids = LIST(1, ids),
        .stat = stat,
        .number = 12,
    };
}

/* Reads each prefix of the written bytes from a buffer of exactly that size, so that a sanitizer sees any overrun. */
static void expect_prefixes_refused(const struct jute_writer *writer, int32_t op, bool is_request)
{
    for (size_t len = 0; len < writer->len; len++) {
        uint8_t *at = malloc(len + 1);
        memcpy(at, writer->at, len);
        struct jute_reader reader = {at, len, false};
        struct zk_request request;
        struct zk_reply reply;
        assert_int_equal(is_request ? jute_read_request(&reader, op, &request) : jute_read_reply(&reader, op, &reply),
                         ZK_MARSHALLINGERROR);
        assert_int_equal(reader.left, 0);
        free(at);
    }
}

static void each_request_goes_there_and_back(void **state)
{
    (void)state;
    for (size_t i = 0; i < OPS; i++) {
        const struct zk_request sample = sample_request(ops[i]);
        struct jute_writer writer = writer_new();
        jute_write_request(&writer, &sample);
        struct jute_reader reader = written(&writer);
        struct zk_request request;
        assert_int_equal(jute_read_request(&reader, ops[i], &request), ZK_OK);
        assert_int_equal(reader.left, 0);
        uint8_t again[sizeof room];
        struct jute_writer second = {again, sizeof again, 0};
        jute_write_request(&second, &request);
        expect_written(&second, writer.at, writer.len);
        expect_prefixes_refused(&writer, ops[i], true);
    }
}

static void each_reply_goes_there_and_back(void **state)
{
    (void)state;
    for (size_t i = 0; i < OPS; i++) {
        const struct zk_reply sample = sample_reply(ops[i]);
        struct jute_writer writer = writer_new();
        jute_write_reply(&writer, &sample);
        struct jute_reader reader = written(&writer);
        struct zk_reply reply;
        assert_int_equal(jute_read_reply(&reader, ops[i], &reply), ZK_OK);
        assert_int_equal(reader.left, 0);
        uint8_t again[sizeof room];
        struct jute_writer second = {again, sizeof again, 0};
        jute_write_reply(&second, &reply);
        expect_written(&second, writer.at, writer.len);
        expect_prefixes_refused(&writer, ops[i], false);
    }
}

/* Checks the length of each sample request and reply against ZooKeeper's definition. A round trip would not reveal a
 * field that both directions omit. */
static void records_have_the_fields_of_the_protocol(void **state)
{
    (void)state;
    enum { PATH = 9, DATA = 4, TEXTS = 17, ACL = 4 + sizeof entry - 1, IDS = 4 + sizeof ids - 1, STAT = 68 };
    static const struct {
        int32_t op;
        size_t request, reply; /* bytes */
    } sizes[] = {
        {ZK_OP_CREATE, PATH + DATA + ACL + 4, PATH},
        {ZK_OP_CREATE2, PATH + DATA + ACL + 4, PATH + STAT},
        {ZK_OP_CREATE_CONTAINER, PATH + DATA + ACL + 4, PATH + STAT},
        {ZK_OP_CREATE_TTL, PATH + DATA + ACL + 12, PATH + STAT},
        {ZK_OP_DELETE, PATH + 4, 0},
        {ZK_OP_EXISTS, PATH + 1, STAT},
        {ZK_OP_GET_DATA, PATH + 1, DATA + STAT},
        {ZK_OP_SET_DATA, PATH + DATA + 4, STAT},
        {ZK_OP_GET_ACL, PATH, ACL + STAT},
        {ZK_OP_SET_ACL, PATH + ACL + 4, STAT},
        {ZK_OP_GET_CHILDREN, PATH + 1, TEXTS},
        {ZK_OP_GET_CHILDREN2, PATH + 1, TEXTS + STAT},
        {ZK_OP_SYNC, PATH, PATH},
        {ZK_OP_PING, 0, 0},
        {ZK_OP_CHECK, PATH + 4, STAT},
        {ZK_OP_RECONFIG, 12 + 4 + 5 + 8, DATA + STAT},
        {ZK_OP_CHECK_WATCHES, PATH + 4, 0},
        {ZK_OP_REMOVE_WATCHES, PATH + 4, 0},
        {ZK_OP_AUTH, 4 + 10 + DATA, 0},
        {ZK_OP_SET_WATCHES, 8 + 2 * TEXTS + 4, 0},
        {ZK_OP_SET_WATCHES2, 8 + 4 * TEXTS + 4, 0},
        {ZK_OP_SASL, DATA, DATA},
        {ZK_OP_GET_EPHEMERALS, PATH, TEXTS},
        {ZK_OP_GET_ALL_CHILDREN_NUMBER, PATH, 4},
        {ZK_OP_ADD_WATCH, PATH + 4, 4},
        {ZK_OP_WHO_AM_I, 0, IDS},
        {ZK_OP_CLOSE_SESSION, 0, 0},
    };
    assert_int_equal(sizeof sizes / sizeof *sizes, OPS);
    for (size_t i = 0; i < OPS; i++) {
        struct jute_writer request = {0}, reply = {0}; /* A writer of size 0 only measures. */
        jute_write_request(&request, &(struct zk_request[]){sample_request(sizes[i].op)}[0]);
        jute_write_reply(&reply, &(struct zk_reply[]){sample_reply(sizes[i].op)}[0]);
        assert_int_equal(request.len, sizes[i].request);
        assert_int_equal(reply.len, sizes[i].reply);
    }
}

/* --- multi --- */

static void a_multi_goes_there_and_back(void **state)
{
    (void)state;
    static const int32_t in_multi[] = {ZK_OP_CREATE,     ZK_OP_CREATE2, ZK_OP_CREATE_CONTAINER,
                                       ZK_OP_CREATE_TTL, ZK_OP_DELETE,  ZK_OP_SET_DATA,
                                       ZK_OP_CHECK};
    enum { COUNT = sizeof in_multi / sizeof *in_multi };
    struct jute_writer asked = writer_new();
    for (size_t i = 0; i < COUNT; i++)
        jute_write_op(&asked, &(struct zk_request[]){sample_request(in_multi[i])}[0]);
    jute_write_multi_end(&asked);
    struct jute_reader reader = written(&asked);
    struct zk_request request;
    for (size_t i = 0; i < COUNT; i++) {
        assert_true(jute_next_op(&reader, ZK_OP_MULTI, &request));
        assert_int_equal(request.op, in_multi[i]);
        expect_text(request.path, "/path");
    }
    assert_false(jute_next_op(&reader, ZK_OP_MULTI, &request));
    assert_true(!reader.bad && reader.left == 0);

    struct jute_writer told = writer_new();
    for (size_t i = 0; i < COUNT; i++)
        jute_write_result(&told, &(struct zk_reply[]){sample_reply(in_multi[i])}[0]);
    jute_write_multi_end(&told);
    assert_int_equal(told.len, 9 * (COUNT + 1) + 9 + 3 * (9 + 68) + 68);
    reader = written(&told);
    struct zk_reply reply;
    int32_t error;
    for (size_t i = 0; i < COUNT; i++) {
        assert_true(jute_next_result(&reader, &reply, &error));
        const bool with_stat = in_multi[i] == ZK_OP_CREATE_CONTAINER || in_multi[i] == ZK_OP_CREATE_TTL;
        assert_int_equal(reply.op, with_stat ? ZK_OP_CREATE2 : in_multi[i]);
    }
    assert_false(jute_next_result(&reader, &reply, &error));
    assert_true(!reader.bad && reader.left == 0);
}

static void a_multi_does_not_mix_reads_and_writes(void **state)
{
    (void)state;
    struct zk_request request;
    const struct zk_request get = sample_request(ZK_OP_GET_DATA), set = sample_request(ZK_OP_SET_DATA),
                            sync = sample_request(ZK_OP_SYNC);
    const struct {
        const struct zk_request *first, *second;
        int32_t multi;
    } mixed[] = {{&get, &set, ZK_OP_MULTI_READ}, {&set, &get, ZK_OP_MULTI}, {&set, &sync, ZK_OP_MULTI}};
    for (size_t i = 0; i < sizeof mixed / sizeof *mixed; i++) {
        struct jute_writer writer = writer_new();
        jute_write_op(&writer, mixed[i].first);
        jute_write_op(&writer, mixed[i].second);
        jute_write_multi_end(&writer);
        struct jute_reader reader = written(&writer);
        assert_true(jute_next_op(&reader, mixed[i].multi, &request));
        assert_false(jute_next_op(&reader, mixed[i].multi, &request));
        assert_true(reader.bad);
    }
}

/* --- lengths --- */

static void lengths_that_lie_are_refused(void **state)
{
    (void)state;
    struct zk_request request;
    struct jute_reader longer = READER("\0\0\0\3/a"), negative = READER("\xff\xff\xff\xfe/a"),
                       most = READER("\x7f\xff\xff\xff/a");
    assert_int_equal(jute_read_request(&longer, ZK_OP_SYNC, &request), ZK_MARSHALLINGERROR);
    assert_int_equal(jute_read_request(&negative, ZK_OP_SYNC, &request), ZK_MARSHALLINGERROR);
    assert_int_equal(jute_read_request(&most, ZK_OP_SYNC, &request), ZK_MARSHALLINGERROR);
    struct jute_reader count = READER("\0\0\0\2/a\x7f\xff\xff\xff\0\0\0\1"),
                       less = READER("\0\0\0\2/a\x80\0\0\0\0\0\0\1");
    assert_int_equal(jute_read_request(&count, ZK_OP_SET_ACL, &request), ZK_MARSHALLINGERROR);
    assert_int_equal(request.acl.count, -1);
    assert_int_equal(jute_read_request(&less, ZK_OP_SET_ACL, &request), ZK_MARSHALLINGERROR);
    struct jute_reader none = READER("");
    assert_int_equal(jute_read_request(&none, 10, &request), ZK_UNIMPLEMENTED);
}

static void what_has_no_room_is_measured(void **state)
{
    (void)state;
    uint8_t few[8];
    memset(few, 0xee, sizeof few);
    struct jute_writer writer = {few, 6, 0};
    const size_t frame = jute_begin_frame(&writer);
    jute_write_int(&writer, 1);
    jute_write_bytes(&writer, text("name"));
    jute_end_frame(&writer, frame);
    assert_int_equal(writer.len, 16);
    assert_memory_equal(few, "\0\0\0\x0c\xee\xee\xee\xee", 8);
}

static void a_list_is_written_item_by_item(void **state)
{
    (void)state;
    struct jute_writer writer = writer_new();
    jute_write_int(&writer, 2);
    jute_write_bytes(&writer, text("b"));
    jute_write_bytes(&writer, (struct jute_bytes){"", 0});
    jute_write_stat(&writer, &stat);
    struct jute_reader reader = written(&writer);
    struct zk_reply reply;
    assert_int_equal(jute_read_reply(&reader, ZK_OP_GET_CHILDREN2, &reply), ZK_OK);
    struct jute_bytes name;
    assert_true(jute_next_text(&reply.texts, &name));
    expect_text(name, "b");
    assert_true(jute_next_text(&reply.texts, &name));
    assert_int_equal(name.len, 0);
    assert_false(jute_next_text(&reply.texts, &name));
    assert_int_equal(reply.stat.czxid, 1ll << 40);
    assert_int_equal(reply.stat.owner, -8);
    assert_int_equal(reply.stat.pzxid, 11);
}

static void errors_have_names(void **state)
{
    (void)state;
    assert_string_equal(zk_error_name(-101), "NONODE");
    assert_string_equal(zk_error_name(0), "OK");
    assert_string_equal(zk_error_name(-9999), "UNKNOWN");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(old_clients_connect_without_read_only),
        cmocka_unit_test(a_create_is_read_as_java_writes_it),
        cmocka_unit_test(an_event_is_written_as_java_reads_it),
        cmocka_unit_test(a_refused_multi_is_a_list_of_errors),
        cmocka_unit_test(each_request_goes_there_and_back),
        cmocka_unit_test(each_reply_goes_there_and_back),
        cmocka_unit_test(records_have_the_fields_of_the_protocol),
        cmocka_unit_test(a_multi_goes_there_and_back),
        cmocka_unit_test(a_multi_does_not_mix_reads_and_writes),
        cmocka_unit_test(lengths_that_lie_are_refused),
        cmocka_unit_test(what_has_no_room_is_measured),
        cmocka_unit_test(a_list_is_written_item_by_item),
        cmocka_unit_test(errors_have_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
