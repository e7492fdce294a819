#include "tests/support/snapshot_mend.h"

#include "replica/state/apply/state_check.h"
#include "replica/state/base/wire.h"
#include "replica/state/load/record_read.h"
#include "replica/state/record.h"

enum { GLOBALS_AT = SNAPSHOT_MAGIC_BYTES + 4 };

/* Returns the record's share of the digest. The state `sum` serves only to accumulate that share. */
static uint64_t count_record(struct state *sum, uint8_t kind, struct bytes payload)
{
    struct node *node;
    uint64_t parent;
    size_t head_len;
    if (kind == RECORD_GLOBALS && payload.len > GLOBALS_AT)
        record_read_globals((struct bytes){(const uint8_t *)payload.at + GLOBALS_AT, payload.len - GLOBALS_AT}, sum);
    if (kind == RECORD_SESSION)
        record_read_session(payload, sum);
    if (kind == RECORD_TIME_BASE)
        record_read_time_base(payload, sum);
    if (kind == RECORD_MEMBER)
        record_read_member(payload, sum);
    if (kind == RECORD_MEMBERSHIP)
        record_read_membership(payload, sum);
    if (kind == RECORD_PRINCIPAL)
        record_read_principal(payload, sum);
    if (kind == RECORD_LIMITS)
        tree_limit_read(payload, sum);
    if (kind == RECORD_LOCK)
        record_read_lock(payload, sum);
    if (kind != RECORD_NODE || record_read_node(payload, &node, &parent, &head_len) != ERR_OK)
        return 0;
    sum->nodes_sum += digest_head((struct bytes){payload.at, head_len});
    node_free(node);
    return 1;
}

size_t snapshot_mend(uint8_t *bytes, size_t len)
{
    struct state *sum = state_blank();
    uint64_t nodes = 0;
    size_t at = 0;
    while (len - at >= RECORD_FRAME_BYTES && bytes[at + 4] != RECORD_END) {
        struct reader in = {bytes + at, len - at, false};
        uint32_t payload_len = get_u32(&in);
        uint8_t kind = get_u8(&in);
        struct bytes payload = get_bytes(&in, payload_len);
        if (in.bad)
            break;
        nodes += count_record(sum, kind, payload);
        at += RECORD_FRAME_BYTES + payload_len;
    }
    sum->sessions_sum = digest_all_sessions(sum);
    sum->locks.sum = digest_all_locks(sum);
    struct writer out = {bytes + at};
    put_u32(&out, SNAPSHOT_END_BYTES - RECORD_FRAME_BYTES);
    put_u8(&out, RECORD_END);
    put_u64(&out, nodes);
    put_u64(&out, state_digest(sum));
    state_free(sum);
    return at + SNAPSHOT_END_BYTES;
}
