/* Finds out which names the numbered creates of a transaction have got. */
#include <stdlib.h>
#include <string.h>

#include "fs/client/txn/txn.h"
#include "proto/base/memory.h"
#include "replica/zk/convert/short_name.h"

bool txn_is_numbered(const struct request *op)
{
    return op->kind == OP_CREATE && op->create.lifetime.sequential;
}

static bool is_beside(const struct request *a, const struct request *b)
{
    return bytes_equal(parent_of(a->create.at).path, parent_of(b->create.at).path);
}

/* Whether the create can have led to that name: the one that it asks for, and a number unless it is without. */
static bool can_make(const struct request *op, struct bytes name)
{
    uint32_t len = last_name_bytes(op->create.at);
    const char *asked = (const char *)op->create.at.path.at + op->create.at.path.len - len;
    char room[LIMIT_NAME_BYTES];
    const struct bytes kept = short_name((struct bytes){asked, len}, txn_is_numbered(op), room);
    return name.len == kept.len + (txn_is_numbered(op) ? SEQUENCE_DIGITS : 0) &&
           memcmp(name.at, kept.at, kept.len) == 0;
}

/* Gives a name to the first create beside this one that can have led to it, if that has a number. */
static void note_made(struct txn *txn, size_t beside, struct bytes name)
{
    for (size_t i = 0; i < txn->count; i++) {
        const struct request *op = &txn->ops[i];
        if (op->kind != OP_CREATE || txn->lines[i].made != NULL || !is_beside(op, &txn->ops[beside]) ||
            !can_make(op, name))
            continue;
        if (txn_is_numbered(op))
            txn->lines[i].made = mem_text(name.at);
        return;
    }
}

struct txn_names {
    char *list[2 * LIMIT_MULTI_OPS];
    size_t count;
};

void txn_add_name(struct txn_names *names, struct bytes name)
{
    if (name.len < SEQUENCE_DIGITS || names->count == sizeof names->list / sizeof names->list[0])
        return;
    char *copy = mem_check(strndup(name.at, name.len));
    names->list[names->count++] = copy;
}

static int by_number(const void *a, const void *b)
{
    const char *x = *(const char *const *)a, *y = *(const char *const *)b;
    return strcmp(x + strlen(x) - SEQUENCE_DIGITS, y + strlen(y) - SEQUENCE_DIGITS);
}

/* What the transaction itself has removed again is in no answer, but it was named there. */
static void add_removed(const struct txn *txn, const struct request *beside, struct txn_names *names)
{
    for (size_t i = 0; i < txn->count; i++) {
        const struct where at = txn->ops[i].delete.at;
        const uint32_t len = txn->ops[i].kind == OP_DELETE ? last_name_bytes(at) : 0;
        const struct request like = {.kind = OP_CREATE, .create = {.at = at}};
        char room[LIMIT_NAME_BYTES];
        if (len > 0 && is_beside(&like, beside))
            txn_add_name(names,
                         short_name((struct bytes){(const char *)at.path.at + at.path.len - len, len}, false, room));
    }
}

/* Learns the names of the numbered creates in one directory: a later one has a higher number. */
static bool learn_beside(struct txn *txn, size_t beside, txn_lister *list, void *arg)
{
    struct txn_names names = {.count = 0};
    const bool is_listed = list(arg, parent_of(txn->ops[beside].create.at), &names);
    add_removed(txn, &txn->ops[beside], &names);
    qsort(names.list, names.count, sizeof *names.list, by_number);
    for (size_t i = 0; i < names.count; i++) {
        if (is_listed)
            note_made(txn, beside, bytes_of_text(names.list[i]));
        free(names.list[i]);
    }
    return txn->lines[beside].made != NULL;
}

bool txn_learn_names(struct txn *txn, txn_lister *list, void *arg)
{
    for (size_t i = 0; i < txn->count; i++)
        if (txn_is_numbered(&txn->ops[i]) && txn->lines[i].made == NULL && !learn_beside(txn, i, list, arg))
            return false;
    return true;
}

char *txn_created_path(const struct txn *txn, size_t index)
{
    const struct where at = txn->ops[index].create.at;
    if (txn->lines[index].made != NULL)
        return created_path(at, txn->lines[index].made);
    return mem_format("/%.*s", (int)at.path.len, (const char *)at.path.at);
}
