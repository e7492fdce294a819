/* Keeps a reference state at the position of a view, and the list of the mount's subscriptions. */
#include "tests/sim/view_internal.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/access/access.h"
#include "replica/state/apply/apply.h"
#include "tests/sim/server.h"

enum {
    /* The whole view is compared after this many steps. In between, only the changed znodes are compared. */
    COMPARE_EVERY = 8,
    KEEP_ROUNDS = 5, /* one for each name of a kept path, one for the tree below, and one to spare */
};

struct view_check *view_check_new(struct mount *mount)
{
    struct view_check *view = mem_new(sizeof *view);
    view->mount = mount;
    view->cluster = mount->cluster;
    view->arena = arena_new();
    view->limited = mount->key_name == KEY_CREW || mount->key_name == KEY_USER;
    view->mirror = state_new();
    return view;
}

void view_check_free(struct view_check *view)
{
    if (!view)
        return;
    arena_free(view->arena);
    state_free(view->mirror);
    changes_free(&view->changes);
    free(view->due);
    free(view);
}

/* --- holds --- */

bool view_may_read(const struct view_check *view, const struct node *node)
{
    return node && (!view->limited ||
                    (view->principal != PRINCIPAL_MOUNT && principal_may_read(view->mirror, view->principal, node)));
}

bool view_holds(const struct view_check *view, enum subscription_kind kind, uint64_t id)
{
    if (id == ROOT_ID && view->mount->has_programs)
        return true;
    for (const struct view_ask *ask = view->asks; ask < view->asks + VIEW_ASKS; ask++)
        if (ask->id == id && ask->kind == kind && ask->valid && !ask->waiting)
            return true;
    return false;
}

struct view_ask *view_asks(struct view_check *view, enum subscription_kind kind, uint64_t id, bool probe)
{
    struct view_ask *ask = view->asks; /* The first slot is reserved for the probe. */
    while (!probe && ask < view->asks + VIEW_ASKS - 1 && (ask == view->asks || ask->waiting || ask->valid))
        ask++;
    if (ask->waiting)
        return NULL;
    *ask = (struct view_ask){view, kind, id, state_zxid(view->mirror), view->rounds, probe, .waiting = true};
    ask->valid = id != ROOT_ID && kind != SUBSCRIBE_SUMS && view_may_read(view, state_node(view->mirror, id));
    if (!probe && (id != ROOT_ID || kind != SUBSCRIBE_NODE)) {
        trace(view->cluster, "mount %u asks for hold %d of %" PRIu64, view->mount->index, kind, id);
        cost_asked(view, kind, id);
    }
    return ask;
}

/* Fetched content can come after the probe's answer, and belongs to the window in which it was asked for. */
static bool awaits_content(const struct view_check *view)
{
    bool awaits = false;
    for (const struct view_ask *ask = view->asks; ask < view->asks + VIEW_ASKS; ask++)
        awaits |= ask->waiting && ask->kind == SUBSCRIBE_CONTENT;
    return awaits;
}

void view_answered(void *arg, const struct result *result)
{
    struct view_ask *ask = arg;
    struct view_check *view = ask->view;
    ask->valid &= result->code == ERR_OK && !view_holds(view, ask->kind, ask->id);
    ask->waiting = false;
    if (result->code != ERR_OK || view->cluster->outcome->failed)
        return;
    view->cluster->outcome->counts.holds += !ask->probe;
    if (ask->valid)
        compare_held(view, ask);
    if (view->reshaped_zxid <= ask->asked_zxid && view->rounds <= ask->rounds)
        view->rounds = ask->rounds + 1;
    if (view->rounds >= KEEP_ROUNDS)
        compare_kept(view);
    if (ask->probe && !awaits_content(view))
        cost_settle(view);
}

void view_relies(struct view_check *view, uint64_t id)
{
    struct view_ask *ask = view_holds(view, SUBSCRIBE_NAMES, id) ? NULL : view_asks(view, SUBSCRIBE_NAMES, id, false);
    if (ask)
        ask->waiting = false;
}

void view_forget_nodes(struct view_check *view)
{
    for (struct view_ask *ask = view->asks; ask < view->asks + VIEW_ASKS; ask++)
        ask->valid &= ask->kind == SUBSCRIBE_NAMES;
}

void view_lets_go(struct view_check *view, uint64_t id)
{
    trace(view->cluster, "mount %u lets go of %" PRIu64, view->mount->index, id);
    view->cluster->outcome->counts.let_go++;
    for (struct view_ask *ask = view->asks; ask < view->asks + VIEW_ASKS; ask++)
        ask->valid &= ask->id != id;
    view_forget_nodes(view);
}

void view_drops_content(struct view_check *view, uint64_t id)
{
    trace(view->cluster, "mount %u lets go of the content of %" PRIu64, view->mount->index, id);
    view->dropped = true;
    for (struct view_ask *ask = view->asks; ask < view->asks + VIEW_ASKS; ask++)
        ask->valid &= ask->id != id || ask->kind != SUBSCRIBE_CONTENT;
}

bool view_needs_round(const struct view_check *view)
{
    for (const struct view_ask *ask = view->asks; ask < view->asks + VIEW_ASKS; ask++)
        if (ask->waiting)
            return false;
    return view->mount->keep && view->rounds < KEEP_ROUNDS;
}

size_t view_held(const struct view_check *view, enum subscription_kind kind, uint64_t ids[VIEW_ASKS])
{
    size_t count = 0;
    for (const struct view_ask *ask = view->asks; ask < view->asks + VIEW_ASKS; ask++)
        if (ask->valid && !ask->waiting && (ask->kind == kind || kind == SUBSCRIBE_NODE))
            ids[count++] = ask->id;
    return count;
}

/* --- the mirror --- */

static bool reshapes(const struct view_check *view)
{
    const struct changes *changes = &view->changes;
    for (size_t i = 0; i < changes->count; i++)
        if (changes->list[i].node_kind == KIND_DIRECTORY &&
            (changes->list[i].kind == CHANGE_RENAME || changes->list[i].kind == CHANGE_ATTR ||
             (changes->list[i].kind == CHANGE_CREATE && tree_has(view->mirror, changes->list[i].id))))
            return true;
    return false;
}

static void apply(struct view_check *view, const struct item *item)
{
    struct entry entry;
    struct result result;
    arena_reset(view->arena);
    int code = decode_entry(item->bytes, view->arena, &entry);
    assert(code == ERR_OK);
    state_apply(view->mirror, &entry, &result, &view->changes);
    if (entry.request.kind == OP_GRANT || entry.request.kind == OP_REVOKE) {
        view->principal = tree_principal(view->mirror, view->mount->key_name);
        view->granted_zxid = view->reshaped_zxid = entry.zxid;
    }
    if (reshapes(view))
        view->reshaped_zxid = entry.zxid;
    if (view->reshaped_zxid == entry.zxid)
        view->rounds = 0;
    for (struct view_ask *ask = view->asks; ask < view->asks + VIEW_ASKS; ask++)
        ask->valid = ask->valid && view_may_read(view, state_node(view->mirror, ask->id));
    told_applied(view);
    cost_applied(view, &entry);
}

void view_moved(struct view_check *view, bool replaced)
{
    const uint64_t from = state_zxid(view->mirror), position = view->mount->position;
    const struct item *item;
    if (view->cluster->outcome->failed || view->cluster->may_fork)
        return;
    for (; (item = check_entry(view->cluster, view->next)) != NULL && item->zxid <= position; view->next++)
        apply(view, item);
    if (state_zxid(view->mirror) != position) {
        violated(view->cluster, "Agreement", "the view of mount %u is at %" PRIx64 ", which nobody delivered",
                 view->mount->index, position);
        return;
    }
    view->cluster->outcome->counts.steps += !replaced;
    view->cluster->outcome->counts.reloads += replaced;
    if (replaced)
        told_replaced(view, from);
    if (replaced || ++view->steps % COMPARE_EVERY == 0)
        compare_all(view);
}

/* --- the wire --- */

void view_receives(struct view_check *view, struct bytes encoded)
{
    struct message message;
    struct server_view server;
    arena_reset(view->arena);
    int code = decode_message(encoded, view->arena, &message);
    assert(code == ERR_OK);
    if (message.kind == MESSAGE_ATTACHED) {
        server_view(view->cluster->servers[message.attached.replica - 1], &server);
        view->attached_loaded = server.loaded;
    }
    if (message.kind == MESSAGE_RECORDS)
        trace(view->cluster, "mount %u receives %zu bytes of records", view->mount->index, message.chunk.len);
    if (view->limited)
        secrets_scan(view, message.kind == MESSAGE_RECORDS ? message.chunk : encoded);
    cost_receives(view, &message);
}
