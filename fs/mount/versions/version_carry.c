/* Carries the content of versions across a reload. */
#include "fs/mount/versions/version_table.h"

struct carried_version {
    uint64_t ino;
};

static void export_version(const struct version_entry *entry, struct checkpoint *checkpoint)
{
    const struct carried_version record = {atomic_load(&entry->record->ino)};
    checkpoint_put(checkpoint, &record, sizeof record);
    checkpoint_put_data(checkpoint, entry->data);
    checkpoint_put_xattrs(checkpoint, &entry->xattrs);
}

void versions_export(struct versions *versions, struct checkpoint *checkpoint)
{
    if (!versions)
        return;
    mutex_lock(&versions->lock);
    for (size_t state = 0; state < ENTRY_STATES; state++)
        for (const struct version_entry *entry = versions->lists[state].first; entry; entry = entry->next)
            if (entry->has_data)
                export_version(entry, checkpoint);
    mutex_unlock(&versions->lock);
    checkpoint_end_list(checkpoint);
}

void versions_import(struct versions *versions, struct checkpoint *checkpoint)
{
    for (struct carried_version record; versions && checkpoint_next(checkpoint, &record, sizeof record);) {
        struct data *data = checkpoint_get_data(checkpoint);
        struct xattrs xattrs = checkpoint_get_xattrs(checkpoint);
        mutex_lock(&versions->lock);
        struct version_entry *entry = entry_find(versions, record.ino);
        if (entry && !entry->has_data) {
            entry_set_data(versions, entry, data);
            xattrs_free(&entry->xattrs);
            entry->xattrs = xattrs;
        } else {
            xattrs_free(&xattrs);
        }
        mutex_unlock(&versions->lock);
    }
}
