/* --recover: the survivor of an ensemble becomes a new ensemble of one. The new cluster has an id of its own, so that
 * the lost members and the mounts, which may have seen later entries, are refused. The first half of that id is a hash
 * of the former id. By that hash a lost member learns that its ensemble is over. */
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/little_endian.h"
#include "replica/runtime/ensemble/roster_internal.h"
#include "replica/runtime/leader/members_internal.h"
#include "replica/state/apply/apply.h"
#include "replica/state/base/hash.h"

enum { DESCENT_BYTES = 8 };

static uint64_t descent_of(const uint8_t *former)
{
    return hash_bytes(former, CLUSTER_ID_BYTES, 0);
}

bool recover_descends(const uint8_t *cluster, const uint8_t *former)
{
    return le_get(cluster, DESCENT_BYTES) == descent_of(former);
}

static void report_losses(const struct replica *replica)
{
    struct zab_list voters;
    char when[REPORT_TIME_BYTES], lost[8 * LIMIT_REPLICAS] = "";
    size_t len = 0;
    members_voters(replica, &voters);
    for (size_t i = 0; i < voters.count; i++)
        if (voters.voters[i].id != replica->id)
            len += (size_t)snprintf(lost + len, sizeof lost - len, " %u", voters.voters[i].id);
    report_time(state_stamp_ns(replica->state), when);
    report(REPORT_WARN,
           "--recover: replica %u goes on as an ensemble of one, without the members%s. Its last entry is zxid %" PRIx64
           " of %s: writes that were acknowledged after it may be lost",
           replica->id, lost, state_zxid(replica->state), when);
    report(
        REPORT_WARN,
        "--recover: all sessions (%u) end, with their locks and ephemerals, and mounts must be mounted again. Former "
        "members need an empty data directory and `pactctl member add`",
        HASH_COUNT(replica->session_table.sessions));
}

static void apply_next(struct state *state, const struct request *request)
{
    const struct entry entry = {.zxid = state_zxid(state) + 1, .stamp_ns = state_stamp_ns(state), .request = *request};
    struct result result;
    state_apply(state, &entry, &result, NULL);
}

/* The state gets a list of members, so that --ensemble may stay as it is. */
static void name_new_ensemble(struct replica *replica, uint64_t descent)
{
    struct membership members = {.count = 1, .list = {*membership_find(&replica->ensemble.roster->given, replica->id)}};
    struct request request = {.kind = OP_SET_CLUSTER};
    char text[LIMIT_ENSEMBLE_BYTES];
    randombytes_buf(request.set_cluster.id, sizeof request.set_cluster.id);
    le_put(request.set_cluster.id, descent, DESCENT_BYTES);
    apply_next(replica->state, &request);
    members_name_all(replica, &members);
    apply_next(replica->state, &(struct request){.kind = OP_SET_MEMBERS,
                                                 .set_members = {.list = {text, membership_write(&members, text)}}});
}

/* Writing the snapshot commits the recovery. If the process ends before that, the replica is still a member of the old
 * ensemble. */
int recover_alone(struct replica *replica)
{
    const uint64_t descent = descent_of(state_cluster(replica->state));
    report_losses(replica);
    state_watch(replica->state, NULL);
    int code = restore_skip_epochs(replica->store, replica->state);
    if (code != ERR_OK)
        return code;
    if (!state_leave_ensemble(replica->state))
        return ERR_TOO_BIG;
    name_new_ensemble(replica, descent);
    code = restore_write_state(replica->store, replica->state);
    struct epochs epochs = store_epochs(replica->store);
    epochs.voter = true; /* An observer or a learner can be the survivor, too. */
    return code == ERR_OK ? store_set_epochs(replica->store, epochs) : code;
}
