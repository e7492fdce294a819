/* introduction.h - single messages to a replica with which there is no link.
 *
 * A link needs both replicas to know each other's address. A replica that was away while the members changed, or that
 * has lost its disk, does not know the sender of the frames that it gets. An introduction identifies the sender.
 *
 * An introduction is encrypted and authenticated with the key of the two replicas. It may be lost, and an eavesdropper
 * can repeat it. */
#ifndef PACT_INTRODUCTION_H
#define PACT_INTRODUCTION_H

#include "proto/net/mesh.h"

enum { INTRODUCTION_MAX_BYTES = 12 * 1024 };

/* Gets the `arg` of the mesh's events. The message is borrowed. The mesh need not have `peer`. */
typedef void introduction_heard(void *arg, uint32_t peer, const void *message, size_t len);

/* Makes mesh_run call `heard` for each introduction that arrives. */
void introduction_listen(struct mesh *mesh, introduction_heard *heard);
/* Sends at most INTRODUCTION_MAX_BYTES to a peer of the mesh. Does nothing if the peer takes no connection. */
void introduction_send(struct mesh *mesh, uint32_t peer, const void *message, size_t len);
/* For the mesh: returns true if the frame is a genuine introduction by `from`, which it then delivers. */
bool introduction_receive(struct mesh *mesh, uint32_t from, const uint8_t *frame, size_t len);

#endif
