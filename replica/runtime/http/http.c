#include "replica/runtime/http/http.h"

#include <assert.h>
#include <errno.h>
#include <microhttpd.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "proto/net/address.h"
#include "replica/runtime/http/metrics.h"
#include "replica/runtime/http/page.h"

enum { ROUNDS = 16 /* calls of MHD_run in one turn */ };

struct http {
    struct replica *replica;
    struct MHD_Daemon *daemon;
    struct page page;
    uv_poll_t poll;
    uv_timer_t timer;
    unsigned open; /* the number of open libuv handles */
};

/* --- answers --- */

struct answer {
    const char *path, *type;
    void (*print)(struct http *http, FILE *to);
    bool (*is_ok)(const struct replica *replica); /* NULL if the status is always 200 */
};

/* Returns whether the replica can continue without an operator's help. */
static bool is_healthy(const struct replica *replica)
{
    return replica->failure == ERR_OK && !replica->full && replica->ensemble.install_failure.health == INSTALL_WELL;
}

/* Returns whether the replica serves mounts and clients. */
static bool is_ready(const struct replica *replica)
{
    return is_healthy(replica) && replica->serving && !progress_trouble(&replica->progress);
}

static void print_page(struct http *http, FILE *to)
{
    page_print(&http->page, http->replica, to);
}

static void print_script(struct http *http, FILE *to)
{
    (void)http;
    fputs(page_script, to);
}

static void print_metrics(struct http *http, FILE *to)
{
    metrics_print(http->replica, to);
}

static void print_state(struct http *http, FILE *to)
{
    const struct replica *replica = http->replica;
    const int code = replica->ensemble.install_failure.code;
    const char *trouble = progress_trouble(&replica->progress);
    if (code != ERR_OK)
        fprintf(to, "the snapshot from the leader cannot be stored: %s\n", error_text(code));
    else
        fprintf(to, "%s\n",
                replica->full       ? "the disk is full"
                : !replica->serving ? "there is no leader"
                : trouble           ? trouble
                                    : "ok");
}

static const struct answer answers[] = {
    {"/", "text/html; charset=utf-8", print_page, NULL},
    {"/page.js", "text/javascript; charset=utf-8", print_script, NULL},
    {"/metrics", "text/plain; version=0.0.4; charset=utf-8", print_metrics, NULL},
    {"/health", "text/plain; charset=utf-8", print_state, is_healthy},
    {"/ready", "text/plain; charset=utf-8", print_state, is_ready},
};

static enum MHD_Result answer_text(struct MHD_Connection *connection, unsigned status, const char *type, char *text,
                                   size_t len)
{
    struct MHD_Response *response = MHD_create_response_from_buffer(len, text, MHD_RESPMEM_MUST_FREE);
    if (!response) {
        free(text);
        return MHD_NO;
    }
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, type);
    MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    MHD_add_response_header(response, "Content-Security-Policy",
                            "default-src 'none'; style-src 'unsafe-inline'; script-src 'self'; connect-src 'self'; "
                            "base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
    enum MHD_Result queued = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return queued;
}

static enum MHD_Result answer_request(struct http *http, struct MHD_Connection *connection, const struct answer *answer)
{
    char *text = NULL;
    size_t len = 0;
    FILE *to = mem_check(open_memstream(&text, &len));
    answer->print(http, to);
    fclose(to);
    bool is_ok = !answer->is_ok || answer->is_ok(http->replica);
    return answer_text(connection, is_ok ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE, answer->type, text, len);
}

static enum MHD_Result refuse_request(struct MHD_Connection *connection, unsigned status, const char *why)
{
    char *text = mem_text(why);
    return answer_text(connection, status, "text/plain; charset=utf-8", text, strlen(text));
}

static enum MHD_Result on_request(void *arg, struct MHD_Connection *connection, const char *path, const char *method,
                                  const char *version, const char *upload, size_t *upload_len, void **request)
{
    static char begun;
    (void)version;
    (void)upload;
    if (!*request || *upload_len > 0) { /* The answer waits until the whole request has arrived. */
        *request = &begun;
        *upload_len = 0;
        return MHD_YES;
    }
    if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0)
        return refuse_request(connection, MHD_HTTP_METHOD_NOT_ALLOWED, "only GET and HEAD are allowed\n");
    for (size_t i = 0; i < sizeof answers / sizeof *answers; i++)
        if (strcmp(path, answers[i].path) == 0)
            return answer_request(arg, connection, &answers[i]);
    return refuse_request(connection, MHD_HTTP_NOT_FOUND, "not found; the paths are /, /metrics, /health and /ready\n");
}

/* --- in the loop --- */

static void on_timer(uv_timer_t *timer);

static unsigned count_connections(struct http *http)
{
    return MHD_get_daemon_info(http->daemon, MHD_DAEMON_INFO_CURRENT_CONNECTIONS)->num_connections;
}

/* Serves the requests that have arrived. The timer takes care of remaining work and of idle connections.
 *
 * At its limit of connections the library stops watching the port. It watches the port again only in the run after
 * the one that closed a connection, and does not ask for that run. */
static void run_http(struct http *http)
{
    unsigned long long wait_ms = 0;
    bool waits = true;
    for (unsigned i = 0; i < ROUNDS && waits && wait_ms == 0; i++) {
        const unsigned before = count_connections(http);
        MHD_run(http->daemon);
        waits = count_connections(http) < before || MHD_get_timeout(http->daemon, &wait_ms) == MHD_YES;
    }
    if (waits)
        uv_timer_start(&http->timer, on_timer, wait_ms, 0);
}

static void on_timer(uv_timer_t *timer)
{
    run_http(timer->data);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    run_http(poll->data);
}

static void on_closed(uv_handle_t *handle)
{
    struct http *http = handle->data;
    if (--http->open == 0)
        free(http);
}

int http_open(struct replica *replica, const char *address, bool locks, char *text, size_t text_len)
{
    struct addresses found;
    if (!address)
        return ERR_OK;
    int code = address_find(address, &found, text, text_len);
    if (code != ERR_OK)
        return code;
    struct http *http = mem_new(sizeof *http);
    http->replica = replica;
    http->page.locks = locks;
    const struct sockaddr *at = (const struct sockaddr *)&found.list[0].at;
    const unsigned flags =
        MHD_USE_EPOLL | (at->sa_family == AF_INET6 ? MHD_USE_DUAL_STACK : 0); /* [::] accepts IPv4 too. */
    errno = 0;
    http->daemon = MHD_start_daemon(flags, 0, NULL, NULL, on_request, http, MHD_OPTION_SOCK_ADDR, at,
                                    MHD_OPTION_CONNECTION_LIMIT, (unsigned)HTTP_CONNECTIONS,
                                    MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)HTTP_TIMEOUT_S, MHD_OPTION_END);
    if (!http->daemon) {
        snprintf(text, text_len, "%s: %s", address, errno ? strerror(errno) : "cannot listen on this address");
        free(http);
        return ERR_IO;
    }
    const int fd = MHD_get_daemon_info(http->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    int failed = uv_poll_init(&replica->loop, &http->poll, fd) | uv_timer_init(&replica->loop, &http->timer);
    assert(!failed);
    http->open = 2;
    http->poll.data = http->timer.data = http;
    uv_poll_start(&http->poll, UV_READABLE, on_ready);
    replica->http = http;
    report(REPORT_INFO, "metrics are at http://%s/metrics", address);
    return ERR_OK;
}

void http_close(struct replica *replica)
{
    struct http *http = replica->http;
    if (!http)
        return;
    replica->http = NULL;
    uv_poll_stop(&http->poll);
    uv_close((uv_handle_t *)&http->poll, on_closed);
    uv_close((uv_handle_t *)&http->timer, on_closed);
    MHD_stop_daemon(http->daemon);
}
