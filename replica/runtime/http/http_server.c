#include "replica/runtime/http/http_server.h"

#include <errno.h>
#include <stdbool.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"

struct http_server {
    struct MHD_Daemon *daemon; /* NULL if the port could not be opened */
    uv_poll_t poll;            /* It watches the library's epoll descriptor. */
    uv_timer_t again;          /* It runs the library for work that no descriptor announces. */
    http_handler handler;
    void *arg;
};

static void free_handle_data(uv_handle_t *handle)
{
    free(handle->data);
}

/* --- deadlines ---
 *
 * The library's own timeout begins anew with each byte, so slow clients could keep all connections for ever. */

struct http_deadline {
    uv_timer_t timer;
    int socket;
};

static void on_overdue(uv_timer_t *timer)
{
    const struct http_deadline *deadline = timer->data;
    shutdown(deadline->socket, SHUT_RDWR); /* The library then closes the connection. */
}

static void renew_deadline(struct MHD_Connection *connection)
{
    struct http_deadline *deadline =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    uv_timer_start(&deadline->timer, on_overdue, LIMIT_HTTP_WAIT_MS, 0);
}

static void on_http_connection(void *arg, struct MHD_Connection *connection, void **context,
                               enum MHD_ConnectionNotificationCode code)
{
    struct http_server *server = arg;
    struct http_deadline *deadline = *context;
    if (code == MHD_CONNECTION_NOTIFY_CLOSED) {
        uv_close((uv_handle_t *)&deadline->timer, free_handle_data);
        return;
    }
    deadline = *context = mem_new(sizeof *deadline);
    deadline->socket = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    uv_timer_init(server->again.loop, &deadline->timer);
    deadline->timer.data = deadline;
    renew_deadline(connection);
}

static void on_answer_sent(void *arg, struct MHD_Connection *connection, void **request,
                           enum MHD_RequestTerminationCode code)
{
    (void)arg;
    (void)request;
    if (code != MHD_REQUEST_TERMINATED_COMPLETED_OK)
        return;
    renew_deadline(connection);
    /* The library misses an end of input that has arrived together with the request. This reports that end again. */
    const int socket = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    if (recv(socket, &(char){0}, 1, MSG_PEEK | MSG_DONTWAIT) == 0)
        shutdown(socket, SHUT_RD);
}

/* --- answers --- */

/* HAProxy checks a server's health with OPTIONS, unless it is told otherwise. */
static struct http_answer print_body(struct http_server *server, const char *method, const char *path, FILE *body)
{
    if (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0 || strcmp(method, "OPTIONS") == 0)
        return server->handler(server->arg, path, body);
    fputs("only GET, HEAD and OPTIONS are allowed\n", body);
    return (struct http_answer){MHD_HTTP_METHOD_NOT_ALLOWED, HTTP_PLAIN_TEXT};
}

static enum MHD_Result on_http_request(void *arg, struct MHD_Connection *connection, const char *path,
                                       const char *method, const char *version, const char *upload, size_t *upload_len,
                                       void **request)
{
    (void)version;
    (void)upload;
    /* An answer before the end of the request would close the connection. */
    if (*request == NULL || *upload_len > 0) {
        *request = connection;
        *upload_len = 0;
        return MHD_YES;
    }
    char *text = NULL;
    size_t len = 0;
    FILE *body = mem_check(open_memstream(&text, &len));
    const struct http_answer answer = print_body(arg, method, path, body);
    fclose(body);
    struct MHD_Response *response = mem_check(MHD_create_response_from_buffer(len, text, MHD_RESPMEM_MUST_FREE));
    MHD_add_response_header(response, "Content-Type", answer.type);
    MHD_add_response_header(response, "Cache-Control", "no-store");
    MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    MHD_add_response_header(response, "Content-Security-Policy",
                            "default-src 'none'; style-src 'unsafe-inline'; script-src 'self'; connect-src 'self'; "
                            "base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
    const enum MHD_Result queued = MHD_queue_response(connection, answer.status, response);
    MHD_destroy_response(response);
    renew_deadline(connection);
    return queued;
}

/* --- in the loop --- */

static unsigned count_http_connections(const struct http_server *server)
{
    return MHD_get_daemon_info(server->daemon, MHD_DAEMON_INFO_CURRENT_CONNECTIONS)->num_connections;
}

/* At its limit of connections the library stops watching the port. It watches the port again only in the run after the
 * one that closed a connection, and does not ask for that run. */
static void run_http(uv_timer_t *again)
{
    struct http_server *server = again->data;
    const unsigned before = count_http_connections(server);
    MHD_UNSIGNED_LONG_LONG wait_ms = 0;
    MHD_run(server->daemon);
    /* libuv before 1.45 repeats a timer of 0 ms without polling, which would let a client stall the replica. */
    if (count_http_connections(server) < before || MHD_get_timeout(server->daemon, &wait_ms) == MHD_YES)
        uv_timer_start(again, run_http, wait_ms > 0 ? wait_ms : 1, 0);
}

static void on_http_ready(uv_poll_t *poll, int status, int events)
{
    struct http_server *server = poll->data;
    (void)status;
    (void)events;
    run_http(&server->again);
}

int http_server_open(uv_loop_t *loop, const struct sockaddr *at, http_handler handler, void *arg,
                     struct http_server **opened)
{
    enum { LENIENT = -1 }; /* Health checks in scripts often lack the header Host. */
    struct http_server *server = *opened = mem_new(sizeof *server);
    *server = (struct http_server){.handler = handler, .arg = arg};
    const unsigned flags = MHD_USE_EPOLL | (at->sa_family == AF_INET6 ? MHD_USE_DUAL_STACK : 0);
    errno = 0;
    /* clang-format off */
    server->daemon = MHD_start_daemon(flags, 0, NULL, NULL, on_http_request, server,
                                      MHD_OPTION_SOCK_ADDR, at,
                                      MHD_OPTION_STRICT_FOR_CLIENT, LENIENT,
                                      MHD_OPTION_CONNECTION_LIMIT, LIMIT_HTTP_CONNECTIONS,
                                      MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)LIMIT_HTTP_BUFFER_BYTES,
                                      MHD_OPTION_NOTIFY_CONNECTION, on_http_connection, server,
                                      MHD_OPTION_NOTIFY_COMPLETED, on_answer_sent, NULL,
                                      MHD_OPTION_END);
    /* clang-format on */
    if (server->daemon == NULL)
        return errno != 0 ? errno : EIO;
    uv_poll_init(loop, &server->poll, MHD_get_daemon_info(server->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd);
    uv_timer_init(loop, &server->again);
    server->poll.data = server->again.data = server;
    return -uv_poll_start(&server->poll, UV_READABLE, on_http_ready);
}

static void on_poll_closed(uv_handle_t *poll)
{
    struct http_server *server = poll->data;
    uv_close((uv_handle_t *)&server->again, free_handle_data);
}

void http_server_close(struct http_server *server)
{
    if (server->daemon == NULL) {
        free(server);
        return;
    }
    uv_timer_stop(&server->again);
    uv_close((uv_handle_t *)&server->poll, on_poll_closed);
    MHD_stop_daemon(server->daemon);
}
