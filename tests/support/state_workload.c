#include "replica/state/apply/apply.h"
#include "replica/state/old_rules.h"
#include "tests/support/state_workload_internal.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

uint64_t workload_random(struct workload *workload, uint64_t below)
{
    uint64_t value = (workload->random += 0x9e3779b97f4a7c15ull); /* splitmix64 */
    value = (value ^ value >> 30) * 0xbf58476d1ce4e5b9ull;
    value = (value ^ value >> 27) * 0x94d049bb133111ebull;
    return (value ^ value >> 31) % below;
}

static bool chance(struct workload *workload, uint64_t percent)
{
    return workload_random(workload, 100) < percent;
}

const void *workload_bytes(size_t offset)
{
    static uint8_t bytes[2 * LIMIT_DATA_BYTES];
    if (bytes[1] == 0)
        for (size_t i = 0; i < sizeof bytes; i++)
            bytes[i] = (uint8_t)(i * i % 251 + 1);
    return bytes + offset % LIMIT_DATA_BYTES;
}

/* --- text of the entry --- */

static struct bytes keep(struct work *work, const char *text, size_t len)
{
    assert(work->text_len + len <= sizeof work->text);
    memcpy(work->text + work->text_len, text, len);
    work->text_len += len;
    return (struct bytes){work->text + work->text_len - len, len};
}

static size_t name_of(struct workload *workload, char *to)
{
    static const char *const names[] = {"a", "b",  "c",  "d",  "e",      "f",
                                        "g", "h1", "h2", "h3", "config", "a name longer than sixteen bytes"};
    if (chance(workload, 2)) {
        static const char *const bad[] = {"", ".", "..", "a/", "/a"};
        return (size_t)sprintf(to, "%s", bad[workload_random(workload, 5)]);
    }
    return (size_t)sprintf(to, "%s", names[workload_random(workload, 12)]);
}

static const struct node *random_child(struct workload *workload, const struct node *node)
{
    struct node_stat stat;
    node_stat(node, &stat);
    if (stat.children == 0)
        return NULL;
    const struct node *child = node_first_child(node);
    for (uint64_t skip = workload_random(workload, stat.children); skip > 0; skip--)
        child = node_next_sibling(child);
    return child;
}

/* A znode that is there: by path from the root, or by id and the rest of the path. */
static struct where existing(struct workload *workload, const struct state *state, struct work *work, bool directory)
{
    char path[512] = "";
    struct where at = {ROOT_ID, {"", 0}};
    const struct node *node = state_node(state, ROOT_ID), *child;
    uint64_t depth = workload_random(workload, 6);
    for (uint64_t i = 0; i < depth && (child = random_child(workload, node)) != NULL; i++) {
        struct bytes name = node_name(child);
        struct node_stat stat;
        node_stat(child, &stat);
        if (directory && stat.kind != KIND_DIRECTORY && chance(workload, 95))
            continue;
        if (strlen(path) + name.len + 2 > sizeof path)
            break;
        node = child;
        if (chance(workload, 30)) {
            at.id = stat.id;
            path[0] = '\0';
        } else {
            strcat(path, path[0] == '\0' ? "" : "/");
            strncat(path, name.at, name.len);
        }
    }
    at.path = keep(work, path, strlen(path));
    return at;
}

struct where workload_fresh(struct workload *workload, const struct state *state, struct work *work, bool files)
{
    char name[300];
    struct where at = existing(workload, state, work, !files);
    size_t len = name_of(workload, name);
    if (at.path.len > 0)
        keep(work, "/", 1);
    size_t before = at.path.len > 0 ? at.path.len + 1 : 0;
    struct bytes last = keep(work, name, len);
    at.path = (struct bytes){(const char *)last.at - before, before + len};
    return at;
}

struct where workload_anywhere(struct workload *workload, const struct state *state, struct work *work)
{
    if (chance(workload, 2))
        return (struct where){workload_random(workload, 500), keep(work, "a", workload_random(workload, 2))};
    return chance(workload, 80) ? existing(workload, state, work, false) : workload_fresh(workload, state, work, false);
}

/* --- operations --- */

int64_t workload_version(struct workload *workload)
{
    return chance(workload, 85) ? NO_VERSION_CHECK : (int64_t)workload_random(workload, 3);
}

struct bytes workload_data(struct workload *workload)
{
    static const size_t most[] = {10, 200, 5000, 20000};
    size_t len = workload_random(workload, most[workload_random(workload, 4)]);
    return (struct bytes){workload_bytes(workload_random(workload, 100000)), len};
}

static struct lifetime some_lifetime(struct workload *workload, enum node_kind kind)
{
    struct lifetime lifetime = {0};
    lifetime.sequential = chance(workload, 15);
    lifetime.sequence_at = lifetime.sequential ? (uint32_t)workload_random(workload, 2) : 0;
    lifetime.ephemeral = chance(workload, 12);
    lifetime.container = chance(workload, kind == KIND_DIRECTORY ? 8 : 1);
    lifetime.ttl_ms = chance(workload, 6) ? 1 + workload_random(workload, 50) : 0;
    return lifetime;
}

static void make_create(struct workload *workload, const struct state *state, struct work *work, struct op_create *op)
{
    static const enum node_kind kinds[] = {KIND_DIRECTORY, KIND_DIRECTORY, KIND_FILE, KIND_FILE, KIND_SYMLINK};
    op->kind = kinds[workload_random(workload, 5)];
    op->at = workload_fresh(workload, state, work, false);
    op->mode = (uint32_t)workload_random(workload, 07777 + 2);
    op->uid = (uint32_t)workload_random(workload, 3);
    op->lifetime = some_lifetime(workload, op->kind);
    op->unborn = op->kind == KIND_FILE && chance(workload, 20);
    op->open_existing = op->kind == KIND_FILE && chance(workload, 30);
    op->data = op->kind == KIND_SYMLINK ? keep(work, "target", workload_random(workload, 7)) : workload_data(workload);
}

/* Returns a writer's time, which is mostly 0. Few are sent to a state that must refuse them. */
static int64_t some_time(struct workload *workload, const struct state *state)
{
    const int64_t oldest_ns = LIMIT_TIME_AGE_MS * INT64_C(-1000000), newest_ns = LIMIT_TIME_AHEAD_MS * INT64_C(1000000);
    const int64_t offsets_ns[] = {oldest_ns - 1, oldest_ns, -1000000, 0, 0, 1, 1000000, newest_ns, newest_ns + 1};
    if (!chance(workload, state_version(state) >= STATE_VERSION_WRITE_TIMES ? 40 : 1))
        return 0;
    return workload->stamp_ns + offsets_ns[workload_random(workload, sizeof offsets_ns / sizeof *offsets_ns)];
}

/* A mark of another count of rewrites, or from before a write in place, must be refused. */
static void make_head_removal(struct workload *workload, const struct node *node, struct work *work, struct edit *edit)
{
    uint8_t mark[HEAD_MARK_BYTES];
    struct node_stat stat;
    node_stat(node, &stat);
    const uint64_t size = workload_random(workload, data_size(node_data(node)) + 1);
    data_head_mark(stat.version - (uint32_t)(size % 3), stat.rewrites + chance(workload, 20), mark);
    *edit = (struct edit){EDIT_REMOVE_HEAD, size, keep(work, (const char *)mark, sizeof mark)};
}

static void vary_first_edit(struct workload *workload, const struct state *state, struct work *work,
                            const struct op_write *op, struct edit *edit)
{
    int code;
    if (op->count == 0 || state_version(state) < STATE_VERSION_SPARING_EDITS || chance(workload, 80))
        return;
    const struct node *node = state_find(state, op->at, &code);
    *edit = (struct edit){.kind = EDIT_GROW, .offset = edit->offset};
    if (node != NULL && chance(workload, 50))
        make_head_removal(workload, node, work, edit);
}

static void make_write(struct workload *workload, const struct state *state, struct op_write *op, struct edit *edits)
{
    op->mtime_ns = some_time(workload, state);
    op->ctime_ns = some_time(workload, state);
    op->version = workload_version(workload);
    op->edits = edits;
    op->count = workload_random(workload, 4);
    for (size_t i = 0; i < op->count; i++) {
        edits[i].kind = (enum edit_kind)(1 + workload_random(workload, 3));
        edits[i].offset = workload_random(workload, 100) == 0 ? LIMIT_DATA_BYTES : workload_random(workload, 20000);
        if (chance(workload, 20))
            edits[i].offset = 0;
        edits[i].data = workload_data(workload);
    }
}

static void make_set_attr(struct workload *workload, const struct state *state, struct op_set_attr *op)
{
    op->ctime_ns = some_time(workload, state);
    op->aversion = workload_version(workload);
    op->mask = (uint32_t)workload_random(workload, chance(workload, 90) ? 32 : 129);
    op->mode = (uint32_t)workload_random(workload, 07777 + 1);
    op->uid = (uint32_t)workload_random(workload, 5);
    op->gid = (uint32_t)workload_random(workload, 5);
    op->atime_ns = (int64_t)workload_random(workload, 3);
    op->mtime_ns = (int64_t)workload_random(workload, 3);
}

static void make_xattr(struct workload *workload, struct work *work, struct op_xattr *op)
{
    static const char *const names[] = {"user.a", "user.b", "user.c", "user.pact.x", "trusted.a", "user."};
    const char *name = names[workload_random(workload, chance(workload, 10) ? 6 : 3)];
    op->name = keep(work, name, strlen(name));
    size_t len = chance(workload, 5) ? workload_random(workload, 60000) : workload_random(workload, 50);
    op->value = (struct bytes){workload_bytes(workload_random(workload, 1000)), len};
    op->flag = (enum xattr_flag)workload_random(workload, 3);
}

static uint64_t znode_there(const struct state *state, struct where at, struct node_stat *stat)
{
    int code;
    const struct node *node = state_find(state, at, &code);
    if (node == NULL)
        return 0;
    node_stat(node, stat);
    return stat->id;
}

static void make_delete(struct workload *workload, const struct state *state, struct op_delete *op)
{
    struct node_stat stat = {0};
    op->type = (enum delete_type)workload_random(workload, 3);
    op->version = workload_version(workload);
    znode_there(state, op->at, &stat);
    if (chance(workload, 20))
        op->expect_id = chance(workload, 80) ? stat.id : 2;
    if (chance(workload, 20))
        op->expect_zxid = stat.pzxid > stat.change_zxid ? stat.pzxid : stat.change_zxid;
}

static void make_rename(struct workload *workload, const struct state *state, struct work *work, struct op_rename *op)
{
    op->from = workload_anywhere(workload, state, work);
    op->flag = (enum rename_flag)workload_random(workload, 3);
    op->to =
        chance(workload, 25) ? existing(workload, state, work, false) : workload_fresh(workload, state, work, false);
    if (op->flag != RENAME_SWAP && chance(workload, 30))
        op->lifetime = some_lifetime(workload, KIND_DIRECTORY);
    if (state_version(state) >= STATE_VERSION_NAME_RIGHTS) /* The model lets only root give a lifetime. */
        op->user = (struct host_user){
            .root = ROOT_ID,
            .uid = op->lifetime.ephemeral || op->lifetime.ttl_ms > 0 ? 0 : (uint32_t)workload_random(workload, 3)};
}

static void make_link(struct workload *workload, const struct state *state, struct work *work, struct op_link *op)
{
    op->of = workload_anywhere(workload, state, work);
    op->at =
        chance(workload, 10) ? existing(workload, state, work, false) : workload_fresh(workload, state, work, false);
}

static void make_policy(struct workload *workload, struct work *work, struct op_set_policy *op)
{
    op->policy = keep(work, "{ephemeral}", chance(workload, 50) ? 11 : 0);
}

static void make_quota(struct workload *workload, struct op_set_quota *op)
{
    op->max_bytes = chance(workload, 30) ? workload_random(workload, 400000) : 0;
    op->max_nodes = chance(workload, 30) ? workload_random(workload, 100) : 0;
    if (op->at.id == ROOT_ID && op->at.path.len == 0)
        *op = (struct op_set_quota){.at = op->at}; /* the root's would stop everything */
}

static enum op_kind some_kind(struct workload *workload)
{
    static const uint8_t kinds[] = {OP_CREATE,     OP_CREATE,    OP_CREATE, OP_CREATE,    OP_CREATE,
                                    OP_DELETE,     OP_WRITE,     OP_WRITE,  OP_WRITE,     OP_SET_ATTR,
                                    OP_RENAME,     OP_RENAME,    OP_RENAME, OP_SET_XATTR, OP_REMOVE_XATTR,
                                    OP_SET_POLICY, OP_SET_QUOTA, OP_CHECK,  OP_LINK,      OP_LINK};
    return kinds[workload_random(workload, sizeof kinds)];
}

void workload_simple(struct workload *workload, const struct state *state, struct work *work, struct request *request,
                     struct edit *edits)
{
    request->kind = some_kind(workload);
    struct where at = {0};
    if (request->kind != OP_CREATE && request->kind != OP_RENAME && request->kind != OP_LINK)
        at = workload_anywhere(workload, state, work);
    switch (request->kind) {
    case OP_CREATE:
        make_create(workload, state, work, &request->create);
        break;
    case OP_DELETE:
        request->delete.at = at;
        make_delete(workload, state, &request->delete);
        break;
    case OP_WRITE:
        request->write.at = at;
        make_write(workload, state, &request->write, edits);
        vary_first_edit(workload, state, work, &request->write, edits);
        break;
    case OP_SET_ATTR:
        request->set_attr.at = at;
        make_set_attr(workload, state, &request->set_attr);
        break;
    case OP_RENAME:
        make_rename(workload, state, work, &request->rename);
        break;
    case OP_SET_XATTR:
    case OP_REMOVE_XATTR:
        request->xattr.at = at;
        make_xattr(workload, work, &request->xattr);
        break;
    case OP_SET_POLICY:
        request->set_policy.at = at;
        make_policy(workload, work, &request->set_policy);
        break;
    case OP_SET_QUOTA:
        request->set_quota.at = at;
        make_quota(workload, &request->set_quota);
        break;
    case OP_LINK:
        make_link(workload, state, work, &request->link);
        break;
    default:
        request->check =
            (struct op_check){.at = at, .version = workload_version(workload), .must_not_exist = chance(workload, 20)};
        break;
    }
}

static void make_multi(struct workload *workload, const struct state *state, struct work *work)
{
    size_t count = 1 + workload_random(workload, 5);
    work->entry.request.kind = OP_MULTI;
    work->entry.request.multi = (struct op_multi){work->ops, count};
    for (size_t i = 0; i < count; i++)
        workload_simple(workload, state, work, &work->ops[i], work->edits[i]);
}

static bool succeeds_ahead(struct workload *workload, const struct request *request)
{
    struct result result;
    const struct entry entry = {
        .zxid = state_zxid(workload->ahead) + 1, .stamp_ns = workload->stamp_ns, .request = *request};
    state_apply(workload->ahead, &entry, &result, NULL);
    return result.code == ERR_OK;
}

/* The first one brings both states to the newest version. */
static void make_chain(struct workload *workload, struct work *work)
{
    const size_t count = 2 + workload_random(workload, 4);
    work->entry.request = (struct request){.kind = OP_SET_STATE_VERSION, .state_version = STATE_VERSION};
    if (state_zxid(workload->ahead) == 0 && succeeds_ahead(workload, &work->entry.request))
        return;
    work->entry.request = (struct request){.kind = OP_MULTI, .multi = {work->ops, count}};
    for (size_t i = 0; i < count; i++) {
        const size_t text_len = work->text_len;
        do {
            work->text_len = text_len;
            work->ops[i] = (struct request){0};
            workload_simple(workload, workload->ahead, work, &work->ops[i], work->edits[i]);
            if (work->ops[i].kind == OP_DELETE) /* The zxids of the two states differ. */
                work->ops[i].delete.expect_zxid = 0;
        } while (!succeeds_ahead(workload, &work->ops[i]));
    }
}

/* --- entries --- */

static uint64_t some_session(struct workload *workload, const struct state *state, struct session_info *info)
{
    uint64_t id = 0, chosen = 0, seen = 0;
    for (struct session_info each; state_next_session(state, &id, &each);) {
        if (workload_random(workload, ++seen) != 0)
            continue;
        chosen = id;
        *info = each;
    }
    return chosen;
}

static void make_session_request(struct workload *workload, struct request *request, uint64_t session)
{
    if (session == 0 || chance(workload, 70)) {
        request->kind = OP_CREATE_SESSION;
        request->create_session.timeout_ms = chance(workload, 95) ? 5000 : 1;
        request->create_session.host = (struct bytes){"host", 4};
        request->create_session.nonce[0] = (uint8_t)workload_random(workload, 12);
        request->create_session.secret_hash[0] = (uint8_t)workload_random(workload, 20) == 0;
        if (workload->clients && chance(workload, 60))
            request->create_session.ids = workload_some_ids(workload);
        return;
    }
    request->kind = OP_CLOSE_SESSION;
    request->close_session = (struct op_close_session){session, CLOSE_EXPIRED};
    if (chance(workload, 5))
        request->close_session.session = 999;
}

static void make_member_request(struct workload *workload, struct request *request)
{
    if (chance(workload, 40)) {
        request->kind = OP_SET_STATE_VERSION;
        /* No request of this workload tells the later versions apart, so the newest stands for all of them. */
        const uint32_t drawn = (uint32_t)workload_random(workload, STATE_VERSION_DELETE_UNUSED + 2);
        request->state_version =
            drawn < STATE_VERSION_DELETE_UNUSED ? drawn : drawn + STATE_VERSION - STATE_VERSION_DELETE_UNUSED;
        return;
    }
    request->kind = OP_SET_MEMBER;
    request->set_member.id = (uint32_t)workload_random(workload, LIMIT_REPLICAS + 3);
    request->set_member.incarnation[0] = (uint8_t)workload_random(workload, 3 + request->set_member.id);
}

static bool make_due(const struct state *state, struct workload *workload, struct request *request)
{
    uint64_t after = chance(workload, 50) ? 0 : workload_random(workload, 100);
    request->kind = OP_DELETE;
    return state_next_due(state, state_stamp_ns(state) + CONTAINER_REST_NS, after, &request->delete);
}

static void make_numbers(struct workload *workload, struct entry *entry, const struct session_info *info)
{
    entry->session = info->id;
    entry->number = info->last_number + 1;
    if (chance(workload, 4))
        entry->number = chance(workload, 50) ? info->last_number : info->last_number + 2;
    uint64_t back = workload_random(workload, chance(workload, 2) ? 400 : 8);
    entry->awaited = entry->number > back ? entry->number - back : 1;
    if (chance(workload, 1))
        entry->session = 1000;
}

struct work *workload_next(struct workload *workload, const struct state *state)
{
    struct work *work = calloc(1, sizeof *work);
    assert(work != NULL);
    struct entry *entry = &work->entry;
    struct session_info info = {0};
    uint64_t session = some_session(workload, state, &info);
    workload->zxid += 1 + (uint64_t)chance(workload, 10);
    workload->stamp_ns += (int64_t)workload_random(workload, 3) * 1000000;
    entry->zxid = workload->zxid;
    entry->stamp_ns = workload->stamp_ns;
    if (workload->ahead != NULL) {
        make_chain(workload, work);
        return work;
    }
    if (session != 0 && chance(workload, 3)) {
        make_member_request(workload, &entry->request);
        if (chance(workload, 10))
            make_numbers(workload, entry, &info);
        return work;
    }
    uint64_t turn = workload_random(workload, 100);
    if (session == 0 || turn < 3) {
        make_session_request(workload, &entry->request, session);
        return work;
    }
    if (turn < 8 && make_due(state, workload, &entry->request))
        return work;
    if (workload->clients && chance(workload, 2)) {
        workload_take_request(workload, &entry->request, session);
        return work;
    }
    if (turn < 90)
        make_numbers(workload, entry, &info);
    if (workload->clients && chance(workload, info.client ? 95 : 5)) {
        if (info.client)
            workload_client_request(workload, state, work);
        else
            workload_restore_request(workload, state, work);
        return work;
    }
    if (chance(workload, workload->locks_percent != 0 ? workload->locks_percent : 15))
        workload_lock_request(workload, state, entry);
    else if (turn < 75)
        workload_simple(workload, state, work, &entry->request, work->edits[0]);
    else if (turn < 95)
        make_multi(workload, state, work);
    else
        entry->request.kind = OP_NOOP;
    return work;
}

void workload_apply(struct workload *workload, struct state *state, size_t entries)
{
    struct result result;
    for (size_t i = 0; i < entries; i++) {
        struct work *work = workload_next(workload, state);
        state_apply(state, &work->entry, &result, NULL);
        free(work);
    }
}
