#include "replica/zk/quota.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/zk/watch/names.h"
#include "replica/zk/watch/visibility.h"

#define TOP    "/zookeeper/quota"
#define LIMITS "zookeeper_limits"
#define STATS  "zookeeper_stats"

enum { PATH_SHOWN = 100 /* bytes of a path, at most, in a warning */ };
enum quota_part { QUOTA_DIRECTORY, QUOTA_LIMITS, QUOTA_STATS };

bool quota_has(struct jute_bytes path)
{
    return path.len > (int32_t)strlen(TOP) + 1 && memcmp(path.at, TOP "/", strlen(TOP) + 1) == 0;
}

bool quota_answers(const struct zk_request *request)
{
    const struct jute_bytes path = request->path;
    return quota_has(path) || (request->op != ZK_OP_GET_ACL && bytes_are(convert_jute(path), TOP));
}

/* Returns which kind of quota znode a path names, and sets *of to the path that the quota applies to. */
static enum quota_part quota_split(struct jute_bytes path, struct jute_bytes *of)
{
    const char *at = path.at, *slash = memrchr(at, '/', (size_t)path.len);
    const struct bytes last = {slash + 1, (size_t)(at + path.len - slash - 1)};
    const enum quota_part part = bytes_are(last, LIMITS)  ? QUOTA_LIMITS
                                 : bytes_are(last, STATS) ? QUOTA_STATS
                                                          : QUOTA_DIRECTORY;
    const char *begins = at + strlen(TOP), *ends = part == QUOTA_DIRECTORY ? at + path.len : slash;
    *of = ends == begins ? (struct jute_bytes){"/", 1} : (struct jute_bytes){begins, (int32_t)(ends - begins)};
    return part;
}

/* --- limits --- */

/* -1 means no limit. */
struct limits {
    long long count, bytes;
};

static const struct limits no_limits = {-1, -1};

static bool is_limited(const struct limits *limits)
{
    return limits->count >= 0 || limits->bytes >= 0;
}

/* Returns the number that follows `name` in the text, or -1 for no limit if the name is missing. */
static long long read_limit(const char *text, const char *name)
{
    const char *at = strstr(text, name);
    return at ? strtoll(at + strlen(name), NULL, 10) : -1;
}

/* Reads the soft limits from a zookeeper_limits znode, which may be NULL. */
static struct limits read_soft(const struct node *node)
{
    char text[QUOTA_TEXT_BYTES] = "";
    if (node)
        data_read(node_data(node), 0, text, sizeof text - 1);
    return (struct limits){read_limit(text, "count="), read_limit(text, "bytes=")};
}

/* ZooKeeper counts the directory itself as well. */
static struct limits hard_of(const struct node_stat *stat)
{
    return (struct limits){stat->max_nodes ? (long long)stat->max_nodes + 1 : -1,
                           stat->max_bytes ? (long long)stat->max_bytes : -1};
}

static struct limits used_by(const struct node_stat *stat)
{
    if (stat->kind != KIND_DIRECTORY)
        return (struct limits){1, (long long)stat->size};
    return (struct limits){(long long)stat->subtree_nodes, (long long)stat->subtree_bytes};
}

/* Looks up a stored child, not a synthetic one. `node` may be NULL. */
static const struct node *child_of(const struct state *state, const struct node *node, struct bytes name)
{
    return node ? node_child(state, node, name.at, name.len) : NULL;
}

static const struct node *limits_of(const struct state *state, const struct node *node)
{
    return child_of(state, node, (struct bytes){LIMITS, sizeof LIMITS - 1});
}

/* --- reading --- */

static void list_quota_name(struct output *scratch, struct zk_reply *reply, struct bytes name)
{
    char shown[SHOWN_NAME_BYTES];
    const int32_t len = (int32_t)convert_name(name, shown);
    answer_add_text(scratch, &reply->texts, (struct jute_bytes){shown, len});
    reply->stat.children = reply->number = reply->texts.count;
}

/* The two quota znodes are listed separately: limits that a mount has set have no stored znode, and usage never has. */
static void fill_quota_names(const struct node *node, bool limited, struct output *scratch, struct zk_reply *reply)
{
    for (const struct node *child = node ? node_first_child(node) : NULL; child; child = node_next_sibling(child))
        if (!bytes_are(node_name(child), LIMITS))
            list_quota_name(scratch, reply, node_name(child));
    if (!limited)
        return;
    list_quota_name(scratch, reply, (struct bytes){LIMITS, sizeof LIMITS - 1});
    list_quota_name(scratch, reply, (struct bytes){STATS, sizeof STATS - 1});
}

static void fill_quota_text(const struct limits *plain, const struct limits *hard, struct output *scratch,
                            struct zk_reply *reply)
{
    char text[QUOTA_TEXT_BYTES];
    int len = snprintf(text, sizeof text, "count=%lld,bytes=%lld", plain->count, plain->bytes);
    if (hard) /* The "=" stops the oldest ZooKeeper clients from parsing further. */
        len += snprintf(text + len, sizeof text - (size_t)len, "=;byteHardLimit=%lld;countHardLimit=%lld", hard->bytes,
                        hard->count);
    output_add(scratch, text, (size_t)len);
    reply->data = (struct jute_bytes){scratch->at, len};
    reply->stat.data_bytes = len;
}

/* The path without its last component. */
static struct jute_bytes path_above(struct jute_bytes path)
{
    const char *slash = memrchr(path.at, '/', (size_t)path.len);
    return (struct jute_bytes){path.at, (int32_t)(slash - (const char *)path.at)};
}

enum zk_error quota_read(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                         struct zk_reply *reply)
{
    struct jute_bytes of;
    struct node_stat stat = {.kind = KIND_DIRECTORY};
    const enum quota_part part = quota_split(request->path, &of);
    const struct jute_bytes path = part == QUOTA_DIRECTORY ? request->path : path_above(request->path);
    const struct node *node = convert_find(asking->state, of), *directory = convert_find(asking->state, path);
    const struct node *own = limits_of(asking->state, directory);
    if (!may_see_path(asking->state, &asking->viewer, of))
        return ZK_NOAUTH;
    if (node)
        node_stat(node, &stat);
    const struct limits soft = read_soft(own), hard = hard_of(&stat), used = used_by(&stat);
    const bool limited = own || is_limited(&hard);
    if (part == QUOTA_DIRECTORY ? !node && !directory : !limited)
        return ZK_NONODE;
    *reply = (struct zk_reply){.op = request->op};
    scratch->len = 0;
    if (part == QUOTA_DIRECTORY)
        fill_quota_names(directory, limited, scratch, reply);
    else if (part == QUOTA_LIMITS)
        fill_quota_text(&soft, &hard, scratch, reply);
    else
        fill_quota_text(&used, NULL, scratch, reply);
    return ZK_OK;
}

/* --- changing --- */

size_t quota_ops_max(struct jute_bytes path)
{
    size_t count = 6;
    for (int32_t i = 0; i < path.len; i++)
        count += ((const char *)path.at)[i] == '/';
    return count;
}

static struct where quota_place(struct jute_bytes path)
{
    return (struct where){ROOT_ID, {(const char *)path.at + 1, (size_t)path.len - 1}};
}

static struct request *add_op(struct quota_change *change, enum op_kind kind)
{
    struct request *op = &change->ops[change->count++];
    *op = (struct request){.kind = kind};
    return op;
}

static void add_create(struct quota_change *change, struct jute_bytes path, struct bytes data)
{
    static const uint8_t acl[] = "\037world:anyone";
    add_op(change, OP_CREATE)->create = (struct op_create){.at = quota_place(path),
                                                           .kind = KIND_DIRECTORY,
                                                           .any_kind = true,
                                                           .mode = 0755,
                                                           .data = data,
                                                           .no_data = data.len == 0,
                                                           .acl = {acl, sizeof acl}};
}

/* Also creates missing ancestors, because clients expect /zookeeper/quota to exist from the start. */
static void create_all(struct quota_change *change, const struct state *state, struct jute_bytes path,
                       struct bytes data)
{
    const char *at = path.at;
    for (int32_t i = 1; i < path.len; i++)
        if (at[i] == '/' && !convert_find(state, (struct jute_bytes){at, i}))
            add_create(change, (struct jute_bytes){at, i}, (struct bytes){0});
    add_create(change, path, data);
}

static void add_delete(struct quota_change *change, struct jute_bytes path)
{
    add_op(change, OP_DELETE)->delete = (struct op_delete){.at = quota_place(path), .version = NO_VERSION_CHECK};
}

static void add_check(struct quota_change *change, struct jute_bytes path, bool must_not_exist)
{
    add_op(change, OP_CHECK)->check =
        (struct op_check){.at = quota_place(path), .version = NO_VERSION_CHECK, .must_not_exist = must_not_exist};
}

/*
 * Only a directory can have a quota. A client's znode that is a file is turned into a directory by creating a child and
 * deleting it again.
 */
static void set_hard(struct quota_change *change, struct jute_bytes of, const struct node_stat *stat,
                     const struct limits *hard)
{
    const struct limits old = hard_of(stat);
    if (old.count == hard->count && old.bytes == hard->bytes)
        return;
    if (stat->kind == KIND_FILE) {
        const int len = snprintf(change->child, sizeof change->child, "%.*s/" LIMITS, (int)of.len, (const char *)of.at);
        const struct jute_bytes child = {change->child, len};
        add_create(change, child, (struct bytes){0});
        add_delete(change, child);
    }
    add_op(change, OP_SET_QUOTA)->set_quota = (struct op_set_quota){
        .at = quota_place(of),
        .max_nodes = hard->count > 0 ? (uint64_t)hard->count - 1 : 0,
        .max_bytes = hard->bytes > 0 ? (uint64_t)hard->bytes : 0,
    };
}

/* Stores the client's text unchanged. Only its soft limits are read back, since the hard ones come from the quota. */
static enum zk_error set_limits(struct quota_change *change, const struct state *state, const struct zk_request *from,
                                bool creates, struct jute_bytes of, const struct node_stat *stat)
{
    char text[QUOTA_TEXT_BYTES] = "";
    if (from->data.len <= 0 || from->data.len >= (int32_t)sizeof text)
        return ZK_BADARGUMENTS;
    memcpy(text, from->data.at, (size_t)from->data.len);
    const struct limits hard = {read_limit(text, "countHardLimit="), read_limit(text, "byteHardLimit=")};
    const bool is_there = convert_find(state, from->path) != NULL;
    const bool by_mount = !is_there && (stat->max_nodes > 0 || stat->max_bytes > 0);
    /* pactfs would store these as 0, which means no limit. */
    if (hard.count == 0 || hard.count == 1 || hard.bytes == 0)
        return ZK_BADARGUMENTS;
    if (creates && by_mount) {
        add_check(change, of, true);
        return ZK_OK;
    }
    set_hard(change, of, stat, &hard);
    if (creates || by_mount) {
        create_all(change, state, from->path, convert_jute(from->data));
        return ZK_OK;
    }
    change->edits[0] = (struct edit){.kind = EDIT_TRUNCATE};
    change->edits[1] = (struct edit){.kind = EDIT_PUT, .data = convert_jute(from->data)};
    add_op(change, OP_WRITE)->write = (struct op_write){
        .at = quota_place(from->path), .version = convert_version(from->version), .edits = change->edits, .count = 2};
    return ZK_OK;
}

static void delete_limits(struct quota_change *change, const struct state *state, const struct zk_request *from,
                          struct jute_bytes of, const struct node_stat *stat)
{
    set_hard(change, of, stat, &no_limits);
    if (change->count == 0 || convert_find(state, from->path))
        add_delete(change, from->path);
}

enum zk_error quota_change(const struct state *state, const struct zk_request *from, enum op_kind kind,
                           struct quota_change *to)
{
    struct jute_bytes of;
    struct node_stat stat = {.kind = KIND_DIRECTORY};
    const enum quota_part part = quota_split(from->path, &of);
    const struct node *node = convert_find(state, of);
    const bool deletes = kind == OP_DELETE, creates = kind == OP_CREATE;
    if (node)
        node_stat(node, &stat);
    if (part == QUOTA_LIMITS && (creates || kind == OP_WRITE))
        return set_limits(to, state, from, creates, of, &stat);
    if (part == QUOTA_LIMITS && deletes)
        delete_limits(to, state, from, of, &stat);
    else if (part == QUOTA_DIRECTORY && creates)
        create_all(to, state, from->path, (struct bytes){0});
    else if (part == QUOTA_DIRECTORY && deletes && convert_find(state, from->path))
        add_delete(to, from->path);
    else /* The znode is synthetic, so only check that the path of the quota exists. */
        add_check(to, of, false);
    return ZK_OK;
}

/* --- soft limits --- */

static bool limits_exceeded(const struct node *limits, const struct node *node, struct bytes path,
                            char text[QUOTA_TEXT_BYTES])
{
    struct node_stat stat;
    if (!limits)
        return false;
    const struct limits soft = read_soft(limits);
    node_stat(node, &stat);
    const struct limits used = used_by(&stat);
    const bool too_many = soft.count >= 0 && used.count > soft.count;
    if (!too_many && (soft.bytes < 0 || used.bytes <= soft.bytes))
        return false;
    snprintf(text, QUOTA_TEXT_BYTES, "%.*s has %lld %s, and its soft limit is %lld",
             path.len < PATH_SHOWN ? (int)path.len : PATH_SHOWN, (const char *)path.at,
             too_many ? used.count : used.bytes, too_many ? "znodes" : "bytes", too_many ? soft.count : soft.bytes);
    return true;
}

/* Walks down the znode's path and the same path below /zookeeper/quota, and checks the limits at each level. */
static bool node_exceeds(const struct state *state, const struct node *quotas, uint64_t id, char text[QUOTA_TEXT_BYTES])
{
    char room[LIMIT_CLIENT_PATH_BYTES];
    struct bytes path, rest, name;
    const struct node *node = state_node(state, id), *above = state_node(state, ROOT_ID);
    if (!node || !convert_path_of(state, node, room, &path))
        return false;
    if (limits_exceeded(limits_of(state, quotas), above, (struct bytes){"/", 1}, text))
        return true;
    rest = path;
    while (quotas && above && name_take(&rest, &name)) {
        quotas = child_of(state, quotas, name);
        above = child_of(state, above, name);
        const size_t len = (size_t)((const char *)name.at + name.len - (const char *)path.at);
        if (above && limits_exceeded(limits_of(state, quotas), above, (struct bytes){path.at, len}, text))
            return true;
    }
    return false;
}

bool quota_exceeded(const struct state *state, const struct changes *changes, char text[QUOTA_TEXT_BYTES])
{
    const struct node *quotas = convert_find(state, (struct jute_bytes){TOP, sizeof TOP - 1});
    for (size_t i = 0; quotas && i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        const bool grows = change->kind == CHANGE_CREATE || change->kind == CHANGE_DATA;
        if (grows && !change->unborn && node_exceeds(state, quotas, change->id, text))
            return true;
    }
    return false;
}
