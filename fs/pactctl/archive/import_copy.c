#include "fs/pactctl/archive/import_copy.h"

#include <inttypes.h>

#define UTHASH_FATAL(text) abort()
#include <uthash.h>

#include "fs/pactctl/tar/tar.h"
#include "proto/base/memory.h"
#include "replica/state/apply/apply.h"

/* This directory exists only in the copy. No program chooses such a name. */
#define OTHER_NAMES "\001other names"

/* Maps a znode's id on the replicas (`id`) to its id in the copy (`here`). */
struct copied_id {
    uint64_t id, here;
    uint32_t names_left; /* How many hard links of the file have not been copied. */
    UT_hash_handle hh;
};

int copy_apply(struct import_copy *copy, const struct request *request, uint64_t *id)
{
    struct result result;
    copy->number += copy->session != 0;
    const struct entry entry = {.zxid = state_zxid(copy->state) + 1,
                                .stamp_ns = 1,
                                .session = copy->session,
                                .number = copy->number,
                                .awaited = copy->number,
                                .request = *request};
    state_apply(copy->state, &entry, &result, NULL);
    if (id != NULL)
        *id = result.id;
    return result.code;
}

/* --- znodes --- */

static struct copied_id *find_copied(const struct import_copy *copy, uint64_t id)
{
    struct copied_id *found;
    HASH_FIND(hh, copy->ids, &id, sizeof id, found);
    return found;
}

static int make_plain_directory(struct import_copy *copy, struct where at, uint64_t *id)
{
    const struct op_create op = {.at = at, .kind = KIND_DIRECTORY, .mode = DIRECTORY_MODE};
    return copy_apply(copy, &(struct request){.kind = OP_CREATE, .create = op}, id);
}

/* The filler has no zeros, because a symlink's target cannot contain any. */
static struct bytes filler_of(struct import_copy *copy, size_t len)
{
    if (len > copy->filler_bytes) {
        copy->filler = memset(mem_grow(copy->filler, len), 'x', len);
        copy->filler_bytes = len;
    }
    return (struct bytes){copy->filler, len};
}

/* A znode with any_kind, as ZooKeeper clients create it, is restored as a file only if it has data and never had
 * children. An empty file is therefore restored with one byte and then truncated. */
static int copy_znode(struct import_copy *copy, struct where at, const struct node_stat *stat, struct bytes acl)
{
    if (stat->size > LIMIT_FILE_BYTES)
        return ERR_CORRUPT;
    const bool is_emptied = stat->any_kind && stat->kind == KIND_FILE && stat->size == 0;
    struct op_restore op = {.create = {.at = at,
                                       .kind = stat->any_kind ? KIND_DIRECTORY : stat->kind,
                                       .any_kind = stat->any_kind,
                                       .mode = stat->mode,
                                       .uid = stat->uid,
                                       .gid = stat->gid,
                                       .lifetime = {.container = stat->container, .ttl_ms = stat->ttl_ms},
                                       .data = filler_of(copy, is_emptied ? 1 : (size_t)stat->size),
                                       .acl = acl},
                            .replace = at.path.len == 0,
                            .cversion = stat->kind == KIND_DIRECTORY};
    uint64_t here;
    const int code = copy_apply(copy, &(struct request){.kind = OP_RESTORE, .restore = op}, &here);
    if (code != ERR_OK)
        return code;
    const struct op_write empty = {
        .at = {.id = here}, .version = NO_VERSION_CHECK, .edits = &(struct edit){.kind = EDIT_TRUNCATE}, .count = 1};
    if (is_emptied)
        copy_apply(copy, &(struct request){.kind = OP_WRITE, .write = empty}, NULL);
    struct copied_id *copied = mem_new(sizeof *copied);
    *copied = (struct copied_id){.id = stat->id, .here = here, .names_left = stat->names - 1};
    HASH_ADD(hh, copy->ids, id, sizeof copied->id, copied);
    const struct request attributes = tar_attributes_request((struct where){.id = here}, stat);
    return copy_apply(copy, &attributes, NULL);
}

static void copy_attributes(struct import_copy *copy, struct where at, const struct query_item *item)
{
    struct op_xattr op = {.at = at};
    for (struct bytes xattrs = item->node.xattrs; item_next_xattr(&xattrs, &op.name, &op.value);)
        copy_apply(copy, &(struct request){.kind = OP_SET_XATTR, .xattr = op}, NULL);
    if (item->node.policy.len > 0)
        copy_apply(copy, &(struct request){.kind = OP_SET_POLICY, .set_policy = {at, item->node.policy}}, NULL);
}

static int copy_link(struct import_copy *copy, struct copied_id *file, struct where at)
{
    file->names_left -= file->names_left > 0;
    return copy_apply(copy, &(struct request){.kind = OP_LINK, .link = {.of = {.id = file->here}, .at = at}}, NULL);
}

/* A name that moves while the query runs can appear twice in the result. Its first appearance is copied. */
static void copy_item(struct import_copy *copy, const struct query_item *item)
{
    const struct node_stat *stat = &item->node.stat;
    const struct copied_id *parent = find_copied(copy, stat->parent);
    struct copied_id *known = find_copied(copy, stat->id);
    if (parent == NULL || (known != NULL && known->names_left == 0))
        return;
    const struct where at = {parent->here, item->node.name};
    if ((known != NULL ? copy_link(copy, known, at) : copy_znode(copy, at, stat, item->node.acl)) != ERR_OK)
        return;
    if (known == NULL)
        copy_attributes(copy, at, item);
    copy->names = mem_reserve(copy->names, &copy->capacity, copy->count + 1, sizeof *copy->names);
    copy->names[copy->count++] = (struct copied_name){stat->parent, at.id, mem_copy(at.path.at, at.path.len), *stat};
}

/* Deleting a file frees nothing if the file has a hard link elsewhere. That link may count against the same quotas, so
 * the trial's copy gets such a link inside the import's directory. */
static void keep_other_names(struct import_copy *copy, uint64_t top)
{
    uint64_t directory = 0;
    for (struct copied_id *file = copy->ids; file != NULL; file = file->hh.next) {
        char name[24];
        if (file->names_left == 0)
            continue;
        if (directory == 0)
            make_plain_directory(copy, (struct where){top, bytes_of_text(OTHER_NAMES)}, &directory);
        snprintf(name, sizeof name, "%" PRIu64, file->id);
        copy_link(copy, file, (struct where){directory, bytes_of_text(name)});
    }
}

/* Quotas come last, since a directory can hold more than its quota. */
static void copy_quotas(struct import_copy *copy)
{
    for (size_t i = 0; i < copy->count; i++) {
        const struct copied_name *name = &copy->names[i];
        const struct op_set_quota op = {
            {name->parent_here, bytes_of_text(name->name)}, name->stat.max_bytes, name->stat.max_nodes};
        if (op.max_bytes > 0 || op.max_nodes > 0)
            copy_apply(copy, &(struct request){.kind = OP_SET_QUOTA, .set_quota = op}, NULL);
    }
}

int copy_begin(struct import_copy *copy, uint32_t state_version, struct where place, const struct query_item *item)
{
    const char *name = place.path.at, *end = name + place.path.len;
    uint64_t directory = ROOT_ID;
    copy->state = state_new();
    int code = copy_apply(copy, &(struct request){.kind = OP_SET_STATE_VERSION, .state_version = state_version}, NULL);
    for (const char *slash; code == ERR_OK && (slash = memchr(name, '/', (size_t)(end - name))) != NULL;
         name = slash + 1)
        code = make_plain_directory(copy, (struct where){directory, {name, (size_t)(slash - name)}}, &directory);
    const struct where at = {directory, {name, (size_t)(end - name)}};
    if (code == ERR_OK)
        code = copy_znode(copy, at, &item->node.stat, item->node.acl);
    if (code == ERR_OK)
        copy_attributes(copy, at, item);
    return code;
}

int copy_names(struct import_copy *copy, struct tool *tool, const struct paths *names, enum query_detail detail)
{
    const struct copied_id *top = copy->ids;
    for (size_t i = 0; i < names->count; i++) {
        const struct where at = {top->id, bytes_of_text(names->list[i])};
        const struct query query = {.kind = QUERY_NODES, .at = at, .depth = QUERY_ALL_BELOW, .detail = detail};
        struct reply reply = {0};
        const int code = ask(tool, &query, &reply);
        for (struct query_item item; code == ERR_OK && reply_next(&reply, &item);)
            copy_item(copy, &item);
        reply_free(&reply);
        if (code != ERR_OK && code != ERR_NO_NODE) /* A name can have gone meanwhile. */
            return code;
    }
    keep_other_names(copy, top->here);
    copy_quotas(copy);
    return ERR_OK;
}

/* --- limits and rights --- */

static int act_as(struct import_copy *copy, uint64_t principal)
{
    struct op_create_session op = {.timeout_ms = DEFAULT_SESSION_TIMEOUT_MS, .principal = principal};
    le_put(op.nonce, state_zxid(copy->state), sizeof(uint64_t));
    copy->session = copy->number = 0;
    return copy_apply(copy, &(struct request){.kind = OP_CREATE_SESSION, .create_session = op}, &copy->session);
}

int copy_file_limit(struct import_copy *copy, uint64_t bytes)
{
    const struct request request = {.kind = OP_SET_LIMITS, .set_limits = {.mask = LIMITS_FILE, .file_bytes = bytes}};
    if (bytes == state_file_limit(copy->state))
        return ERR_OK;
    const int code = act_as(copy, 0);
    return code == ERR_OK ? copy_apply(copy, &request, NULL) : code;
}

int copy_rights(struct import_copy *copy, const struct query_item *access)
{
    static const uint8_t key[PRINCIPAL_KEY_BYTES] = "any key will do here";
    const struct item_access *may = &access->access.may;
    if (may->all)
        return ERR_OK;
    const struct op_grant grant = {.name = bytes_of_text("importer"),
                                   .at = where_of(access->access.grant.at),
                                   .write = true,
                                   .fixed = may->fixed,
                                   .uid = may->uid,
                                   .gid = may->gid,
                                   .key = {key, sizeof key}};
    int code = may->write ? act_as(copy, 0) : ERR_ACCESS;
    if (code == ERR_OK)
        code = copy_apply(copy, &(struct request){.kind = OP_GRANT, .grant = grant}, NULL);
    return code == ERR_OK ? act_as(copy, state_zxid(copy->state)) : code; /* A principal's id is its grant's zxid. */
}

void copy_free(struct import_copy *copy)
{
    struct copied_id *copied = copy->ids, *next;
    HASH_CLEAR(hh, copy->ids);
    for (; copied != NULL; copied = next) {
        next = copied->hh.next;
        free(copied);
    }
    for (size_t i = 0; i < copy->count; i++)
        free(copy->names[i].name);
    free(copy->names);
    free(copy->filler);
    state_free(copy->state);
    *copy = (struct import_copy){0};
}
