#include "tests/support/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

char store_rig_text[512];

int store_rig_open(struct simdisk *sim, const struct store_options *options, struct store **store)
{
    struct disk disk;
    simdisk_interface(sim, &disk);
    store_rig_text[0] = '\0';
    return store_open(&disk, options, store, store_rig_text, sizeof store_rig_text);
}

struct store *store_rig_open_well(struct simdisk *sim, const struct store_options *options)
{
    struct store *store;
    if (store_rig_open(sim, options, &store) != ERR_OK)
        fail_msg("open: %s", store_rig_text);
    return store;
}

void store_rig_snapshot(struct store *store, uint64_t zxid)
{
    struct snapshot_writer *writer;
    assert_int_equal(snapshot_writer_begin(store, zxid, &writer), ERR_OK);
    store_rig_finish_snapshot(store, writer, zxid);
}

void store_rig_finish_snapshot(struct store *store, struct snapshot_writer *writer, uint64_t zxid)
{
    uint8_t content[700];
    memset(content, (int)zxid, sizeof content);
    assert_int_equal(snapshot_writer_add(writer, content, sizeof content), ERR_OK);
    assert_int_equal(snapshot_writer_commit(writer), ERR_OK);
    assert_int_equal(store_snapshot_done(store, zxid), ERR_OK);
}
