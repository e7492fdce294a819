#include "replica/state/zk_origin.h"

#include "replica/state/base/hash.h"
#include "replica/state/base/wire.h"
#include "replica/state/record.h"

const struct zk_origin *state_zk_origin(const struct state *state)
{
    return &state->zk_origin;
}

bool state_is_pending(const struct state *state)
{
    return state->zk_origin.zxid != 0 && state->zk_origin.begun_zxid == 0;
}

bool state_has_replaced(const struct state *state, uint64_t zxid)
{
    return zxid < state->zk_origin.begun_zxid;
}

uint64_t state_keys_digest(const struct state *state)
{
    uint64_t sum = state->principals_sum;
    for (const struct credential *each = credential_next(&state->credentials, 0); each != NULL;
         each = credential_next(&state->credentials, each->id))
        sum += hash_bytes(each->key, sizeof each->key, each->id);
    return sum;
}

/* --- sessions --- */

/* A replica gives each other client a random nonce, so the nonce can mark these sessions. */
struct session_info session_from_zookeeper(uint64_t id, uint32_t timeout_ms)
{
    struct session_info info = {.id = id, .timeout_ms = timeout_ms, .host = "zk moved", .client = true};
    put_u64(&(struct writer){info.nonce}, id);
    return info;
}

bool session_is_from_zookeeper(const struct state *state, const struct session_info *info)
{
    const struct session_info moved = session_from_zookeeper(info->id, info->timeout_ms);
    return state->zk_origin.zxid != 0 && session_has_derived_password(info) &&
           memcmp(info->nonce, moved.nonce, sizeof moved.nonce) == 0;
}

bool session_has_derived_password(const struct session_info *info)
{
    static const uint8_t zeros[SESSION_HASH_BYTES];
    return info->client && memcmp(info->secret_hash, zeros, sizeof zeros) == 0;
}

/* --- the record in snapshots --- */

size_t record_zk_origin(const struct state *state, uint8_t to[RECORD_HEAD_MAX_BYTES])
{
    const struct zk_origin *origin = &state->zk_origin;
    struct writer out = {to};
    if (origin->zxid == 0)
        return 0;
    put_u64(&out, origin->zxid);
    put_u64(&out, origin->begun_zxid);
    put_u64(&out, origin->renamed_zxid);
    put_bytes(&out, origin->cluster, sizeof origin->cluster);
    return (size_t)(out.at - to);
}

int record_read_zk_origin(struct bytes from, struct state *state)
{
    struct reader in = {from.at, from.len, false};
    struct zk_origin origin = {.zxid = get_u64(&in)};
    origin.begun_zxid = get_u64(&in);
    origin.renamed_zxid = get_u64(&in);
    get_copy(&in, origin.cluster, sizeof origin.cluster);
    if (in.bad || in.left > 0 || state->version < STATE_VERSION_ZK_ORIGIN || state->zk_origin.zxid != 0)
        return ERR_CORRUPT;
    if (origin.zxid == 0 || origin.zxid > state->zxid || origin.begun_zxid > state->zxid ||
        origin.renamed_zxid > state->zxid)
        return ERR_CORRUPT;
    state->zk_origin = origin;
    return ERR_OK;
}
