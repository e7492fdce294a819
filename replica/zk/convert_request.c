#include "replica/zk/convert_request.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/zk/builtin.h"
#include "replica/zk/convert/convert_acl.h"
#include "replica/zk/quota.h"

/* Memory of one conversion. */
struct conversion_block {
    struct conversion_block *next;
    max_align_t at[];
};

static void *take_memory(struct conversion *conversion, size_t count, size_t size)
{
    struct conversion_block *block = mem_new(sizeof *block + count * size);
    block->next = conversion->blocks;
    conversion->blocks = block;
    return block->at;
}

void conversion_free(struct conversion *conversion)
{
    while (conversion->blocks) {
        struct conversion_block *next = conversion->blocks->next;
        free(conversion->blocks);
        conversion->blocks = next;
    }
}

/* --- ACL lists --- */

/* Caches the last converted list, because the operations of a multi mostly have the same one. */
struct last_acl {
    struct jute_list from;
    struct bytes acl;
};

static bool is_same_list(const struct jute_list *a, const struct jute_list *b)
{
    return a->count > 0 && a->count == b->count && a->len == b->len && memcmp(a->at, b->at, a->len) == 0;
}

static enum zk_error convert_list(struct conversion *conversion, const struct jute_list *from, struct bytes ids,
                                  struct last_acl *last, struct bytes *acl)
{
    uint8_t packed[LIMIT_ACL_BYTES];
    size_t len = 0;
    if (!is_same_list(from, &last->from)) {
        enum zk_error error = convert_acl(*from, ids, packed, &len);
        if (error != ZK_OK)
            return error;
        void *copy = take_memory(conversion, len, 1);
        memcpy(copy, packed, len);
        *last = (struct last_acl){*from, {copy, len}};
    }
    *acl = last->acl;
    return ZK_OK;
}

/* --- the operations --- */

/* Converts a path. An escaped name is resolved against the current state, which needs a buffer. */
static struct where request_place(struct conversion *conversion, struct jute_bytes path)
{
    const bool plain = memchr(path.at, '%', (size_t)path.len) == NULL;
    return convert_path(conversion->state, path, plain ? NULL : take_memory(conversion, 1, LIMIT_PATH_BYTES));
}

/* Derives the mode that mounts see. "Others" get what the ACL list gives to everybody, under a umask of 022. */
static uint32_t mode_of(struct bytes acl)
{
    return acl_of_everybody(acl) & ACL_READ ? 0755 : 0750;
}

static bool is_sequential(int32_t flags)
{
    return flags == ZK_PERSISTENT_SEQUENTIAL || flags == ZK_EPHEMERAL_SEQUENTIAL ||
           flags == ZK_PERSISTENT_SEQUENTIAL_TTL;
}

/*
 * Only createContainer creates a container. As in ZooKeeper, the other create operations accept the container flag but
 * create a persistent znode.
 */
static bool convert_mode(const struct zk_request *from, struct lifetime *lifetime)
{
    const bool has_ttl = from->flags == ZK_PERSISTENT_TTL || from->flags == ZK_PERSISTENT_SEQUENTIAL_TTL;
    if (from->flags < ZK_PERSISTENT || from->flags > ZK_PERSISTENT_SEQUENTIAL_TTL)
        return false;
    if (has_ttl && (from->op != ZK_OP_CREATE_TTL || from->ttl_ms <= 0 || (uint64_t)from->ttl_ms > LIMIT_TTL_MS))
        return false;
    const char *path = from->path.at, *name = memrchr(path, '/', (size_t)from->path.len);
    *lifetime = (struct lifetime){
        .sequential = is_sequential(from->flags),
        .ephemeral = from->op != ZK_OP_CREATE_CONTAINER &&
                     (from->flags == ZK_EPHEMERAL || from->flags == ZK_EPHEMERAL_SEQUENTIAL),
        .container = from->op == ZK_OP_CREATE_CONTAINER,
        .ttl_ms = has_ttl ? (uint64_t)from->ttl_ms : 0,
    };
    if (lifetime->sequential)
        lifetime->sequence_at = (uint32_t)(path + from->path.len - name - 1);
    return true;
}

static enum zk_error convert_create(struct conversion *conversion, const struct zk_request *from, struct bytes ids,
                                    struct last_acl *last, struct op_create *to)
{
    if (!convert_path_is_valid(from->path, is_sequential(from->flags)))
        return ZK_BADARGUMENTS;
    if (from->path.len == 1 && !is_sequential(from->flags))
        return ZK_NODEEXISTS;
    *to = (struct op_create){.at = request_place(conversion, from->path),
                             .kind = KIND_DIRECTORY,
                             .any_kind = true,
                             .data = convert_jute(from->data),
                             .no_data = from->data.len < 0};
    if (!convert_mode(from, &to->lifetime))
        return ZK_BADARGUMENTS;
    enum zk_error error = convert_list(conversion, &from->acl, ids, last, &to->acl);
    to->mode = mode_of(to->acl);
    return error;
}

static enum zk_error convert_write(struct conversion *conversion, const struct zk_request *from, struct op_write *to)
{
    struct edit *edits = take_memory(conversion, 2, sizeof *edits);
    edits[0].kind = from->data.len < 0 ? EDIT_DROP : EDIT_TRUNCATE;
    edits[1] = (struct edit){.kind = EDIT_PUT, .data = convert_jute(from->data)};
    *to = (struct op_write){.at = request_place(conversion, from->path),
                            .version = convert_version(from->version),
                            .edits = edits,
                            .count = from->data.len > 0 ? 2 : 1};
    return ZK_OK;
}

static enum zk_error convert_set_acl(struct conversion *conversion, const struct zk_request *from, struct bytes ids,
                                     struct last_acl *last, struct op_set_acl *to)
{
    *to = (struct op_set_acl){.at = request_place(conversion, from->path), .aversion = convert_version(from->version)};
    enum zk_error error = convert_list(conversion, &from->acl, ids, last, &to->acl);
    to->others = mode_of(to->acl) & 07;
    return error;
}

/* A quota change that expands to several operations is refused inside a multi. */
static enum zk_error convert_quota(struct conversion *conversion, const struct zk_request *from, struct request *to)
{
    struct quota_change *change = take_memory(conversion, 1, sizeof *change);
    change->ops = take_memory(conversion, quota_ops_max(from->path), sizeof *change->ops);
    const enum zk_error error = quota_change(conversion->state, from, change);
    if (error != ZK_OK)
        return error;
    if (change->count > 1 && to != &conversion->request)
        return ZK_BADARGUMENTS;
    *to = change->ops[0];
    if (change->count > 1)
        *to = (struct request){.kind = OP_MULTI, .multi = {change->ops, change->count}};
    return ZK_OK;
}

static enum zk_error convert_one(struct conversion *conversion, const struct zk_request *from, struct bytes ids,
                                 struct last_acl *last, struct request *to)
{
    const int64_t version = convert_version(from->version);
    if (quota_has(from->path) && convert_path_is_valid(from->path, false))
        return convert_quota(conversion, from, to);
    if (builtin_has(from->path))
        return builtin_refusal(from);
    switch (from->op) {
    case ZK_OP_CREATE:
    case ZK_OP_CREATE2:
    case ZK_OP_CREATE_CONTAINER:
    case ZK_OP_CREATE_TTL:
        to->kind = OP_CREATE;
        return convert_create(conversion, from, ids, last, &to->create);
    default:
        break;
    }
    if (!convert_path_is_valid(from->path, false))
        return ZK_BADARGUMENTS;
    switch (from->op) {
    case ZK_OP_DELETE:
        to->kind = OP_DELETE;
        to->delete = (struct op_delete){.at = request_place(conversion, from->path), .version = version};
        return from->path.len == 1 ? ZK_BADARGUMENTS : ZK_OK;
    case ZK_OP_SET_DATA:
        to->kind = OP_WRITE;
        return convert_write(conversion, from, &to->write);
    case ZK_OP_SET_ACL:
        to->kind = OP_SET_ACL;
        return convert_set_acl(conversion, from, ids, last, &to->set_acl);
    default:
        to->kind = OP_CHECK;
        to->check = (struct op_check){.at = request_place(conversion, from->path), .version = version};
        return ZK_OK;
    }
}

/* --- a request --- */

/* Counts the operations of a multi. Returns false if the multi is malformed. */
static bool count_ops(struct jute_reader body, size_t *count)
{
    struct zk_request one;
    for (*count = 0; jute_next_op(&body, ZK_OP_MULTI, &one); ++*count)
        continue;
    return !body.bad;
}

static enum zk_error convert_multi(struct conversion *conversion, struct jute_reader body, struct bytes ids)
{
    struct zk_request from;
    struct last_acl last = {0};
    size_t count;
    if (!count_ops(body, &count))
        return ZK_MARSHALLINGERROR;
    struct request *ops = take_memory(conversion, count, sizeof *ops);
    conversion->request = (struct request){.kind = OP_MULTI, .multi = {ops, count}};
    for (; jute_next_op(&body, ZK_OP_MULTI, &from); conversion->failed++) {
        struct request *to = &ops[conversion->failed];
        enum zk_error error = convert_one(conversion, &from, ids, &last, to);
        if (error == ZK_OK)
            error = convert_error(request_check(to));
        if (error != ZK_OK)
            return error;
    }
    return ZK_OK;
}

enum zk_error convert_request(const struct state *state, const struct zk_request *from, struct jute_reader body,
                              struct bytes ids, struct conversion *to)
{
    struct last_acl last = {0};
    *to = (struct conversion){.state = state};
    enum zk_error error =
        from->op == ZK_OP_MULTI ? convert_multi(to, body, ids) : convert_one(to, from, ids, &last, &to->request);
    return error != ZK_OK ? error : convert_error(request_check(&to->request));
}
