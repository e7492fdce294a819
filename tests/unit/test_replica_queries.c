/* Tests a replica's answers to clients that query the tree without keeping a copy. An answer includes all earlier
 * writes, and comes in bounded parts. A client that asks too much or reads nothing does not delay others. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/client/client.h"
#include "replica/view/query_result.h"
#include "tests/support/error_name.h"
#include "tests/support/host.h"
#include "tests/support/probe.h"

static struct message ask(uint64_t id, const char *path, uint32_t depth, enum query_detail detail)
{
    struct message message = {.kind = MESSAGE_QUERY, .query = {.id = id}};
    message.query.query =
        (struct query){.kind = QUERY_NODES, .at = {ROOT_ID, {path, strlen(path)}}, .depth = depth, .detail = detail};
    return message;
}

static void make(struct probe *writer, const char *path)
{
    struct request request = probe_create(path, (struct lifetime){0});
    request.create.kind = KIND_FILE;
    assert_int_equal(probe_call(writer, &request), ERR_OK);
}

static void start_writer(struct host *host, struct probe *writer)
{
    probe_open(writer, host->address, NULL);
    probe_attach(writer, "writer");
}

/* A query without ATTACH sees another client's write as soon as that write is answered. No tree is sent. */
static void an_answer_has_all_that_was_done_before(void **state)
{
    struct host *host = *state;
    struct probe writer = {0}, reader = {0};
    char path[32];
    struct query_item item;
    start_writer(host, &writer);
    probe_open(&reader, host->address, NULL);
    assert_int_equal(probe_status(&reader).queries, QUERY_LAST);
    for (uint64_t i = 1; i <= 100; i++) {
        snprintf(path, sizeof path, "n%d", (int)i);
        make(&writer, path);
        struct message question = ask(i, path, 0, TELL_STAT);
        probe_send(&reader, &question);
        assert_true(probe_expect(&reader, MESSAGE_ANSWER));
        const struct message_answer *answer = &reader.last.answer;
        assert_true(answer->id == i && answer->last && answer->code == ERR_OK);
        assert_true(answer->zxid >= writer.results[writer.number].zxid);
        struct bytes left = answer->records;
        assert_true(query_next_item(&left, &item));
        assert_string_equal(item.node.name.at, path);
    }
    assert_int_equal(reader.count[MESSAGE_SNAPSHOT_BEGIN] + reader.count[MESSAGE_RECORDS], 0);
    probe_free(&writer);
    probe_free(&reader);
}

static void what_cannot_be_told_is_refused_clearly(void **state)
{
    struct host *host = *state;
    struct probe writer = {0}, reader = {0};
    char long_name[LIMIT_NAME_BYTES + 2];
    memset(long_name, 'x', sizeof long_name - 1);
    long_name[sizeof long_name - 1] = '\0';
    start_writer(host, &writer);
    make(&writer, "f");
    probe_open(&reader, host->address, NULL);
    const struct {
        const char *path;
        int code;
    } cases[] = {{"none", ERR_NO_NODE}, {"f/x", ERR_NOT_DIR}, {"a//b", ERR_INVALID}, {long_name, ERR_NAME_TOO_LONG}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct message question = ask(i, cases[i].path, 1, TELL_CONTENT);
        probe_send(&reader, &question);
        assert_true(probe_expect(&reader, MESSAGE_ANSWER));
        assert_int_equal(reader.last.answer.code, cases[i].code);
        assert_true(reader.last.answer.last);
    }
    probe_free(&writer);
    probe_free(&reader);
}

/* The names that the root had then, or the error. */
static const char *ask_then(struct probe *reader, uint64_t id, struct moment moment, uint64_t max_bytes)
{
    static char names[256];
    struct message question = ask(id, "", 1, TELL_CONTENT);
    question.query.query.kind = QUERY_PAST;
    question.query.query.moment = moment;
    question.query.query.max_bytes = max_bytes;
    reader->last.answer.last = false;
    probe_send(reader, &question);
    while (!reader->last.answer.last) /* Heartbeats come before the answer. */
        assert_true(probe_expect(reader, MESSAGE_ANSWER));
    const struct message_answer *answer = &reader->last.answer;
    struct bytes left = answer->records;
    size_t len = 0;
    *names = '\0';
    for (struct query_item item; query_next_item(&left, &item);)
        len += (size_t)snprintf(names + len, sizeof names - len, "%s", (const char *)item.node.name.at);
    assert_true(answer->code != ERR_OK || answer->zxid <= moment.zxid);
    return answer->code != ERR_OK ? error_name(answer->code) : names;
}

static void the_past_is_told_as_far_as_there_is_one(void **state)
{
    struct host *host = *state;
    struct probe writer = {0}, reader = {0};
    uint64_t zxids[4] = {0};
    start_writer(host, &writer);
    for (size_t i = 1; i < 4; i++) {
        make(&writer, (const char *[]){"", "a", "b", "c"}[i]);
        zxids[i] = writer.results[writer.number].zxid;
    }
    probe_open(&reader, host->address, NULL);
    assert_string_equal(ask_then(&reader, 1, (struct moment){.zxid = zxids[2]}, 0), "ab");
    assert_string_equal(ask_then(&reader, 2, (struct moment){.zxid = zxids[3]}, 0), "abc");
    assert_string_equal(ask_then(&reader, 3, (struct moment){.zxid = zxids[3]}, 100), "TOO_BIG");
    assert_string_equal(ask_then(&reader, 4, (struct moment){.zxid = UINT64_MAX}, 0), "TOO_LATE");
    assert_string_equal(ask_then(&reader, 5, (struct moment){.ns = 1}, 0), "TOO_EARLY");
    probe_free(&writer);
    probe_free(&reader);
}

static bool all_are_answered(struct probe *probe)
{
    return probe->count[MESSAGE_ANSWER] >= probe->wanted_number;
}

/* Of a thousand simultaneous queries, those beyond the limit are refused. Every query gets an answer. */
static void a_thousand_at_once_are_answered_or_refused(void **state)
{
    struct host *host = *state;
    struct probe reader = {0};
    probe_open(&reader, host->address, NULL);
    for (uint64_t i = 1; i <= 1000; i++) {
        struct message question = ask(i, "", 0, TELL_STAT);
        probe_send(&reader, &question);
    }
    reader.wanted_number = 1000;
    assert_true(probe_until(&reader, all_are_answered, PROBE_WAIT_MS));
    assert_int_equal(reader.count[MESSAGE_ANSWER], 1000);
    assert_false(reader.down);
    probe_free(&reader);
}

enum { FILES = 16, BYTES = 1000 * KIB };

static void fill(struct probe *writer, char letter)
{
    char *data = malloc(BYTES), path[32];
    memset(data, letter, BYTES);
    for (int i = 0; i < FILES; i++) {
        struct edit edits[] = {{.kind = EDIT_TRUNCATE}, {.kind = EDIT_PUT, .data = {data, BYTES}}};
        snprintf(path, sizeof path, "f%d", i);
        struct request request = {
            .kind = OP_WRITE,
            .write = {.at = {ROOT_ID, {path, strlen(path)}}, .version = NO_VERSION_CHECK, .edits = edits, .count = 2}};
        assert_int_equal(probe_call(writer, &request), ERR_OK);
    }
    free(data);
}

struct reading {
    sem_t done;
    size_t whole, mixed;
};

static void count_versions(void *arg, const struct client_answer *answer)
{
    struct reading *reading = arg;
    struct bytes left = answer->records;
    assert_int_equal(answer->code, ERR_OK);
    for (struct query_item item; query_next_item(&left, &item);) {
        const char *data = item.node.data.at;
        bool whole = item.node.data.len == BYTES && memcmp(data, data + 1, BYTES - 1) == 0;
        reading->whole += whole;
        reading->mixed += !whole && item.node.stat.id != ROOT_ID;
    }
    sem_post(&reading->done);
}

/* A link that has been silent for long is given up. */
static bool is_answered_or_left(struct probe *probe)
{
    return probe->down || probe->count[MESSAGE_ANSWER] > 0;
}

/* One client queries 16 MiB sixteen times and reads nothing. Others are served as usual. A client that does read gets
 * whole versions, although all files are rewritten meanwhile. */
static void a_client_that_never_reads_delays_no_other(void **state)
{
    struct host *host = *state;
    struct probe writer = {0}, slow = {0};
    struct client *client;
    struct reading reading = {0};
    char text[256];
    start_writer(host, &writer);
    for (int i = 0; i < FILES; i++) {
        snprintf(text, sizeof text, "f%d", i);
        make(&writer, text);
    }
    fill(&writer, 'a');
    probe_open(&slow, host->address, NULL);
    for (uint64_t i = 0; i < LIMIT_QUERIES; i++) {
        struct message question = ask(i, "", 1, TELL_CONTENT);
        probe_send(&slow, &question);
    }
    sem_init(&reading.done, 0, 0);
    struct client_options options = {.servers = host->address, .asks_only = true};
    assert_int_equal(client_open(&options, &client, text, sizeof text), ERR_OK);
    struct message question = ask(0, "", 1, TELL_CONTENT);
    client_query(client, &question.query.query, count_versions, &reading);
    fill(&writer, 'b');
    while (sem_wait(&reading.done) != 0)
        continue;
    assert_int_equal(reading.whole, FILES);
    assert_int_equal(reading.mixed, 0);
    client_close(client);
    sem_destroy(&reading.done);
    assert_true(probe_until(&slow, is_answered_or_left, PROBE_WAIT_MS));
    probe_free(&writer);
    probe_free(&slow);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HOST_TEST(an_answer_has_all_that_was_done_before),    HOST_TEST(what_cannot_be_told_is_refused_clearly),
        HOST_TEST(the_past_is_told_as_far_as_there_is_one),   HOST_TEST(a_thousand_at_once_are_answered_or_refused),
        HOST_TEST(a_client_that_never_reads_delays_no_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
