/* Commits the writes that must precede an unlock, a change of names or a change of attributes. */
#include <utlist.h>

#include "fs/mount/buffer/pass.h"
#include "fs/mount/buffer/pending.h"
#include "fs/mount/buffer/plant.h"

static void publish(struct written *written, struct written_file *file, const struct actor *actor,
                    struct waiter *waiter)
{
    if (file->committed.state == FILE_UNBORN && !(file->versions && pending_is_sealed(file->versions)))
        pending_commit(written, pending_new(written, file, actor->author), waiter);
}

/* Processes that the mount cannot tell apart count as one family here, because a lost update is worse than a file that
 * is seen half-written. */
static bool is_relative(const struct descriptor *descriptor, const struct family *family)
{
    if (!family->count)
        return !descriptor->opener;
    return family->count == LIMIT_FAMILY || family_has(family, descriptor->opener) ||
           family_has(family, descriptor->writer);
}

static bool is_written_by(const struct pending_version *version, const struct family *family)
{
    for (size_t i = 0; i < version->writer_count; i++)
        if (is_relative(version->writers[i], family))
            return true;
    return pending_has_author(version, family_process(family));
}

/* Commits a version of the file on which a call acts. Without its first commit a new file does not come to exist, so
 * that refusal concerns every caller. A rename would otherwise put nothing in the place of a good file. */
static void commit_for(struct written *written, struct pending_version *version, const struct family *family,
                       struct waiter *waiter)
{
    const bool is_bystander = version->file->committed.state == FILE_NAMED && !is_written_by(version, family);
    pending_seal(written, version);
    pending_await(version, (struct awaiting){waiter, is_bystander});
}

/* Gives the waiter the error of any of the family's descriptors that has lost writes to the file. */
static void report_losses_in(const struct written_file *file, const struct family *family, struct waiter *waiter)
{
    const struct descriptor *descriptor;
    DL_FOREACH((file && waiter ? file->descriptors : NULL), descriptor)
    {
        if (descriptor->error && descriptor->bookmark->loss != LOSS_REPLACED && descriptor->writes &&
            is_relative(descriptor, family))
            waiter->code = descriptor->error;
    }
}

void written_settle(struct written *written, struct written_file *file, const struct actor *actor,
                    struct waiter *waiter)
{
    struct pending_version *version, *next;
    pending_fail_incomplete(written, file);
    report_losses_in(file, &actor->family, waiter);
    DL_FOREACH_SAFE((WRITTEN_BUG(ATTR_FIRST) ? NULL : file->versions), version, next)
    {
        commit_for(written, version, &actor->family, waiter);
    }
    publish(written, file, actor, waiter);
}

/* --- announcements --- */

/* Nobody waits for a new or mapped file, so a family that has such a file open may have acted on its content. */
static bool is_seen_by(const struct pending_version *version, const struct family *family)
{
    const struct descriptor *descriptor;
    const bool is_shown = version->mapped || version->file->committed.state == FILE_UNBORN;
    DL_FOREACH((is_shown ? version->file->descriptors : NULL), descriptor)
    {
        if (descriptor->reads && is_relative(descriptor, family))
            return true;
    }
    return false;
}

static bool has_data(const struct pending_version *version, const struct announcement *announcement)
{
    const bool only_emptied = pending_is_whole(version) && !data_size(version->stage.view);
    return pending_is_sealed(version) || (version->written_ms && (!only_emptied || announcement->releases));
}

/* Returns whether a version of a file that the announcement does not name has to precede it. */
static bool must_precede(const struct pending_version *version, const struct announcement *announcement,
                         const struct family *family)
{
    const enum file_state state = version->file->committed.state;
    if (WRITTEN_BUG(ONLY_NAMED_FILE) || version->file == announcement->doomed || state == FILE_REMOVED ||
        state == FILE_TEXT || !has_data(version, announcement) || pending_is_incomplete(version))
        return false;
    /* A close will commit such a file. On a busy mount, announcements would otherwise show half of every rewrite. */
    if ((version->by_open && !announcement->syncs) || WRITTEN_BUG(ONLY_OWN_BUFFERS))
        return is_written_by(version, family) || is_seen_by(version, family);
    return true;
}

/* Another process's rewrite gets a moment to finish. */
static void precede(struct written *written, struct pending_version *version, const struct family *family,
                    struct waiter *waiter)
{
    const bool is_own = is_written_by(version, family);
    const uint64_t due_ms = is_own ? 0 : pass_announceable_ms(version);
    if (pending_is_sealed(version) || due_ms <= written->now_ms)
        pending_seal(written, version);
    else if (due_ms < version->timer.due_ms)
        timer_set_at(written, &version->timer, due_ms);
    pending_await(version, (struct awaiting){waiter, !is_own});
}

static void report_losses(struct written *written, const struct announcement *announcement, const struct family *family,
                          struct waiter *waiter)
{
    struct descriptor *descriptor, *next;
    DL_FOREACH_SAFE2(written->unreported, descriptor, next, unreported_next)
    {
        if (descriptor->file != announcement->doomed && descriptor->writes && is_relative(descriptor, family))
            waiter->code = written_report(written, descriptor);
    }
    for (size_t i = 0; i < 2; i++)
        report_losses_in(announcement->named[i], family, waiter);
}

void written_announce(struct written *written, const struct announcement *announcement, const struct actor *actor,
                      struct waiter *waiter)
{
    struct pending_version *version;
    for (size_t i = 0; i < 2; i++)
        pending_fail_incomplete(written, announcement->named[i]);
    if (!announcement->unheard)
        report_losses(written, announcement, &actor->family, waiter);
    DL_FOREACH2(written->versions, version, all_next)
    {
        const bool gets_name = version->file == announcement->named[0] || version->file == announcement->named[1];
        if (!version->writer_count)
            continue;
        if (gets_name && (has_data(version, announcement) || version->file->committed.state != FILE_NAMED))
            commit_for(written, version, &actor->family, waiter);
        else if (!gets_name && must_precede(version, announcement, &actor->family))
            precede(written, version, &actor->family, waiter);
    }
    for (size_t i = 0; i < 2; i++)
        if (announcement->named[i] && waiter->code == ERR_OK)
            publish(written, announcement->named[i], actor, waiter);
}
