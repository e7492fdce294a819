#include "fs/pactctl/setup/member_site.h"

#include "fs/pactctl/setup/inquiry.h"
#include "fs/pactctl/setup/place.h"
#include "proto/net/port.h"

/* A replica listens at all addresses if no interface has its own. That is so on a clone, and also behind NAT. */
static enum replica_answer ask_local_process(const struct host *host)
{
    struct member_place local = {.host = "127.0.0.1", .client_port = host->replica.place.client_port};
    if (*host->replica.listen != '\0')
        memcpy(local.host, host->replica.listen, sizeof local.host);
    return cluster_ask_replica(host->tool, place_client_address(&local).text, host->replica.id);
}

enum member_site member_site_find(const struct host *host, const struct data_dir *data)
{
    const struct replica_config *replica = &host->replica;
    const struct place_text address = place_client_address(&replica->place);
    const bool has_address = address_is_here(address.text);
    const enum replica_answer answer = cluster_ask_replica(host->tool, address.text, replica->id);
    if (answer == REPLICA_SILENT)
        return has_address || *replica->listen != '\0' ? SITE_UNKNOWN : SITE_UNCLAIMED;
    if (!data_dir_is_in_use(data)) /* A command line may have given this host's replica another directory. */
        return replica->has_data || !has_address ? SITE_ELSEWHERE : SITE_UNKNOWN;
    const bool is_local = has_address && *replica->listen == '\0';
    const enum replica_answer local = is_local ? answer : ask_local_process(host);
    if (local == REPLICA_ALONE)
        return answer == REPLICA_SERVING ? SITE_ELSEWHERE : SITE_ISOLATED;
    return local == REPLICA_SERVING && has_address ? SITE_HERE : SITE_UNKNOWN;
}

enum replica_answer member_site_ask_own(const struct host *host)
{
    const struct place_text address = place_client_address(&host->replica.place);
    if (*host->replica.listen != '\0' || !address_is_here(address.text))
        return ask_local_process(host);
    return cluster_ask_replica(host->tool, address.text, host->replica.id);
}

/* --- a copy of this host --- */

/* Another address at which a member has this host's member. */
struct other_address {
    char text[MEMBER_PLACE_BYTES]; /* empty if there is none */
    bool is_linked;                /* That member has a link to a replica there. */
};

static void find_other_address(const struct host *host, const struct message_status *status,
                               struct other_address *other)
{
    const struct place_text own = place_client_address(&host->replica.place);
    for (size_t i = 0; i < status->member_count && !other->is_linked; i++) {
        const struct message_member *member = &status->members[i];
        if (member->id != host->replica.id || bytes_are(member->address, own.text))
            continue;
        snprintf(other->text, sizeof other->text, "%.*s", (int)member->address.len, (const char *)member->address.at);
        other->is_linked = member->reachable;
    }
}

/* The replica at the other address can be this host's own: behind NAT, or on a host with several addresses. */
static bool runs_copy(const struct host *host, const struct data_dir *data, const struct other_address *other)
{
    const enum replica_answer there = cluster_ask_replica(host->tool, other->text, host->replica.id);
    if (there == REPLICA_SILENT && !other->is_linked)
        return false;
    if (!data_dir_is_in_use(data))
        return true;
    const enum replica_answer own = member_site_ask_own(host);
    if (own == REPLICA_SERVING)
        return false;
    if (there == REPLICA_SILENT)
        return own == REPLICA_ALONE;
    return !address_is_here(other->text) || (there == REPLICA_SERVING && own != REPLICA_SILENT);
}

void member_site_survey(const struct host *host, const struct data_dir *data, const struct membership *members,
                        uint32_t timeout_ms, struct member_survey *survey)
{
    struct inquiry inquiries[LIMIT_ENSEMBLE];
    struct other_address other = {0};
    size_t count = 0;
    *survey = (struct member_survey){0};
    for (size_t i = 0; i < members->count; i++)
        if (members->list[i].id != host->replica.id)
            inquiry_begin(&inquiries[count++], place_client_address(&members->list[i].place).text, &host->tool->keys,
                          timeout_ms);
    for (size_t i = 0; i < count; i++) {
        const struct message_status *status = &inquiries[i].status;
        if (inquiry_await(&inquiries[i]) && status->replica != host->replica.id &&
            status->replica <= LIMIT_REPLICA_ID) {
            survey->has_answered[status->replica] = true;
            survey->answers++;
            find_other_address(host, status, &other);
        }
        inquiry_free(&inquiries[i]);
    }
    if (*other.text != '\0' && runs_copy(host, data, &other))
        memcpy(survey->copy, other.text, sizeof survey->copy);
}
