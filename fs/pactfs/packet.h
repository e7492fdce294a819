/* packet.h - messages with descriptors, on a socket of the type SOCK_SEQPACKET. */
#ifndef PACT_PACKET_H
#define PACT_PACKET_H

#include <stdbool.h>
#include <sys/types.h>

enum { PACKET_FDS = 4 }; /* The most descriptors in a message. */

/* Sends copies of the descriptors up to the first that is -1. Returns false with errno. */
bool packet_send(int peer, const void *at, size_t len, const int *fds, size_t count);
/* Returns what recv(2) does. The caller owns the descriptors. Those that have not come are -1. */
ssize_t packet_receive(int peer, void *to, size_t len, int *fds, size_t count);
/* Returns whether this user has made the other end. */
bool packet_peer_is(int peer, uid_t uid);

#endif
