/* The invariant Secret. It searches all bytes that a mount with a granted key receives for the marks of tree.h. A mark
 * may be sent only if the key could see it at the view's position or later. */
#include "tests/sim/view_internal.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/access/access.h"

enum { KEYS_LIMITED = 2 }; /* KEY_CREW and KEY_USER */

/* What one key can see. The tree is swept after each entry that may change that. */
struct sight {
    uint32_t *last_sweep; /* by mark: the last sweep that found it visible; 0: none; UINT32_MAX: it stays visible */
    size_t room;
    uint64_t open_since;
};

struct secrets {
    struct sight sights[KEYS_LIMITED];
    uint64_t *zxids; /* by sweep: the zxid of the entry before that sweep */
    size_t room;
    uint32_t sweeps;
    uint64_t granted_zxid; /* of the last grant */
};

struct secrets *secrets_new(void)
{
    struct secrets *secrets = mem_new(sizeof *secrets);
    secrets->sweeps = 1;
    for (size_t i = 0; i < KEYS_LIMITED; i++)
        secrets->sights[i].open_since = UINT64_MAX;
    return secrets;
}

void secrets_free(struct secrets *secrets)
{
    for (size_t i = 0; i < KEYS_LIMITED; i++)
        free(secrets->sights[i].last_sweep);
    free(secrets->zxids);
    free(secrets);
}

/* --- what may be seen --- */

static bool is_within_grant(const struct state *state, uint64_t principal, const struct node *directory)
{
    const struct node *root = state_node(state, ROOT_ID), *granted;
    for (uint32_t index = 0; (granted = principal_next_grant(state, principal, root, &index));)
        for (const struct node *at = directory; at; at = node_parent(state, at))
            if (at == granted)
                return true;
    return false;
}

/* A name may be known if it is in a granted directory, or on the way to one. */
bool may_know_name(const struct state *state, uint64_t principal, const struct node *name)
{
    uint32_t index = 0;
    return !node_parent(state, name) || principal_next_grant(state, principal, name, &index) ||
           is_within_grant(state, principal, node_parent(state, name));
}

static void show(struct sight *sight, uint32_t mark, uint32_t sweep)
{
    const size_t had = sight->room;
    sight->last_sweep = mem_reserve(sight->last_sweep, &sight->room, mark + 1, sizeof *sight->last_sweep);
    memset(sight->last_sweep + had, 0, (sight->room - had) * sizeof *sight->last_sweep);
    if (sight->last_sweep[mark] < sweep)
        sight->last_sweep[mark] = sweep;
}

/* A key that may know the name of a symbolic link may also know its target. */
static void sweep_below(struct sight *sight, uint32_t sweep, const struct state *state, uint64_t principal,
                        const struct node *node)
{
    char content[MARK_BYTES];
    struct node_stat stat;
    if (!may_know_name(state, principal, node))
        return;
    show(sight, mark_read(node_name(node).at, node_name(node).len), sweep);
    node_stat(node, &stat);
    if (stat.kind == KIND_SYMLINK || principal_may_read(state, principal, node))
        show(sight, mark_read(content, data_read(node_data(node), 0, content, sizeof content)), sweep);
    for (const struct node *child = node_first_child(node); child; child = node_next_sibling(child))
        sweep_below(sight, sweep, state, principal, child);
}

/* Returns the directory, or the one that it was in if the entry has removed it. */
static uint64_t surviving_directory(const struct changes *changes, uint64_t id)
{
    for (const struct change *change = changes->list; change < changes->list + changes->count; change++)
        if (change->kind == CHANGE_DELETE && change->id == id)
            id = change->parent;
    return id;
}

/* A name that one entry both creates and removes appears only in that entry's changes. */
static void show_passing(struct sight *sight, uint32_t sweep, const struct state *state, uint64_t principal,
                         uint64_t directory, const char *name)
{
    if (name && is_within_grant(state, principal, state_node(state, directory)))
        show(sight, mark_read(name, strlen(name)), sweep);
}

static void sweep(struct secrets *secrets, const struct state *state, enum tree_key key, const struct changes *changes)
{
    struct sight *sight = &secrets->sights[key - KEY_CREW];
    const uint64_t principal = tree_principal(state, key);
    uint32_t index = 0;
    int code;
    if (!principal_next_grant(state, principal, state_node(state, ROOT_ID), &index)) {
        sight->open_since = UINT64_MAX;
        return;
    }
    if (sight->open_since == UINT64_MAX)
        sight->open_since = state_zxid(state);
    sweep_below(sight, secrets->sweeps, state, principal,
                state_find(state, (struct where){ROOT_ID, bytes_of_text(TREE_TOP)}, &code));
    for (const struct change *change = changes->list; change < changes->list + changes->count; change++) {
        show_passing(sight, secrets->sweeps - 1, state, principal, surviving_directory(changes, change->parent),
                     change->name);
        show_passing(sight, secrets->sweeps - 1, state, principal, surviving_directory(changes, change->to_parent),
                     change->to_name);
    }
}

static bool changes_sight(const struct state *state, const struct entry *entry, const struct changes *changes)
{
    for (const struct change *change = changes->list; change < changes->list + changes->count; change++)
        if (change->parent != 0 &&
            (!state_node(state, change->parent) || tree_has(state, change->name_id) || tree_has(state, change->parent)))
            return true;
    return entry->request.kind == OP_GRANT || entry->request.kind == OP_REVOKE;
}

/* A result contains the name that its request created. The result is sent again after a reconnect, however late. */
void secrets_applied(struct secrets *secrets, const struct state *state, const struct entry *entry,
                     const struct result *result, const struct changes *changes)
{
    struct session_info info;
    if (!changes_sight(state, entry, changes) && result->name_len < MARK_BYTES)
        return;
    secrets->zxids = mem_reserve(secrets->zxids, &secrets->room, ++secrets->sweeps + 1, sizeof *secrets->zxids);
    secrets->zxids[secrets->sweeps] = entry->zxid;
    if (entry->request.kind == OP_GRANT)
        secrets->granted_zxid = entry->zxid;
    for (enum tree_key key = KEY_CREW; key <= KEY_USER; key++) {
        sweep(secrets, state, key, changes);
        if (state_session(state, entry->session, &info) && info.principal != PRINCIPAL_MOUNT &&
            info.principal == tree_principal(state, key))
            show(&secrets->sights[key - KEY_CREW], mark_read(result->name, result->name_len), UINT32_MAX);
    }
}

uint64_t secrets_open_since(const struct secrets *secrets, uint64_t key)
{
    return key == KEY_CREW || key == KEY_USER ? secrets->sights[key - KEY_CREW].open_since : 0;
}

/* --- what is sent --- */

static void scan(struct view_check *view, const uint8_t *at, size_t len)
{
    const struct secrets *secrets = check_secrets(view->cluster);
    const struct sight *sight = &secrets->sights[view->mount->key_name - KEY_CREW];
    for (const uint8_t *end = at + len; (at = memchr(at, '~', (size_t)(end - at))) != NULL; at++) {
        const uint32_t mark = mark_read(at, (size_t)(end - at));
        const uint32_t last = mark < sight->room ? sight->last_sweep[mark] : 0;
        if (mark == 0 || last >= secrets->sweeps || (last > 0 && secrets->zxids[last + 1] > view->mount->position))
            continue;
        violated(view->cluster, "Secret", "mount %u at %" PRIx64 " is sent ~%06u~, which its key %s",
                 view->mount->index, view->mount->position, mark,
                 last > 0 ? "may see no longer" : "has never been allowed to see");
    }
}

/* A grant covers the directory's past, so a mount that missed a grant may receive names that were removed long ago. */
void secrets_scan(struct view_check *view, struct bytes records)
{
    enum { TAIL = sizeof view->tail };
    uint8_t seam[2 * TAIL];
    if (records.len < TAIL ||
        (view->mount->position != 0 && check_secrets(view->cluster)->granted_zxid > view->mount->position))
        return;
    memcpy(seam, view->tail, TAIL);
    memcpy(seam + TAIL, records.at, TAIL);
    scan(view, seam, sizeof seam);
    scan(view, records.at, records.len);
    memcpy(view->tail, (const uint8_t *)records.at + records.len - TAIL, TAIL);
}
