/* servers.h - the list of replicas a client may attach to, tried in turn from a random one on. */
#ifndef PACT_SERVERS_H
#define PACT_SERVERS_H

#include "fs/client/learner/learner_types.h"
#include "proto/base/limits.h"
#include "proto/message.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { SERVERS_TEXT_BYTES = LIMIT_SERVERS * SERVER_ADDRESS_BYTES };

/* HOST:PORT[,…] or inproc:NAME[,…]; `seed` picks the first. ERR_OK, or text says what is wrong: ERR_INVALID (no
 * address, or too many) or ERR_UNREACHABLE (the name server knows none of the hosts). If it does not know one of
 * several, that is as if the host were down: ERR_OK, and text says which. */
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
 * The kernel accepts for a replica, so a busy replica counts too. */
bool servers_any_listens(const struct servers *servers, uint32_t timeout_ms);

#endif
