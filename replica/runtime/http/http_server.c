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

struct http_connection {
    struct http_connection *prev, *next;
    struct http_server *server;
    enum http_phase phase;
    uv_tcp_t socket;
    uv_timer_t timer;
    uv_write_t write;
    http_parser parser;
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
    *connection->target = '\0';
    http_parser_pause(&connection->parser, 0);
    begin_http_phase(connection, PHASE_READS);
    parse_requests(connection);
}

static struct http_answer print_body(struct http_connection *connection, FILE *body)
{
    const http_parser *parser = &connection->parser;
    if (parser->http_errno != HPE_PAUSED && parser->http_errno != HPE_INVALID_METHOD) {
        fprintf(body, "%s\n", http_errno_description(HTTP_PARSER_ERRNO(parser)));
        return (struct http_answer){HTTP_STATUS_BAD_REQUEST, HTTP_PLAIN_TEXT};
    }
    if (parser->http_errno != HPE_PAUSED || (parser->method != HTTP_GET && parser->method != HTTP_HEAD)) {
        fputs("only GET and HEAD are allowed\n", body);
        return (struct http_answer){HTTP_STATUS_METHOD_NOT_ALLOWED, HTTP_PLAIN_TEXT};
    }
    connection->target[strcspn(connection->target, "?")] = '\0';
    return connection->server->handler(connection->server->arg, connection->target, body);
}

static char *format_head(struct http_answer answer, size_t body_bytes, bool is_last)
{
    char date[32];
    strftime(date, sizeof date, "%a, %d %b %Y %T GMT", gmtime_r(&(time_t){time(NULL)}, &(struct tm){0}));
    return mem_format("HTTP/1.1 %u %s\r\nDate: %s\r\nConnection: %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\n"
                      "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n"
                      "Content-Security-Policy: default-src 'none'; style-src 'unsafe-inline'; script-src 'self'; "
                      "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n\r\n",
                      answer.status, http_status_str(answer.status), date, is_last ? "close" : "keep-alive",
                      answer.type, body_bytes);
}

static void send_http_answer(struct http_connection *connection)
{
    const http_parser *parser = &connection->parser;
    const bool is_last = parser->http_errno != HPE_PAUSED || !http_should_keep_alive(parser);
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

static int on_target(http_parser *parser, const char *at, size_t len)
{
    struct http_connection *connection = parser->data;
    strncat(connection->target, at, (size_t)number_min(len, TARGET_BYTES - 1 - strlen(connection->target)));
    return 0;
}

static int on_request_end(http_parser *parser)
{
    http_parser_pause(parser, 1);
    return 0;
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

static void parse_requests(struct http_connection *connection)
{
    static const http_parser_settings settings = {.on_url = on_target, .on_message_complete = on_request_end};
    assert(connection->phase == PHASE_READS);
    if (connection->parsed < connection->received)
        connection->parsed +=
            http_parser_execute(&connection->parser, &settings, connection->input + connection->parsed,
                                connection->received - connection->parsed);
    if (connection->parser.http_errno != HPE_OK)
        send_http_answer(connection);
    else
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
    http_parser_init(&connection->parser, HTTP_REQUEST);
    connection->socket.data = connection->timer.data = connection->write.data = connection->parser.data = connection;
    begin_http_phase(connection, PHASE_READS);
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
