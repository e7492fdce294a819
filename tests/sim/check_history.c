/* What programs asked for and were told, against the reference; at the end whether it is linearizable. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "tests/sim/check_internal.h"
#include "tests/sim/drafts.h"
#include "tests/sim/files/files.h"
#include "tests/sim/linearizable.h"
#include "tests/sim/mount.h"
#include "tests/sim/zk.h"
#include "tests/support/error_name.h"

#define LLU(x) ((unsigned long long)(x))

/* --- calls --- */

uint64_t check_next_uid(const struct cluster *cluster)
{
    return cluster->check->op_count + 1;
}

struct op *check_called(struct cluster *cluster, struct op new)
{
    struct check *check = cluster->check;
    struct op *op = malloc(sizeof *op);
    assert(op);
    *op = new;
    op->uid = check_next_uid(cluster);
    op->called_us = cluster->now_us;
    op->committed = check_committed(cluster);
    if (op->hash != 0) {
        struct op **bucket = &check->ops[op->hash % BUCKETS];
        op->next = *bucket;
        *bucket = op;
    }
    if (check->op_count == check->op_room) {
        check->op_room = check->op_room ? 2 * check->op_room : 256;
        check->all = realloc(check->all, check->op_room * sizeof(struct op *));
        assert(check->all);
    }
    check->all[check->op_count++] = op;
    return op;
}

static void check_read(struct cluster *cluster, const struct op *op, const struct result *result)
{
    if (result->code == ERR_OK && result->zxid < op->committed)
        violated(cluster, "Sync", "a sync of mount %u gives %llx, but %llx was committed before it", op->mount,
                 LLU(result->zxid), LLU(op->committed));
}

/* The leader may log only the result of a request that changes nothing. */
static bool is_logged_result(const struct check *check, uint64_t zxid)
{
    return check->result_count > 0 && bsearch(&zxid, check->results, check->result_count, sizeof zxid, number_compare);
}

static void note_logged_result(struct check *check, uint64_t zxid)
{
    check->results = mem_reserve(check->results, &check->result_room, check->result_count + 1, sizeof zxid);
    check->results[check->result_count++] = zxid;
}

void check_returned(struct cluster *cluster, struct op *op, bool definite, const struct result *result)
{
    struct cluster_counts *counts = &cluster->outcome->counts;
    if (op->returned)
        violated(cluster, "ExactlyOnce", "#%llu of mount %u returns twice", LLU(op->uid), op->mount);
    op->returned = true;
    op->definite = definite;
    op->code = result->code;
    op->zxid = result->zxid;
    op->returned_us = cluster->now_us;
    note(cluster, 'H', op->uid, (uint64_t)result->code << 48 ^ result->zxid);
    if (op->type == DO_GET) {
        counts->synced += result->code == ERR_OK;
        check_read(cluster, op, result);
    } else if (!definite) {
        counts->unknown++;
    } else if (op->zxid == 0) {
        counts->refused++;
        if (op->applied > 0)
            violated(cluster, "NotDone", "#%llu of mount %u was done at %llx, and told not to be: %s", LLU(op->uid),
                     op->mount, LLU(op->applied_zxid), error_name(op->code));
    } else if (op->type == DO_LOCK && op->applied == 0 && (op->code == ERR_ACCESS || op->code == ERR_BAD_VERSION)) {
        counts->refused++; /* see is_rewritten */
    } else if (op->applied == 0 && op->code != ERR_OK && is_logged_result(cluster->check, op->zxid)) {
        counts->refused++;
    } else {
        counts->written++;
        if (op->applied != 1 || op->applied_zxid != op->zxid || op->applied_code != op->code)
            violated(cluster, "Acknowledged", "#%llu of mount %u: told %s at %llx; done %u times, %s at %llx",
                     LLU(op->uid), op->mount, error_name(op->code), LLU(op->zxid), op->applied,
                     error_name(op->applied_code), LLU(op->applied_zxid));
    }
}

/* --- what the reference applies --- */

static struct op *find_op(struct cluster *cluster, uint64_t hash)
{
    struct op *op = cluster->check->ops[hash % BUCKETS];
    while (op && op->hash != hash)
        op = op->next;
    return op;
}

/* A replica replaces a lock that the key does not allow by a write to the root that must fail. The leader puts its
 * answer into a change of the members. */
static bool is_rewritten(const struct request *request)
{
    return request->kind == OP_SET_MEMBERS || (request->kind == OP_WRITE && request->write.version == INT64_MAX);
}

bool check_has_request(struct cluster *cluster, struct bytes encoded)
{
    return find_op(cluster, fingerprint(encoded.at, encoded.len, 0));
}

/* Of one session: in the order of the calls. */
static void check_fifo(struct cluster *cluster, const struct op *op, uint64_t session)
{
    struct check *check = cluster->check;
    uint64_t *last = &check->last_uid[session % SESSIONS];
    if (check->last_session[session % SESSIONS] != session)
        *last = 0;
    check->last_session[session % SESSIONS] = session;
    if (op->uid <= *last)
        violated(cluster, "Fifo", "#%llu of mount %u is done after #%llu", LLU(op->uid), op->mount, LLU(*last));
    *last = op->uid;
}

/* --- sessions --- */

/* Its close is committed. (That a leader which has been deposed and does not know it proposes one means nothing.) */
static void check_expires(struct cluster *cluster, uint64_t session)
{
    for (unsigned i = 0; i < cluster->mount_count; i++) {
        struct mount *mount = cluster->mounts[i];
        struct client_info info;
        mount_info(mount, &info);
        const bool keeps_access =
            mount->has_programs || mount->key_name == KEY_OF_MOUNT; /* Others can lose all grants. */
        if (info.session == session && info.remaining_ms > 0 && keeps_access)
            violated(cluster, "Expiry", "session %llu is closed for silence; mount %u counts on it for %lld ms more",
                     LLU(session), i, (long long)info.remaining_ms);
    }
}

/* While a founder is absent, the state version stays low. The leader then logs a check that fails in place of each
 * request that this version lacks. */
static bool is_refused_by_version(const struct cluster *cluster, const struct entry *entry, const struct result *result)
{
    return entry->request.kind == OP_CHECK && result->code == ERR_INVALID &&
           state_version(cluster->check->state) < STATE_VERSION;
}

static bool is_of_client(const struct cluster *cluster, const struct entry *entry)
{
    struct session_info info;
    return state_session(cluster->check->state, entry->session, &info) && info.client;
}

/* What the old connection of a ZooKeeper client still had under way: it is void. */
static bool is_left_behind(const struct cluster *cluster, const struct entry *entry)
{
    enum { CONNECTION_BITS = 32 };
    struct session_info info;
    return state_session(cluster->check->state, entry->session, &info) && info.client &&
           entry->number >> CONNECTION_BITS < info.last_number >> CONNECTION_BITS;
}

void history_applied(struct cluster *cluster, const struct entry *entry, const struct result *result)
{
    const struct op_close_session *close = &entry->request.close_session;
    if (entry->request.kind == OP_CLOSE_SESSION && close->reason == CLOSE_EXPIRED && result->code == ERR_OK)
        check_expires(cluster, close->session);
    zk_judge(cluster, entry, result);
    if (entry->session == 0 || (result->none && is_left_behind(cluster, entry)))
        return;
    if (result->none && !cluster->may_repeat_numbers)
        violated(cluster, "ExactlyOnce", "entry %llx, number %llu of session %llu, is a duplicate or leaves a gap",
                 LLU(entry->zxid), LLU(entry->number), LLU(entry->session));
    if (result->none || result->code == ERR_NO_SESSION)
        return;
    if (entry->request.beside_draft)
        drafts_overtaken(cluster, entry);
    if (entry->request.kind == OP_RESULT || is_refused_by_version(cluster, entry, result)) {
        note_logged_result(cluster->check, entry->zxid);
        return;
    }
    struct request asked = entry->request;
    asked.beside_draft = false; /* The client has added it. */
    int code = encode_request(&asked, &cluster->encoded);
    assert(code == ERR_OK);
    if (!drafts_recognize(cluster, entry, &cluster->encoded))
        return;
    const uint64_t hash = is_of_client(cluster, entry) ? zk_hash_request(&asked)
                                                       : fingerprint(cluster->encoded.at, cluster->encoded.len, 0);
    if (hash == 0)
        return;
    struct op *op = find_op(cluster, hash);
    if (!op && entry->request.drafted != 0 && result->code == ERR_ACCESS) { /* The log may lack a refused part. */
        note_logged_result(cluster->check, entry->zxid);
        return;
    }
    if (!op) {
        /* A script makes its requests without check_called. */
        if (entry->request.kind != OP_NOOP && !is_rewritten(&entry->request) && !files_have_asked(entry) &&
            !cluster->options.script)
            violated(cluster, "Integrity", "entry %llx was asked for by nobody", LLU(entry->zxid));
        return;
    }
    if (op->applied++ > 0)
        violated(cluster, "ExactlyOnce", "#%llu of mount %u is done at %llx and again at %llx", LLU(op->uid), op->mount,
                 LLU(op->applied_zxid), LLU(entry->zxid));
    if (op->returned && op->definite)
        violated(cluster, "NotDone", "#%llu of mount %u is done at %llx, after it was told not to be: %s", LLU(op->uid),
                 op->mount, LLU(entry->zxid), error_name(op->code));
    op->applied_zxid = entry->zxid;
    op->applied_code = result->code;
    if (!entry->request.beside_draft)
        check_fifo(cluster, op, entry->session);
    zk_judge_op(cluster, op, entry->session);
}

/* --- the end --- */

static bool to_history(const struct op *op, struct history_op *to)
{
    bool known = op->returned && op->definite;
    bool done = known && op->code == ERR_OK;
    *to = (struct history_op){.called = op->called_us,
                              .returned = known ? op->returned_us : UINT64_MAX,
                              .value = op->value,
                              .expected = op->expected,
                              .done = done};
    switch (op->type) {
    case DO_GET:
        to->kind = HISTORY_READ;
        return done;
    case DO_PUT:
        to->kind = HISTORY_WRITE;
        return done || !known;
    case DO_SWAP:
        to->kind = HISTORY_SWAP;
        return done || !known || op->code == ERR_BAD_VERSION;
    default:
        return false;
    }
}

static void check_key(struct cluster *cluster, unsigned key)
{
    const struct check *check = cluster->check;
    static struct history_op history[HISTORY_OPS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < check->op_count && count < HISTORY_OPS_MAX; i++)
        if (check->all[i]->key == key && to_history(check->all[i], &history[count]))
            count++;
    if (!history_linearizable(history, count))
        violated(cluster, "Linearizable", "the history of k%u, of %zu operations, is not", key, count);
}

void history_end(struct cluster *cluster)
{
    for (unsigned key = 0; key < KEYS && !cluster->outcome->failed; key++)
        check_key(cluster, key);
}
