/* This file keeps the table of versions in step with the view.
 *
 * Invariants
 * 1. Each name that the kernel may have cached has an entry that is CACHED, NAME or LEAVING.
 * 2. Outside the gate, the view agrees with every entry that is CACHED or NAME.
 * 3. The client thread waits for the invalidations before it announces a change, completes a sync, or installs the next
 *    change. So a process that has seen a change finds nothing older than the change before it. If a sync blocks an
 *    invalidation, the process waits instead (version_settle.c).
 * 4. The kernel's reply to a lookup cannot overtake an invalidation. A first lookup holds the directory's lock until
 * its reply is processed. A repeated lookup only renews a name that the invalidation removes for good. That is why
 * names are invalidated here, and not just expired. */
#include "fs/mount/versions/versions.h"

#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/expiry.h"
#include "fs/mount/base/handover.h"
#include "fs/mount/versions/version_settle.h"
#include "fs/mount/versions/version_table.h"
#include "proto/base/memory.h"
#include "replica/state/access/access.h"

enum {
    CACHED_MAX = LIMIT_VERSIONS / 2, /* Beyond this, the oldest name of a file is invalidated. */
    NAMES_MAX = LIMIT_VERSIONS / 4,  /* Beyond this, further names of directories are not cached. */
};

struct versions *versions_new(struct mount *mount, struct version_store *store, struct version_inodes inodes)
{
    if (!store)
        return NULL;
    struct versions *versions = mem_new(sizeof *versions);
    versions->mount = mount;
    versions->inodes = inodes;
    versions->store = store;
    versions->expiry = expiry_new(fuse_lowlevel_notify_inval_entry);
    mutex_init(&versions->lock, RANK_VERSIONS);
    entries_restore(versions);
    return versions;
}

bool versions_start(struct versions *versions)
{
    if (!versions)
        return true;
    mutex_lock(&versions->lock);
    const bool started = versions->is_started = expiry_start(versions->expiry, versions->mount);
    mutex_unlock(&versions->lock);
    return started;
}

void versions_free(struct versions *versions)
{
    if (!versions)
        return;
    expiry_free(versions->expiry);
    entries_free(versions);
    mutex_destroy(&versions->lock);
    free(versions);
}

/* --- comparing with the view. The caller holds client_lock and the table's lock --- */

/* A file that the key may not read has no size in the view. The kernel would read it as empty without asking, so it
 * gets one byte. */
static void version_stat(const struct node *name, struct node_stat *stat)
{
    node_stat(name, stat);
    stat->size += stat->withheld;
}

static bool has_same_content(const struct node_stat *a, const struct node_stat *b)
{
    return a->id == b->id && a->mzxid == b->mzxid && a->size == b->size && a->withheld == b->withheld;
}

static bool is_same_version(const struct node_stat *a, const struct node_stat *b)
{
    return has_same_content(a, b) && a->change_zxid == b->change_zxid && a->names == b->names;
}

static const struct node *node_at_name(const struct state *state, const struct version_record *record)
{
    const struct node *parent = state_node(state, record->stat.parent);
    return parent ? node_child(state, parent, record->name, strlen(record->name)) : NULL;
}

static bool has_name_of(const struct version_entry *entry, const struct node *name)
{
    return entry->record->stat.parent == node_parent_id(name) && bytes_are(node_name(name), entry->record->name);
}

/* Copies the node's attributes and, if the view has it, its content. */
static void take_from_view(struct versions *versions, struct version_entry *entry, const struct node *node)
{
    xattrs_free(&entry->xattrs);
    entry->xattrs = xattrs_copy(node_xattrs(node), node_acl(node));
    if (data_is_absent(node_data(node)))
        return;
    entry_set_data(versions, entry, node_data(node));
    entry->record->is_fixed = true;
}

static void retire(struct versions *versions, struct version_entry *entry)
{
    entry_set_state(versions, entry, ENTRY_LEAVING);
    entry->ticket = expiry_add(versions->expiry, entry->record->stat.parent, entry->record->name);
}

/* Retires an entry that the view contradicts. A version that the previous worker made gets its content here. */
static void check_entry(struct versions *versions, const struct state *state, struct version_entry *entry)
{
    struct node_stat now = {0};
    if (entry->state != ENTRY_CACHED && entry->state != ENTRY_NAME)
        return;
    const struct node *node = node_at_name(state, entry->record);
    if (node)
        version_stat(node, &now);
    if (entry->state == ENTRY_NAME ? now.id != entry->record->stat.id : !is_same_version(&now, &entry->record->stat))
        retire(versions, entry);
    else if (entry->state == ENTRY_CACHED && !versions->is_started)
        take_from_view(versions, entry, node);
}

static void check_list(struct versions *versions, const struct state *state, enum entry_state list)
{
    for (struct version_entry *entry = versions->lists[list].first, *next; entry; entry = next) {
        next = entry->next;
        check_entry(versions, state, entry);
    }
}

static void check_node(struct versions *versions, const struct state *state, uint64_t id)
{
    for (struct version_entry *entry = entries_of(versions, id); entry; entry = entry->next_of_node)
        check_entry(versions, state, entry);
}

/* --- changes --- */

/* Modes count only for a key that acts as a user. */
static bool may_be_bound_by_modes(const struct state *state)
{
    struct principal_info principal;
    return !state_next_principal(state, &(size_t){0}, &principal) || principal.fixed;
}

/* Notes a directory's mode and owner. Returns whether they may differ from those before the change. */
static bool note_place(struct versions *versions, const struct state *state, uint64_t id)
{
    struct directory_place *known = &versions->places[id % KNOWN_PLACES], now = {0};
    const struct node *directory = state_node(state, id);
    if (directory)
        directory_place_of(directory, &now);
    const bool is_same =
        known->id == id && now.id == id && known->mode == now.mode && known->uid == now.uid && known->gid == now.gid;
    *known = now;
    return !is_same;
}

/* Returns whether a change of a directory may have changed what a limited key sees below it. */
static bool changes_sight(struct versions *versions, const struct state *state, const struct changes *changes)
{
    bool may_differ = false;
    for (const struct change *change = changes->list; change < changes->list + changes->count; change++) {
        if (change->node_kind != KIND_DIRECTORY)
            continue;
        const bool has_moved = change->kind == CHANGE_RENAME && change->parent != change->to_parent;
        const bool has_new_mode = change->kind == CHANGE_ATTR && note_place(versions, state, change->id);
        may_differ |= change->hidden || has_moved || (has_new_mode && may_be_bound_by_modes(state));
    }
    return may_differ;
}

void versions_changed(struct versions *versions, const struct changes *changes)
{
    if (!versions)
        return;
    struct client_info info;
    client_info(versions->mount->client, &info);
    const struct state *state = client_lock(versions->mount->client);
    mutex_lock(&versions->lock);
    const bool all = !changes || (info.judged && changes_sight(versions, state, changes));
    if (!changes)
        memset(versions->places, 0, sizeof versions->places);
    if (all) {
        check_list(versions, state, ENTRY_CACHED);
        check_list(versions, state, ENTRY_NAME);
    }
    for (size_t i = 0; !all && i < changes->count; i++)
        check_node(versions, state, changes->list[i].id);
    mutex_unlock(&versions->lock);
    client_unlock(versions->mount->client);
}

void versions_relinked(struct versions *versions, const uint64_t *ids, size_t count)
{
    if (!versions)
        return;
    const struct state *state = client_lock(versions->mount->client);
    mutex_lock(&versions->lock);
    for (size_t i = 0; i < count; i++)
        check_node(versions, state, ids[i]);
    mutex_unlock(&versions->lock);
    client_unlock(versions->mount->client);
}

void versions_retire(struct versions *versions, fuse_ino_t ino)
{
    mutex_lock(&versions->lock);
    struct version_entry *entry = entry_find(versions, ino);
    if (entry && entry->state == ENTRY_CACHED)
        retire(versions, entry);
    mutex_unlock(&versions->lock);
}

/* --- lookups --- */

static void copy_version(const struct version_entry *entry, struct version *version)
{
    const struct version_record *record = entry->record;
    *version = (struct version){record->ino, record->stat, record->is_fixed, entry->state == ENTRY_CACHED};
}

/* Counts a lookup of an entry that may be NULL, and releases the lock. */
static bool hand_out(struct versions *versions, struct version_entry *entry, struct version *version)
{
    if (entry) {
        entry->record->lookups++;
        copy_version(entry, version);
    }
    mutex_unlock(&versions->lock);
    return entry;
}

/* While one name of a file still leads to the previous version, all its names must. Otherwise a reader that alternates
 * between the names would see the file go back. An overdue name does not count, because a path to it has to wait. */
static struct version_entry *find_leaving_link(const struct versions *versions, const struct node_stat *stat)
{
    struct version_entry *entry = stat->names > 1 ? entries_of(versions, stat->id) : NULL;
    while (entry && (entry->state != ENTRY_LEAVING || entry->ticket <= versions->overdue || !entry->has_data ||
                     entry->record->stat.names == 1))
        entry = entry->next_of_node;
    return entry;
}

/* A version that is not fixed is handed out only once, because a late reply could undo its final attributes. */
static struct version_entry *find_cached(struct versions *versions, const struct node *name,
                                         const struct node_stat *stat)
{
    struct version_entry *entry = entries_of(versions, stat->id);
    while (entry && (entry->state != ENTRY_CACHED || !has_name_of(entry, name)))
        entry = entry->next_of_node;
    if (!entry || (entry->record->is_fixed && is_same_version(stat, &entry->record->stat)))
        return entry;
    retire(versions, entry);
    return NULL;
}

static struct version_entry *add_cached(struct versions *versions, const struct node *name,
                                        const struct node_stat *stat)
{
    if (versions->lists[ENTRY_CACHED].size >= CACHED_MAX)
        retire(versions, versions->lists[ENTRY_CACHED].first);
    struct version_entry *entry = entry_add(versions, ENTRY_CACHED, stat, node_name(name).at);
    if (entry)
        take_from_view(versions, entry, name);
    return entry;
}

bool versions_look_up(struct versions *versions, const struct node *name, struct version *version)
{
    struct node_stat stat;
    version_stat(name, &stat);
    mutex_lock(&versions->lock);
    struct version_entry *entry = find_leaving_link(versions, &stat);
    if (!entry)
        entry = find_cached(versions, name, &stat);
    return hand_out(versions, entry ? entry : add_cached(versions, name, &stat), version);
}

bool versions_note_name(struct versions *versions, const struct node *name)
{
    struct node_stat stat;
    node_stat(name, &stat);
    mutex_lock(&versions->lock);
    const struct version_entry *entry = entries_of(versions, stat.id);
    while (entry && (entry->state != ENTRY_NAME || !has_name_of(entry, name)))
        entry = entry->next_of_node;
    if (!entry && versions->lists[ENTRY_NAME].size < NAMES_MAX)
        entry = entry_add(versions, ENTRY_NAME, &stat, node_name(name).at);
    mutex_unlock(&versions->lock);
    return entry;
}

bool versions_add_control(struct versions *versions, const struct node_stat *stat, struct version *version)
{
    mutex_lock(&versions->lock);
    return hand_out(versions, entry_add(versions, ENTRY_OLD, stat, ""), version);
}

bool versions_count(struct versions *versions, fuse_ino_t ino, struct version *version)
{
    mutex_lock(&versions->lock);
    return hand_out(versions, entry_find(versions, ino), version);
}

/* A lookup counts the inode before it notes the name, so under the lock an inode without a count has no name. */
static void forget_names(struct versions *versions, uint64_t id)
{
    if (versions->inodes.kept(versions->mount->inodes, id))
        return;
    for (struct version_entry *entry = entries_of(versions, id), *next; entry; entry = next) {
        next = entry->next_of_node;
        if (entry->state == ENTRY_NAME)
            entry_remove(versions, entry);
    }
}

void versions_forget(struct versions *versions, fuse_ino_t ino, uint64_t lookups)
{
    mutex_lock(&versions->lock);
    struct version_entry *entry = entry_find(versions, ino);
    if (!version_is(ino))
        forget_names(versions, ino);
    else if (entry && lookups < entry->record->lookups)
        entry->record->lookups -= lookups;
    else if (entry)
        entry_remove(versions, entry);
    mutex_unlock(&versions->lock);
}

/* --- reading --- */

bool versions_get(struct versions *versions, fuse_ino_t ino, struct version *version)
{
    mutex_lock(&versions->lock);
    const struct version_entry *entry = entry_find(versions, ino);
    if (entry)
        copy_version(entry, version);
    mutex_unlock(&versions->lock);
    return entry;
}

bool versions_data(struct versions *versions, fuse_ino_t ino, struct data **data)
{
    mutex_lock(&versions->lock);
    struct version_entry *entry = entry_find(versions, ino);
    const bool found = entry && entry->has_data;
    *data = found ? data_ref(entry->data) : NULL;
    if (found)
        entry_use_data(versions, entry);
    mutex_unlock(&versions->lock);
    return found;
}

int versions_xattrs(struct versions *versions, fuse_ino_t ino, struct node_stat *stat, struct xattrs *xattrs)
{
    mutex_lock(&versions->lock);
    const struct version_entry *entry = entry_find(versions, ino);
    *xattrs = entry ? xattrs_copy(entry->xattrs.packed, entry->xattrs.acl) : (struct xattrs){0};
    if (entry)
        *stat = entry->record->stat;
    mutex_unlock(&versions->lock);
    return entry ? ERR_OK : ERR_NO_NODE;
}

/* --- content --- */

void versions_fix(struct versions *versions, fuse_ino_t ino)
{
    mutex_lock(&versions->lock);
    const struct version_entry *entry = entry_find(versions, ino);
    if (entry)
        entry->record->is_fixed = true;
    mutex_unlock(&versions->lock);
}

static int fill_fixed(struct versions *versions, const struct state *state, struct version_entry *entry,
                      uint64_t *wanted)
{
    struct node_stat now = {0};
    const struct node *node = state_node(state, entry->record->stat.id);
    if (node)
        version_stat(node, &now);
    if (!has_same_content(&now, &entry->record->stat))
        return ERR_NO_NODE;
    *wanted = now.id;
    if (data_is_absent(node_data(node)))
        return ERR_BUSY;
    entry_set_data(versions, entry, node_data(node));
    return ERR_OK;
}

/* While a change's invalidation is pending, only the client thread may take the new content, because it has waited for
 * the invalidation. Otherwise the reader's next open could find the previous version. */
static int fill_by_name(struct versions *versions, const struct state *state, struct version_entry *entry,
                        bool subscribed, uint64_t *wanted)
{
    struct node_stat now = {0};
    const struct node *node = node_at_name(state, entry->record);
    if (node)
        version_stat(node, &now);
    if (now.kind != KIND_FILE || now.special || now.unborn_of)
        return ERR_NO_NODE;
    *wanted = now.id;
    const bool is_early = !subscribed && entry->state != ENTRY_CACHED && versions->lists[ENTRY_LEAVING].first;
    if (is_early || data_is_absent(node_data(node)))
        return ERR_BUSY;
    entry_set_stat(versions, entry, &now);
    take_from_view(versions, entry, node);
    return ERR_OK;
}

int versions_fill(struct versions *versions, fuse_ino_t ino, bool subscribed, uint64_t *wanted)
{
    const struct state *state = client_lock(versions->mount->client);
    mutex_lock(&versions->lock);
    struct version_entry *entry = entry_find(versions, ino);
    int code = entry ? ERR_OK : ERR_NO_NODE;
    if (entry && !entry->has_data)
        code = entry->record->is_fixed ? fill_fixed(versions, state, entry, wanted)
                                       : fill_by_name(versions, state, entry, subscribed, wanted);
    mutex_unlock(&versions->lock);
    client_unlock(versions->mount->client);
    return code;
}

void versions_set_text(struct versions *versions, fuse_ino_t ino, struct data *text)
{
    mutex_lock(&versions->lock);
    struct version_entry *entry = entry_find(versions, ino);
    if (entry && !entry->record->is_fixed) {
        entry->record->stat.size = data_size(text);
        entry->record->is_fixed = true;
        entry_set_data(versions, entry, text);
    }
    mutex_unlock(&versions->lock);
}

/* --- the versions of a node --- */

bool versions_exist(struct versions *versions, uint64_t id)
{
    if (!versions)
        return false;
    mutex_lock(&versions->lock);
    const struct version_entry *entry = entries_of(versions, id);
    const bool exist = entry && version_is(entry->record->ino);
    mutex_unlock(&versions->lock);
    return exist;
}

fuse_ino_t *versions_of(struct versions *versions, uint64_t id, bool cached, size_t *count)
{
    fuse_ino_t *inos = NULL;
    size_t capacity = 0;
    *count = 0;
    if (!versions)
        return NULL;
    mutex_lock(&versions->lock);
    for (const struct version_entry *entry = entries_of(versions, id); entry; entry = entry->next_of_node) {
        if (!version_is(entry->record->ino) || (entry->state == ENTRY_CACHED) != cached)
            continue;
        inos = mem_reserve(inos, &capacity, *count + 1, sizeof *inos);
        inos[(*count)++] = entry->record->ino;
    }
    mutex_unlock(&versions->lock);
    return inos;
}
