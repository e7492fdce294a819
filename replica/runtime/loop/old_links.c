#include "replica/runtime/loop/old_links.h"

#include <stdio.h>
#include <string.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "replica/state/access/access.h"

static void record_client(struct old_clients *clients, const struct attachment *attachment)
{
    memcpy(clients->address, attachment->old_address, sizeof clients->address);
    clients->seen_ns = clock_wall_ns();
}

void old_links_add(struct replica *replica, struct attachment *attachment)
{
    struct old_links *old = &replica->mounts.old_links;
    if (!peer_is_old(attachment->peer))
        return;
    DL_PREPEND2(old->attachments, attachment, old_prev, old_next);
    peer_address(attachment->peer, attachment->old_address, sizeof attachment->old_address);
    old->accepted++;
    old->clients.count++;
    record_client(&old->clients, attachment);
}

void old_links_remove(struct replica *replica, struct attachment *attachment)
{
    struct old_links *old = &replica->mounts.old_links;
    if (!attachment->old_prev)
        return;
    DL_DELETE2(old->attachments, attachment, old_prev, old_next);
    attachment->old_prev = NULL;
    old->clients.count--;
    record_client(&old->clients, old->attachments ? old->attachments : attachment);
}

const char *old_links_count_refusal(struct replica *replica, int code)
{
    if (code != ERR_BAD_FORMAT || protocol_min() <= PROTOCOL_OLD)
        return error_text(code);
    replica->mounts.old_links.refused++;
    return "min-protocol = 3 allows no link with release 1.7.0 or an earlier one";
}

void old_links_hear(struct member *member, const struct message_member *reported)
{
    struct old_clients *clients = &member->old_clients;
    *clients = (struct old_clients){.count = reported->old_clients, .seen_ns = reported->old_client_ns};
    if (reported->old_client_address.len > 0)
        snprintf(clients->address, sizeof clients->address, "%.*s", (int)reported->old_client_address.len,
                 (const char *)reported->old_client_address.at);
}

void old_links_add_addresses(const struct replica *replica, struct message_member *members, size_t count)
{
    for (struct message_member *to = members; to < members + count; to++) {
        const struct member *member = peers_find(replica, to->id);
        to->old_client_address =
            bytes_of_text(member ? member->old_clients.address : replica->mounts.old_links.clients.address);
    }
}

uint64_t *old_links_list(const struct replica *replica, const struct attachment *asker, struct message_status *status)
{
    const struct old_links *old = &replica->mounts.old_links;
    const bool sees_all = principal_may_all(replica->state, asker->principal);
    uint64_t *hosts = mem_array(2 * (size_t)old->clients.count + 1, sizeof *hosts);
    uint64_t *sessions = hosts + old->clients.count;
    for (const struct attachment *each = old->attachments; each; each = each->old_next) {
        if (!sees_all && each->principal != asker->principal)
            continue;
        if (each->host_id)
            hosts[status->old_host_count++] = each->host_id;
        else if (each->session)
            sessions[status->old_session_count++] = each->session;
    }
    status->old_hosts = hosts;
    status->old_sessions = sessions;
    return hosts;
}
