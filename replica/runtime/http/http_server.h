/* http_server.h - answers GET, HEAD and OPTIONS in a libuv loop, with libmicrohttpd. */
#ifndef PACT_HTTP_SERVER_H
#define PACT_HTTP_SERVER_H

#include <microhttpd.h>
#include <stdio.h>
#include <uv.h>

struct http_answer {
    unsigned status;
    const char *type; /* The value of Content-Type, a constant. */
};

/* Prints the body for a path, which has no query. */
typedef struct http_answer (*http_handler)(void *arg, const char *path, FILE *body);

struct http_server;

/* Returns 0 or an errno. The server must be closed in either case. */
int http_server_open(uv_loop_t *loop, const struct sockaddr *at, http_handler handler, void *arg,
                     struct http_server **opened);
/* The handler is not called again. The loop must go on running, to free the server. */
void http_server_close(struct http_server *server);

#define HTTP_PLAIN_TEXT "text/plain; charset=utf-8"

#endif
