/* Tests one connection of a ZooKeeper client on a state without a replica: the order of replies, when requests are
 * submitted, and the loss of requests. The log is a list here, whose entries are applied one by one or dropped. */
#include "replica/zk/queue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "proto/codec.h"
#include "replica/state/apply/apply.h"
#include "replica/zk/convert/convert.h"
#include "replica/zk/convert/identity.h"
#include "tests/support/jute_multi.h"

enum { LOG_ENTRIES = 2048, TEXT_BYTES = 65536 };

/* A client, the requests that it has submitted to the log, and the state. */
struct world {
    struct zk_host host;
    struct zk_common common;
    struct zk_queue queue;
    struct state *state;
    struct changes changes;
    struct arena *arena;
    struct buffer requests[LOG_ENTRIES];
    uint64_t numbers[LOG_ENTRIES];
    size_t proposed, applied;
    uint64_t session, level; /* `level` is the newest ticket with which the state has caught up. */
    uint64_t tickets;
    int closes;
    int32_t xid;
    char said[TEXT_BYTES];
    char warning[1024]; /* the last one */
    int warnings;
};

/* --- the host --- */

static const struct state *host_state(void *arg)
{
    const struct world *world = arg;
    return world->state;
}

static void host_propose(void *arg, uint64_t session, uint64_t number, const struct request *request)
{
    struct world *world = arg;
    assert_true(world->proposed < LOG_ENTRIES && session == world->session);
    assert_int_equal(encode_request(request, &world->requests[world->proposed]), ERR_OK);
    world->numbers[world->proposed++] = number;
}

static void host_close(void *arg, uint64_t session)
{
    struct world *world = arg;
    world->closes += session == world->session;
}

static uint64_t host_ask_level(void *arg)
{
    struct world *world = arg;
    return ++world->tickets;
}

static bool host_is_level(void *arg, uint64_t ticket)
{
    const struct world *world = arg;
    return ticket <= world->level;
}

static void host_tell(void *arg, enum zk_news news, const char *line)
{
    struct world *world = arg;
    if (news != ZK_NEWS_FAULT)
        return;
    world->warnings++;
    snprintf(world->warning, sizeof world->warning, "%s", line);
}

/* --- the log --- */

static struct result apply(struct world *world, const struct entry *place, const struct request *request)
{
    struct result result;
    struct entry entry = *place;
    entry.zxid = state_zxid(world->state) + 1;
    entry.request = *request;
    state_apply(world->state, &entry, &result, &world->changes);
    return result;
}

/* Commits the next submitted entry. */
static void commit(struct world *world)
{
    struct request request;
    assert_true(world->applied < world->proposed);
    const struct buffer *encoded = &world->requests[world->applied];
    const struct entry place = {.session = world->session, .number = world->numbers[world->applied]};
    arena_reset(world->arena);
    assert_int_equal(decode_request((struct bytes){encoded->at, encoded->len}, world->arena, &request), ERR_OK);
    const struct result result = apply(world, &place, &request);
    world->applied++;
    if (!result.none)
        zk_queue_applied(&world->queue, place.number, &result, &world->changes);
}

static void commit_all(struct world *world)
{
    while (world->applied < world->proposed) {
        commit(world);
        zk_queue_go_on(&world->queue);
    }
}

/* --- the client --- */

static struct jute_bytes text(const char *string)
{
    return (struct jute_bytes){string, (int32_t)strlen(string)};
}

/* `acl` NULL: everybody may do everything. */
static void ask(struct world *world, struct zk_request request, const struct zk_acl *acl)
{
    static const struct zk_acl open = {ZK_ALL, {{"world", 5}, {"anyone", 6}}};
    const size_t size = 4096 + convert_jute(request.data).len;
    uint8_t *frame = malloc(size), list[512];
    struct jute_writer items = {list, sizeof list, 0}, writer = {frame, size, 0};
    const struct zk_request_header header = {++world->xid, request.op};
    jute_write_acl(&items, acl ? acl : &open);
    request.acl = (struct jute_list){1, list, items.len};
    jute_write_request_header(&writer, &header);
    jute_write_request(&writer, &request);
    assert_true(writer.len <= size);
    zk_queue_take(&world->queue, frame, writer.len);
    free(frame);
}

static void create(struct world *world, const char *path, const char *data)
{
    ask(world, (struct zk_request){.op = ZK_OP_CREATE, .path = text(path), .data = text(data)}, NULL);
}

static void set(struct world *world, const char *path, const char *data)
{
    ask(world, (struct zk_request){.op = ZK_OP_SET_DATA, .path = text(path), .data = text(data), .version = -1}, NULL);
}

static void get(struct world *world, const char *path)
{
    ask(world, (struct zk_request){.op = ZK_OP_GET_DATA, .path = text(path)}, NULL);
}

static void only(struct world *world, int32_t op)
{
    ask(world, (struct zk_request){.op = op, .path = text("/")}, NULL);
}

/* Returns the replies since the last call, separated by blanks. Each is "XID:ERROR", or "XID=TEXT" if it has data or a
 * path. `ops` gives the opcode of each xid. */
static const char *heard(struct world *world, const int32_t *ops)
{
    struct output *output = &world->queue.output;
    size_t len = 0;
    *world->said = '\0';
    for (size_t at = 0; at < output->len;) {
        const int32_t length = jute_frame_length(output->at + at);
        struct jute_reader reader = {.at = output->at + at + 4, .left = (size_t)length};
        struct zk_reply_header header;
        struct zk_reply reply = {0};
        assert_true(jute_read_reply_header(&reader, &header));
        if (header.error == ZK_OK)
            assert_int_equal(jute_read_reply(&reader, ops[header.xid - 1], &reply), ZK_OK);
        const struct jute_bytes shown = reply.data.len > 0 ? reply.data : reply.path;
        len += (size_t)snprintf(world->said + len, TEXT_BYTES - len, "%s%d", len ? " " : "", header.xid);
        len += shown.len > 0
                   ? (size_t)snprintf(world->said + len, TEXT_BYTES - len, "=%.*s", shown.len, (const char *)shown.at)
                   : (size_t)snprintf(world->said + len, TEXT_BYTES - len, ":%d", header.error);
        assert_true(len < TEXT_BYTES);
        at += 4 + (size_t)length;
    }
    output->len = 0;
    return world->said;
}

static int begin(void **arg)
{
    struct world *world = calloc(1, sizeof *world);
    uint8_t ids[LIMIT_IDS_BYTES], acl[LIMIT_ACL_BYTES];
    size_t len = 0, acl_len = 0;
    assert_non_null(world);
    world->state = state_new();
    world->arena = arena_new();
    world->changes.for_clients = true;
    world->host = (struct zk_host){.arg = world,
                                   .config = "",
                                   .tell = host_tell,
                                   .state = host_state,
                                   .propose = host_propose,
                                   .close_session = host_close,
                                   .ask_level = host_ask_level,
                                   .is_level = host_is_level};
    world->common = (struct zk_common){.host = &world->host, .watches = watches_new()};
    world->queue.common = &world->common;
    ids_add(ids, &len, (struct bytes){"ip", 2}, (struct bytes){"127.0.0.1", 9});
    acl_add(acl, &acl_len, ACL_ALL, (struct bytes){"world", 5}, (struct bytes){"anyone", 6});
    const struct entry own = {0};
    apply(world, &own, &(struct request){.kind = OP_SET_STATE_VERSION, .state_version = STATE_VERSION});
    apply(world, &own,
          &(struct request){.kind = OP_SET_ACL, .set_acl = {.at = {.id = ROOT_ID}, .acl = {acl, acl_len}}});
    struct request session = {.kind = OP_CREATE_SESSION};
    session.create_session.timeout_ms = LIMIT_SESSION_TIMEOUT_MIN_MS;
    session.create_session.ids = (struct bytes){ids, len};
    world->session = apply(world, &own, &session).id;
    assert_true(world->session != 0);
    zk_queue_start(&world->queue, world->session, 0, (struct bytes){ids, len});
    *arg = world;
    return 0;
}

static int end(void **arg)
{
    struct world *world = *arg;
    zk_queue_free(&world->queue);
    watches_free(world->common.watches);
    output_free(&world->common.scratch);
    for (size_t i = 0; i < LOG_ENTRIES; i++)
        buffer_free(&world->requests[i]);
    changes_free(&world->changes);
    arena_free(world->arena);
    state_free(world->state);
    free(world);
    return 0;
}

/* --- order --- */

static void test_a_read_sees_the_writes_before_it_and_none_after(void **arg)
{
    static const int32_t ops[] = {ZK_OP_CREATE,   ZK_OP_GET_DATA, ZK_OP_SET_DATA,
                                  ZK_OP_GET_DATA, ZK_OP_SET_DATA, ZK_OP_GET_DATA};
    struct world *world = *arg;
    create(world, "/n", "a");
    get(world, "/n");
    set(world, "/n", "b");
    get(world, "/n");
    set(world, "/n", "c");
    get(world, "/n");
    assert_int_equal(world->proposed, 3); /* all writes are under way */
    assert_string_equal(heard(world, ops), "");
    commit(world);
    assert_string_equal(heard(world, ops), "1=/n 2=a");
    commit(world);
    assert_string_equal(heard(world, ops), "3:0 4=b");
    commit(world);
    assert_string_equal(heard(world, ops), "5:0 6=c");
    assert_int_equal(world->queue.count, 0);
}

static void test_what_cannot_be_is_answered_in_its_turn(void **arg)
{
    static const int32_t ops[] = {ZK_OP_CREATE, ZK_OP_CREATE, ZK_OP_DELETE, ZK_OP_CREATE};
    struct world *world = *arg;
    create(world, "/n", "");
    create(world, "no path", "");
    ask(world, (struct zk_request){.op = ZK_OP_DELETE, .path = text("/"), .version = -1}, NULL);
    create(world, "/n", "");
    assert_int_equal(world->proposed, 2);
    assert_string_equal(heard(world, ops), "");
    commit(world);
    assert_string_equal(heard(world, ops), "1=/n 2:-8 3:-8");
    commit(world);
    assert_string_equal(heard(world, ops), "4:-110");
}

static void test_a_sync_waits_for_the_leader_and_later_writes_for_it(void **arg)
{
    static const int32_t ops[] = {ZK_OP_SYNC, ZK_OP_CREATE};
    struct world *world = *arg;
    only(world, ZK_OP_SYNC);
    create(world, "/n", "");
    assert_int_equal(world->tickets, 1);
    assert_int_equal(world->proposed, 0);
    zk_queue_go_on(&world->queue);
    assert_string_equal(heard(world, ops), "");
    world->level = 1;
    zk_queue_go_on(&world->queue);
    assert_string_equal(heard(world, ops), "1=/");
    commit(world);
    assert_string_equal(heard(world, ops), "2=/n");
    assert_int_equal(world->tickets, 1); /* asked once */
}

static void test_a_session_ends_after_what_was_asked_before(void **arg)
{
    static const int32_t ops[] = {ZK_OP_CREATE, ZK_OP_CLOSE_SESSION};
    struct world *world = *arg;
    create(world, "/n", "");
    only(world, ZK_OP_CLOSE_SESSION);
    assert_int_equal(world->closes, 0);
    commit(world);
    assert_int_equal(world->closes, 0); /* not while entries are applied */
    zk_queue_go_on(&world->queue);
    zk_queue_go_on(&world->queue);
    assert_int_equal(world->closes, 1);
    zk_queue_closed(&world->queue);
    assert_string_equal(heard(world, ops), "1=/n 2:0");
    assert_true(world->queue.ended);
}

/* --- bounds --- */

static void test_a_client_in_a_hurry_is_held_back(void **arg)
{
    static int32_t ops[LIMIT_CLIENT_REQUESTS + 1];
    struct world *world = *arg;
    create(world, "/n", "");
    commit(world);
    world->queue.output.len = 0;
    for (unsigned i = 0; i < LIMIT_CLIENT_REQUESTS; i++) {
        assert_false(zk_queue_is_full(&world->queue)); /* A ping behind these writes would be answered. */
        set(world, "/n", "x");
    }
    assert_true(zk_queue_is_full(&world->queue)); /* the port reads no further */
    assert_int_equal(world->proposed, LIMIT_IN_FLIGHT + 1);
    for (size_t i = 0; i < sizeof ops / sizeof *ops; i++)
        ops[i] = ZK_OP_SET_DATA;
    commit_all(world);
    assert_false(zk_queue_is_full(&world->queue));
    assert_true(strlen(heard(world, ops)) > 0);
    assert_int_equal(world->applied, LIMIT_CLIENT_REQUESTS + 1);
}

/* The number of waiting reads is limited, because their replies would all come at once, however large they are. */
static void test_few_reads_wait_between_writes(void **arg)
{
    struct world *world = *arg;
    create(world, "/n", "x");
    for (unsigned i = 0; i < LIMIT_READS_BETWEEN; i++)
        get(world, "/n");
    set(world, "/n", "y");
    assert_int_equal(world->proposed, 1);
    commit(world);
    zk_queue_go_on(&world->queue);
    assert_int_equal(world->proposed, 2);
}

/* --- what gets lost --- */

static void test_what_was_lost_is_sent_again_and_done_once(void **arg)
{
    static const int32_t ops[] = {ZK_OP_CREATE, ZK_OP_SET_DATA, ZK_OP_SET_DATA, ZK_OP_GET_DATA};
    struct world *world = *arg;
    create(world, "/n", "");
    set(world, "/n", "a");
    set(world, "/n", "b");
    get(world, "/n");
    commit(world);
    commit(world);
    world->proposed = world->applied; /* A leader dies with the third request, or after it. */
    zk_queue_resend(&world->queue);
    zk_queue_go_on(&world->queue);
    assert_int_equal(world->numbers[world->applied], 3);
    zk_queue_resend(&world->queue);
    zk_queue_go_on(&world->queue);
    commit_all(world); /* The duplicate has no effect. */
    assert_string_equal(heard(world, ops), "1=/n 2:0 3:0 4=b");
    struct zk_stat stat;
    struct node_stat its;
    node_stat(convert_find(world->state, text("/n")), &its);
    convert_stat(&its, &stat);
    assert_int_equal(stat.version, 2);
}

/* Takes the session again, which makes the requests in flight void. Returns the session's last number. */
static uint64_t take_session(struct world *world)
{
    uint8_t ids[LIMIT_IDS_BYTES];
    struct session_info info;
    size_t len = 0;
    ids_add(ids, &len, (struct bytes){"ip", 2}, (struct bytes){"127.0.0.1", 9});
    struct request take = {.kind = OP_TAKE_SESSION};
    take.take_session =
        (struct op_take_session){.session = world->session, .timeout_ms = 5000, .ids = {ids, len}, .taker = 1};
    assert_int_equal(apply(world, &(struct entry){0}, &take).code, ERR_OK);
    assert_true(state_session(world->state, world->session, &info));
    return info.last_number;
}

static void test_a_session_that_was_taken_twice_goes_on_with_new_numbers(void **arg)
{
    static const int32_t ops[] = {ZK_OP_CREATE};
    struct world *world = *arg;
    create(world, "/n", "");
    const uint64_t number = take_session(world);
    commit(world); /* This entry is void, because it has an old number. */
    assert_string_equal(heard(world, ops), "");
    zk_queue_renumber(&world->queue, number);
    zk_queue_go_on(&world->queue);
    commit(world);
    assert_string_equal(heard(world, ops), "1=/n");
}

enum mishap { NO_MISHAP, PARTS_ARE_LOST, PARTS_ARE_DOUBLED, SESSION_IS_TAKEN, MISHAPS };

static void cause(struct world *world, enum mishap mishap)
{
    if (mishap == PARTS_ARE_LOST)
        world->proposed = world->applied;
    if (mishap == SESSION_IS_TAKEN)
        zk_queue_renumber(&world->queue, take_session(world));
    else if (mishap != NO_MISHAP)
        zk_queue_resend(&world->queue);
    zk_queue_go_on(&world->queue);
}

/* Sends a large write between two small ones, and injects a fault after a given number of entries. Returns false if the
 * large write was complete before the fault. */
static bool write_large(struct world *world, struct jute_bytes value, enum mishap mishap, size_t entries)
{
    static const int32_t ops[] = {ZK_OP_CREATE, ZK_OP_SET_DATA, ZK_OP_CREATE};
    struct node_stat stat = {0};
    create(world, "/n", "");
    ask(world, (struct zk_request){.op = ZK_OP_SET_DATA, .path = text("/n"), .data = value, .version = 0}, NULL);
    create(world, "/later", "");
    for (size_t i = 0; i < entries && stat.version == 0; i++) {
        assert_true(world->proposed - world->applied <= LIMIT_DRAFT_WINDOW + 1);
        commit(world);
        zk_queue_go_on(&world->queue);
        node_stat(convert_find(world->state, text("/n")), &stat);
        assert_int_equal(stat.size, stat.version == 0 ? 0 : value.len);
    }
    const bool was_open = stat.version == 0;
    cause(world, mishap);
    commit_all(world);
    assert_string_equal(heard(world, ops), "1=/n 2:0 3=/later");
    uint8_t *stored = calloc(1, (size_t)value.len);
    data_read(node_data(convert_find(world->state, text("/n"))), 0, stored, (size_t)value.len);
    assert_true(memcmp(stored, value.at, (size_t)value.len) == 0);
    free(stored);
    return was_open;
}

static void test_a_large_write_is_done_once_whatever_happens_to_its_parts(void **arg)
{
    enum { BYTES = LIMIT_ENTRY_BYTES + 1000 };
    uint8_t *value = malloc(BYTES);
    for (size_t i = 0; i < BYTES; i++)
        value[i] = (uint8_t)(i % 251);
    for (enum mishap mishap = NO_MISHAP; mishap < MISHAPS; mishap++) {
        size_t entries = 0;
        for (bool was_open = true; was_open; entries++) {
            begin(arg);
            was_open = write_large(*arg, (struct jute_bytes){value, BYTES}, mishap, entries);
            end(arg);
        }
        assert_true(entries > 4);
    }
    free(value);
}

/* --- who asks --- */

static void test_credentials_count_for_what_is_asked_right_behind_them(void **arg)
{
    static const int32_t ops[] = {ZK_OP_AUTH, ZK_OP_CREATE, ZK_OP_AUTH, ZK_OP_AUTH};
    static const struct zk_acl own = {ZK_ALL, {{"auth", 4}, {"", 0}}};
    struct world *world = *arg;
    const struct zk_request auth = {.op = ZK_OP_AUTH, .scheme = text("digest"), .data = text("bob:secret")};
    ask(world, auth, NULL);
    ask(world, (struct zk_request){.op = ZK_OP_CREATE, .path = text("/n"), .data = text("")}, &own);
    ask(world, auth, NULL); /* known: no entry */
    assert_int_equal(world->proposed, 2);
    commit_all(world);
    assert_string_equal(heard(world, ops), "1:0 2=/n 3:0");
    struct bytes acl = node_acl(convert_find(world->state, text("/n")));
    struct acl_item item;
    assert_true(acl_next(&acl, &item));
    assert_int_equal(item.id.len, strlen("digest:bob:") + 28);
    assert_memory_equal(item.id.at, "digest:bob:", strlen("digest:bob:"));
    assert_false(acl_next(&acl, &item));
    ask(world, (struct zk_request){.op = ZK_OP_AUTH, .scheme = text("nobody"), .data = text("x")}, NULL);
    assert_string_equal(heard(world, ops), "4:-115");
    assert_true(world->queue.ended);
}

static void test_credentials_without_a_colon_are_user_and_password(void **arg)
{
    static const int32_t ops[] = {ZK_OP_AUTH, ZK_OP_CREATE};
    static const struct zk_acl own = {ZK_ALL, {{"auth", 4}, {"", 0}}};
    static const char id[] = "digest:blah:W/H9kn37hnlJai5s8Ay+UMHIcUU="; /* SHA-1 of blah */
    struct world *world = *arg;
    ask(world, (struct zk_request){.op = ZK_OP_AUTH, .scheme = text("digest"), .data = text("blah")}, NULL);
    ask(world, (struct zk_request){.op = ZK_OP_CREATE, .path = text("/n"), .data = text("")}, &own);
    commit_all(world);
    assert_string_equal(heard(world, ops), "1:0 2=/n");
    struct bytes acl = node_acl(convert_find(world->state, text("/n")));
    struct acl_item item;
    assert_true(acl_next(&acl, &item));
    assert_int_equal(item.id.len, sizeof id - 1);
    assert_memory_equal(item.id.at, id, sizeof id - 1);
}

static void test_nothing_is_done_behind_credentials_that_are_refused(void **arg)
{
    static const int32_t ops[] = {ZK_OP_CREATE, ZK_OP_AUTH};
    struct world *world = *arg;
    create(world, "/before", "");
    ask(world, (struct zk_request){.op = ZK_OP_AUTH, .scheme = text("nobody"), .data = text("x")}, NULL);
    create(world, "/behind", "");
    commit_all(world);
    assert_int_equal(world->proposed, 1);
    assert_string_equal(heard(world, ops), "1=/before 2:-115");
    assert_true(world->queue.ended);
}

static void test_ids_are_shown_without_secrets(void **arg)
{
    static const char expected[] = "ip:127.0.0.1\0digest:bob\0digest:";
    struct world *world = *arg;
    uint8_t room[LIMIT_IDS_BYTES];
    ask(world, (struct zk_request){.op = ZK_OP_AUTH, .scheme = text("digest"), .data = text("bob:secret")}, NULL);
    ask(world, (struct zk_request){.op = ZK_OP_AUTH, .scheme = text("digest"), .data = text("password")}, NULL);
    commit_all(world);
    const struct bytes shown = identity_without_secrets(state_session_ids(world->state, world->session), room);
    assert_int_equal(shown.len, sizeof expected);
    assert_memory_equal(shown.at, expected, sizeof expected);
}

/* --- what is made --- */

static bool is_container(struct world *world, const char *path)
{
    struct node_stat stat;
    node_stat(convert_find(world->state, text(path)), &stat);
    return stat.container;
}

static void test_only_its_own_operation_makes_a_container(void **arg)
{
    static const int32_t ops[] = {ZK_OP_CREATE, ZK_OP_CREATE_CONTAINER, ZK_OP_CREATE};
    struct world *world = *arg;
    struct zk_request request = {.op = ZK_OP_CREATE, .path = text("/a"), .data = text(""), .flags = ZK_CONTAINER};
    ask(world, request, NULL);
    request.op = ZK_OP_CREATE_CONTAINER;
    request.path = text("/b");
    ask(world, request, NULL);
    request.op = ZK_OP_CREATE;
    request.path = text("/b/.");
    request.flags = ZK_PERSISTENT_SEQUENTIAL;
    ask(world, request, NULL);
    commit_all(world);
    assert_string_equal(heard(world, ops), "1=/a 2=/b 3=/b/.0000000000");
    assert_false(is_container(world, "/a"));
    assert_true(is_container(world, "/b"));
}

static void test_the_flag_makes_a_container_in_a_multi(void **arg)
{
    struct world *world = *arg;
    uint8_t frame[256], list[64];
    struct jute_writer items = {list, sizeof list, 0}, writer = {frame, sizeof frame, 0};
    jute_write_acl(&items, &(struct zk_acl){ZK_ALL, {text("world"), text("anyone")}});
    jute_write_request_header(&writer, &(struct zk_request_header){++world->xid, ZK_OP_MULTI});
    jute_write_op(&writer, &(struct zk_request){.op = ZK_OP_CREATE,
                                                .path = text("/a"),
                                                .data = text(""),
                                                .acl = {1, list, items.len},
                                                .flags = ZK_CONTAINER});
    jute_write_multi_end(&writer);
    zk_queue_take(&world->queue, frame, writer.len);
    commit_all(world);
    assert_true(is_container(world, "/a"));
}

/* The order of the replies stays, so the write behind the large read is not sent either. */
static void test_a_large_reply_waits_for_room(void **arg)
{
    static const int32_t ops[] = {ZK_OP_CREATE, ZK_OP_CREATE, ZK_OP_GET_DATA};
    static char large[LIMIT_PORT_SMALL_BYTES + 1];
    struct world *world = *arg;
    memset(large, 'x', LIMIT_PORT_SMALL_BYTES);
    create(world, "/large", large);
    create(world, "/small", "ok");
    commit_all(world);
    world->common.room = ZK_ROOM_NONE;
    ask(world, (struct zk_request){.op = ZK_OP_GET_DATA, .path = text("/small")}, NULL);
    ask(world, (struct zk_request){.op = ZK_OP_GET_DATA, .path = text("/large")}, NULL);
    set(world, "/large", "later");
    assert_string_equal(heard(world, ops), "1=/large 2=/small 3=ok");
    assert_true(zk_queue_needs_room(&world->queue));
    assert_int_equal(world->queue.writes, 0);
    world->common.room = ZK_ROOM_SHORT;
    zk_queue_go_on(&world->queue);
    assert_true(world->queue.output.len > LIMIT_PORT_SMALL_BYTES);
    assert_true(zk_queue_memory(&world->queue) > LIMIT_PORT_SMALL_BYTES);
    assert_int_equal(world->queue.writes, 1);
}

/* Reads a path, and returns the only pending reply. The reply is valid until the next call. */
static struct zk_reply read_path(struct world *world, int32_t op, const char *path)
{
    struct output *output = &world->queue.output;
    struct zk_reply_header header;
    struct zk_reply reply = {0};
    ask(world, (struct zk_request){.op = op, .path = text(path)}, NULL);
    struct jute_reader reader = {.at = output->at + 4, .left = output->len - 4};
    assert_true(jute_read_reply_header(&reader, &header));
    assert_int_equal(jute_read_reply(&reader, op, &reply), ZK_OK);
    output->len = 0;
    return reply;
}

static int32_t count_below(struct world *world, const char *path)
{
    return read_path(world, ZK_OP_GET_ALL_CHILDREN_NUMBER, path).number;
}

static void test_all_below_are_counted(void **arg)
{
    static const int32_t ops[] = {ZK_OP_CREATE, ZK_OP_CREATE};
    struct world *world = *arg;
    create(world, "/a", "");
    create(world, "/a/b", "");
    commit_all(world);
    assert_string_equal(heard(world, ops), "1=/a 2=/a/b");
    assert_int_equal(count_below(world, "/a"), 1);
    assert_int_equal(count_below(world, "/"), 5); /* with /zookeeper, its config and quota */
}

static void test_what_was_made_is_listed_before_zookeeper(void **arg)
{
    static const int32_t ops[] = {ZK_OP_CREATE};
    struct world *world = *arg;
    struct jute_bytes name;
    create(world, "/zz", "");
    commit_all(world);
    assert_string_equal(heard(world, ops), "1=/zz");
    struct jute_list names = read_path(world, ZK_OP_GET_CHILDREN, "/").texts;
    assert_int_equal(names.count, 2);
    assert_true(jute_next_text(&names, &name));
    assert_int_equal(name.len, 2);
    assert_memory_equal(name.at, "zz", 2);
    assert_true(jute_next_text(&names, &name));
    assert_int_equal(name.len, 9);
    assert_memory_equal(name.at, "zookeeper", 9);
}

static void test_reconfig_is_refused_and_the_client_goes_on(void **arg)
{
    static const int32_t ops[] = {ZK_OP_RECONFIG, ZK_OP_GET_DATA};
    struct world *world = *arg;
    ask(world, (struct zk_request){.op = ZK_OP_RECONFIG, .config = -1}, NULL);
    ask(world, (struct zk_request){.op = ZK_OP_GET_DATA, .path = text("/none")}, NULL);
    assert_string_equal(heard(world, ops), "1:-123 2:-101");
    assert_false(world->queue.ended);
}

/* --- refusals --- */

static void test_a_watch_without_memory_is_an_error_and_the_client_goes_on(void **arg)
{
    static const int32_t ops[] = {ZK_OP_EXISTS, ZK_OP_GET_CHILDREN, ZK_OP_ADD_WATCH, ZK_OP_EXISTS};
    struct world *world = *arg;
    watches_set_limit(world->common.watches, 0);
    for (size_t i = 0; i < 3; i++)
        ask(world, (struct zk_request){.op = ops[i], .path = text(i ? "/" : "/missing"), .watch = true}, NULL);
    only(world, ZK_OP_EXISTS);
    assert_string_equal(heard(world, ops), "1:-1 2:-1 3:-1 4:0");
    assert_non_null(strstr(world->warning, "refused a watch"));
    assert_false(world->queue.ended);
}

static void test_repeated_refusals_give_few_warnings(void **arg)
{
    struct world *world = *arg;
    for (int i = 0; i < 5; i++)
        create(world, "/line\nbreak", "");
    assert_int_equal(world->warnings, 1);
    assert_non_null(strstr(world->warning, "/line\\012break"));
    world->common.now_ms += 60000;
    create(world, "no path", "");
    assert_int_equal(world->warnings, 2);
    assert_non_null(strstr(world->warning, "4 more"));
}

static void test_negative_versions_are_counters_that_have_wrapped(void **arg)
{
    (void)arg;
    assert_int_equal(convert_version(-1), NO_VERSION_CHECK);
    assert_int_equal(convert_version(INT32_MIN), 1ll << 31);
    assert_int_equal(convert_version(-2), UINT32_MAX - 1);
}

/* --- paths --- */

static void test_paths(void **arg)
{
    static const char *const good[] = {"/", "/a", "/a/b c", "/100%", "/...", "/\xc3\xa4", "/{seq}", "/-rf"};
    static const char *const bad[] = {
        "",       "a",          "/a/",   "//",        "/a//b",         "/.",           "/a/../b", "/a\x01", "/\x7f",
        "/.pact", "/a/.pact/b", "/\xff", "/\xc0\x80", "/\xed\xa0\x80", "/\xee\x80\x80"};
    char name[LIMIT_LONG_NAME_BYTES + 3] = "/";
    (void)arg;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++)
        assert_true(convert_path_is_valid(text(good[i]), false));
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(convert_path_is_valid(text(bad[i]), false));
    assert_true(convert_path_is_valid(text("/a/"), true)); /* a number follows */
    assert_true(convert_path_is_valid(text("/"), true));
    assert_true(convert_path_is_valid(text("/a/."), true));
    assert_true(convert_path_is_valid(text("/.."), true));
    assert_false(convert_path_is_valid(text("/a//"), true));
    assert_false(convert_path_is_valid(text("/a/./"), true));
    assert_false(convert_path_is_valid(text("/a/../b"), true));
    assert_false(convert_path_is_valid((struct jute_bytes){NULL, -1}, false));
    memset(name + 1, 'x', LIMIT_LONG_NAME_BYTES);
    assert_true(convert_path_is_valid(text(name), false));
    assert_false(convert_path_is_valid(text(name), true));
    name[LIMIT_LONG_NAME_BYTES + 1] = 'x';
    assert_false(convert_path_is_valid(text(name), false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_read_sees_the_writes_before_it_and_none_after, begin, end),
        cmocka_unit_test_setup_teardown(test_what_cannot_be_is_answered_in_its_turn, begin, end),
        cmocka_unit_test_setup_teardown(test_a_sync_waits_for_the_leader_and_later_writes_for_it, begin, end),
        cmocka_unit_test_setup_teardown(test_a_session_ends_after_what_was_asked_before, begin, end),
        cmocka_unit_test_setup_teardown(test_a_client_in_a_hurry_is_held_back, begin, end),
        cmocka_unit_test_setup_teardown(test_few_reads_wait_between_writes, begin, end),
        cmocka_unit_test_setup_teardown(test_what_was_lost_is_sent_again_and_done_once, begin, end),
        cmocka_unit_test_setup_teardown(test_a_session_that_was_taken_twice_goes_on_with_new_numbers, begin, end),
        cmocka_unit_test_setup_teardown(test_credentials_count_for_what_is_asked_right_behind_them, begin, end),
        cmocka_unit_test_setup_teardown(test_credentials_without_a_colon_are_user_and_password, begin, end),
        cmocka_unit_test_setup_teardown(test_nothing_is_done_behind_credentials_that_are_refused, begin, end),
        cmocka_unit_test_setup_teardown(test_only_its_own_operation_makes_a_container, begin, end),
        cmocka_unit_test_setup_teardown(test_the_flag_makes_a_container_in_a_multi, begin, end),
        cmocka_unit_test_setup_teardown(test_a_large_reply_waits_for_room, begin, end),
        cmocka_unit_test_setup_teardown(test_all_below_are_counted, begin, end),
        cmocka_unit_test_setup_teardown(test_what_was_made_is_listed_before_zookeeper, begin, end),
        cmocka_unit_test_setup_teardown(test_reconfig_is_refused_and_the_client_goes_on, begin, end),
        cmocka_unit_test_setup_teardown(test_ids_are_shown_without_secrets, begin, end),
        cmocka_unit_test_setup_teardown(test_a_watch_without_memory_is_an_error_and_the_client_goes_on, begin, end),
        cmocka_unit_test_setup_teardown(test_repeated_refusals_give_few_warnings, begin, end),
        cmocka_unit_test(test_a_large_write_is_done_once_whatever_happens_to_its_parts),
        cmocka_unit_test(test_negative_versions_are_counters_that_have_wrapped),
        cmocka_unit_test(test_paths),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
