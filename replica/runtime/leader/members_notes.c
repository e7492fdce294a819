/* Records on disk which of --adopt and --recover have acted, so that each acts once. */
#include "replica/runtime/leader/members_internal.h"
#include "replica/state/base/hash.h"

uint32_t members_adoption_of(const struct replica *replica)
{
    return (uint32_t)hash_bytes(replica->configured_members, strlen(replica->configured_members), replica->id) | 1;
}

int members_keep_notes(struct replica *replica, struct start_notes notes)
{
    const struct start_notes kept = store_start_notes(replica->store);
    if (notes.adopted == kept.adopted && notes.recovered == kept.recovered && notes.superseded == kept.superseded &&
        notes.roll_called == kept.roll_called && notes.founders_voted == kept.founders_voted)
        return ERR_OK;
    return store_set_start_notes(replica->store, notes);
}

int members_spend(struct replica *replica, unsigned options)
{
    struct start_notes notes = store_start_notes(replica->store);
    if (options & ASKS_ADOPT)
        notes.adopted = members_adoption_of(replica);
    if (options & ASKS_RECOVER)
        notes.recovered = replica->ensemble.roster->recover_requests;
    replica->ensemble.roster->options &= ~options;
    return members_keep_notes(replica, notes);
}

void members_adopt_done(struct replica *replica)
{
    const int code = members_spend(replica, ASKS_ADOPT);
    if (code != ERR_OK)
        replica_fail(replica, code, "recording that --adopt has taken effect");
}
