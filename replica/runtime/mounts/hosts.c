#include "replica/runtime/mounts/hosts.h"

#include <utlist.h>

#include "replica/runtime/core/attachment.h"
#include "replica/runtime/core/pipeline.h"
#include "replica/state/access/credentials.h"
#include "replica/state/apply/apply.h"

void hosts_report(struct replica *replica, const struct attachment *attachment)
{
    char address[LIMIT_ADDRESS_BYTES + 1];
    struct session_info session;
    if (attachment->state != ATTACHED || !attachment->peer || attachment->reads ||
        !state_session(replica->state, attachment->session, &session) || (!session.host_id && !attachment->host_id))
        return;
    peer_address(attachment->peer, address, sizeof address);
    const struct credential *host = state_credential(replica->state, attachment->host_id);
    struct request request = {.kind = OP_CREDENTIAL,
                              .credential = {.action = CREDENTIAL_SEEN,
                                             .id = attachment->host_id,
                                             .session = session.id,
                                             .address = bytes_of_text(address),
                                             .release = attachment->asked.release}};
    if (request_check(&request) != ERR_OK) /* A malformed version must not keep the session from its host. */
        request.credential.release = (struct bytes){0};
    const bool is_known = host && session.host_id == host->id && bytes_are(request.credential.address, host->address) &&
                          bytes_are(request.credential.release, host->release);
    if (!is_known)
        pipeline_propose_own(replica, &request); /* If that fails, the replica sends its mounts away anyway. */
}

void hosts_announced(struct replica *replica, const struct entry *entry)
{
    const struct message refusal = {.kind = MESSAGE_REFUSED,
                                    .refused = {ERR_UNREACHABLE, bytes_of_text("the host has a new key"), true}};
    struct attachment *attachment, *next;
    struct session_info sender;
    if (entry->request.credential.name.len == 0 || !state_session(replica->state, entry->session, &sender))
        return;
    const struct credential *host = state_credential(replica->state, sender.host_id);
    const uint64_t copied_from = host ? host->origin.copied_from : 0;
    attachment_wake_all(replica);
    DL_FOREACH_SAFE(replica->mounts.attachments, attachment, next)
    {
        if (attachment->state != ATTACHED || !attachment->session ||
            (attachment->host_id && attachment->host_id != copied_from) || attachment->principal != sender.principal ||
            !bytes_equal(attachment->asked.host, entry->request.credential.name))
            continue;
        attachment_send(replica, attachment, &refusal);
        if (attachment->state != CLOSING)
            attachment_leave(replica, attachment);
    }
}
