#include "fs/mount/buffer/states.h"

#include <assert.h>

#define TO(state) (1u << (state))

static bool may_follow(const unsigned *successors, unsigned state, unsigned next)
{
    return next == state || (successors[state] & TO(next));
}

void progress_enter(struct descriptor *reader, enum progress next)
{
    static const unsigned successors[] = {
        /* A seek lets a read or an fstat come anywhere, but nothing leads back to this state. */
        [PROGRESS_UNREAD] = TO(PROGRESS_INSIDE) | TO(PROGRESS_AT_END) | TO(PROGRESS_PAST_END) | TO(PROGRESS_TOLD),
        /* A read reaches or passes the end, or an fstat finds the offset there. */
        [PROGRESS_INSIDE] = TO(PROGRESS_AT_END) | TO(PROGRESS_PAST_END) | TO(PROGRESS_TOLD),
        /* The reader moves on, reads again, or calls fstat. */
        [PROGRESS_AT_END] = TO(PROGRESS_INSIDE) | TO(PROGRESS_PAST_END) | TO(PROGRESS_TOLD),
        /* The same calls end this state. */
        [PROGRESS_PAST_END] = TO(PROGRESS_INSIDE) | TO(PROGRESS_AT_END) | TO(PROGRESS_TOLD),
        /* The reader moves on, or reads again. */
        [PROGRESS_TOLD] = TO(PROGRESS_INSIDE) | TO(PROGRESS_AT_END) | TO(PROGRESS_PAST_END),
    };
    assert(may_follow(successors, reader->bookmark->progress, next));
    reader->bookmark->progress = next;
    reader->has_unconfirmed_fstat = false;
}

void scan_enter(struct descriptor *reader, enum scan next)
{
    static const unsigned successors[] = {
        /* A read at offset 0 begins a scan, perhaps during an overwrite. */
        [SCAN_NONE] = TO(SCAN_FOLLOWS) | TO(SCAN_KEEPS),
        /* The scan ends, or another process changes its bytes. */
        [SCAN_FOLLOWS] = TO(SCAN_NONE) | TO(SCAN_KEEPS),
        /* A scan that has fallen behind never follows the file again. */
        [SCAN_KEEPS] = TO(SCAN_NONE),
    };
    assert(may_follow(successors, reader->scan, next));
    reader->scan = next;
}

void rewrite_enter(struct descriptor *writer, enum rewrite next)
{
    static const unsigned successors[] = {
        /* O_TRUNC empties the file, or an ftruncate lapses. */
        [REWRITE_NONE] = TO(REWRITE_SILENT) | TO(REWRITE_OVERTAKEN),
        /* A relative writes, a stranger finishes a rewrite, or the descriptor writes. */
        [REWRITE_SILENT] = TO(REWRITE_NONE) | TO(REWRITE_OVERTAKEN) | TO(REWRITE_WRITES),
        /* The family uses the new content, a stranger adds to that content, or the descriptor writes. */
        [REWRITE_OVERTAKEN] = TO(REWRITE_NONE) | TO(REWRITE_SILENT) | TO(REWRITE_WRITES),
        /* The descriptor is closed, empties the file again, or has an ftruncate that lapses. */
        [REWRITE_WRITES] = TO(REWRITE_NONE) | TO(REWRITE_SILENT) | TO(REWRITE_OVERTAKEN),
    };
    assert(may_follow(successors, writer->bookmark->rewrite, next));
    writer->bookmark->rewrite = next;
}

void pass_enter(struct descriptor *writer, enum pass_state next)
{
    static const unsigned successors[] = {
        /* A truncation or a write at offset 0 starts a pass. */
        [PASS_NONE] = TO(PASS_TRUNCATED) | TO(PASS_OVERWRITES),
        /* The first write shows the kind of the pass. */
        [PASS_TRUNCATED] = TO(PASS_NONE) | TO(PASS_FILLS) | TO(PASS_OVERWRITES),
        /* The writer goes on in place, starts again, or writes its header. */
        [PASS_FILLS] = TO(PASS_NONE) | TO(PASS_TRUNCATED) | TO(PASS_OVERWRITES),
        /* The writer goes on in place, or starts again. */
        [PASS_OVERWRITES] = TO(PASS_NONE) | TO(PASS_TRUNCATED),
    };
    assert(may_follow(successors, writer->bookmark->pass.state, next));
    writer->bookmark->pass.state = next;
}

void user_enter(struct descriptor *descriptor, enum user next)
{
    static const unsigned successors[] = {
        /* The opener closes its last duplicate. */
        [USED_BY_OPENER] = TO(USED_BY_HEIRS) | TO(USED_BY_NOBODY),
        /* A close turns out to be the last. */
        [USED_BY_HEIRS] = TO(USED_BY_NOBODY),
        /* A further write or close shows a process that /proc did not show. */
        [USED_BY_NOBODY] = TO(USED_BY_HEIRS),
    };
    assert(may_follow(successors, descriptor->bookmark->user, next));
    descriptor->bookmark->user = next;
}

void loss_enter(struct descriptor *descriptor, enum loss_state next)
{
    static const unsigned successors[] = {
        /* A version is discarded. */
        [LOSS_NONE] = TO(LOSS_UNTOLD),
        /* The previous worker's commit turns out to have succeeded, a call reports the loss, or a rewrite follows. */
        [LOSS_UNTOLD] = TO(LOSS_NONE) | TO(LOSS_TOLD) | TO(LOSS_REPLACED),
        [LOSS_TOLD] = TO(LOSS_NONE) | TO(LOSS_REPLACED),
        /* Only the previous worker's commit can make the descriptor usable again. */
        [LOSS_REPLACED] = TO(LOSS_NONE),
    };
    assert(may_follow(successors, descriptor->bookmark->loss, next));
    descriptor->bookmark->loss = next;
}

void truncation_enter(struct pending_version *version, enum truncation_state next)
{
    static const unsigned successors[] = {
        /* A truncation begins, or begins again on a newer content. */
        [TRUNCATION_NONE] = TO(TRUNCATION_UNPLACED) | TO(TRUNCATION_PLACED) | TO(TRUNCATION_PATCHED),
        /* A write ends a bare truncation in any state. Answers and later commits only lead down this table. */
        [TRUNCATION_UNPLACED] =
            TO(TRUNCATION_NONE) | TO(TRUNCATION_PLACED) | TO(TRUNCATION_PATCHED) | TO(TRUNCATION_LAPSED),
        /* Another host writes in place, or replaces the content. */
        [TRUNCATION_PLACED] = TO(TRUNCATION_NONE) | TO(TRUNCATION_PATCHED) | TO(TRUNCATION_LAPSED),
        /* Another host replaces the content. */
        [TRUNCATION_PATCHED] = TO(TRUNCATION_NONE) | TO(TRUNCATION_LAPSED),
        /* The version is cleared. */
        [TRUNCATION_LAPSED] = TO(TRUNCATION_NONE),
    };
    assert(may_follow(successors, version->truncation.state, next));
    version->truncation.state = next;
}
