/* http.h - the replica's port for monitoring: /metrics, /health, /ready, and a page at /.
 *
 * It is served in the replica's loop, from its memory. Only GET, HEAD and OPTIONS are answered. */
#ifndef PACT_HTTP_H
#define PACT_HTTP_H

#include "replica/runtime/loop/options.h"

/* Implements `open_http` of struct replica_options. Returns ERR_OK, or an error with a message in `text`. */
int http_open(struct replica *replica, const struct replica_options *options, char *text, size_t text_len);

#endif
