/* Sends messages to the other members. */
#include <assert.h>
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/runtime/loop/runtime.h"

struct member *peers_find(const struct replica *replica, uint32_t id)
{
    for (size_t i = 0; i < replica->ensemble.member_count; i++)
        if (replica->ensemble.members[i]->id == id)
            return replica->ensemble.members[i];
    return NULL;
}

void peers_send_encoded(struct replica *replica, const struct member *member, const struct buffer *message)
{
    if (member->up)
        mesh_send(replica->ensemble.mesh, member->id, message->at, message->len, clock_ms());
}

/* Pings and heartbeats overtake messages that wait for credit, so that bulk data is not mistaken for silence. */
static bool is_urgent(const struct peer_message *message)
{
    if (message->kind == PEER_HEARTBEATS || message->kind == PEER_HEARTBEAT_ACKS)
        return true;
    return message->kind == PEER_ZAB && (message->zab.kind == ZAB_PING || message->zab.kind == ZAB_PONG);
}

void peers_send(struct replica *replica, uint32_t id, const struct peer_message *message)
{
    const struct member *member = peers_find(replica, id);
    if (!member || !member->up || (message->kind == PEER_STATUS && !member->link.takes_status))
        return;
    int code = encode_peer_message(message, &replica->encoded);
    assert(code == ERR_OK);
    if (is_urgent(message) && replica->encoded.len <= LIMIT_URGENT_BYTES)
        mesh_send_urgent(replica->ensemble.mesh, id, replica->encoded.at, replica->encoded.len, clock_ms());
    else if (message->kind == PEER_FORWARD)
        mesh_send_more(replica->ensemble.mesh, id, replica->encoded.at, replica->encoded.len, clock_ms());
    else
        peers_send_encoded(replica, member, &replica->encoded);
}

void peers_send_ballast(struct replica *replica, uint32_t id)
{
    void *zeros = mem_new(PEER_BALLAST_BYTES);
    peers_send(replica, id, &(struct peer_message){.kind = PEER_STATUS, .chunk = {zeros, PEER_BALLAST_BYTES}});
    free(zeros);
}

void peers_flush(struct replica *replica)
{
    if (replica->ensemble.mesh)
        mesh_flush(replica->ensemble.mesh, clock_ms());
}

bool peers_have_room(const struct replica *replica)
{
    const struct mesh *mesh = replica->ensemble.mesh;
    if (!mesh || zab_role(replica->ensemble.zab) != ZAB_FOLLOWING)
        return true;
    const uint32_t leader = zab_leader(replica->ensemble.zab);
    return mesh_queued_bytes(mesh, leader) < LIMIT_LINK_QUEUE_BYTES / 2 &&
           mesh_load(mesh, leader).waiting_messages < LIMIT_LINK_QUEUE_MESSAGES / 2;
}

int peers_forward(struct replica *replica, const struct peer_forward *forward)
{
    const struct member *leader = peers_find(replica, zab_leader(replica->ensemble.zab));
    if (!leader || !leader->greeted || !replica->serving)
        return ERR_NO_QUORUM;
    if (forward->session == 0 && !peers_have_room(replica))
        return ERR_TOO_MANY;
    peers_send(replica, leader->id, &(struct peer_message){.kind = PEER_FORWARD, .forward = *forward});
    replica_wake(replica, 0); /* The caller may be outside a turn of the loop. */
    return ERR_OK;
}
