/* Decides when versions are committed, and follows their commits. */
#include <assert.h>
#include <utlist.h>

#include "fs/mount/written/pending.h"
#include "fs/mount/written/plant.h"

static void commit_for(struct written *written, struct pending_version *version, struct waiter *waiter)
{
    pending_seal(written, version);
    pending_await(version, waiter);
}

bool written_wait(const struct waiter *waiter)
{
    return waiter->awaited;
}

/* --- close and fsync --- */

enum pending_state written_state(const struct descriptor *descriptor)
{
    const struct pending_version *version = pending_of(descriptor);
    return version ? version->state : PENDING_SENT;
}

static bool involves(const struct pending_version *version, const struct descriptor *descriptor)
{
    return version->subject == descriptor || pending_has_writer(version, descriptor);
}

/* Any commit of the descriptor begins with the check. */
void written_confirm(struct written *written, struct descriptor *descriptor, struct waiter *waiter)
{
    struct pending_version *version;
    if (!descriptor->unconfirmed || descriptor->error)
        return;
    DL_FOREACH(descriptor->file->versions, version)
    {
        if (pending_is_sealed(version) && involves(version, descriptor))
            break;
    }
    if (!version) {
        version = pending_new(written, descriptor->file, &(struct actor){0});
        version->subject = descriptor;
        version->sponsor = waiter && waiter->closes ? waiter : NULL;
    }
    commit_for(written, version, waiter);
}

static bool is_synced(const struct pending_version *version, const struct descriptor *descriptor,
                      const struct family *family)
{
    if (version->state == PENDING_DORMANT)
        return false;
    if (involves(version, descriptor))
        return true;
    return family && version->writer_count && (pending_is_public(version) || pending_is_owned(version, family));
}

/* Sealing moves a version towards the head of the list, so the walk does not meet that version again. */
void written_sync(struct written *written, struct descriptor *descriptor, const struct family *family,
                  struct waiter *waiter)
{
    struct pending_version *version, *next;
    if (WRITTEN_BUG(CLOSE_NOT_AWAITED))
        waiter = NULL;
    DL_FOREACH_SAFE(descriptor->file->versions, version, next)
    {
        if (!is_synced(version, descriptor, family))
            continue;
        if (!pending_is_sealed(version) && pending_has_writer(version, descriptor)) {
            version->subject = descriptor;
            version->sponsor = waiter;
        }
        commit_for(written, version, waiter);
    }
    written_confirm(written, descriptor, waiter);
}

static void publish(struct written *written, struct written_file *file, const struct actor *actor,
                    struct waiter *waiter)
{
    if (file->committed.state == FILE_UNBORN && !(file->versions && pending_is_sealed(file->versions)))
        commit_for(written, pending_new(written, file, actor), waiter);
}

/* Processes that the mount cannot tell apart count as one family here, because a lost update is worse than a file that
 * is seen half-written. */
static bool is_relative(const struct descriptor *descriptor, const struct family *family)
{
    if (!family->count)
        return !descriptor->opener;
    return family_has(family, descriptor->opener) || family_has(family, descriptor->writer);
}

/* Gives the waiter the error of any of the family's descriptors that has lost writes to the file. */
static void report_losses_in(const struct written_file *file, const struct family *family, struct waiter *waiter)
{
    const struct descriptor *descriptor;
    DL_FOREACH((file && waiter ? file->descriptors : NULL), descriptor)
    {
        if (descriptor->error && descriptor->writes && is_relative(descriptor, family))
            waiter->code = descriptor->error;
    }
}

void written_settle(struct written *written, struct written_file *file, const struct actor *actor,
                    struct waiter *waiter)
{
    struct pending_version *version, *next;
    report_losses_in(file, &actor->family, waiter);
    DL_FOREACH_SAFE((WRITTEN_BUG(ATTR_FIRST) ? NULL : file->versions), version, next)
    {
        if (version->state != PENDING_DORMANT)
            commit_for(written, version, waiter);
    }
    publish(written, file, actor, waiter);
}

/* --- announcements --- */

/* A family may have acted on another family's writes if it has the file open. */
static bool is_seen(const struct pending_version *version, const struct family *family)
{
    const struct descriptor *descriptor;
    for (size_t i = 0; i < version->writer_count; i++)
        if (is_relative(version->writers[i], family))
            return true;
    DL_FOREACH((pending_is_public(version) ? version->file->descriptors : NULL), descriptor)
    {
        if (descriptor->reads && is_relative(descriptor, family))
            return true;
    }
    return false;
}

static bool gets_name(const struct announcement *announcement, const struct written_file *file)
{
    return file == announcement->named[0] || file == announcement->named[1];
}

static bool must_precede(const struct pending_version *version, const struct announcement *announcement,
                         const struct family *family)
{
    const enum file_state state = version->file->committed.state;
    const bool named = gets_name(announcement, version->file);
    const bool only_emptied = !version->written_ms || (pending_is_whole(version) && !data_size(version->stage.view));
    const bool has_content =
        pending_is_sealed(version) || !only_emptied || (version->written_ms && announcement->releases);
    if (version->state == PENDING_DORMANT || !version->writer_count)
        return false;
    if (named)
        return has_content || state != FILE_NAMED;
    if (WRITTEN_BUG(ONLY_NAMED_FILE) || version->file == announcement->doomed || state == FILE_REMOVED ||
        state == FILE_TEXT)
        return false;
    if (announcement->killed && family->count && pending_dies_with(version, family->pids[0]))
        return false;
    return has_content && is_seen(version, family);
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
    if (!announcement->unheard)
        report_losses(written, announcement, &actor->family, waiter);
    DL_FOREACH2(written->versions, version, all_next)
    {
        if (must_precede(version, announcement, &actor->family))
            commit_for(written, version, waiter);
    }
    for (size_t i = 0; i < 2; i++)
        if (announcement->named[i] && waiter->code == ERR_OK)
            publish(written, announcement->named[i], actor, waiter);
}

/* --- readers that wait --- */

/* A writer that rewrites the file through one open descriptor gets a full second for each rewrite. */
static uint64_t whole_until_ms(const struct pending_version *version)
{
    const bool adds = !version->stage.truncated && version->writers[0]->bookmark->keeps_writes;
    return adds ? 0 : version->written_ms + DEFAULT_COMMIT_MS;
}

uint64_t written_hurry(struct written *written, struct written_file *file, const struct family *family,
                       uint64_t began_ms, uint64_t now_ms)
{
    struct pending_version *version, *next;
    uint64_t next_ms = 0;
    if (file->committed.state != FILE_NAMED || written_own_version(file, family))
        return 0;
    DL_FOREACH_SAFE(file->versions, version, next)
    {
        if (version->state == PENDING_DORMANT || version->mapped || !version->written_ms ||
            version->written_ms > began_ms || pending_is_owned(version, family))
            continue;
        if (pending_is_open(version) && whole_until_ms(version) <= now_ms)
            pending_seal(written, version);
        const uint64_t its_ms = pending_is_open(version) ? whole_until_ms(version) : UINT64_MAX;
        next_ms = next_ms && next_ms < its_ms ? next_ms : its_ms;
    }
    return next_ms;
}

/* --- sessions and timers --- */

/* A file without a name needs no session, and neither does a truncation that has been overtaken. */
static bool needs_session(const struct pending_version *version)
{
    const bool is_idle = version->state == PENDING_DORMANT && !version->written_ms;
    return version->file->committed.state != FILE_REMOVED && !is_idle;
}

/* The caller refuses a SENT version of an earlier session. A failure may end other versions, so the walk begins anew.
 */
void written_session(struct written *written, uint64_t session)
{
    struct pending_version *version = written->versions;
    written->session = session;
    while (version) {
        if (!version->session)
            version->session = session;
        const bool is_lost = version->session != session && version->state != PENDING_SENT && needs_session(version);
        if (is_lost)
            pending_fail(written, version, ERR_SESSION_EXPIRED);
        version = is_lost ? written->versions : version->all_next;
    }
}

/* A file has at most one sealed version on account of its timers, however long a commit takes. */
static void serve_timer(struct written *written, struct written_timer *timer)
{
    struct pending_version *version = timer->version;
    if (!version) {
        written_confirm(written, timer->descriptor, NULL);
        return;
    }
    const enum file_state state = version->file->committed.state;
    const bool waits_for_content = version->state == PENDING_EMPTY && state != FILE_UNBORN;
    if (pending_is_sealed(version) ||
        !(pending_is_sealed(version->file->versions) || waits_for_content || state == FILE_TEXT))
        pending_seal(written, version);
}

void timers_catch_up(struct written *written, struct written_file *file, uint64_t now_ms)
{
    struct pending_version *version;
    DL_FOREACH(file->versions, version)
    {
        if (version->state == PENDING_WRITTEN && version->written_ms + written->interval_ms <= now_ms)
            break;
    }
    if (version)
        serve_timer(written, &version->timer);
}

void written_tick(struct written *written, uint64_t now_ms, bool reachable)
{
    for (struct written_timer *timer; (timer = written->timers) && timer->due_ms <= now_ms;) {
        timer_set(written, timer, now_ms);
        if (reachable)
            serve_timer(written, timer);
    }
}

uint64_t written_due_ms(const struct written *written)
{
    return written->timers ? written->timers->due_ms : UINT64_MAX;
}

/* --- outputs --- */

static struct descriptor *descriptor_of(const struct pending_version *version)
{
    struct descriptor *chosen = version->subject;
    for (size_t i = 0; i < version->writer_count; i++)
        if (!chosen || (version->writers[i]->unconfirmed && !chosen->unconfirmed))
            chosen = version->writers[i];
    return chosen;
}

/* The marks precede the submission, so that the next worker reports a close too many rather than none. */
static void mark_unclosed(const struct pending_version *version)
{
    const struct waiter *sponsor = version->sponsor;
    for (size_t i = 0; i < version->writer_count; i++)
        if (version->writers[i] != version->subject || !sponsor || !sponsor->closes)
            version->writers[i]->bookmark->unclosed = true;
    if (version->subject && sponsor && sponsor->append.len)
        version->subject->bookmark->unclosed = true;
}

/* A rewrite of a large file often changes little of it. */
static void leave_out_known_blocks(const struct pending_version *version, struct written_commit *commit)
{
    const struct committed *base = &version->file->committed;
    if (pending_is_whole(version) && !version->missed_base && base->state == FILE_NAMED && base->counted &&
        base->mzxid && stage_reduce(&commit->stage, base->data))
        commit->base_zxid = base->mzxid;
}

bool written_next_commit(struct written *written, struct written_commit *commit)
{
    struct pending_version *version = written->to_send;
    if (!version)
        return false;
    assert(version->state == PENDING_SENT);
    DL_DELETE2(written->to_send, version, send_prev, send_next);
    version->send_prev = NULL;
    mark_unclosed(version);
    *commit = (struct written_commit){.version = version,
                                      .file_state = version->file->committed.state,
                                      .descriptor = descriptor_of(version),
                                      .sponsor = version->sponsor,
                                      .session = version->session,
                                      .author = version->author,
                                      .attr = version->attr,
                                      .mtime_ns = WRITTEN_BUG(TIME_OF_COMMIT) ? 0 : version->mtime_ns,
                                      .ctime_ns = version->ctime_ns,
                                      .clears_set_id = version->clears_set_id};
    commit->alone = pending_is_alone(version, commit->descriptor);
    stage_copy(&version->stage, &commit->stage);
    leave_out_known_blocks(version, commit);
    return true;
}

struct waiter *written_next_answer(struct written *written)
{
    struct waiter *waiter = written->to_answer;
    if (waiter)
        DL_DELETE(written->to_answer, waiter);
    return waiter;
}
