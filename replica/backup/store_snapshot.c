#include "replica/backup/store_snapshot.h"

#include "proto/base/memory.h"

enum { SLICE_BYTES = 256 * 1024 };

int store_write_snapshot(struct store *store, struct snapshot_cursor *cursor)
{
    struct snapshot_writer *writer;
    uint8_t *slice = mem_alloc(SLICE_BYTES);
    size_t len;
    int code = snapshot_writer_begin(store, snapshot_zxid(cursor), &writer);
    if (code != ERR_OK)
        goto out;
    while (code == ERR_OK && (len = snapshot_read(cursor, slice, SLICE_BYTES)) > 0)
        code = snapshot_writer_add(writer, slice, len);
    if (code == ERR_OK)
        code = snapshot_writer_commit(writer);
    else
        snapshot_writer_abort(writer);
    if (code == ERR_OK)
        code = store_snapshot_done(store, snapshot_zxid(cursor));
out:
    free(slice);
    return code;
}
