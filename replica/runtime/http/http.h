/* http.h - the replica's port for monitoring (libmicrohttpd): /metrics, /health, /ready, and a page at /.
 *
 * It is served in the replica's loop, from its memory. Only GET and HEAD are answered. */
#ifndef PACT_HTTP_H
#define PACT_HTTP_H

#include "replica/runtime/core/runtime.h"

enum { HTTP_CONNECTIONS = 64, HTTP_TIMEOUT_S = 10 };

/* Listens at `address` (HOST:PORT), or not at all if it is NULL. With `locks`, the page shows locks and their names.
 * Returns ERR_OK, or an error with a message in `text`. */
int http_open(struct replica *replica, const char *address, bool locks, char *text, size_t text_len);
void http_close(struct replica *replica); /* The loop must run once more afterwards. */

#endif
