#include "replica/runtime/http/http_server.h"

#include <assert.h>
#include <stdbool.h>
#include <time.h>
#include <utlist.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"

enum { INPUT_BYTES = 4096, TARGET_BYTES = 64 /* This is longer than any path that exists. */ };

/* A connection reads nothing while it sends, so at most one answer waits. */
enum http_phase { PHASE_READS, PHASE_SENDS, PHASE_SENDS_LAST, PHASE_CLOSES };

/* The parser's position in a request. The first two are in the request line or in the headers. */
enum http_position { POSITION_IN_LINE, POSITION_AFTER_CR, POSITION_IN_BODY };

struct http_connection {
    struct http_connection *prev, *next;
    struct http_server *server;
    enum http_phase phase;
    enum http_position position;
    uv_tcp_t socket;
    uv_timer_t timer;
    uv_write_t write;
    llhttp_t parser;         /* The parser pauses at the end of a request. */
    size_t header_room;      /* So many further bytes of headers or trailers are allowed. llhttp has no limit. */
    char *head, *body;       /* These are the parts of the answer that is being sent. */
    size_t parsed, received; /* These count the bytes in `input`. */
    char input[INPUT_BYTES], target[TARGET_BYTES];
};

struct http_server {
    uv_tcp_t listener;
    http_handler handler;
    void *arg;
    struct http_connection *connections;
    unsigned count;
    bool has_waiting; /* libuv keeps one connection, and takes no other until that one is accepted. */
};

static void accept_waiting(struct http_server *server);
static void begin_http_request(struct http_connection *connection);
static void parse_requests(struct http_connection *connection);

/* --- the end of a connection --- */

static void on_part_closed(uv_handle_t *handle)
{
    struct http_connection *connection = handle->data;
    handle->data = NULL;
    if (connection->socket.data == NULL && connection->timer.data == NULL)
        free(connection);
}

static void end_http_connection(struct http_connection *connection)
{
    struct http_server *server = connection->server;
    if (connection->phase == PHASE_CLOSES)
        return;
    connection->phase = PHASE_CLOSES;
    DL_DELETE(server->connections, connection);
    server->count--;
    uv_close((uv_handle_t *)&connection->timer, on_part_closed);
    uv_close((uv_handle_t *)&connection->socket, on_part_closed);
    accept_waiting(server);
}

static void on_overdue(uv_timer_t *timer)
{
    end_http_connection(timer->data);
}

static void begin_http_phase(struct http_connection *connection, enum http_phase phase)
{
    assert(connection->phase != PHASE_CLOSES);
    connection->phase = phase;
    uv_timer_start(&connection->timer, on_overdue, LIMIT_HTTP_WAIT_MS, 0);
}

/* --- answers --- */

static void on_answer_sent(uv_write_t *write, int status)
{
    struct http_connection *connection = write->data;
    free(connection->head);
    free(connection->body);
    if (status != 0 || connection->phase != PHASE_SENDS) {
        end_http_connection(connection);
        return;
    }
    begin_http_request(connection);
    parse_requests(connection);
}

/* HAProxy checks a server's health with OPTIONS, unless it is told otherwise. */
static bool is_allowed_method(unsigned method)
{
    return method == HTTP_GET || method == HTTP_HEAD || method == HTTP_OPTIONS;
}

static struct http_answer print_body(struct http_connection *connection, FILE *body)
{
    const llhttp_t *parser = &connection->parser;
    const llhttp_errno_t outcome = llhttp_get_errno(parser);
    assert(outcome != HPE_OK || connection->header_room == 0);
    if (outcome != HPE_PAUSED && outcome != HPE_INVALID_METHOD) {
        fprintf(body, "%s\n", outcome == HPE_OK ? "the headers are too long" : llhttp_get_error_reason(parser));
        return (struct http_answer){HTTP_STATUS_BAD_REQUEST, HTTP_PLAIN_TEXT};
    }
    if (outcome != HPE_PAUSED || !is_allowed_method(parser->method)) {
        fputs("only GET, HEAD and OPTIONS are allowed\n", body);
        return (struct http_answer){HTTP_STATUS_METHOD_NOT_ALLOWED, HTTP_PLAIN_TEXT};
    }
    connection->target[strcspn(connection->target, "?")] = '\0';
    return connection->server->handler(connection->server->arg, connection->target, body);
}

/* llhttp has only the names of its constants, such as NOT_FOUND. HTTP allows an empty phrase. */
static const char *reason_phrase(llhttp_status_t status)
{
    switch (status) {
    case HTTP_STATUS_OK:
        return "OK";
    case HTTP_STATUS_BAD_REQUEST:
        return "Bad Request";
    case HTTP_STATUS_NOT_FOUND:
        return "Not Found";
    case HTTP_STATUS_METHOD_NOT_ALLOWED:
        return "Method Not Allowed";
    case HTTP_STATUS_SERVICE_UNAVAILABLE:
        return "Service Unavailable";
    default:
        return "";
    }
}

static char *format_head(struct http_answer answer, size_t body_bytes, bool is_last)
{
    char date[32];
    strftime(date, sizeof date, "%a, %d %b %Y %T GMT", gmtime_r(&(time_t){time(NULL)}, &(struct tm){0}));
    return mem_format("HTTP/1.1 %u %s\r\nDate: %s\r\nConnection: %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\n"
                      "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n"
                      "Content-Security-Policy: default-src 'none'; style-src 'unsafe-inline'; script-src 'self'; "
                      "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n\r\n",
                      answer.status, reason_phrase(answer.status), date, is_last ? "close" : "keep-alive", answer.type,
                      body_bytes);
}

static void send_http_answer(struct http_connection *connection)
{
    const llhttp_t *parser = &connection->parser;
    const bool is_last = llhttp_get_errno(parser) != HPE_PAUSED || !llhttp_should_keep_alive(parser);
    size_t len = 0;
    FILE *body = mem_check(open_memstream(&connection->body, &len));
    const struct http_answer answer = print_body(connection, body);
    fclose(body);
    connection->head = format_head(answer, len, is_last);
    const uv_buf_t parts[] = {{connection->head, strlen(connection->head)}, {connection->body, len}};
    begin_http_phase(connection, is_last ? PHASE_SENDS_LAST : PHASE_SENDS);
    uv_read_stop((uv_stream_t *)&connection->socket);
    const int status = uv_write(&connection->write, (uv_stream_t *)&connection->socket, parts,
                                parser->method == HTTP_HEAD ? 1 : 2, on_answer_sent);
    if (status != 0)
        on_answer_sent(&connection->write, status);
}

/* --- requests --- */

static int on_target(llhttp_t *parser, const char *at, size_t len)
{
    struct http_connection *connection = parser->data;
    strncat(connection->target, at, (size_t)number_min(len, TARGET_BYTES - 1 - strlen(connection->target)));
    return 0;
}

static int enter_body(llhttp_t *parser)
{
    struct http_connection *connection = parser->data;
    connection->position = POSITION_IN_BODY;
    connection->header_room = LIMIT_HTTP_HEADER_BYTES;
    return 0;
}

static int skip_body(llhttp_t *parser, const char *at, size_t len)
{
    (void)at;
    (void)len;
    return enter_body(parser); /* The body does not count against the limit. */
}

static int on_request_end(llhttp_t *parser)
{
    (void)parser;
    return HPE_PAUSED;
}

/* Each request gets a new parser, so an offer to upgrade the protocol has no effect on the next request. */
static void begin_http_request(struct http_connection *connection)
{
    static const llhttp_settings_t settings = {.on_url = on_target,
                                               .on_headers_complete = enter_body,
                                               .on_body = skip_body,
                                               .on_message_complete = on_request_end};
    llhttp_t *parser = &connection->parser;
    llhttp_init(parser, HTTP_REQUEST, &settings);
    parser->data = connection;
    /* Earlier releases accept any version and folded headers. No route reads a header or passes a request on. */
    parser->lenient_flags = LENIENT_VERSION | LENIENT_HEADERS;
    connection->position = POSITION_IN_LINE;
    connection->header_room = LIMIT_HTTP_HEADER_BYTES;
    *connection->target = '\0';
    begin_http_phase(connection, PHASE_READS);
}

static void lend_input(uv_handle_t *socket, size_t suggested, uv_buf_t *buffer)
{
    struct http_connection *connection = socket->data;
    (void)suggested;
    *buffer = uv_buf_init(connection->input, INPUT_BYTES);
}

static void on_http_input(uv_stream_t *socket, ssize_t len, const uv_buf_t *buffer)
{
    struct http_connection *connection = socket->data;
    (void)buffer;
    if (len < 0) {
        end_http_connection(connection);
        return;
    }
    connection->parsed = 0;
    connection->received = (size_t)len;
    parse_requests(connection);
}

/* Health checks in scripts often end their lines with only an LF, so this function adds the missing CR. llhttp's own
 * option for such lines misses the end of a request without headers in version 9.2. */
static llhttp_errno_t parse_piece(struct http_connection *connection)
{
    const char *from = connection->input + connection->parsed;
    size_t len = (size_t)number_min(connection->received - connection->parsed, connection->header_room);
    assert(len > 0);
    if (connection->position == POSITION_IN_LINE && *from == '\n') {
        connection->position = POSITION_AFTER_CR;
        return llhttp_execute(&connection->parser, "\r", 1);
    }
    if (connection->position != POSITION_IN_BODY) {
        const char *next_lf = memchr(from + 1, '\n', len - 1);
        len = next_lf ? (size_t)(next_lf - from) : len;
        connection->position = from[len - 1] == '\r' ? POSITION_AFTER_CR : POSITION_IN_LINE;
    }
    connection->header_room -= len;
    const llhttp_errno_t outcome = llhttp_execute(&connection->parser, from, len);
    connection->parsed += outcome == HPE_PAUSED ? (size_t)(llhttp_get_error_pos(&connection->parser) - from) : len;
    return outcome;
}

static void parse_requests(struct http_connection *connection)
{
    assert(connection->phase == PHASE_READS);
    while (connection->parsed < connection->received) {
        if (parse_piece(connection) != HPE_OK || connection->header_room == 0) {
            send_http_answer(connection);
            return;
        }
    }
    uv_read_start((uv_stream_t *)&connection->socket, lend_input, on_http_input);
}

/* --- the listener --- */

static void accept_waiting(struct http_server *server)
{
    if (!server->has_waiting || server->count == LIMIT_HTTP_CONNECTIONS)
        return;
    struct http_connection *connection = mem_new(sizeof *connection);
    server->has_waiting = false;
    server->count++;
    DL_APPEND(server->connections, connection);
    connection->server = server;
    uv_tcp_init(server->listener.loop, &connection->socket);
    uv_timer_init(server->listener.loop, &connection->timer);
    connection->socket.data = connection->timer.data = connection->write.data = connection;
    begin_http_request(connection);
    uv_tcp_nodelay(&connection->socket, 1);
    if (uv_accept((uv_stream_t *)&server->listener, (uv_stream_t *)&connection->socket) == 0)
        parse_requests(connection);
}

static void on_http_connection(uv_stream_t *listener, int status)
{
    struct http_server *server = listener->data;
    server->has_waiting = status == 0;
    accept_waiting(server);
}

int http_server_open(uv_loop_t *loop, const struct sockaddr *at, http_handler handler, void *arg,
                     struct http_server **opened)
{
    struct http_server *server = *opened = mem_new(sizeof *server);
    *server = (struct http_server){.handler = handler, .arg = arg};
    uv_tcp_init(loop, &server->listener);
    server->listener.data = server;
    const int status = uv_tcp_bind(&server->listener, at, 0); /* [::] accepts IPv4 too. */
    return -(status != 0 ? status : uv_listen((uv_stream_t *)&server->listener, SOMAXCONN, on_http_connection));
}

static void free_http_server(uv_handle_t *listener)
{
    free(listener->data);
}

void http_server_close(struct http_server *server)
{
    server->has_waiting = false;
    while (server->connections != NULL)
        end_http_connection(server->connections);
    uv_close((uv_handle_t *)&server->listener, free_http_server);
}
