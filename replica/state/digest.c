/* digest.c - one number for everything that a later entry can depend on: a sum of hashes, kept up to date. */
#include <string.h>

#include "replica/state/base/hash.h"
#include "replica/state/record.h"

enum {
    SEED_NODE = 1,
    SEED_SESSION,
    SEED_RESULT,
    SEED_GLOBALS,
    SEED_MEMBER,
    SEED_LOCK,
    SEED_PRINCIPAL,
    SEED_MEMBERSHIP,
    SEED_TIME_BASE,
    SEED_LIMITS,
    SEED_FILE_LIMIT,
    SEED_DRAFT,
    SEED_ZK_ORIGIN
};

uint64_t digest_node(const struct node *node)
{
    uint8_t head[RECORD_HEAD_MAX_BYTES];
    return digest_head((struct bytes){head, record_node(node, head)});
}

uint64_t digest_head(struct bytes head)
{
    return hash_bytes(head.at, head.len, SEED_NODE);
}

uint64_t digest_session(const struct session *session)
{
    uint8_t head[RECORD_HEAD_MAX_BYTES];
    const uint64_t sum = hash_bytes(head, record_session(session, head), SEED_SESSION) + session->results_sum;
    return sum + (session->draft == NULL ? 0 : hash_bytes(head, draft_record(session, head), SEED_DRAFT));
}

uint64_t digest_result(uint64_t number, const struct kept_result *result, uint64_t session)
{
    uint8_t record[RECORD_RESULT_MAX_BYTES];
    return hash_bytes(record, record_result(number, result, record), hash_mix(session) + SEED_RESULT);
}

uint64_t digest_lock(const struct lock *lock)
{
    uint8_t record[RECORD_HEAD_MAX_BYTES];
    return hash_bytes(record, record_lock(lock, record), SEED_LOCK);
}

static uint64_t digest_globals(const struct state *state)
{
    uint8_t record[RECORD_HEAD_MAX_BYTES];
    const uint64_t globals = hash_bytes(record, record_globals(state, record), SEED_GLOBALS);
    const size_t len = record_time_base(state, record);
    return globals + (len > 0 ? hash_bytes(record, len, SEED_TIME_BASE) : 0);
}

static uint64_t digest_zk_origin(const struct state *state)
{
    uint8_t record[RECORD_HEAD_MAX_BYTES];
    const size_t len = record_zk_origin(state, record);
    return len > 0 ? hash_bytes(record, len, SEED_ZK_ORIGIN) : 0;
}

static uint64_t digest_members(const struct state *state)
{
    uint64_t sum = 0;
    uint8_t record[RECORD_HEAD_MAX_BYTES];
    for (size_t i = 0; i < state->member_count; i++)
        sum += hash_bytes(record, record_member(&state->members[i], record), SEED_MEMBER);
    if (state->membership != NULL)
        sum += hash_bytes(record, record_membership(state, record), SEED_MEMBERSHIP);
    return sum;
}

static uint64_t digest_limits(const struct state *state)
{
    uint8_t tree[TREE_LIMIT_RECORD_BYTES], file[FILE_LIMIT_RECORD_BYTES];
    const size_t tree_len = tree_limit_record(state, tree), file_len = file_limit_record(state, file);
    return (tree_len == 0 ? 0 : hash_bytes(tree, tree_len, SEED_LIMITS)) +
           (file_len == 0 ? 0 : hash_bytes(file, file_len, SEED_FILE_LIMIT));
}

uint64_t digest_all_principals(const struct state *state)
{
    uint64_t sum = 0;
    uint8_t record[RECORD_HEAD_MAX_BYTES];
    for (size_t i = 0; i < state->principal_count; i++)
        sum += hash_bytes(record, record_principal(&state->principals[i], record), SEED_PRINCIPAL);
    return sum;
}

uint64_t state_digest(const struct state *state)
{
    return state->nodes_sum + state->sessions_sum + state->locks.sum + state->principals_sum + state->credentials.sum +
           digest_globals(state) + digest_members(state) + digest_limits(state) + digest_zk_origin(state);
}

static uint64_t results_sum(const struct session *session)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < session->kept; i++)
        sum += digest_result(session_kept_number(session, i), session_kept(session, i), session->info.id);
    return sum;
}

uint64_t digest_all_sessions(const struct state *state)
{
    uint64_t sum = 0;
    for (struct session *session = session_first(state); session != NULL; session = session_next(state, session))
        sum += digest_session(session) - session->results_sum + results_sum(session);
    return sum;
}
