/* Keeps a truncation with nothing written after it from removing what other hosts commit later.
 *
 * Such a truncation can stay uncommitted for hours, as in `quiet-job >log`. Later appends and writes in place are
 * repeated on the empty file. After any other later commit, the truncation lapses. */
#include <stdlib.h>
#include <utlist.h>

#include "fs/mount/buffer/pending.h"
#include "fs/mount/buffer/plant.h"
#include "fs/mount/buffer/reader.h"
#include "fs/mount/buffer/states.h"
#include "proto/base/memory.h"

void truncation_begin(struct pending_version *version, enum truncation_state state, int64_t wall_ns)
{
    pending_end_truncation(version);
    if (WRITTEN_BUG(TRUNCATION_COMES_LAST))
        return;
    truncation_enter(version, state);
    version->truncation.removed = data_ref(version->file->committed.data);
    version->truncation.wall_ns = wall_ns;
}

void rewrites_overtake(struct written_file *file, int32_t opener)
{
    struct descriptor *descriptor;
    DL_FOREACH((file->writers ? file->descriptors : NULL), descriptor)
    {
        if (descriptor->bookmark->rewrite == REWRITE_SILENT && (!opener || descriptor->opener != opener))
            rewrite_enter(descriptor, REWRITE_OVERTAKEN);
    }
}

/* --- the stage --- */

/* The writers count on an empty file, so their first write must not land in the content that stays. The buffer
 * remains, so that other rewriters go on waiting for them. */
static void lapse(struct written *written, struct pending_version *version)
{
    for (size_t i = 0; i < version->writer_count && data_size(version->truncation.removed); i++)
        if (version->writers[i]->writes)
            rewrite_enter(version->writers[i], REWRITE_OVERTAKEN);
    pending_clear(written, version);
    version->mtime_ns = version->ctime_ns = 0;
    version->by_open = false;
}

static void stage_spared(struct written *written, struct pending_version *version)
{
    const struct truncation_place *place = &version->truncation;
    const size_t from = place->state == TRUNCATION_PLACED ? data_size(version->stage.view) : 0;
    if (data_size(place->spared) <= from)
        return;
    const size_t len = data_size(place->spared) - from;
    void *bytes = mem_alloc(len);
    pending_edit(written, version, (struct edit){EDIT_PUT, from, {bytes, data_read(place->spared, from, bytes, len)}});
    version->mtime_ns = version->ctime_ns = version->file->committed.mtime_ns;
    free(bytes);
}

/* A truncation that loses each race against a writer in place gives up, and so removes none of those writes. */
void truncation_restage(struct written *written, struct pending_version *version)
{
    const enum truncation_state state = version->truncation.state;
    if (state == TRUNCATION_LAPSED || (state == TRUNCATION_PATCHED && version->misses >= LIMIT_CUT_ATTEMPTS))
        lapse(written, version);
    else
        stage_spared(written, version);
}

/* --- other commits --- */

static bool is_appended(const struct data *before, const struct data *after)
{
    struct data *start = NULL;
    if (data_is_absent(after) || data_size(after) <= data_size(before))
        return false;
    if (!data_is_absent(before))
        return content_same_start(before, after, data_size(before));
    /* A placeholder still has the hash of its content. */
    const int code = data_edit(after, &(struct edit){.kind = EDIT_TRUNCATE, .offset = data_size(before)}, 1, &start);
    const bool is_same = code == ERR_OK && data_hash(start) == data_hash(before);
    data_unref(start);
    return is_same;
}

/* Repeats a later commit on the spared content, and returns the next state. A writer that begins at the end of the
 * file has looked for that end, so its write counts as an append. */
static enum truncation_state spare_commit(struct truncation_place *place, const struct data *before,
                                          const struct committed *now)
{
    const bool is_put = now->put.from < now->put.to && now->put.from != data_size(before);
    const size_t from = is_put ? now->put.from : data_size(before), to = is_put ? now->put.to : data_size(now->data);
    if (is_put ? data_is_absent(now->data) || to > data_size(now->data) : !is_appended(before, now->data))
        return TRUNCATION_LAPSED;
    void *bytes = mem_alloc(to - from);
    struct data *spared;
    const struct edit edit = {
        is_put ? EDIT_PUT : EDIT_APPEND, from, {bytes, data_read(now->data, from, bytes, to - from)}};
    const int code = data_edit(place->spared, &edit, 1, &spared);
    free(bytes);
    if (code != ERR_OK)
        return TRUNCATION_LAPSED;
    data_unref(place->spared);
    place->spared = spared;
    return is_put || place->state == TRUNCATION_PATCHED ? TRUNCATION_PATCHED : TRUNCATION_PLACED;
}

/* If the version is SENT, the commit may be its own. It then ends before the lapse has any effect. */
static void follow_commit(struct pending_version *version, const struct data *before, bool replaced, bool is_first)
{
    struct truncation_place *place = &version->truncation;
    const struct committed *now = &version->file->committed;
    if (place->state == TRUNCATION_NONE || place->state == TRUNCATION_LAPSED)
        return;
    if (!is_first || (place->state == TRUNCATION_UNPLACED && now->wall_ns <= place->wall_ns))
        truncation_begin(version, place->state, place->wall_ns);
    else if (!replaced && data_size(place->removed))
        truncation_enter(version, spare_commit(place, before, now));
    else
        truncation_enter(version, TRUNCATION_LAPSED);
}

/* A first write may replace a rewrite, but not what has been appended to that rewrite. */
static void spare_appends(struct written_file *file, const struct data *before)
{
    struct descriptor *descriptor;
    DL_FOREACH((file->writers ? file->descriptors : NULL), descriptor)
    {
        if (descriptor->bookmark->rewrite == REWRITE_OVERTAKEN && is_appended(before, file->committed.data))
            rewrite_enter(descriptor, REWRITE_SILENT);
    }
}

/* A truncation also removes the earlier versions of this host, and whatever is committed before those. */
void truncations_follow(struct written *written, struct written_file *file, const struct data *before, bool replaced)
{
    struct pending_version *version = file->versions;
    bool is_first = true;
    const bool may_be_own = version && pending_is_sealed(version) && version->stage.open;
    if (replaced && !(may_be_own && pending_is_whole(version)))
        rewrites_overtake(file, 0);
    else if (!replaced && !may_be_own)
        spare_appends(file, before);
    DL_FOREACH(file->versions, version)
    {
        follow_commit(version, before, replaced, is_first);
        is_first &= !version->stage.open && !pending_appends(version);
        if (version->state != PENDING_SENT)
            truncation_restage(written, version);
    }
}

void truncations_place(const struct pending_version *answered)
{
    struct pending_version *version;
    DL_FOREACH(answered->file->versions, version)
    {
        if (version->truncation.state == TRUNCATION_UNPLACED && version->generation <= answered->sent_at)
            truncation_enter(version, TRUNCATION_PLACED);
    }
}

/* A commit that rests on one exact content would lose every race against a busy appender. The removal of the head
 * loses none, but would leave the earlier appends that an unplaced truncation has not seen. */
void truncation_guard(const struct pending_version *version, struct written_commit *commit)
{
    const struct data *removed = version->truncation.removed;
    const struct committed *base = &version->file->committed;
    if (version->misses >= LIMIT_CUT_ATTEMPTS)
        return;
    commit->is_bare = true;
    commit->base_zxid = base->mzxid;
    if (version->truncation.state != TRUNCATION_PATCHED && (version->misses || version->stage.bytes)) {
        data_head_mark(base->version, base->rewrites, commit->head_mark);
        commit->head_size = data_size(removed);
    }
}
