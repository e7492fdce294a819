#include "replica/runtime/restore.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "replica/backup/backup.h"

bool cluster_is_named(const struct state *state)
{
    static const uint8_t none[CLUSTER_ID_BYTES];
    return memcmp(state_cluster(state), none, sizeof none) != 0;
}

uint64_t restored_zxid(const struct state *state)
{
    return cluster_is_named(state) ? 0 : state_zxid(state);
}

/* Returns whether the store has neither entries nor promises. An epoch set by --first-epoch does not count. */
static bool store_is_unused(const struct store *store)
{
    const struct epochs epochs = store_epochs(store);
    return store_last_zxid(store) == 0 && store_snapshot_zxid(store) == 0 && !epochs.voter && epochs.current == 0;
}

static int read_state(const char *path, struct state **state, char *text, size_t text_len)
{
    struct backup_info info;
    char why[256];
    FILE *file = fopen(path, "re");
    if (!file)
        return error_say(ERR_ACCESS, text, text_len, "the backup %s: %s", path, strerror(errno));
    int code = backup_read(file, &info, state, why, sizeof why);
    fclose(file);
    if (code != ERR_OK) /* Not ERR_CORRUPT: the data directory is not damaged. */
        return error_say(ERR_BAD_FORMAT, text, text_len, "the backup %s: %s", path, why);
    if (state_leave_ensemble(*state)) {
        report(REPORT_INFO, "the backup %s: %" PRIu64 " znodes at zxid %" PRIx64 ", from which a new ensemble begins",
               path, info.nodes, info.zxid);
        return ERR_OK;
    }
    state_free(*state);
    return error_say(ERR_BAD_FORMAT, text, text_len, "the backup %s: its epochs are used up", path);
}

/* Writes the epoch before the snapshot, because a history must not have a later epoch than the accepted one. */
static int write_state(struct store *store, struct state *state)
{
    struct epochs epochs = store_epochs(store);
    const uint32_t epoch = (uint32_t)(state_zxid(state) >> 32);
    int code = ERR_OK;
    if (epochs.accepted < epoch) {
        epochs.accepted = epoch;
        code = store_set_epochs(store, epochs);
    }
    if (code != ERR_OK)
        return code;
    struct snapshot_cursor *cursor = snapshot_begin(state);
    assert(cursor);
    code = checkpoint_write(store, cursor);
    snapshot_end(cursor);
    return code;
}

int restore_backup(struct replica *replica, const char *path, char *text, size_t text_len)
{
    struct state *state = NULL;
    if (!store_is_unused(replica->store)) {
        report(REPORT_WARN, "the data directory is in use already: the backup %s is passed over", path);
        return ERR_OK;
    }
    int code = read_state(path, &state, text, text_len);
    if (code != ERR_OK)
        return code;
    code = write_state(replica->store, state);
    state_free(state);
    if (code != ERR_OK) {
        const char *why = store_writer_error(replica->store);
        snprintf(text, text_len, "%s", why && *why ? why : store_error(replica->store));
    }
    return code;
}
