/* port_client.c - reads, writes and closes the connection of one ZooKeeper client. */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "replica/zk/port/port_internal.h"
#include "replica/zk/refusal.h"
#include "replica/zk/reply.h"
#include "replica/zk/words.h"

enum {
    INPUT_BYTES =
        LIMIT_ENTRY_BYTES + 4,  /* Reading pauses at so much unprocessed input, unless the next frame needs more. */
    SHORT_READ_BYTES = 4 * KIB, /* one read while memory is short, unless the next frame needs more */
    WATCHES_A_STEP = 1000       /* watches removed in one step of closing */
};

enum { TLS_HANDSHAKE_TYPE = 22, TLS_MAJOR_VERSION = 3 }; /* the first two bytes that a client of TLS sends */

/* --- closing --- */

static void on_client_closed(uv_handle_t *handle)
{
    struct zk_client *client = handle->data;
    struct zk_port *port = client->port;
    zk_queue_free(&client->queue);
    output_free(&client->input);
    output_free(&client->sending);
    output_free(&client->subject);
    tls_link_free(client->tls);
    zk_client_release_memory(client);
    free(client);
    port->count--;
    zk_port_free_if_closed(port);
}

static void stop_reading(struct zk_client *client)
{
    if (client->reading)
        port_socket_unwatch(client->port->epoll, &client->socket);
    client->reading = false;
}

static void set_syncs(struct zk_client *client, bool syncs)
{
    struct zk_port *port = client->port;
    if (syncs && !client->syncs)
        DL_APPEND2(port->syncing, client, sync_prev, sync_next);
    else if (!syncs && client->syncs)
        DL_DELETE2(port->syncing, client, sync_prev, sync_next);
    client->syncs = syncs;
}

void zk_client_close(struct zk_client *client)
{
    struct zk_port *port = client->port;
    if (client->closing)
        return;
    client->closing = true;
    zk_client_set_holding(client, HOLDING_ENDED);
    zk_client_set_stranger(client, false);
    set_syncs(client, false);
    zk_client_abandon_sasl(client);
    zk_client_set_active(client, false);
    stop_reading(client);
    client->queue.ended = true;
    if (client->in_line)
        DL_DELETE2(port->line, client, line_prev, line_next);
    client->in_line = false;
    if (client->shakes)
        DL_DELETE2(port->shaking, client, tls_prev, tls_next);
    client->shakes = false;
    DL_DELETE(port->clients, client);
    if (client->is_known)
        port->common.host->gone(port->common.host->arg, client);
    if (!port->leaving)
        port->common.host->wake(port->common.host->arg);
    DL_APPEND2(port->leaving, client, line_prev, line_next);
}

bool zk_client_leave(struct zk_client *client)
{
    if (!watches_forget_some(client->port->common.watches, &client->queue.watcher, WATCHES_A_STEP))
        return false;
    uv_close((uv_handle_t *)&client->socket, on_client_closed);
    return true;
}

void zk_client_rest(struct zk_client *client)
{
    zk_client_free_idle_buffers(client);
    zk_client_count_memory(client);
    zk_client_set_active(client, false);
}

static bool is_draining(const struct zk_client *client)
{
    return client->port->stage == PORT_DRAINING;
}

static void set_patience(struct zk_client *client)
{
    const bool lingers = is_draining(client) && client->state == ENDING;
    client->give_up_ms = uv_now(client->socket.loop) + (lingers ? PORT_LINGER_MS : PORT_PATIENCE_MS);
    zk_client_set_active(client, !client->closing);
}

/* --- sending --- */

static void on_written(uv_write_t *write, int status)
{
    struct zk_client *client = write->data;
    client->writing = false;
    output_clear(&client->sending);
    client->queue.being_sent = 0;
    if (status == 0 && !client->reading) /* The client takes its replies, while its pings wait behind its requests. */
        zk_lease_hear(&client->lease, clock_boot_ms());
    if (status != 0)
        zk_client_close(client);
    else
        zk_client_attend(client);
}

/* Writes the output to the socket, and queues with libuv what the kernel does not take. Returns the total bytes. */
static size_t send_output(struct zk_client *client)
{
    uv_stream_t *stream = (uv_stream_t *)&client->socket;
    if (client->writing || !zk_client_may_send(client))
        return 0;
    struct output *ready = client->tls ? tls_link_write(client->tls, &client->queue.output) : &client->queue.output;
    const struct output output = *ready;
    if (output.len == 0)
        return 0;
    *ready = client->sending;
    client->sending = output;
    uv_buf_t buffer = uv_buf_init((char *)output.at, (unsigned)output.len);
    client->holder.moved += output.len;
    int sent = uv_try_write(stream, &buffer, 1);
    if (sent == (int)output.len) {
        output_clear(&client->sending);
        return output.len;
    }
    const size_t done = sent > 0 ? (size_t)sent : 0;
    buffer = uv_buf_init((char *)output.at + done, (unsigned)(output.len - done));
    client->write.data = client;
    if ((sent < 0 && sent != UV_EAGAIN) || uv_write(&client->write, stream, &buffer, 1, on_written) != 0) {
        zk_client_close(client);
        return 0;
    }
    client->writing = true;
    client->queue.being_sent = output.len - done;
    return output.len;
}

static size_t count_unsent(const struct zk_client *client)
{
    return client->queue.output.len + client->queue.being_sent + (client->tls ? tls_link_unsent(client->tls) : 0);
}

/* Closes a client that does not read. One large reply does not count, since the client had no time to read it. */
static void check_unsent(struct zk_client *client)
{
    const size_t unsent = count_unsent(client);
    if (unsent < client->queue.largest_reply)
        client->queue.largest_reply = unsent;
    if (!client->closing && reply_overflows(&client->queue, unsent))
        zk_client_close(client);
}

/* --- greeting --- */

static void write_connected(struct zk_client *client, const struct zk_connected *connected)
{
    struct output *output = &client->queue.output;
    struct jute_writer writer;
    do {
        writer = output_begin(output);
        const size_t frame = jute_begin_frame(&writer);
        jute_write_connected(&writer, connected);
        jute_end_frame(&writer, frame);
    } while (!output_end(output, &writer));
    zk_client_attend(client);
}

void zk_client_welcome(struct zk_client *client, const struct zk_welcome *welcome)
{
    assert(client->state == CONNECTING);
    client->state = CONNECTED;
    zk_client_set_stranger(client, false);
    client->timeout_ms = welcome->timeout_ms;
    if (!welcome->is_read_only) /* A client in read-only mode has been told not to trust its session. */
        client->lease = zk_lease_new(welcome->timeout_ms, client->greeted_ms, clock_boot_ms());
    zk_queue_start(&client->queue, welcome->session, welcome->number, welcome->ids);
    client->queue.principal = welcome->principal;
    client->queue.needs_sasl = welcome->needs_sasl || client->port->common.host->policy.requires_sasl;
    client->queue.is_read_only = welcome->is_read_only;
    write_connected(client, &(struct zk_connected){.timeout_ms = (int32_t)welcome->timeout_ms,
                                                   .session = (int64_t)welcome->session,
                                                   .password = {welcome->password, ZK_PASSWORD_BYTES},
                                                   .has_read_only = client->has_read_only,
                                                   .read_only = welcome->is_read_only});
}

void zk_client_refuse(struct zk_client *client)
{
    static const uint8_t zeros[ZK_PASSWORD_BYTES];
    write_connected(client,
                    &(struct zk_connected){.password = {zeros, sizeof zeros}, .has_read_only = client->has_read_only});
    client->queue.ended = true;
}

void zk_client_end(struct zk_client *client)
{
    client->queue.ended = true;
    zk_client_attend(client);
}

/* Reads the subject of the client's certificate. Returns false if the subject is too long to be an id. */
static bool read_subject(struct zk_client *client)
{
    if (client->tls)
        tls_link_subject(client->tls, &client->subject);
    if (client->subject.len <= LIMIT_SUBJECT_BYTES)
        return true;
    refusal_log(&client->queue, "the connection is refused: the certificate's subject exceeds %u bytes",
                LIMIT_SUBJECT_BYTES);
    return false;
}

static void client_greet(struct zk_client *client, const uint8_t *at, size_t len)
{
    const struct zk_host *host = client->port->common.host;
    struct jute_reader reader = {.at = at, .left = len};
    struct zk_connect connect;
    const bool is_whole = jute_read_connect(&reader, &connect);
    if (!is_whole)
        refusal_log(&client->queue, "the connection is refused: the connect request is malformed");
    if (!is_whole || !read_subject(client)) {
        client->queue.ended = true;
        return;
    }
    client->has_read_only = connect.has_read_only;
    client->state = CONNECTING;
    client->is_known = true;
    client->greeted_ms = clock_boot_ms();
    host->connect(host->arg, client, &connect);
}

/* --- requests --- */

/* Discards the part of an oversized request that has arrived. */
static void skip_input(struct zk_client *client)
{
    const size_t left = client->input.len - client->taken, len = left < client->to_skip ? left : client->to_skip;
    client->taken += len;
    client->to_skip -= len;
}

/*
 * Returns how many bytes after the next frame's length are needed to serve or to refuse the frame. The length has
 * arrived. For a large frame, the answer grows when the header has arrived too.
 */
static size_t bytes_needed(const struct zk_client *client)
{
    const uint8_t *frame = client->input.at + client->taken;
    const uint32_t length = (uint32_t)jute_frame_length(frame);
    if (length <= LIMIT_ENTRY_BYTES)
        return length;
    if (client->state != CONNECTED || length > LIMIT_CLIENT_SKIPPED_BYTES)
        return 0;
    const bool has_header = client->input.len - client->taken >= 4 + ZK_REQUEST_HEADER_BYTES;
    return has_header && length <= zk_queue_request_limit(&client->queue, frame + 4) ? length : ZK_REQUEST_HEADER_BYTES;
}

/* Serves the next frame, which has_frame has found. */
static void take_frame(struct zk_client *client)
{
    const uint8_t *frame = client->input.at + client->taken;
    const uint32_t length = (uint32_t)jute_frame_length(frame);
    const size_t needed = bytes_needed(client);
    client->taken += 4 + needed;
    if (needed == length && client->state == GREETING) {
        client_greet(client, frame + 4, length);
    } else if (needed == length) {
        zk_queue_take(&client->queue, frame + 4, length);
    } else if (needed > 0) {
        zk_queue_refuse(&client->queue, frame + 4, length);
        client->to_skip = length - needed;
        skip_input(client);
    } else {
        if (client->state == GREETING && words_is_one(frame))
            zk_client_answer_word(client, frame);
        else if (client->state == GREETING && frame[0] == TLS_HANDSHAKE_TYPE && frame[1] == TLS_MAJOR_VERSION)
            refusal_log(&client->queue, "the connection is refused: the client speaks TLS, and this port does not");
        else
            refusal_log(&client->queue, "closing the connection, because a frame claims %d bytes; the limit is %u",
                        (int32_t)length, client->state == CONNECTED ? LIMIT_CLIENT_WRITE_BYTES : LIMIT_ENTRY_BYTES);
        client->queue.ended = true;
    }
}

static bool may_take(const struct zk_client *client)
{
    if (is_draining(client) && client->queue.counts.received >= client->last_request)
        return false;
    return !client->queue.ended && (client->state == GREETING || client->state == CONNECTED) &&
           !zk_queue_is_full(&client->queue);
}

/* Returns whether enough of a frame has arrived, and the frame can be served now. */
static bool has_frame(const struct zk_client *client)
{
    const size_t left = client->input.len - client->taken;
    return may_take(client) && left >= 4 && left - 4 >= bytes_needed(client);
}

/* Returns the bytes of the next frame that must be in the input at once, with the length. */
static size_t frame_bytes(const struct zk_client *client)
{
    return 4 + (client->to_skip == 0 && client->input.len - client->taken >= 4 ? bytes_needed(client) : 0);
}

/* Returns whether the next frame is large, and has no memory yet. */
static bool lacks_frame_memory(const struct zk_client *client)
{
    const size_t bytes = frame_bytes(client);
    return bytes > LIMIT_PORT_SMALL_BYTES && bytes > client->input.capacity;
}

/*
 * A large frame gets all its memory at once, so that partial frames never wait for each other. The last read may bring
 * the beginning of the next frames too.
 */
static void reserve_frame(struct zk_client *client)
{
    if (may_take(client) && lacks_frame_memory(client) && client->port->common.room != ZK_ROOM_NONE)
        output_reserve(&client->input, frame_bytes(client) + 2 * sizeof client->port->input);
}

/* The first request is always allowed, so that every turn makes progress. */
static bool has_time(const struct zk_client *client, size_t count)
{
    return count == 0 || (count < PORT_CLIENT_REQUESTS && uv_hrtime() < client->port->until_ns);
}

/* Returns how many requests it took. */
static size_t take_requests(struct zk_client *client)
{
    size_t count = 0;
    skip_input(client);
    for (; has_time(client, count) && has_frame(client); count++)
        take_frame(client);
    output_consume(&client->input, client->taken);
    client->taken = 0;
    reserve_frame(client);
    return count;
}

/* --- reading --- */

/* Handles the end of the client's input. Requests that have already arrived are still served. */
static void end_input(struct zk_client *client)
{
    stop_reading(client);
    client->hung_up = true;
    set_patience(client);
}

/* Returns how many bytes the next read may bring, or 0 if reading must pause until the input is processed. */
static size_t bytes_wanted(const struct zk_client *client)
{
    const size_t count = client->input.len + (client->tls ? tls_link_kept(client->tls) : 0);
    const size_t frame = lacks_frame_memory(client) ? 0 : frame_bytes(client), most = sizeof client->port->input;
    if (client->state == ENDING || (client->port->common.room == ZK_ROOM_PLENTY && count < INPUT_BYTES))
        return most;
    return count < frame ? (size_t)number_min(number_max(frame - count + client->to_skip, SHORT_READ_BYTES), most) : 0;
}

void zk_client_read(struct zk_client *client)
{
    struct zk_port *port = client->port;
    const size_t wanted = bytes_wanted(client);
    if (wanted == 0) { /* Memory has become short since the client's last turn. */
        stop_reading(client);
        zk_client_attend(client);
        return;
    }
    const ssize_t len = port_socket_read(&client->socket, port->input, wanted);
    if (len < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (len < 0 || (len == 0 && client->state == ENDING)) {
        zk_client_close(client);
    } else if (len == 0) {
        end_input(client);
        zk_client_attend(client);
    } else if (client->state != ENDING && !client->queue.ended) {
        zk_lease_hear(&client->lease, clock_boot_ms());
        client->holder.moved += (size_t)len;
        zk_client_set_active(client, true);
        if (is_draining(client))
            return;
        if (client->tls)
            tls_link_keep(client->tls, port->input, (size_t)len);
        else
            output_add(&client->input, port->input, (size_t)len);
        if ((size_t)len == wanted || bytes_wanted(client) == 0)
            stop_reading(client); /* Other clients get their turn first. */
        if (client->tls && !tls_link_is_ready(client->tls))
            zk_client_shake(client);
        else
            zk_client_attend(client);
    }
}

static void go_on_reading(struct zk_client *client)
{
    if (!client->reading && !client->hung_up && !client->closing && bytes_wanted(client) > 0)
        client->reading = port_socket_watch(client->port->epoll, &client->socket);
}

void zk_client_read_tls(struct zk_client *client)
{
    struct tls_failure failure;
    if (client->queue.ended || tls_link_kept(client->tls) == 0)
        return;
    const enum tls_link_state state = tls_link_read(client->tls, &client->input, &failure);
    if (state == TLS_LINK_ENDED && !client->hung_up)
        end_input(client);
    if (state != TLS_LINK_FAILED)
        return;
    client->queue.ended = true;
    refusal_log_cause(&client->queue, failure.cause, "the TLS connection is refused: %s", failure.text);
}

/*
 * Shuts down the sending side after all output is sent, and waits for the client to hang up. Closing the socket with
 * unread input would make the kernel reset the connection and discard replies that are still in transit.
 */
static void client_hang_up(struct zk_client *client)
{
    if (client->state == ENDING)
        return;
    client->state = ENDING;
    zk_client_set_stranger(client, !client->closing);
    client->queue.ended = true;
    output_free(&client->input);
    set_patience(client);
    if (client->tls) {
        tls_link_end(client->tls);
        send_output(client);
    }
    go_on_reading(client);
    if (client->closing) /* Sending failed, which closed the client. */
        return;
    if (client->hung_up || uv_shutdown(&client->shutdown, (uv_stream_t *)&client->socket, NULL) != 0)
        zk_client_close(client);
}

/* --- a client's turn --- */

static bool is_done(const struct zk_client *client)
{
    return client->queue.ended || (is_draining(client) && client->queue.count == 0) ||
           (client->hung_up && !client->shakes && (client->queue.count == 0 || client->state != CONNECTED));
}

/* Returns whether the connection has ended with output that no confirmation will ever let go. */
static bool is_stranded(struct zk_client *client)
{
    return client->queue.ended && client->queue.output.len > 0 && !zk_lease_is_unconfirmed(&client->lease) &&
           !zk_client_may_send(client);
}

/* Returns what the client's memory waits for at the end of its turn. */
static enum holding find_holding(const struct zk_client *client)
{
    if (client->writing)
        return HOLDING_FOR_CLIENT;
    if (zk_queue_needs_room(&client->queue) || (may_take(client) && lacks_frame_memory(client)))
        return HOLDING_FOR_ROOM;
    const bool is_partial = client->input.len > 0 || (client->tls && tls_link_is_partial(client->tls));
    return is_partial && may_take(client) && !has_frame(client) && !client->shakes ? HOLDING_FOR_CLIENT
                                                                                   : HOLDING_FOR_REPLICA;
}

bool zk_client_run(struct zk_client *client, size_t *requests, size_t *bytes)
{
    struct zk_queue *queue = &client->queue;
    if (client->holder.state == HOLDING_ENDED) {
        zk_client_close(client);
        return false;
    }
    zk_client_set_active(client, true);
    if (client->tls && !client->shakes)
        zk_client_read_tls(client);
    if (client->state == CONNECTED && queue->count > 0)
        zk_queue_go_on(queue);
    *requests += 1 + take_requests(client);
    if (!client->closing) /* The replica may have disconnected all clients meanwhile. */
        *bytes += send_output(client);
    check_unsent(client);
    if (is_stranded(client))
        zk_client_close(client);
    if (client->closing)
        return false;
    set_syncs(client, zk_queue_syncs(queue));
    zk_client_check_token(client);
    zk_client_count_memory(client);
    const bool more = has_frame(client) || zk_queue_is_ready(queue);
    zk_client_set_holding(client, find_holding(client)); /* This may change the room, so it comes after `more`. */
    if (!more && is_done(client) && !client->writing && queue->output.len == 0)
        client_hang_up(client);
    else
        go_on_reading(client);
    return more && !client->closing;
}

void zk_client_begin(struct zk_client *client)
{
    set_patience(client);
    go_on_reading(client);
}

/* The requests that have arrived are still served, but no more than one full queue, so that the work ends soon. */
void zk_client_drain(struct zk_client *client)
{
    if (client->state != CONNECTED) {
        zk_client_close(client);
        return;
    }
    client->last_request = client->queue.counts.received - client->queue.count + LIMIT_CLIENT_REQUESTS;
    zk_client_schedule(client);
    if (client->reading)
        zk_client_read(client);
}

/* --- for the host --- */

struct zk_queue *zk_client_queue(struct zk_client *client)
{
    return &client->queue;
}

void zk_client_set_data(struct zk_client *client, void *data)
{
    client->data = data;
}

void *zk_client_data(const struct zk_client *client)
{
    return client->data;
}
