#include "tests/sim/zk_driver.h"

#include <arpa/inet.h>
#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "proto/base/number.h"

enum {
    FRAME_BYTES = 512,
    LOOK_US = 50 * MS,        /* The timers are looked at this often, besides when one is due. */
    PAUSE_MOST_US = 500 * MS, /* before the next attempt to connect */
    JITTER_MOST_US = 400 * MS,
    EARLY_US = 1000 * MS,   /* Java pings so much earlier if it wakes after having sent nothing for so long. */
    CLIENTS_NET = 10 << 24, /* 10.0.0.0 */
};

static uint64_t third_us(const struct zk_driver *driver)
{
    return (uint64_t)driver->timeout_ms * MS / 3;
}

/* --- the connection --- */

static void send_frame(struct zk_driver *driver, struct jute_writer *writer)
{
    jute_end_frame(writer, sizeof(int32_t)); /* The frame begins after its length. */
    assert(writer->len <= writer->size);
    driver->sent_us = driver->cluster->now_us;
    tcp_send(driver->tcp, (struct bytes){writer->at, writer->len});
}

static void lose_connection(struct zk_driver *driver, void (*end)(struct tcp *tcp))
{
    trace(driver->cluster, "client %u leaves its connection %" PRIu32, driver->index, driver->connection);
    driver->cluster->outcome->counts.disconnects += driver->stage == ZK_CONNECTED;
    end(driver->tcp);
    driver->tcp = NULL;
    driver->stage = ZK_DISCONNECTED;
    driver->due_us = driver->cluster->now_us + pick(driver->cluster, PAUSE_MOST_US);
    output_free(&driver->input);
    for (size_t i = 0; i < driver->asked_count; i++)
        driver->events->answer(driver, driver->asked[i].tag, NULL, NULL);
    driver->asked_count = 0;
}

static void take_connected(struct zk_driver *driver, struct jute_reader *frame)
{
    struct zk_connected connected;
    const bool is_whole = jute_read_connected(frame, &connected);
    assert(is_whole && connected.password.len == ZK_PASSWORD_BYTES);
    trace(driver->cluster, "client %u has session %" PRId64 " at %u", driver->index, connected.session,
          driver->server + 1);
    driver->session = connected.session;
    memcpy(driver->password, connected.password.at, ZK_PASSWORD_BYTES);
    driver->stage = ZK_CONNECTED;
    driver->awaits_pong = false;
    if (connected.timeout_ms > 0)
        return;
    driver->cluster->outcome->counts.client_expiries++;
    lose_connection(driver, tcp_close);
}

static void take_reply(struct zk_driver *driver, struct jute_reader *frame)
{
    struct zk_reply_header header;
    struct zk_reply reply = {0};
    jute_read_reply_header(frame, &header);
    driver->awaits_pong &= header.xid != ZK_XID_PING;
    if (header.xid == ZK_XID_EVENT)
        driver->events->notify(driver);
    if (header.xid < 0)
        return;
    if (driver->asked_count == 0 || driver->asked[0].xid != header.xid || header.zxid < driver->seen_zxid ||
        (header.error == ZK_OK && jute_read_reply(frame, driver->asked[0].op, &reply) != ZK_OK)) {
        violated(driver->cluster, "Fifo", "client %u gets a reply out of order", driver->index);
        return;
    }
    void *tag = driver->asked[0].tag;
    driver->seen_zxid = header.zxid;
    memmove(driver->asked, driver->asked + 1, --driver->asked_count * sizeof driver->asked[0]);
    driver->events->answer(driver, tag, &header, &reply);
}

static void on_receive(void *arg, struct bytes bytes)
{
    struct zk_driver *driver = arg;
    struct output *input = &driver->input;
    if (driver->stage == ZK_CONNECTED && !zk_driver_trusts(driver)) { /* Its timer is due at this very moment. */
        lose_connection(driver, tcp_close);
        return;
    }
    driver->heard_us = driver->cluster->now_us;
    output_add(input, bytes.at, bytes.len);
    while (input->len >= 4 && input->len - 4 >= (size_t)jute_frame_length(input->at)) {
        const size_t len = (size_t)jute_frame_length(input->at);
        struct jute_reader frame = {.at = input->at + 4, .left = len};
        (driver->stage == ZK_CONNECTING ? take_connected : take_reply)(driver, &frame);
        if (driver->stage == ZK_DISCONNECTED)
            return;
        output_consume(input, 4 + len);
    }
    driver->events->hear(driver);
}

static void on_end(void *arg)
{
    lose_connection(arg, tcp_close);
}

static void connect_next(struct zk_driver *driver)
{
    struct cluster *cluster = driver->cluster;
    uint8_t bytes[FRAME_BYTES];
    struct jute_writer writer = {.at = bytes, .size = sizeof bytes};
    driver->server = (driver->server + 1) % cluster->server_count;
    driver->tcp = tcp_connect(cluster, driver->server, CLIENTS_NET + ++driver->connection,
                              &(struct tcp_events){driver, on_receive, on_end});
    driver->stage = ZK_CONNECTING;
    driver->due_us = cluster->now_us + (uint64_t)driver->timeout_ms * MS / cluster->server_count;
    cluster->outcome->counts.moves += driver->session != 0;
    jute_begin_frame(&writer);
    jute_write_connect(&writer, &(struct zk_connect){.seen_zxid = driver->seen_zxid,
                                                     .timeout_ms = (int32_t)driver->timeout_ms,
                                                     .session = driver->session,
                                                     .password = {driver->password, ZK_PASSWORD_BYTES},
                                                     .has_read_only = true});
    send_frame(driver, &writer);
}

static void send_request(struct zk_driver *driver, int32_t xid, const struct zk_request *request)
{
    uint8_t bytes[FRAME_BYTES];
    struct jute_writer writer = {.at = bytes, .size = sizeof bytes};
    jute_begin_frame(&writer);
    jute_write_request_header(&writer, &(struct zk_request_header){xid, request->op});
    jute_write_request(&writer, request);
    send_frame(driver, &writer);
}

/* --- time --- */

static uint64_t ping_us(const struct zk_driver *driver)
{
    const uint64_t due_us = driver->sent_us + third_us(driver);
    const uint64_t active_us = number_max(driver->sent_us, driver->heard_us);
    switch (driver->kind) {
    case ZK_JAVA:
        return driver->heard_us > driver->sent_us + EARLY_US ? due_us - EARLY_US : due_us;
    case ZK_C:
        return driver->asked_count > 0 ? UINT64_MAX : due_us;
    case ZK_KAZOO:
        return active_us + number_max(third_us(driver) - driver->jitter_us, driver->jitter_us);
    default:
        return active_us + third_us(driver);
    }
}

static uint64_t give_up_us(const struct zk_driver *driver)
{
    if (driver->stage != ZK_CONNECTED)
        return driver->due_us;
    if (driver->kind == ZK_NODE)
        return tcp_was_disturbed(driver->tcp) ? driver->heard_us + 3 * third_us(driver) : UINT64_MAX;
    if (driver->kind != ZK_KAZOO)
        return driver->heard_us + 2 * third_us(driver);
    return driver->awaits_pong ? ping_us(driver) : UINT64_MAX;
}

bool zk_driver_trusts(const struct zk_driver *driver)
{
    return driver->stage == ZK_CONNECTED && driver->cluster->now_us < give_up_us(driver);
}

static void run_timers(struct cluster *cluster, struct event *event)
{
    struct zk_driver *driver = event->load;
    const uint64_t now_us = cluster->now_us;
    if (now_us >= give_up_us(driver) && driver->stage == ZK_DISCONNECTED) {
        connect_next(driver);
    } else if (now_us >= give_up_us(driver)) {
        lose_connection(driver, tcp_close);
    } else if (driver->stage == ZK_CONNECTED && now_us >= ping_us(driver)) {
        driver->awaits_pong = true;
        driver->jitter_us = pick(cluster, JITTER_MOST_US);
        send_request(driver, ZK_XID_PING, &(struct zk_request){.op = ZK_OP_PING});
    }
    const uint64_t due_us =
        number_min(give_up_us(driver), driver->stage == ZK_CONNECTED ? ping_us(driver) : UINT64_MAX);
    event_add(cluster, *event, number_min(due_us - number_min(due_us, now_us), LOOK_US));
}

/* --- the calls --- */

void zk_driver_start(struct zk_driver *driver)
{
    struct cluster *cluster = driver->cluster;
    assert(third_us(driver) >= JITTER_MOST_US);
    driver->server = (unsigned)pick(cluster, cluster->server_count);
    driver->due_us = pick(cluster, 2000 * (uint64_t)MS);
    event_add(cluster, (struct event){.run = run_timers, .end = ENDS_MAX, .other = ENDS_MAX, .load = driver}, 0);
}

void zk_driver_free(struct zk_driver *driver)
{
    output_free(&driver->input);
}

bool zk_driver_takes_request(const struct zk_driver *driver)
{
    return zk_driver_trusts(driver) && driver->asked_count < ZK_ASKED;
}

void zk_driver_ask(struct zk_driver *driver, const struct zk_request *request, void *tag)
{
    assert(zk_driver_takes_request(driver));
    driver->asked[driver->asked_count].xid = ++driver->xid;
    driver->asked[driver->asked_count].op = request->op;
    driver->asked[driver->asked_count++].tag = tag;
    driver->asked_us = driver->cluster->now_us;
    send_request(driver, driver->xid, request);
}

void zk_driver_move(struct zk_driver *driver)
{
    if (driver->stage != ZK_CONNECTED)
        return;
    lose_connection(driver, tcp_abandon);
    driver->server = (unsigned)pick(driver->cluster, driver->cluster->server_count);
    connect_next(driver);
}

uint32_t zk_driver_connection_of(struct bytes ids)
{
    struct in_addr address;
    if (ids.len <= strlen("ip:") || inet_pton(AF_INET, (const char *)ids.at + strlen("ip:"), &address) != 1)
        return 0;
    return ntohl(address.s_addr) - CLIENTS_NET;
}
