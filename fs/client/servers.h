/* servers.h - the list of replicas a client may attach to, tried in turn from a random one on. */
#ifndef PACT_SERVERS_H
#define PACT_SERVERS_H

#include "fs/client/session/learner_types.h"
#include "proto/base/limits.h"
#include "proto/message.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { SERVERS_TEXT_BYTES = LIMIT_SERVERS * SERVER_ADDRESS_BYTES };

/* Reads HOST:PORT[,…] or inproc:NAME[,…], and looks nothing up. `seed` picks the first server. Returns ERR_OK and an
 * empty text, or ERR_INVALID and a message if an address is malformed or there are too many. */
int servers_read(struct servers *servers, const char *text_list, uint32_t seed, char *text, size_t text_len);
/* Begins to look up all hosts at once, in the background. */
void servers_expect(const struct servers *servers);
/* Waits for the hosts' addresses as address_resolve_until does. Returns ERR_UNREACHABLE if no host has one. A host
 * without an address counts as down, and the text names the last such host. */
int servers_resolve(const struct servers *servers, uint64_t until_ms, char *text, size_t text_len);
/* Calls servers_read, and then servers_resolve without a limit. */
int servers_parse(struct servers *servers, const char *text_list, uint32_t seed, char *text, size_t text_len);
/* Takes the addresses of a list that servers_print has written, without looking up their hosts. */
void servers_split(struct servers *servers, const char *text_list);
/* Takes the addresses of the members that a status lists. */
void servers_of_members(struct servers *servers, const struct message_member *members, size_t count);
struct server_entry *servers_current(struct servers *servers);
/* Takes the members that a status lists in place of those that are known: only if none of these is among them, as
 * behind NAT, they stay as well. The current one stays until it is left. */
void servers_follow(struct servers *servers, const struct message_member *members, size_t count);
/* Makes this address the current one. If the list lacks it, it stays only until it is left. */
void servers_visit(struct servers *servers, const char *address);
/* Writes the servers that are members as HOST:PORT,… */
void servers_print(const struct servers *servers, char to[SERVERS_TEXT_BYTES]);
/* On to the next one that may be tried at now_ms, or the one that may be tried first. */
void servers_next(struct servers *servers, uint64_t now_ms);
/* Returns whether one of the servers accepts a connection within the time. It tries all at once, and sends nothing.
 * The kernel accepts for a replica, so a busy replica counts too. A host whose address is not known yet does not. */
bool servers_any_listens(const struct servers *servers, uint32_t timeout_ms);

#endif
