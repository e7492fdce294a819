#include "fs/pactctl/zookeeper/zk_connection.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "proto/net/address.h"

enum {
    TIMEOUT_MS = 30000,       /* The timeout of the session, and of each answer. */
    OUTPUT_BYTES = 64 * 1024, /* Requests are buffered and sent together. */
    FRAME_BYTES = 512 * MIB,  /* The largest answer, which must fit the listing of a huge directory. */
};

struct zk_connection {
    int socket;
    int32_t asked, heard; /* the xids of the newest request and answer */
    int64_t zxid;
    uint8_t *frame;
    size_t capacity; /* The size of the buffer `frame`. */
    uint8_t output[OUTPUT_BYTES];
    size_t output_len;
};

/* --- bytes --- */

static bool socket_send_all(int socket, const uint8_t *at, size_t len)
{
    while (len > 0) {
        const ssize_t sent = send(socket, at, len, MSG_NOSIGNAL);
        if (sent < 0 && errno == EINTR)
            continue;
        if (sent <= 0)
            return false;
        at += sent;
        len -= (size_t)sent;
    }
    return true;
}

static bool socket_receive_all(int socket, uint8_t *at, size_t len)
{
    while (len > 0) {
        const ssize_t got = recv(socket, at, len, 0);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0)
            return false;
        at += got;
        len -= (size_t)got;
    }
    return true;
}

static bool output_flush(struct zk_connection *connection)
{
    const size_t len = connection->output_len;
    connection->output_len = 0;
    return socket_send_all(connection->socket, connection->output, len);
}

/* Sends the buffered requests, then points *reader at the payload of the next frame. */
static bool receive_frame(struct zk_connection *connection, struct jute_reader *reader)
{
    uint8_t head[4];
    if (!output_flush(connection) || !socket_receive_all(connection->socket, head, sizeof head))
        return false;
    const int32_t len = jute_frame_length(head);
    if (len < 0 || (uint32_t)len > FRAME_BYTES)
        return false;
    if ((size_t)len > connection->capacity) {
        free(connection->frame);
        connection->capacity = 2 * (size_t)len;
        connection->frame = mem_alloc(connection->capacity);
    }
    *reader = (struct jute_reader){connection->frame, (size_t)len, false};
    return socket_receive_all(connection->socket, connection->frame, (size_t)len);
}

/* Appends a request to the output buffer, and flushes the buffer first if the request does not fit. */
static bool send_request(struct zk_connection *connection, int32_t xid, const struct zk_request *request)
{
    for (int attempt = 0; attempt < 2; attempt++) {
        struct jute_writer writer = {connection->output, OUTPUT_BYTES, connection->output_len};
        const size_t frame = jute_begin_frame(&writer);
        jute_write_request_header(&writer, &(struct zk_request_header){xid, request->op});
        jute_write_request(&writer, request);
        jute_end_frame(&writer, frame);
        if (writer.len <= writer.size) {
            connection->output_len = writer.len;
            return true;
        }
        if (!output_flush(connection))
            return false;
    }
    return false; /* The request is larger than the whole buffer. */
}

/* --- connecting --- */

static int socket_connect_to(const char *server, const struct addresses *addresses, char *text, size_t text_len)
{
    const struct timeval patience = {.tv_sec = TIMEOUT_MS / 1000};
    for (size_t i = 0; i < addresses->count; i++) {
        const struct address *address = &addresses->list[i];
        const int fd = address->inproc ? -1 : socket(address->at.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) == 0 &&
            setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience) == 0 &&
            connect(fd, (const struct sockaddr *)&address->at, address->len) == 0)
            return fd;
        snprintf(text, text_len, "%s: %s", server, strerror(errno));
        if (fd >= 0)
            close(fd);
    }
    return -1;
}

static bool session_open(struct zk_connection *connection)
{
    static const uint8_t none[ZK_PASSWORD_BYTES];
    struct jute_writer writer = {connection->output, OUTPUT_BYTES, 0};
    struct jute_reader reader;
    struct zk_connected connected;
    const size_t frame = jute_begin_frame(&writer);
    jute_write_connect(&writer, &(struct zk_connect){.timeout_ms = TIMEOUT_MS, .password = {none, sizeof none}});
    jute_end_frame(&writer, frame);
    connection->output_len = writer.len;
    return receive_frame(connection, &reader) && jute_read_connected(&reader, &connected) && connected.timeout_ms > 0;
}

static bool user_add(struct zk_connection *connection, const char *auth)
{
    const char *blank = strchr(auth, ' ');
    if (blank == NULL)
        return false;
    const struct zk_request request = {
        .op = ZK_OP_AUTH, .scheme = {auth, (int32_t)(blank - auth)}, .data = {blank + 1, (int32_t)strlen(blank + 1)}};
    struct jute_reader reader;
    struct zk_reply_header header;
    return send_request(connection, ZK_XID_AUTH, &request) && receive_frame(connection, &reader) &&
           jute_read_reply_header(&reader, &header) && header.error == ZK_OK;
}

struct zk_connection *zk_connect_to(const char *server, const char *auth, char *text, size_t text_len)
{
    struct addresses addresses;
    if (address_find(server, &addresses, text, text_len) != ERR_OK)
        return NULL;
    const int fd = socket_connect_to(server, &addresses, text, text_len);
    if (fd < 0)
        return NULL;
    struct zk_connection *connection = mem_new(sizeof *connection);
    connection->socket = fd;
    if (!session_open(connection))
        snprintf(text, text_len, "%s does not answer as a ZooKeeper", server);
    else if (auth != NULL && !user_add(connection, auth))
        snprintf(text, text_len, "%s does not accept these credentials", server);
    else
        return connection;
    zk_connection_close(connection);
    return NULL;
}

void zk_connection_close(struct zk_connection *connection)
{
    if (connection == NULL)
        return;
    if (send_request(connection, connection->asked + 1, &(struct zk_request){.op = ZK_OP_CLOSE_SESSION}))
        output_flush(connection); /* A failure is harmless, because the session then expires. */
    close(connection->socket);
    free(connection->frame);
    free(connection);
}

/* --- requests --- */

bool zk_connection_ask(struct zk_connection *connection, int32_t op, struct jute_bytes path)
{
    return send_request(connection, ++connection->asked, &(struct zk_request){.op = op, .path = path});
}

bool zk_connection_hear(struct zk_connection *connection, int32_t op, struct zk_reply *reply, int32_t *error)
{
    struct jute_reader reader;
    struct zk_reply_header header;
    if (!receive_frame(connection, &reader) || !jute_read_reply_header(&reader, &header) ||
        header.xid != ++connection->heard)
        return false;
    if (header.zxid > connection->zxid)
        connection->zxid = header.zxid;
    *error = header.error;
    return header.error != ZK_OK || jute_read_reply(&reader, op, reply) == ZK_OK;
}

int64_t zk_connection_zxid(const struct zk_connection *connection)
{
    return connection->zxid;
}
