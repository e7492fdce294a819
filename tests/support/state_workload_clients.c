/* Random requests of ZooKeeper clients, and imports of their znodes. There are few ids and ACLs, so that they often
 * match. */
#include "tests/support/state_workload_internal.h"

#define TEXT(text)                                                                                                     \
    {                                                                                                                  \
        (text), sizeof(text)                                                                                           \
    }

const struct bytes workload_ids[WORKLOAD_IDS] = {TEXT("ip:10.0.0.1"), TEXT("ip:10.1.0.2"), TEXT("digest:a:1"),
                                                 TEXT("super:")};

const struct workload_acl workload_acls[WORKLOAD_ACLS] = {
    {{"", 0}, {0, 0, 0}},
    {TEXT("\037world:anyone"), {31, 31, 31}},
    {TEXT("\001world:anyone\0\037ip:10.0.0.0/16"), {31, 1, 1}},
    {TEXT("\037digest:a:1"), {0, 0, 31}},
    {TEXT("\017ip:10.1.0.2\0\020digest:a:1"), {0, 15, 16}},
};

static bool chance(struct workload *workload, uint64_t percent)
{
    return workload_random(workload, 100) < percent;
}

static struct bytes some_acl(struct workload *workload)
{
    return workload_acls[chance(workload, 60) ? 1 : workload_random(workload, WORKLOAD_ACLS)].list;
}

struct bytes workload_some_ids(struct workload *workload)
{
    return workload_ids[workload_random(workload, chance(workload, 5) ? WORKLOAD_IDS : WORKLOAD_IDS - 1)];
}

/* --- operations --- */

static void make_create(struct workload *workload, const struct state *state, struct work *work, struct op_create *op)
{
    op->at = workload_fresh(workload, state, work, true);
    op->kind = KIND_DIRECTORY;
    op->any_kind = !chance(workload, 3);
    op->mode = chance(workload, 70) ? 0755 : 0750;
    op->lifetime.sequential = chance(workload, 15);
    op->lifetime.ephemeral = chance(workload, 15);
    op->lifetime.container = chance(workload, 8);
    op->lifetime.ttl_ms = chance(workload, 6) ? 1 + workload_random(workload, 50) : 0;
    if (chance(workload, 50))
        op->data = workload_data(workload);
    op->no_data = op->data.len == 0 && chance(workload, 50);
    op->acl = some_acl(workload);
}

static void make_write(struct workload *workload, struct op_write *op, struct edit *edits)
{
    op->version = workload_version(workload);
    op->edits = edits;
    op->count = 1 + workload_random(workload, 2);
    edits[0] = (struct edit){.kind = op->count == 1 && chance(workload, 50) ? EDIT_DROP : EDIT_TRUNCATE};
    edits[1] = (struct edit){.kind = EDIT_PUT, .data = workload_data(workload)};
}

static void make_set_acl(struct workload *workload, struct op_set_acl *op)
{
    op->aversion = workload_version(workload);
    op->acl = some_acl(workload);
    op->others = (uint32_t)workload_random(workload, 8);
}

static void make_operation(struct workload *workload, const struct state *state, struct work *work,
                           struct request *request, struct edit *edits)
{
    static const uint8_t kinds[] = {OP_CREATE, OP_CREATE, OP_CREATE,  OP_CREATE,  OP_CREATE, OP_WRITE,
                                    OP_WRITE,  OP_WRITE,  OP_SET_ACL, OP_SET_ACL, OP_DELETE, OP_CHECK};
    if (chance(workload, 4)) {
        /* This is a mount's request. Most of those are not permitted to a client. */
        workload_simple(workload, state, work, request, edits);
        return;
    }
    request->kind = kinds[workload_random(workload, sizeof kinds)];
    if (request->kind == OP_CREATE) {
        make_create(workload, state, work, &request->create);
        return;
    }
    struct where at = workload_anywhere(workload, state, work);
    if (request->kind == OP_DELETE) {
        request->delete = (struct op_delete){.at = at, .version = workload_version(workload)};
    } else if (request->kind == OP_CHECK) {
        request->check = (struct op_check){.at = at, .version = workload_version(workload)};
    } else if (request->kind == OP_SET_ACL) {
        request->set_acl.at = at;
        make_set_acl(workload, &request->set_acl);
    } else {
        request->write.at = at;
        make_write(workload, &request->write, edits);
    }
}

/* --- entries --- */

void workload_client_request(struct workload *workload, const struct state *state, struct work *work)
{
    struct request *request = &work->entry.request;
    uint64_t turn = workload_random(workload, 100);
    if (turn < 6) {
        *request = (struct request){.kind = OP_ADD_ID, .add_id = {.ids = workload_some_ids(workload)}};
    } else if (turn < 75) {
        make_operation(workload, state, work, request, work->edits[0]);
    } else {
        size_t count = 1 + workload_random(workload, 5);
        *request = (struct request){.kind = OP_MULTI, .multi = {work->ops, count}};
        for (size_t i = 0; i < count; i++)
            make_operation(workload, state, work, &work->ops[i], work->edits[i]);
    }
}

void workload_restore_request(struct workload *workload, const struct state *state, struct work *work)
{
    struct request *request = &work->entry.request;
    struct op_restore *op = &request->restore;
    request->kind = OP_RESTORE;
    make_create(workload, state, work, &op->create);
    op->replace = chance(workload, 50);
    if (op->replace)
        op->create.at = workload_anywhere(workload, state, work);
    op->create.any_kind = true;
    op->create.lifetime.sequential = op->create.lifetime.ephemeral = false;
    op->version = (uint32_t)workload_random(workload, 10);
    op->aversion = (uint32_t)workload_random(workload, 10);
    op->cversion = chance(workload, 50) ? (uint32_t)workload_random(workload, 10) : 0;
    op->sequence = op->cversion / 2;
    op->btime_ns = (int64_t)workload_random(workload, 1000);
    op->data_mtime_ns = (int64_t)workload_random(workload, 1000);
}

void workload_take_request(struct workload *workload, struct request *request, uint64_t session)
{
    request->kind = OP_TAKE_SESSION;
    request->take_session.session = chance(workload, 5) ? 999 : session;
    request->take_session.timeout_ms = 5000;
    request->take_session.ids = workload_some_ids(workload);
}
