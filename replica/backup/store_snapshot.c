#include "replica/backup/store_snapshot.h"

#include "proto/base/memory.h"
#include "proto/os/crash_report.h"

enum { SLICE_BYTES = 256 * 1024 };

#define REFUSAL "the snapshot " UNLOADABLE_ADVICE

int store_snapshot_add(struct snapshot_writer *writer, struct snapshot_loader *loader, const void *at, size_t len)
{
    if (loader_feed(loader, at, len) != ERR_OK)
        return snapshot_writer_refuse(writer, REFUSAL);
    return snapshot_writer_add(writer, at, len);
}

int store_snapshot_commit(struct snapshot_writer *writer, struct snapshot_loader *loader)
{
    if (loader_check_end(loader) != ERR_OK)
        snapshot_writer_refuse(writer, REFUSAL);
    return snapshot_writer_commit(writer);
}

int store_write_snapshot(struct store *store, struct snapshot_cursor *cursor)
{
    struct snapshot_writer *writer;
    uint8_t *slice = mem_alloc(SLICE_BYTES);
    struct snapshot_loader *loader = loader_new_checking();
    size_t len;
    int code = snapshot_writer_begin(store, snapshot_zxid(cursor), &writer);
    if (code != ERR_OK)
        goto out;
    crash_report_set_snapshot(true);
    while (code == ERR_OK && (len = snapshot_read(cursor, slice, SLICE_BYTES)) > 0)
        code = store_snapshot_add(writer, loader, slice, len);
    if (code == ERR_OK)
        code = store_snapshot_commit(writer, loader);
    else
        snapshot_writer_abort(writer);
    crash_report_set_snapshot(false);
    if (code == ERR_OK)
        code = store_snapshot_done(store, snapshot_zxid(cursor));
out:
    loader_free(loader);
    free(slice);
    return code;
}
