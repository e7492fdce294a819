#include "fs/mount/versions/version_table.h"

#include <utlist.h>

#include "fs/mount/base/control_ino.h"
#include "proto/base/memory.h"

/* --- content --- */

static void leave_pool(struct version_entry *entry)
{
    if (!entry->pool)
        return;
    DL_DELETE2(entry->pool->first, entry, prev_in_pool, next_in_pool);
    entry->pool->size -= data_size(entry->data);
    entry->pool = NULL;
}

static void drop_content(struct version_entry *entry)
{
    leave_pool(entry);
    data_unref(entry->data);
    entry->data = NULL;
    entry->has_data = false;
}

/* The view never drops the content of a small file, so a cached version only shares that. */
static struct entry_list *pool_for(struct versions *versions, const struct version_entry *entry)
{
    if (entry->state != ENTRY_CACHED)
        return data_size(entry->data) ? &versions->old_content : NULL;
    return data_size(entry->data) > LIMIT_BLOCK_BYTES ? &versions->large_content : NULL;
}

/* The entry that is being read keeps its content. Otherwise a file above the limit could not be read at all. */
void entry_use_data(struct versions *versions, struct version_entry *entry)
{
    leave_pool(entry);
    struct entry_list *pool = entry->pool = pool_for(versions, entry);
    if (!pool)
        return;
    DL_APPEND2(pool->first, entry, prev_in_pool, next_in_pool);
    pool->size += data_size(entry->data);
    while (pool->size > versions->mount->memory && pool->first != entry)
        drop_content(pool->first);
}

void entry_set_data(struct versions *versions, struct version_entry *entry, struct data *data)
{
    data_ref(data);
    drop_content(entry);
    entry->data = data;
    entry->has_data = true;
    entry_use_data(versions, entry);
}

/* --- the entries of a node --- */

static struct version_node *find_version_node(const struct versions *versions, uint64_t id)
{
    struct version_node *node;
    HASH_FIND(hh, versions->nodes, &id, sizeof id, node);
    return node;
}

struct version_entry *entries_of(const struct versions *versions, uint64_t id)
{
    const struct version_node *node = find_version_node(versions, id);
    return node ? node->entries : NULL;
}

static void join_node(struct versions *versions, struct version_entry *entry)
{
    struct version_node *node = find_version_node(versions, entry->record->stat.id);
    if (!node) {
        node = mem_new(sizeof *node);
        node->id = entry->record->stat.id;
        HASH_ADD(hh, versions->nodes, id, sizeof node->id, node);
    }
    DL_PREPEND2(node->entries, entry, prev_of_node, next_of_node);
}

static void part_from_node(struct versions *versions, struct version_entry *entry)
{
    struct version_node *node = find_version_node(versions, entry->record->stat.id);
    DL_DELETE2(node->entries, entry, prev_of_node, next_of_node);
    if (node->entries)
        return;
    HASH_DEL(versions->nodes, node);
    free(node);
}

/* Of the files in .pact, the table of inodes counts only those that other hosts can change. */
static void count_in_inodes(const struct versions *versions, fuse_ino_t ino, uint64_t id, int64_t by)
{
    if (version_is(ino) && (!control_is(id) || control_writable(control_kind(id))))
        versions->inodes.count(versions->mount->inodes, id, by);
}

void entry_set_stat(struct versions *versions, struct version_entry *entry, const struct node_stat *stat)
{
    struct version_record *record = entry->record;
    if (stat->id != record->stat.id) {
        count_in_inodes(versions, record->ino, stat->id, 1);
        count_in_inodes(versions, record->ino, record->stat.id, -1);
    }
    part_from_node(versions, entry);
    record->stat = *stat;
    join_node(versions, entry);
}

/* --- states --- */

static void enter_list(struct versions *versions, struct version_entry *entry, enum entry_state state)
{
    entry->state = state;
    entry->record->is_old = state == ENTRY_OLD;
    DL_APPEND(versions->lists[state].first, entry);
    versions->lists[state].size++;
}

static void leave_list(struct versions *versions, struct version_entry *entry)
{
    DL_DELETE(versions->lists[entry->state].first, entry);
    versions->lists[entry->state].size--;
}

void entry_set_state(struct versions *versions, struct version_entry *entry, enum entry_state state)
{
    leave_list(versions, entry);
    enter_list(versions, entry, state);
    entry_use_data(versions, entry);
}

/* --- adding and removing --- */

static struct version_entry *make_entry(struct versions *versions, uint32_t index, enum entry_state state)
{
    struct version_entry *entry = versions->entries[index] = mem_new(sizeof *entry);
    entry->record = &versions->store->records[index];
    enter_list(versions, entry, state);
    join_node(versions, entry);
    count_in_inodes(versions, entry->record->ino, entry->record->stat.id, 1);
    return entry;
}

static void free_entry(struct versions *versions, struct version_entry *entry)
{
    versions->entries[entry->record - versions->store->records] = NULL;
    leave_list(versions, entry);
    part_from_node(versions, entry);
    drop_content(entry);
    xattrs_free(&entry->xattrs);
    free(entry);
}

struct version_entry *entry_add(struct versions *versions, enum entry_state state, const struct node_stat *stat,
                                const char *name)
{
    struct version_store *store = versions->store;
    if (!versions->vacant_count && store->used == LIMIT_VERSIONS)
        return NULL;
    const uint32_t index = versions->vacant_count ? versions->vacant[--versions->vacant_count] : store->used++;
    struct version_record *record = &store->records[index];
    record->lookups = 0;
    record->stat = *stat;
    record->is_fixed = false;
    snprintf(record->name, sizeof record->name, "%s", name);
    atomic_store(&record->ino, state == ENTRY_NAME ? stat->id : version_new_ino(store, index));
    return make_entry(versions, index, state);
}

void entry_remove(struct versions *versions, struct version_entry *entry)
{
    struct version_record *record = entry->record;
    count_in_inodes(versions, atomic_exchange(&record->ino, 0), record->stat.id, -1);
    versions->vacant[versions->vacant_count++] = (uint32_t)(record - versions->store->records);
    free_entry(versions, entry);
}

struct version_entry *entry_find(const struct versions *versions, fuse_ino_t ino)
{
    struct version_entry *entry = version_is(ino) ? versions->entries[version_index(ino)] : NULL;
    return entry && entry->record->ino == ino ? entry : NULL;
}

/* A name whose invalidation was pending counts as cached again. The check against the first view invalidates it once
 * more. */
void entries_restore(struct versions *versions)
{
    versions->entries = mem_array(LIMIT_VERSIONS, sizeof(struct version_entry *));
    versions->vacant = mem_array(LIMIT_VERSIONS, sizeof *versions->vacant);
    for (uint32_t index = 0; index < versions->store->used; index++) {
        const struct version_record *record = &versions->store->records[index];
        if (!record->ino)
            versions->vacant[versions->vacant_count++] = index;
        else if (!version_is(record->ino))
            make_entry(versions, index, ENTRY_NAME);
        else
            make_entry(versions, index, record->is_old ? ENTRY_OLD : ENTRY_CACHED);
    }
}

void entries_free(struct versions *versions)
{
    for (uint32_t index = 0; index < versions->store->used; index++)
        if (versions->entries[index])
            free_entry(versions, versions->entries[index]);
    free(versions->entries);
    free(versions->vacant);
}
