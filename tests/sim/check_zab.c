/* The order: one leader an epoch, one sequence for all. */
#include "replica/state/apply/apply.h"
#include "tests/sim/check_internal.h"
#include "tests/sim/drafts.h"
#include "tests/sim/files/files.h"
#include "tests/sim/members.h"
#include "tests/sim/server.h"
#include "tests/sim/tree.h"
#include "tests/sim/view.h"
#include "tests/support/error_name.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define X "%" PRIx64

static uint32_t epoch_of(uint64_t zxid)
{
    return (uint32_t)(zxid >> 32);
}

struct check *check_new(struct cluster *cluster)
{
    (void)cluster;
    struct check *check = calloc(1, sizeof *check);
    assert(check);
    check->state = state_new();
    check->secrets = secrets_new();
    return check;
}

void check_free(struct check *check)
{
    for (size_t i = 0; i < check->count; i++)
        item_unref(check->order[i].item);
    for (size_t i = 0; i < check->op_count; i++)
        free(check->all[i]);
    state_free(check->state);
    changes_free(&check->changes);
    secrets_free(check->secrets);
    free(check->locks);
    free(check->nodes);
    free(check->order);
    free(check->terms);
    free(check->proposals);
    free(check->renewals);
    free(check->all);
    free(check->results);
    free(check);
}

void *grown(void *list, size_t count, size_t *room, size_t size)
{
    if (count < *room)
        return list;
    *room = *room ? 2 * *room : 256;
    list = realloc(list, *room * size);
    assert(list);
    return list;
}

/* Index of the entry with that zxid, or of the first above. */
static size_t place(const struct check *check, uint64_t zxid)
{
    size_t low = 0, high = check->count;
    if (high > 0 && check->order[high - 1].item->zxid == zxid)
        return high - 1;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (check->order[middle].item->zxid < zxid)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* --- terms --- */

static struct term *term_of(struct cluster *cluster, uint32_t epoch)
{
    struct check *check = cluster->check;
    for (size_t i = check->term_count; i-- > 0;)
        if (check->terms[i].epoch == epoch)
            return &check->terms[i];
    return NULL;
}

uint64_t check_committed(const struct cluster *cluster)
{
    const struct check *check = cluster->check;
    return check->count > 0 ? check->order[check->count - 1].item->zxid : 0;
}

/* PrimaryIntegrity, so far: what anyone has delivered is in the new leader's history. What is delivered later of
 * earlier epochs is looked at then. */
void check_leads(struct cluster *cluster, uint32_t id, uint32_t epoch, uint64_t last, uint64_t delivered)
{
    struct check *check = cluster->check;
    const struct term *known = term_of(cluster, epoch);
    cluster->outcome->counts.leaders++;
    if (cluster->may_fork)
        return;
    if (known && known->leader != id)
        violated(cluster, "Leadership", "replicas %u and %u both lead epoch %u", known->leader, id, epoch);
    if (known)
        return;
    size_t later = place(check, (uint64_t)epoch << 32); /* what a later leader got through does not concern it */
    if (later > 0 && last < check->order[later - 1].item->zxid)
        violated(cluster, "PrimaryIntegrity", "replica %u leads epoch %u from " X ", but " X " is delivered", id, epoch,
                 last, check->order[later - 1].item->zxid);
    if (delivered < last)
        violated(cluster, "PrimaryIntegrity", "replica %u leads epoch %u from " X ", but has delivered only " X, id,
                 epoch, last, delivered);
    check->terms = grown(check->terms, check->term_count, &check->term_room, sizeof *check->terms);
    check->terms[check->term_count++] = (struct term){.epoch = epoch, .leader = id, .initial = last};
}

void check_follows(struct cluster *cluster, uint32_t id, uint32_t epoch, uint64_t delivered)
{
    const struct term *term = term_of(cluster, epoch);
    if (cluster->may_fork)
        return;
    if (!term)
        violated(cluster, "Leadership", "replica %u follows in epoch %u, which nobody leads", id, epoch);
    else if (delivered < term->initial)
        violated(cluster, "InitialHistory", "replica %u follows in epoch %u from " X ", of " X, id, epoch, delivered,
                 term->initial);
}

/* --- proposals --- */

static struct proposal *slot(struct check *check, uint64_t zxid)
{
    size_t at = (size_t)mix(zxid) & (check->proposal_room - 1);
    while (check->proposals[at].zxid != 0 && check->proposals[at].zxid != zxid)
        at = (at + 1) & (check->proposal_room - 1);
    return &check->proposals[at];
}

static void grow_proposals(struct check *check)
{
    struct proposal *old = check->proposals;
    size_t room = check->proposal_room;
    check->proposal_room = room ? 2 * room : 1024;
    check->proposals = calloc(check->proposal_room, sizeof *check->proposals);
    assert(check->proposals);
    for (size_t i = 0; i < room; i++)
        if (old[i].zxid != 0)
            *slot(check, old[i].zxid) = old[i];
    free(old);
}

/* A leader may log these requests when its history is committed, and apply that history afterwards. A follower, which
 * may lag by any amount, sends the same requests. The exception is the name of a data directory, which repeats what
 * that directory's replica has said. */
static bool needs_no_state(struct cluster *cluster, const struct item *item)
{
    struct entry entry;
    item_decode(cluster, item, &entry);
    const struct request *request = &entry.request;
    if (entry.session != 0)
        return false;
    switch (request->kind) {
    case OP_CREATE_SESSION:
    case OP_SET_MEMBER:
        return true;
    case OP_CLOSE_SESSION:
        return request->close_session.reason == CLOSE_BY_OWNER;
    case OP_CREDENTIAL:
        return request->credential.action == CREDENTIAL_SEEN;
    case OP_SET_ACL: /* The request names the version of the ACL that it replaces. */
        return request->set_acl.at.id == ROOT_ID && request->set_acl.at.path.len == 0;
    default:
        return false;
    }
}

void check_proposes(struct cluster *cluster, uint32_t id, const struct item *item, uint64_t delivered)
{
    struct check *check = cluster->check;
    struct term *term = term_of(cluster, epoch_of(item->zxid));
    if (cluster->may_fork)
        return;
    if (!term || term->leader != id) {
        violated(cluster, "Leadership", "replica %u broadcasts " X " without leading its epoch", id, item->zxid);
        return;
    }
    if (delivered < term->initial && !needs_no_state(cluster, item))
        violated(cluster, "PrimaryIntegrity", "replica %u broadcasts " X " having delivered " X " of " X, id,
                 item->zxid, delivered, term->initial);
    if (2 * check->proposal_count >= check->proposal_room)
        grow_proposals(check);
    struct proposal *proposal = slot(check, item->zxid);
    if (proposal->zxid != 0 && proposal->hash != item->hash && !members_alone(cluster, id))
        violated(cluster, "Leadership", "replica %u gives " X " to two proposals", id, item->zxid);
    check->proposal_count += proposal->zxid == 0;
    *proposal = (struct proposal){item->zxid, item->hash};
}

/* Results change nothing. What a later leader has delivered does not count, because the result is then lost. */
void check_predicts(struct cluster *cluster, uint32_t id, uint32_t epoch, uint64_t applied)
{
    const struct check *check = cluster->check;
    struct entry entry;
    for (size_t i = place(check, applied + 1); i < check->count && epoch_of(check->order[i].item->zxid) == epoch; i++) {
        item_decode(cluster, check->order[i].item, &entry);
        if (entry.request.kind != OP_RESULT)
            violated(cluster, "Predicted", "replica %u tries a request at " X ", but " X " is delivered", id, applied,
                     entry.zxid);
    }
}

/* --- deliveries --- */

static void check_primaries(struct cluster *cluster, uint32_t id, const struct item *item)
{
    const struct check *check = cluster->check;
    uint64_t zxid = item->zxid, last = check_committed(cluster);
    const struct proposal *proposal = check->proposal_room ? slot(cluster->check, zxid) : NULL;
    if (!proposal || proposal->zxid == 0 || proposal->hash != item->hash)
        violated(cluster, "Integrity", "replica %u delivers " X ", which nobody broadcast so", id, zxid);
    if (zxid <= last)
        violated(cluster, "TotalOrder", "replica %u delivers " X " after " X, id, zxid, last);
    if (epoch_of(zxid) < epoch_of(last))
        violated(cluster, "GlobalPrimaryOrder", "replica %u delivers " X " after " X, id, zxid, last);
    bool next = epoch_of(zxid) == epoch_of(last) ? zxid == last + 1 : (uint32_t)zxid == 1;
    if (!next)
        violated(cluster, "LocalPrimaryOrder", "replica %u delivers " X " after " X, id, zxid, last);
    for (size_t i = 0; i < check->term_count; i++) {
        const struct term *term = &check->terms[i];
        if (term->epoch > epoch_of(zxid) && zxid > term->initial)
            violated(cluster, "PrimaryIntegrity", "replica %u delivers " X ", which the leader of epoch %u never had",
                     id, zxid, term->epoch);
    }
}

const struct state *check_state(const struct cluster *cluster)
{
    return cluster->check->state;
}

const struct item *check_entry(const struct cluster *cluster, size_t index)
{
    return index < cluster->check->count ? cluster->check->order[index].item : NULL;
}

struct secrets *check_secrets(const struct cluster *cluster)
{
    return cluster->check->secrets;
}

struct bytes check_membership(const struct cluster *cluster)
{
    uint64_t zxid;
    return state_membership(cluster->check->state, &zxid);
}

static void trace_entry(struct cluster *cluster, const struct entry *entry, const struct result *result)
{
    const struct changes *changes = &cluster->check->changes;
    trace(cluster, "entry " X " of session %" PRIu64 ", operation %d: %s", entry->zxid, entry->session,
          entry->request.kind, error_name(result->code));
    for (const struct change *change = changes->list; change < changes->list + changes->count; change++)
        trace(cluster, "  change %d of %" PRIu64 " (name %" PRIu64 "): %" PRIu64 "/%s %" PRIu64 "/%s", change->kind,
              change->id, change->name_id, change->parent, change->name, change->to_parent,
              change->to_name ? change->to_name : "");
}

/* The first delivery of an entry: the reference goes on. */
static void extend(struct cluster *cluster, uint32_t id, struct item *item)
{
    struct check *check = cluster->check;
    struct entry entry;
    struct result result;
    check_primaries(cluster, id, item);
    if (!members_hold(cluster, item))
        violated(cluster, "Durability", "replica %u delivers " X ", which is not durable on a majority", id,
                 item->zxid);
    if (cluster->outcome->failed)
        return;
    item_decode(cluster, item, &entry);
    if (entry.stamp_ns < state_stamp_ns(check->state))
        violated(cluster, "TotalOrder", "the stamp of " X " goes back", item->zxid);
    const bool cleans_up = grants_cleans_up(check->state, &entry);
    state_apply(check->state, &entry, &result, &check->changes);
    check->order = grown(check->order, check->count, &check->room, sizeof *check->order);
    check->order[check->count++] =
        (struct reference_entry){item_ref(item), state_digest(check->state), result.id, result.code, result.none};
    if (cluster->options.trace)
        trace_entry(cluster, &entry, &result);
    note(cluster, 'E', item->zxid, state_digest(check->state));
    cluster->outcome->counts.entries++;
    history_applied(cluster, &entry, &result);
    drafts_applied(cluster, &check->changes);
    tree_note_sizes(cluster, &check->changes);
    files_applied(cluster, &entry, &result, &check->changes);
    locks_applied(cluster, &entry, &result);
    lives_applied(cluster, &entry, &result);
    grants_applied(cluster, &entry, &result, cleans_up);
    secrets_applied(check->secrets, check->state, &entry, &result, &check->changes);
}

void check_commits(struct cluster *cluster, uint32_t id, uint64_t after, struct item *item)
{
    const struct check *check = cluster->check;
    size_t index = after == 0 ? 0 : place(check, after) + 1;
    if (cluster->outcome->failed || cluster->may_fork)
        return;
    if (after > check_committed(cluster))
        violated(cluster, "PrefixConsistency", "replica %u stands at " X ", which nobody delivered", id, after);
    else if (index >= check->count)
        extend(cluster, id, item);
    else if (check->order[index].item->zxid != item->zxid || check->order[index].item->hash != item->hash)
        violated(cluster, "PrefixConsistency", "replica %u delivers " X " after " X "; others deliver " X "%s", id,
                 item->zxid, after, check->order[index].item->zxid,
                 check->order[index].item->zxid == item->zxid ? ", another entry" : "");
}

/* --- states --- */

void check_applied(struct cluster *cluster, uint32_t id, uint64_t zxid, uint64_t digest, const struct result *result)
{
    const struct check *check = cluster->check;
    size_t index = place(check, zxid);
    if (cluster->may_fork)
        return;
    if (index >= check->count || check->order[index].item->zxid != zxid) {
        violated(cluster, "Agreement", "replica %u has applied " X ", which nobody delivered", id, zxid);
        return;
    }
    const struct reference_entry *entry = &check->order[index];
    if (entry->digest != digest)
        violated(cluster, "Digest", "replica %u has another state at " X, id, zxid);
    if (entry->none != result->none ||
        (!result->none && (entry->code != result->code || entry->result_id != result->id)))
        violated(cluster, "Digest", "replica %u has another result of " X ": %s", id, zxid, error_name(result->code));
}

void check_loaded(struct cluster *cluster, uint32_t id, const struct state *state)
{
    const struct check *check = cluster->check;
    uint64_t zxid = state_zxid(state);
    if (zxid == 0 || cluster->may_fork)
        return;
    size_t index = place(check, zxid);
    if (index >= check->count || check->order[index].item->zxid != zxid)
        violated(cluster, "Agreement", "replica %u has a snapshot of " X ", which nobody delivered", id, zxid);
    else if (check->order[index].digest != state_digest(state))
        violated(cluster, "Digest", "replica %u has loaded another state at " X, id, zxid);
}

void check_end(struct cluster *cluster)
{
    history_end(cluster);
}
