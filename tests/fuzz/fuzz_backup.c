/* Reads any bytes as a backup for `pactd --restore`. If the first byte is odd, the checksums, the snapshot's digest and
 * the summary are corrected first, so that the damage reaches the parser. An accepted backup must hold a sound tree, a
 * new ensemble must start from that tree, and a backup of that ensemble must be readable. `pactctl backup` made the
 * seeds. */
#include "replica/backup/backup.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/state/apply/apply.h"
#include "replica/state/apply/state_check.h"
#include "replica/state/base/hash.h"
#include "replica/state/base/wire.h"
#include "replica/state/load/loader.h"
#include "tests/support/snapshot_mend.h"

/* These sizes follow the layout in backup.h. */
enum { FILE_HEAD_BYTES = 12, BLOCK_HEAD_BYTES = 12, INFO_BYTES = 24 + CLUSTER_ID_BYTES };

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size);

/* Returns the content of a block. The result points to NULL if the block is cut off. */
static struct bytes block_at(const uint8_t *file, size_t len, size_t at)
{
    struct reader in = {file + at, len - at, false};
    const uint32_t block_len = get_u32(&in);
    get_u64(&in);
    const struct bytes block = get_bytes(&in, block_len);
    return in.bad ? (struct bytes){0} : block;
}

/* Writes the backup's summary of the tree: its zxid and its number of znodes. */
static void describe(uint8_t *info, struct bytes snapshot)
{
    struct snapshot_loader *loader = loader_new();
    struct state *state;
    if (loader_feed(loader, snapshot.at, snapshot.len) != ERR_OK || loader_finish(loader, &state) != ERR_OK) {
        loader_free(loader);
        return;
    }
    struct writer out = {info};
    put_u64(&out, state_zxid(state));
    put_u64(&out, state_nodes(state));
    state_free(state);
}

static void mend_snapshot(uint8_t *file, size_t len)
{
    const struct bytes info = block_at(file, len, FILE_HEAD_BYTES);
    const size_t second_at = FILE_HEAD_BYTES + BLOCK_HEAD_BYTES + INFO_BYTES;
    if (info.len != INFO_BYTES || len < second_at)
        return;
    const struct bytes snapshot = block_at(file, len, second_at);
    uint8_t *mended = malloc(snapshot.len + SNAPSHOT_END_BYTES);
    if (snapshot.len > 0)
        memcpy(mended, snapshot.at, snapshot.len);
    if (snapshot.len > 0 && snapshot_mend(mended, snapshot.len) == snapshot.len) {
        memcpy(file + second_at + BLOCK_HEAD_BYTES, mended, snapshot.len);
        describe(file + FILE_HEAD_BYTES + BLOCK_HEAD_BYTES, snapshot);
    }
    free(mended);
}

static void mend_sums(uint8_t *file, size_t len)
{
    uint64_t chain = 0;
    for (size_t at = FILE_HEAD_BYTES; len - at >= BLOCK_HEAD_BYTES;) {
        const struct bytes block = block_at(file, len, at);
        struct writer out = {file + at + sizeof(uint32_t)};
        if (block.at == NULL)
            return;
        chain = hash_bytes(block.at, block.len, chain);
        put_u64(&out, chain);
        at += BLOCK_HEAD_BYTES + block.len;
    }
}

static struct state *read_file(const void *at, size_t len)
{
    struct backup_info info;
    struct state *state;
    char text[256] = "";
    FILE *file = fmemopen((void *)(uintptr_t)at, len, "r");
    assert(file != NULL);
    const int code = backup_read(file, &info, &state, text, sizeof text);
    fclose(file);
    assert((code == ERR_OK) == (state != NULL) && (code == ERR_OK) == (*text == '\0'));
    return state;
}

static void assert_sound(const struct state *state)
{
    const char *wrong = state_check(state);
    if (wrong != NULL)
        fprintf(stderr, "%s\n", wrong);
    assert(wrong == NULL);
}

static void begin_anew(struct state *state)
{
    char *at;
    size_t len;
    assert_sound(state);
    if (!state_leave_ensemble(state))
        return;
    assert_sound(state);
    FILE *file = open_memstream(&at, &len);
    assert(file != NULL && backup_write(state, 0, file) == ERR_OK);
    fclose(file);
    struct state *again = read_file(at, len);
    assert(again != NULL && state_digest(again) == state_digest(state));
    state_free(again);
    free(at);
}

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size)
{
    if (size < 1 + FILE_HEAD_BYTES)
        return 0;
    const size_t len = size - 1;
    uint8_t *file = malloc(len);
    memcpy(file, input + 1, len);
    if (input[0] % 2 == 1) {
        mend_snapshot(file, len);
        mend_sums(file, len);
    }
    struct state *state = read_file(file, len);
    if (state != NULL)
        begin_anew(state);
    state_free(state);
    free(file);
    return 0;
}
