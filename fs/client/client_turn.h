/* client_turn.h - a client without its thread. client_open and client_close are built from these functions, and the
 * simulator calls them itself. The caller of client_turn takes the place of the client thread of client.h. */
#ifndef PACT_CLIENT_TURN_H
#define PACT_CLIENT_TURN_H

#include "fs/client/client.h"

/* Works like client_open, but starts no thread. */
int client_new(const struct client_options *options, struct client **client, char *text, size_t text_len);
/* Handles what has arrived and what is due. The next turn is due after *wait_ms, or earlier if the link becomes
 * readable or the client's eventfd is written. Returns false once the client is closed. */
bool client_turn(struct client *client, uint32_t *wait_ms);
/* Starts to close the session. A later client_turn returns false. */
void client_begin_close(struct client *client);
/* Frees a client that has had no turn, or whose last turn returned false. */
void client_free(struct client *client);

#endif
