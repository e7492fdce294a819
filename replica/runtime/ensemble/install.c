/* The follower writes each chunk of a snapshot to disk and loads it into a new tree; the old tree serves nobody
 * meanwhile. The snapshot replaces the old state, on disk and in memory, only when all of it is durable. */
#include <inttypes.h>

#include "replica/os/priority.h"
#include "replica/runtime/ensemble/ensemble.h"
#include "replica/runtime/leader/members.h"

enum { PIECE_BYTES = 4096 };

int install_feed(struct snapshot_loader *loader, const uint8_t *at, size_t len)
{
    int code = ERR_OK;
    for (size_t done = 0, piece; code == ERR_OK && done < len; done += piece) {
        piece = len - done < PIECE_BYTES ? len - done : PIECE_BYTES;
        code = loader_feed(loader, at + done, piece);
        priority_give_way();
    }
    return code;
}

void install_abort(struct replica *replica)
{
    struct install *install = &replica->ensemble.install;
    if (install->writer)
        snapshot_writer_abort(install->writer);
    loader_free(install->loader);
    *install = (struct install){0};
}

void install_announced(struct replica *replica, uint32_t peer, uint64_t zxid)
{
    install_abort(replica);
    replica->ensemble.install.peer = peer;
    replica->ensemble.install.zxid = zxid;
}

/* A disk error stops the replica. Bad data from the leader, or a full disk, only resets the link. */
static void failed(struct replica *replica, int code)
{
    bool disk = code != ERR_CORRUPT && code != ERR_BAD_FORMAT;
    struct member *from = peers_find(replica, replica->ensemble.install.peer);
    report(REPORT_ERROR, "the snapshot from the leader cannot be used: %s", error_text(code));
    install_abort(replica);
    if (disk && code != ERR_NO_SPACE)
        replica_fail(replica, code, "writing a snapshot");
    else
        ensemble_drop(replica, from, code);
}

static int begin(struct replica *replica)
{
    struct install *install = &replica->ensemble.install;
    start_release_state(replica);
    install->loader = loader_new();
    report(REPORT_INFO, "a snapshot at zxid %" PRIx64 " comes from the leader", install->zxid);
    return snapshot_writer_begin(replica->store, install->zxid, &install->writer);
}

void install_chunk(struct replica *replica, struct bytes chunk)
{
    struct install *install = &replica->ensemble.install;
    int code = ERR_OK;
    if (!install->loader)
        code = begin(replica);
    if (code == ERR_OK)
        code = snapshot_writer_add(install->writer, chunk.at, chunk.len);
    if (code == ERR_OK)
        code = install_feed(install->loader, chunk.at, chunk.len);
    if (code != ERR_OK)
        failed(replica, code);
}

/* Replaces the old state with the snapshot, first on disk and then in memory. */
static int exchange(struct replica *replica, struct state *state)
{
    struct install *install = &replica->ensemble.install;
    int code = store_truncate(replica->store, install->zxid); /* a tail of a higher epoch would seem to follow it */
    if (code == ERR_OK) {
        code = snapshot_writer_commit(install->writer);
        install->writer = NULL;
    }
    if (code == ERR_OK)
        code = store_snapshot_done(replica->store, install->zxid);
    if (code != ERR_OK) {
        state_free(state);
        return code;
    }
    state_free(replica->state);
    replica->state = state;
    start_over(replica);
    return ERR_OK;
}

void install_end(struct replica *replica)
{
    struct install *install = &replica->ensemble.install;
    struct state *state = NULL;
    uint64_t zxid = install->zxid;
    if (!install->loader)
        return;
    int code = loader_finish(install->loader, &state);
    if (code == ERR_OK) {
        install->loader = NULL;
        if (state_zxid(state) != zxid) {
            state_free(state);
            code = ERR_CORRUPT;
        }
    }
    if (code == ERR_OK)
        code = exchange(replica, state);
    if (code != ERR_OK) {
        failed(replica, code);
        return;
    }
    *install = (struct install){0};
    report(REPORT_INFO, "the leader's snapshot is installed: %" PRIu64 " znodes", state_nodes(replica->state));
    members_loaded(replica);
    replica_notify_zab(replica, &(struct zab_event){.kind = ZAB_SNAPSHOT_DONE, .zxid = zxid});
}
