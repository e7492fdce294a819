/* Replays ZooKeeper's transaction log on a tree, as ZooKeeper does when it starts. A snapshot is written while the tree
 * changes, so it may already contain later transactions. Replay is therefore idempotent: existing znodes are not
 * created again, missing ones are not deleted, and counters never decrease. */
#include <string.h>
#include <zlib.h>

#include "fs/pactctl/zookeeper/zk_digest.h"
#include "fs/pactctl/zookeeper/zk_files.h"

enum { MAGIC = 0x5a4b4c47 /* "ZKLG" */, RECORD_END = 'B' };

/* Types that only the log has. */
enum { TXN_DELETE_CONTAINER = 20, TXN_CREATE_SESSION = -10 };

struct txn {
    int64_t session, zxid, time_ms;
    int32_t type;
};

/* --- gaps --- */

/* Each transaction has the next zxid, or is the first of a later epoch. */
static bool zxid_follows(int64_t zxid, int64_t before)
{
    return zxid - 1 == before || (zxid >> 32 > before >> 32 && (uint32_t)zxid <= 1);
}

/* The zxids do not show whether the end of an epoch is missing, or a whole epoch. Such a gap shows when a later
 * transaction does not fit the tree. A transaction that the snapshot may already contain need not fit. */
static void expect_fit(struct zk_tree *tree, const struct txn *txn, bool fits)
{
    if (!fits && tree->has_new_epoch && txn->zxid - 1 > tree->fuzzy_until)
        tree->after_gap = txn->zxid;
}

/* Returns how far a counter has advanced, or a negative number if it went back. Counters wrap around. */
static int32_t advance_of(uint32_t from, int32_t to)
{
    return (int32_t)((uint32_t)to - from);
}

/* Newer servers skip the version -1, so 0 may be two steps ahead. */
static bool is_next_version(int32_t from, int32_t to)
{
    return advance_of((uint32_t)from, to) <= 1 || (from == -2 && to == 0);
}

/* --- transactions --- */

/* `creations` is the parent's count from the transaction, or -1 if a server before 3.4 has left it out. */
static void count_creation(struct zk_tree *tree, const struct txn *txn, struct zk_znode *parent, int32_t creations)
{
    const int32_t advance = creations == -1 ? 1 : advance_of(parent->creations, creations);
    expect_fit(tree, txn, advance <= 1);
    if (advance > 0) {
        parent->creations += (uint32_t)advance;
        parent->pzxid = txn->zxid;
    }
}

static void play_create(struct zk_tree *tree, const struct txn *txn, struct jute_reader *reader)
{
    const struct jute_bytes path = jute_read_bytes(reader), data = jute_read_bytes(reader);
    const struct jute_list acl = jute_read_acls(reader);
    const bool has_flag = txn->type == ZK_OP_CREATE || txn->type == ZK_OP_CREATE2;
    int64_t owner = has_flag && jute_read_flag(reader) ? txn->session : 0;
    const int32_t creations = reader->left < 4 ? -1 : jute_read_int(reader);
    if (txn->type == ZK_OP_CREATE_CONTAINER)
        owner = ZK_OWNER_CONTAINER;
    if (txn->type == ZK_OP_CREATE_TTL)
        owner = ZK_OWNER_TTL | (jute_read_long(reader) & ZK_TTL_MAX_MS);
    struct zk_znode *parent = zk_tree_find(tree, zk_parent_path(path)), *znode = zk_tree_find(tree, path);
    if (reader->bad)
        return;
    expect_fit(tree, txn, parent != NULL && znode == NULL);
    if (parent == NULL)
        return;
    count_creation(tree, txn, parent, creations);
    if (znode != NULL) {
        znode->acl = acl;
        znode->lacks_acl = false;
        return;
    }
    znode = zk_tree_add(tree, path);
    zk_tree_own(tree, znode, owner);
    znode->data = data;
    znode->acl = acl;
    znode->czxid = znode->mzxid = znode->pzxid = txn->zxid;
    znode->ctime_ms = znode->mtime_ms = txn->time_ms;
}

/* Returns whether the znode was there. */
static bool delete_path(struct zk_tree *tree, const struct txn *txn, struct jute_bytes path)
{
    struct zk_znode *parent = zk_tree_find(tree, zk_parent_path(path)), *znode = zk_tree_find(tree, path);
    if (parent != NULL && txn->zxid > parent->pzxid)
        parent->pzxid = txn->zxid;
    if (znode != NULL && znode->parent != NULL)
        zk_tree_remove(tree, znode);
    return znode != NULL;
}

static void play_set_data(struct zk_tree *tree, const struct txn *txn, struct jute_reader *reader)
{
    const struct jute_bytes path = jute_read_bytes(reader), data = jute_read_bytes(reader);
    const int32_t version = jute_read_int(reader);
    struct zk_znode *znode = zk_tree_find(tree, path);
    expect_fit(tree, txn, txn->type == ZK_OP_RECONFIG || (znode != NULL && is_next_version(znode->version, version)));
    if (reader->bad || znode == NULL)
        return;
    znode->data = data;
    znode->version = version;
    znode->mzxid = txn->zxid;
    znode->mtime_ms = txn->time_ms;
}

static void play_set_acl(struct zk_tree *tree, const struct txn *txn, struct jute_reader *reader)
{
    const struct jute_bytes path = jute_read_bytes(reader);
    const struct jute_list acl = jute_read_acls(reader);
    const int32_t version = jute_read_int(reader);
    struct zk_znode *znode = zk_tree_find(tree, path);
    expect_fit(tree, txn, znode != NULL && is_next_version(znode->aversion, version));
    if (reader->bad || znode == NULL)
        return;
    znode->acl = acl;
    znode->lacks_acl = false;
    znode->aversion = version;
}

/* Since 3.6 the transaction lists the session's ephemerals. With older logs they must be found in the tree. */
static void play_close_session(struct zk_tree *tree, const struct txn *txn, struct jute_reader *reader)
{
    struct jute_list paths = {.count = 0};
    struct jute_bytes path;
    if (reader->left > 0)
        paths = jute_read_texts(reader);
    reader->bad = false;
    while (jute_next_text(&paths, &path))
        delete_path(tree, txn, path);
    for (const struct zk_znode *owned; (owned = zk_tree_owned(tree, txn->session)) != NULL;)
        delete_path(tree, txn, (struct jute_bytes){owned->path, (int32_t)owned->path_len});
}

static bool multi_failed(struct jute_reader reader)
{
    for (int32_t count = jute_read_int(&reader); count > 0 && !reader.bad; count--) {
        if (jute_read_int(&reader) == ZK_OP_ERROR)
            return true;
        jute_read_bytes(&reader);
    }
    return false;
}

static const char *txn_play(struct zk_tree *tree, const struct txn *txn, struct jute_reader *reader);

static const char *play_multi(struct zk_tree *tree, const struct txn *txn, struct jute_reader *reader)
{
    const char *wrong = NULL;
    const bool has_failed = multi_failed(*reader);
    for (int32_t count = jute_read_int(reader); count > 0 && wrong == NULL && !reader->bad; count--) {
        struct txn one = *txn;
        one.type = jute_read_int(reader);
        const struct jute_bytes bytes = jute_read_bytes(reader);
        struct jute_reader part = {bytes.at, bytes.len < 0 ? 0 : (size_t)bytes.len, false};
        if (!has_failed)
            wrong = one.type == ZK_OP_MULTI ? "a multi contains another multi" : txn_play(tree, &one, &part);
    }
    return wrong;
}

static const char *txn_play(struct zk_tree *tree, const struct txn *txn, struct jute_reader *reader)
{
    const char *wrong = NULL;
    switch (txn->type) {
    case ZK_OP_CREATE:
    case ZK_OP_CREATE2:
    case ZK_OP_CREATE_TTL:
    case ZK_OP_CREATE_CONTAINER:
        play_create(tree, txn, reader);
        break;
    case ZK_OP_DELETE:
    case TXN_DELETE_CONTAINER:
        expect_fit(tree, txn, delete_path(tree, txn, jute_read_bytes(reader)));
        break;
    case ZK_OP_SET_DATA:
    case ZK_OP_RECONFIG:
        play_set_data(tree, txn, reader);
        break;
    case ZK_OP_SET_ACL:
        play_set_acl(tree, txn, reader);
        break;
    case ZK_OP_CLOSE_SESSION:
        play_close_session(tree, txn, reader);
        zk_tree_close_session(tree, txn->session);
        break;
    case TXN_CREATE_SESSION:
        zk_tree_open_session(tree, txn->session, jute_read_int(reader));
        break;
    case ZK_OP_MULTI:
        wrong = play_multi(tree, txn, reader);
        break;
    case ZK_OP_ERROR:
        jute_read_int(reader);
        break;
    case ZK_OP_CHECK:
        break;
    default:
        return "a transaction has an unknown type";
    }
    return wrong != NULL ? wrong : reader->bad ? "a transaction ends too early" : NULL;
}

static const char *record_play(struct zk_tree *tree, struct jute_bytes record)
{
    struct jute_reader reader = {record.at, (size_t)record.len, false};
    struct txn txn = {.session = jute_read_long(&reader)};
    jute_read_int(&reader); /* the client's xid */
    txn.zxid = jute_read_long(&reader);
    txn.time_ms = jute_read_long(&reader);
    txn.type = jute_read_int(&reader);
    if (reader.bad)
        return "a transaction ends too early";
    if (txn.zxid <= tree->zxid)
        return NULL; /* The snapshot already contains it. */
    tree->has_new_epoch |= txn.zxid >> 32 != tree->zxid >> 32;
    if (!zxid_follows(txn.zxid, tree->zxid))
        tree->after_gap = txn.zxid;
    const char *wrong = tree->after_gap == 0 ? txn_play(tree, &txn, &reader) : NULL;
    if (tree->after_gap != 0)
        return "the logs have a gap";
    if (txn.type == ZK_OP_ERROR && tree->digest_zxid == tree->zxid &&
        tree->zxid != 0) /* A failed request logs no digest. */
        tree->digest_zxid = txn.zxid;
    tree->zxid = txn.zxid;
    if (reader.left == ZK_DIGEST_RECORD_BYTES)
        zk_digest_read(&reader, txn.zxid, tree);
    return wrong;
}

enum record_state { RECORD_WHOLE, RECORD_UNFINISHED, RECORD_DAMAGED };

static enum record_state record_take(struct jute_reader *reader, struct jute_bytes *record)
{
    const int64_t sum = jute_read_long(reader);
    *record = jute_read_bytes(reader);
    const uint8_t *end = reader->at;
    jute_read_flag(reader);
    if (reader->bad || record->len <= 0 || *end != RECORD_END)
        return RECORD_UNFINISHED;
    return (uint64_t)sum == adler32_z(1, record->at, (size_t)record->len) ? RECORD_WHOLE : RECORD_DAMAGED;
}

/* A record with a damaged length looks like the log's end, except that further records follow it. */
static bool has_later_record(struct jute_reader rest)
{
    static const uint8_t boundary[] = {RECORD_END, 0, 0, 0, 0}; /* The upper half of a checksum is zero. */
    struct jute_bytes record;
    const uint8_t *end = rest.at + rest.left;
    for (const uint8_t *at = rest.at; (at = memmem(at, (size_t)(end - at), boundary, sizeof boundary)) != NULL;) {
        at++;
        if (record_take(&(struct jute_reader){at, (size_t)(end - at), false}, &record) != RECORD_UNFINISHED)
            return true;
    }
    return false;
}

static bool is_cut(struct jute_reader rest)
{
    static const uint8_t padding[32];
    const size_t len = rest.left < sizeof padding ? rest.left : sizeof padding;
    return memcmp(rest.at + rest.left - len, padding, len) != 0;
}

const char *zk_log_read(const struct zk_file *file, struct zk_tree *tree)
{
    struct jute_reader reader = {file->at, file->len, false};
    if (file->len == 0)
        return NULL; /* The server stopped just after creating the file. */
    if (jute_read_int(&reader) != MAGIC)
        return "the file is not a transaction log";
    jute_read_int(&reader);
    jute_read_long(&reader);
    for (const char *wrong = NULL;;) {
        const struct jute_reader rest = reader;
        struct jute_bytes record;
        const enum record_state state = record_take(&reader, &record);
        if (state == RECORD_UNFINISHED) {
            tree->has_damaged_log = has_later_record(rest);
            tree->has_cut_log = is_cut(rest);
            return NULL;
        }
        if (state == RECORD_DAMAGED)
            return "a transaction's checksum does not match";
        wrong = record_play(tree, record);
        if (wrong != NULL)
            return wrong;
    }
}
