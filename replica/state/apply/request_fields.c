#include "replica/state/apply/request_fields.h"

#include "proto/base/memory.h"
#include "replica/state/base/data.h"

struct visitor {
    void (*visit)(void *arg, struct bytes *field, enum field_kind kind);
    void *arg;
};

static void visit_field(const struct visitor *visitor, const struct bytes *field, enum field_kind kind)
{
    visitor->visit(visitor->arg, (struct bytes *)(uintptr_t)field, kind);
}

static void visit_create(const struct visitor *visitor, const struct op_create *op)
{
    visit_field(visitor, &op->at.path, FIELD_PATH);
    visit_field(visitor, &op->data, op->kind == KIND_SYMLINK ? FIELD_OTHER : FIELD_DATA);
    visit_field(visitor, &op->acl, FIELD_OTHER);
    visit_field(visitor, &op->long_name, FIELD_OTHER);
}

static void visit_write(const struct visitor *visitor, const struct op_write *op)
{
    visit_field(visitor, &op->at.path, FIELD_PATH);
    for (size_t i = 0; i < op->count; i++)
        if (op->edits[i].kind == EDIT_PUT || op->edits[i].kind == EDIT_APPEND)
            visit_field(visitor, &op->edits[i].data, FIELD_DATA);
}

static void visit_op(const struct visitor *visitor, const struct request *op)
{
    switch (op->kind) {
    case OP_CREATE:
        visit_create(visitor, &op->create);
        break;
    case OP_RESTORE:
        visit_create(visitor, &op->restore.create);
        break;
    case OP_WRITE:
        visit_write(visitor, &op->write);
        break;
    case OP_DELETE:
        visit_field(visitor, &op->delete.at.path, FIELD_PATH);
        break;
    case OP_SET_ATTR:
        visit_field(visitor, &op->set_attr.at.path, FIELD_PATH);
        break;
    case OP_RENAME:
        visit_field(visitor, &op->rename.from.path, FIELD_PATH);
        visit_field(visitor, &op->rename.to.path, FIELD_PATH);
        break;
    case OP_SET_XATTR:
    case OP_REMOVE_XATTR:
        visit_field(visitor, &op->xattr.at.path, FIELD_PATH);
        visit_field(visitor, &op->xattr.value, FIELD_OTHER);
        break;
    case OP_SET_POLICY:
        visit_field(visitor, &op->set_policy.at.path, FIELD_PATH);
        break;
    case OP_SET_QUOTA:
        visit_field(visitor, &op->set_quota.at.path, FIELD_PATH);
        break;
    case OP_CHECK:
        visit_field(visitor, &op->check.at.path, FIELD_PATH);
        if (op->check.since_zxid != 0) /* The drafts of earlier versions lack this field. */
            visit_field(visitor, &op->check.unchanged, FIELD_OTHER);
        break;
    case OP_LINK:
        visit_field(visitor, &op->link.of.path, FIELD_PATH);
        visit_field(visitor, &op->link.at.path, FIELD_PATH);
        break;
    case OP_SET_ACL:
        visit_field(visitor, &op->set_acl.at.path, FIELD_PATH);
        visit_field(visitor, &op->set_acl.acl, FIELD_OTHER);
        break;
    default:
        break;
    }
}

void request_each_field(const struct request *request, void (*visit)(void *arg, struct bytes *field, enum field_kind),
                        void *arg)
{
    const struct visitor visitor = {visit, arg};
    visit_op(&visitor, request);
    for (size_t i = 0; request->kind == OP_MULTI && i < request->multi.count; i++)
        visit_op(&visitor, &request->multi.ops[i]);
}

static void add_encoded_size(void *arg, struct bytes *field, enum field_kind kind)
{
    enum { OVERHEAD_BYTES = 128 }; /* For each of these fields, the rest of an operation takes less than this. */
    (void)kind;
    *(size_t *)arg += field->len + OVERHEAD_BYTES;
}

bool request_is_large(const struct request *request)
{
    size_t bytes = 0;
    request_each_field(request, add_encoded_size, &bytes);
    return bytes > LIMIT_DATA_BYTES;
}

static void keep_largest(void *arg, struct bytes *field, enum field_kind kind)
{
    struct bytes *largest = arg;
    if (kind == FIELD_DATA && field->len > largest->len)
        *largest = *field;
}

struct data *request_new_body(const struct request *request)
{
    struct bytes largest = {0};
    request_each_field(request, keep_largest, &largest);
    return largest.len > LIMIT_BLOCK_BYTES && largest.len <= LIMIT_FILE_BYTES ? data_new(largest.at, largest.len)
                                                                              : NULL;
}

void request_copy_init(struct request_copy *copy, const struct request *request)
{
    struct request *ops = &copy->request;
    size_t count = 1, edits = 0;
    *copy = (struct request_copy){.request = *request};
    if (request->kind == OP_MULTI) {
        count = request->multi.count;
        ops = copy->ops = mem_array(count + 1, sizeof *ops);
        for (size_t i = 0; i < count; i++)
            ops[i] = request->multi.ops[i];
        copy->request.multi.ops = ops;
    }
    for (size_t i = 0; i < count; i++)
        edits += ops[i].kind == OP_WRITE ? ops[i].write.count : 0;
    struct edit *next = copy->edits = mem_array(edits + 1, sizeof *next);
    for (size_t i = 0; i < count; i++) {
        if (ops[i].kind != OP_WRITE || ops[i].write.count == 0)
            continue;
        ops[i].write.edits = memcpy(next, ops[i].write.edits, ops[i].write.count * sizeof *next);
        next += ops[i].write.count;
    }
}

void request_copy_free(struct request_copy *copy)
{
    free(copy->ops);
    free(copy->edits);
}
