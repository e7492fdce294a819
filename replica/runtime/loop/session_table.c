#include "replica/runtime/loop/session_table.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/apply/apply.h"
#include "replica/state/state.h"

/* A longer gap between two turns of the loop counts as this machine's pause, not as the mounts' silence. */
enum { PAUSE_MS = 1000 };
/* A mount gives up before its timeout, but a ZooKeeper client may use all of its timeout (replica/zk/lease.h). The
 * leader therefore adds this part of the timeout for the network's delay and the drift of the clocks. */
enum { CLIENT_MARGIN_SHARE = 20 };

void session_table_load(struct session_table *table, const struct state *state)
{
    struct session_info info;
    uint64_t id = 0;
    while (state_next_session(state, &id, &info)) {
        session_table_add(table, &info)->number = info.last_number;
        if (info.closing)
            session_table_note_leftovers(table, state, info.id);
    }
}

void session_table_free(struct session_table *table)
{
    struct live_session *session = table->sessions;
    HASH_CLEAR(hh, table->sessions);
    table->clients = 0;
    while (session) {
        struct live_session *next = session->hh.next;
        free(session);
        session = next;
    }
}

struct live_session *session_table_find(struct session_table *table, uint64_t id)
{
    struct live_session *session = NULL;
    HASH_FIND(hh, table->sessions, &id, sizeof id, session);
    return session;
}

struct live_session *session_table_add(struct session_table *table, const struct session_info *info)
{
    struct live_session *session = mem_new(sizeof *session);
    session->id = info->id;
    session->timeout_ms = info->timeout_ms;
    session->is_client = info->client;
    table->clients += info->client;
    HASH_ADD(hh, table->sessions, id, sizeof session->id, session);
    session_table_heard(table, session);
    return session;
}

void session_table_remove(struct session_table *table, struct live_session *session)
{
    HASH_DELETE(hh, table->sessions, session);
    table->clients -= session->is_client;
    free(session);
}

bool session_table_has_clients(const struct session_table *table)
{
    return table->clients > 0;
}

uint64_t session_table_deadline_ms(const struct live_session *session)
{
    return session->heard + session->timeout_ms + (session->is_client ? session->timeout_ms / CLIENT_MARGIN_SHARE : 0);
}

bool session_table_serves(const struct live_session *session)
{
    return session && !session->closing && !session->is_ended;
}

void session_table_heard(struct session_table *table, struct live_session *session)
{
    session->heard = table->now_ms;
    table->expiry_ms = number_min(table->expiry_ms, session_table_deadline_ms(session));
}

void session_table_hear_all(struct session_table *table)
{
    table->expiry_ms = table->now_ms;
    for (struct live_session *session = table->sessions; session; session = session->hh.next)
        session->heard = table->now_ms;
}

void session_table_pass_time(struct session_table *table, uint64_t clock_ms)
{
    uint64_t elapsed_ms = clock_ms - table->clock_ms;
    table->now_ms += elapsed_ms < PAUSE_MS ? elapsed_ms : PAUSE_MS;
    table->clock_ms = clock_ms;
}

/* The client will trust the session from its request on, so no expiry may slip in before the entry is applied. */
void session_table_take(struct session_table *table, struct live_session *session, uint32_t timeout_ms)
{
    session->timeout_ms = (uint32_t)number_max(session->timeout_ms, timeout_ms);
    session_table_heard(table, session);
    session->number = session_number_taken(session->number);
    session->asked_resend = false;
}

/* A leader that did not propose the takeover itself still has the session's old number. */
void session_table_taken(struct session_table *table, const struct state *state, uint64_t id)
{
    struct live_session *session = session_table_find(table, id);
    struct session_info info;
    if (!session || !state_session(state, id, &info))
        return;
    session->timeout_ms = info.timeout_ms;
    if (session->number < info.last_number)
        session->number = info.last_number;
    session_table_heard(table, session);
}

void session_table_close(struct live_session *session, uint64_t zxid)
{
    session->closing = true;
    session->close_zxid = zxid;
}

bool session_table_note_leftovers(struct session_table *table, const struct state *state, uint64_t id)
{
    struct live_session *session = session_table_find(table, id);
    struct session_info info;
    if (!session || !state_session(state, id, &info))
        return false;
    session->closing = session->has_leftovers = table->sweeps = true;
    return true;
}

void session_table_number(struct session_table *table, const struct state *state)
{
    struct session_info info;
    for (struct live_session *session = table->sessions; session; session = session->hh.next) {
        bool known = state_session(state, session->id, &info);
        assert(known); /* sessions come and go with apply */
        session->number = info.last_number;
        session->results = (struct result_run){0};
        session->asked_resend = false;
    }
}

void session_table_cut(struct session_table *table, uint64_t zxid)
{
    for (struct live_session *session = table->sessions; session; session = session->hh.next)
        if (session->close_zxid > zxid)
            session->closing = session->has_leftovers;
    table->sweep_zxid = number_min(table->sweep_zxid, zxid);
    table->expiry_ms = table->now_ms; /* The last scan has left out the sessions that were closing. */
}

void session_table_withdraw(struct session_table *table, const struct state *state)
{
    session_table_number(table, state);
    for (struct live_session *session = table->sessions; session; session = session->hh.next)
        session->closing = session->has_leftovers;
    table->sweep_zxid = 0;
}

void session_hash_secret(const uint8_t *secret, uint8_t *hash)
{
    crypto_generichash(hash, SESSION_HASH_BYTES, secret, SESSION_SECRET_BYTES, NULL, 0);
}

bool session_has_secret(const struct session_info *info, const uint8_t *secret)
{
    uint8_t hash[SESSION_HASH_BYTES];
    session_hash_secret(secret, hash);
    return sodium_memcmp(hash, info->secret_hash, sizeof hash) == 0;
}
