/* Checks Lease and Trust of contract.h. */
#include <inttypes.h>
#include <string.h>

#include "fs/client/client_internal.h"
#include "proto/base/number.h"
#include "replica/state/access/access.h"
#include "replica/state/access/credentials.h"
#include "replica/state/apply/apply.h"
#include "replica/state/principal.h"
#include "tests/sim/check_internal.h"
#include "tests/sim/mount.h"
#include "tests/sim/server_internal.h"

/* A mount gives up at 7/8 of its timeout, which leaves room for the drift of the clocks. The leader's clock may be fast
 * by 2 %. A ZooKeeper client may use all of its timeout. */
enum { MOUNT_LEASE_PERCENT = 97, PERCENT = 100 };

/* A mount's clock may be slow by 0.5 %, and counts whole milliseconds. */
enum { MOUNT_TRUST_PERCENT = 88, ROUNDING_US = 2 * MS };

/* --- the mount's half --- */

static struct renewal *find_renewal(const struct check *check, const uint8_t *nonce)
{
    for (size_t i = check->renewal_count; i-- > 0;)
        if (memcmp(check->renewals[i].nonce, nonce, SESSION_NONCE_BYTES) == 0)
            return &check->renewals[i];
    return NULL;
}

static void note_creation(struct cluster *cluster, const uint8_t *nonce)
{
    struct check *check = cluster->check;
    if (find_renewal(check, nonce))
        return;
    check->renewals = grown(check->renewals, check->renewal_count, &check->renewal_room, sizeof *check->renewals);
    struct renewal *renewal = &check->renewals[check->renewal_count++];
    memcpy(renewal->nonce, nonce, SESSION_NONCE_BYTES);
    renewal->asked_us = cluster->now_us;
}

static void note_renewal(const struct check *check, const uint8_t *nonce, uint64_t asked_us)
{
    struct renewal *renewal = find_renewal(check, nonce);
    if (renewal)
        renewal->asked_us = number_max(renewal->asked_us, asked_us);
}

void leases_check_trust(struct mount *mount)
{
    struct client_identity identity;
    struct client_info info;
    learner_info(mount->client->learner, clock_boot_ms(), &info);
    if (info.remaining_ms <= 0 || !CONTRACT_IS_ENFORCED)
        return;
    struct cluster *cluster = mount->cluster;
    learner_identity(mount->client->learner, &identity);
    const struct renewal *renewal = find_renewal(cluster->check, identity.nonce);
    const uint64_t for_us = (uint64_t)info.session_timeout_ms * MS * MOUNT_TRUST_PERCENT / PERCENT + ROUNDING_US;
    const uint64_t allowed_us = renewal ? renewal->asked_us + for_us : 0;
    const uint64_t until_us = cluster->now_us + (uint64_t)info.remaining_ms * MS;
    if (until_us > allowed_us)
        violated(cluster, "Trust", "mount %u counts on session %" PRIu64 " for %" PRIu64 " us longer than its lease",
                 mount->index, info.session, until_us - allowed_us);
}

/* --- the leader's half --- */

static struct lease *lease_of(const struct server *server, uint64_t session)
{
    return &server->cluster->check->leases[mix(session) % SESSIONS];
}

/* Returns 0 if this leader owes the session nothing. It is not bound by a later leader, because it can commit no more.
 */
static uint64_t owed_until_us(const struct server *server, uint64_t session)
{
    const struct lease *lease = lease_of(server, session);
    return lease->session == session && lease->epoch <= zab_epoch(server->replica->ensemble.zab) ? lease->until_us : 0;
}

static uint64_t process_now_us(const struct server *server)
{
    return number_max(server->cluster->now_us, server->process.blocked_us);
}

void leases_grant(struct server *server, uint64_t session, uint64_t asked_us)
{
    const struct replica *replica = server->replica;
    const struct items *log = &server->log;
    struct session_info info;
    if (server->dead)
        return;
    const bool lives = state_session(replica->state, session, &info) && !info.closing;
    require(server, lives, "Lease", "renews session %" PRIu64 ", which has ended", session);
    log_follow(server);
    for (size_t i = items_after(log, state_zxid(replica->state)); i < log->count; i++)
        require(server, log->list[i]->expired_session != session, "Lease",
                "renews session %" PRIu64 ", which expires at %" PRIx64, session, log->list[i]->zxid);
    if (lives)
        note_renewal(server->cluster->check, info.nonce, asked_us);
    if (!lives || server->cluster->may_fork) /* The sessions of two histories may share ids. */
        return;
    const uint64_t for_us = (uint64_t)info.timeout_ms * MS * (info.client ? PERCENT : MOUNT_LEASE_PERCENT) / PERCENT;
    if (asked_us + for_us > owed_until_us(server, session) &&
        lease_of(server, session)->epoch <= zab_epoch(replica->ensemble.zab))
        *lease_of(server, session) = (struct lease){session, asked_us + for_us, zab_epoch(replica->ensemble.zab)};
}

/* A session that the table lacks would never expire, and one that the state lacks would be renewed. */
void leases_check_table(struct server *server)
{
    struct replica *replica = server->replica;
    struct session_info info;
    unsigned count = 0;
    if (server->contract.table_zxid == state_zxid(replica->state))
        return;
    server->contract.table_zxid = state_zxid(replica->state);
    for (uint64_t id = 0; state_next_session(replica->state, &id, &info); count++)
        require(server, session_table_find(&replica->session_table, info.id), "Lease",
                "keeps no time for session %" PRIu64, info.id);
    require(server, count == HASH_COUNT(replica->session_table.sessions), "Lease", "keeps a session that has ended");
}

void leases_check_deadlines(struct server *server)
{
    const struct session_table *table = &server->replica->session_table;
    if (!replica_leads(server->replica))
        return;
    const uint64_t now_ms = table->now_ms + (clock_ms() - table->clock_ms);
    for (const struct live_session *session = table->sessions; session; session = session->hh.next) {
        const uint64_t deadline_ms = number_max(session_table_deadline_ms(session), now_ms);
        require(server, process_now_us(server) + (deadline_ms - now_ms) * MS >= owed_until_us(server, session->id),
                "Lease", "would end session %" PRIu64 " before its lease", session->id);
    }
}

/* PrimaryIntegrity shows that what such a leader proposes is never delivered, so no client gets an answer. */
static bool is_deposed(const struct server *server)
{
    const struct check *check = server->cluster->check;
    for (size_t i = 0; i < check->term_count; i++)
        if (check->terms[i].epoch > zab_epoch(server->replica->ensemble.zab))
            return true;
    return false;
}

/* The session of a revoked key ends at once. */
static bool is_revoked(const struct state *state, const struct session_info *info)
{
    return state_host_is_revoked(state, info) ||
           (info->principal != PRINCIPAL_MOUNT && !principal_has_access(state, info->principal));
}

/* A client that takes its session over trusts that session from its request on. A session whose close is applied gets
 * a second close when its znodes are deleted. */
void leases_check_proposal(struct server *server, const struct item *item)
{
    struct session_info info;
    struct entry entry;
    const uint64_t session = item->expired_session;
    item_decode(server->cluster, item, &entry);
    if (entry.request.kind == OP_CREATE_SESSION)
        note_creation(server->cluster, entry.request.create_session.nonce);
    if (entry.request.kind == OP_TAKE_SESSION && !is_deposed(server))
        leases_grant(server, entry.request.take_session.session, server->cluster->now_us);
    if (session != 0 && state_session(server->replica->state, session, &info) && !info.closing &&
        !is_revoked(server->replica->state, &info))
        require(server, process_now_us(server) >= owed_until_us(server, session), "Lease",
                "ends session %" PRIu64 " before its lease", session);
}
