#include "fs/mount/base/request_id.h"

static _Thread_local uint64_t current;

uint64_t request_unique(void)
{
    return current & ~REQUEST_RESENT;
}

void request_set_unique(uint64_t unique)
{
    current = unique;
}

bool request_resumed(const struct mount *mount, uint64_t unique, struct result *result)
{
    const struct resumed *resumed = mount->resumed;
    for (size_t i = 0; resumed && unique && i < resumed->requests; i++)
        if ((resumed->request[i].unique | REQUEST_INDIRECT) == (unique | REQUEST_INDIRECT)) {
            *result = resumed->request[i].result;
            return true;
        }
    return false;
}

bool request_has_made(const struct mount *mount, const struct changes *changes)
{
    if (!changes->session || changes->session != atomic_load(&mount->own_session))
        return false;
    const struct handover_request *sent = &mount->handover->client.requests[changes->number % HANDOVER_REQUESTS];
    return sent->session != changes->session || sent->number != changes->number || !(sent->tag & REQUEST_INDIRECT);
}
