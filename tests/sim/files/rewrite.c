/* Programs that write whole versions, and programs that read them. All hosts rewrite one document, append to one log,
 * and rename new files to one name. Each word of a version has the version's tag, its planned length and the word's
 * index.
 */
#include <inttypes.h>
#include <string.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "tests/sim/files/job.h"
#include "tests/sim/mount.h"

#define DOCUMENT_NAME "document"
#define LOG_NAME      "log"

enum { FILE_FD, LOG_FD };
enum {
    WORD = sizeof(uint32_t),
    LOG_WORDS = LIMIT_BLOCK_BYTES / WORD, /* A view may lack the content of a larger file. */
    SECOND_US = 990 * MS,                 /* A host's clock may run fast. */
    /* A writer stops after this time, so that each version is one change and the checks need no exceptions. */
    LAST_WRITE_US = 900 * MS,
};

static uint32_t word_of(uint32_t tag, uint32_t words, uint32_t index)
{
    return tag << 16 | words << 8 | index;
}

/* Returns the tag of which the content is a beginning, or 0. */
static uint32_t tag_of(const struct files *files, const uint32_t *content, size_t bytes)
{
    const uint32_t tag = bytes ? content[0] >> 16 : 0;
    if (tag >= files->record_count || bytes % WORD || bytes / WORD > files->records[tag].words)
        return 0;
    for (uint32_t i = 0; i < bytes / WORD; i++)
        if (content[i] != word_of(tag, files->records[tag].words, i))
            return 0;
    return tag;
}

static struct record *record_of(const struct job *job)
{
    return &job->cluster->files->records[job->tag];
}

static void begin_record(struct job *job)
{
    struct files *files = job->cluster->files;
    job->tag = (uint32_t)number_max(files->record_count, 1);
    files->record_count = job->tag + 1;
    files->records = mem_reserve(files->records, &files->record_room, files->record_count, sizeof *files->records);
    files->records[0] = (struct record){0};
    *record_of(job) = (struct record){.words = (uint32_t)pick_between(job->cluster, 2, WORDS_MAX)};
}

/* --- what the log has --- */

/* Returns the record of a file's content, or NULL if no writer has written that content. */
static struct record *note_commit(struct cluster *cluster, const char *name, struct node_stat *stat)
{
    uint32_t content[WORDS_MAX];
    const size_t bytes = read_named(check_state(cluster), name, content, sizeof content, stat);
    const uint32_t tag = tag_of(cluster->files, content, bytes);
    struct record *record = tag ? &cluster->files->records[tag] : NULL;
    if (record) {
        record->committed = (uint32_t)(bytes / WORD);
        record->date_ns = state_date_ns(check_state(cluster));
    }
    return record;
}

/* Returns whether a host's clock may have counted so many milliseconds since then. */
static bool may_have_passed(const struct cluster *cluster, uint64_t since_us, uint64_t ms)
{
    return cluster->now_us - since_us >= ms * SECOND_US / 1000 - MS;
}

void rewrites_announced(const struct mount *mount)
{
    const struct job *jobs = mount->cluster->files->jobs[mount->index];
    for (const struct job *job = jobs; job < jobs + JOBS; job++)
        if (job->text == &publish_text && job->tag && record_of(job)->written && !record_of(job)->closed_us)
            record_of(job)->is_announced = true;
}

/* Rule 3: once a new file is committed empty, an announcement waits only a moment for the file's content. */
static bool may_be_announced(const struct cluster *cluster, const struct record *record)
{
    return record->is_late && record->is_announced && may_have_passed(cluster, record->first_us, REWRITE_GRACE_MS);
}

static bool is_slow(const struct cluster *cluster, const struct record *record)
{
    return record->is_slow || (!record->closed_us && (may_have_passed(cluster, record->edited_us, GRACE_PAUSE_MS) ||
                                                      may_have_passed(cluster, record->first_us, REWRITE_GRACE_MS)));
}

/* Each rewrite begins at the first word, so that word names the last rewrite. Rule 8 keeps a killed daemon's writes. */
static void check_status(struct cluster *cluster, const char *name)
{
    uint32_t content[WORDS_MAX] = {0};
    const size_t bytes = read_named(check_state(cluster), name, content, sizeof content, NULL);
    const struct record *record = &cluster->files->records[content[0] >> 16];
    const bool is_whole = tag_of(cluster->files, content, bytes) && bytes / WORD == record->words;
    if (!is_whole && !(bytes && (record->killed_us || is_slow(cluster, record))))
        violated(cluster, "Status", "%s is committed in the middle of a quick rewrite", name);
}

static void check_version(struct cluster *cluster, const char *name, const struct record *record)
{
    if (record && may_be_announced(cluster, record))
        return;
    const bool is_early = record && !record->closed_us && cluster->now_us - record->first_us < SECOND_US;
    if (!record)
        violated(cluster, "Rewrite", "%s has a content that nobody wrote", name);
    else if (is_early || record->committed != record->written)
        violated(cluster, "Rewrite", "%s has %u of %u words before its close", name, record->committed, record->words);
}

static void check_document(struct cluster *cluster)
{
    struct node_stat stat;
    check_version(cluster, DOCUMENT_NAME, note_commit(cluster, DOCUMENT_NAME, &stat));
    if (stat.mtime_ns == cluster->files->document_mtime_ns)
        violated(cluster, "Times", "a new version of the document has the mtime of the last one");
    cluster->files->document_mtime_ns = stat.mtime_ns;
}

static void check_published(struct cluster *cluster)
{
    const struct record *record = note_commit(cluster, PUBLISHED_NAME, NULL);
    if (!record || record->committed != record->written)
        violated(cluster, "Announced", "a rename has published a file without all its writes");
}

static void check_root(struct cluster *cluster, bool is_listed_anew)
{
    struct node_stat stat;
    node_stat(state_node(check_state(cluster), ROOT_ID), &stat);
    if (is_listed_anew && stat.mtime_ns == cluster->files->root_mtime_ns)
        violated(cluster, "Times", "a name has appeared or gone, and its directory has the same mtime");
    cluster->files->root_mtime_ns = stat.mtime_ns;
}

void rewrites_applied(struct cluster *cluster, const struct changes *changes)
{
    const size_t prefix_len = strlen(publish_text.name);
    bool is_listed_anew = false;
    for (const struct change *change = changes->list; change < changes->list + changes->count; change++) {
        const char *name = change->kind == CHANGE_RENAME ? change->to_name : change->name;
        const bool has_data = change->kind == CHANGE_DATA || change->kind == CHANGE_RENAME;
        if (change->parent != ROOT_ID)
            continue;
        is_listed_anew |= change->birth || (change->kind <= CHANGE_RENAME && !change->unborn);
        if (has_data && strcmp(name, DOCUMENT_NAME) == 0)
            check_document(cluster);
        else if (has_data && strcmp(name, PUBLISHED_NAME) == 0)
            check_published(cluster);
        else if (has_data && strncmp(name, publish_text.name, prefix_len) == 0)
            check_version(cluster, name, note_commit(cluster, name, NULL));
        else if (has_data && strncmp(name, status_text.name, strlen(status_text.name)) == 0)
            check_status(cluster, name);
    }
    check_root(cluster, is_listed_anew);
}

/* --- writing a version --- */

static bool has_more(const struct job *job)
{
    const struct record *record = record_of(job);
    return !record->written ||
           (record->written < record->words && job->cluster->now_us - record->first_us < LAST_WRITE_US);
}

static int write_piece(struct job *job)
{
    struct record *record = record_of(job);
    uint32_t piece[WORDS_MAX];
    if (!has_more(job))
        return ERR_OK;
    const uint32_t count = (uint32_t)pick_between(job->cluster, 1, record->words - record->written);
    for (uint32_t i = 0; i < count; i++)
        piece[i] = word_of(job->tag, record->words, record->written + i);
    const int code =
        call_write(job->task, FILE_FD, (uint64_t)record->written * WORD, (struct bytes){piece, (size_t)count * WORD});
    if (code != ERR_OK)
        return code;
    record->first_us = record->written ? record->first_us : job->cluster->now_us;
    record->written += count;
    return chance(job->cluster, job->text == &status_text ? 2 : 40) ? ERR_INTERRUPTED : ERR_OK;
}

static size_t count_in_log(const struct job *job, size_t *words)
{
    uint32_t log[LOG_WORDS];
    size_t count = 0;
    *words = read_named(check_state(job->cluster), LOG_NAME, log, sizeof log, NULL) / WORD;
    for (size_t i = 0; i < *words; i++)
        count += log[i] == job->word;
    return count;
}

static int append_to_log(struct job *job)
{
    size_t words;
    job->word = 0;
    if (!task_flags(job->task, LOG_FD) || chance(job->cluster, 500))
        return ERR_OK;
    (void)count_in_log(job, &words);
    if (words > LOG_WORDS / 2)
        return ERR_OK;
    job->word = (uint32_t)job_new_pid(job);
    return call_write(job->task, LOG_FD, 0, (struct bytes){&job->word, WORD});
}

static int check_log_and_loop(struct job *job)
{
    size_t words;
    if (job->word && count_in_log(job, &words) != 1)
        violated(job->cluster, job_loss_check(job), "the log does not have an append of %s exactly once", job->name);
    if (has_more(job))
        job->next -= 3;
    return ERR_OK;
}

/* Some writers keep the file open until the commit interval has passed their writes on. */
static int linger(struct job *job)
{
    if (!job->rounds || record_of(job)->committed || task_has_lost(job->task, FILE_FD))
        return ERR_OK;
    job->pause_us = 200 * MS;
    return job_repeat(job, ERR_OK);
}

static int close_version(struct job *job)
{
    call_fstat(job->task, FILE_FD, 0, &job->stat);
    if (!record_of(job)->closed_us)
        record_of(job)->closed_us = job->cluster->now_us;
    return call_close(job->task, FILE_FD, false);
}

/* The replicas do not store the time of a host whose clock is far from theirs. */
static bool is_time_kept(const struct record *record, int64_t mtime_ns)
{
    const int64_t ahead_ms = (mtime_ns - record->date_ns) / 1000000;
    return ahead_ms < (int64_t)LIMIT_TIME_AHEAD_MS && -ahead_ms < (int64_t)LIMIT_TIME_AGE_MS;
}

static void check_closed(struct job *job, const char *name)
{
    const struct record *record = record_of(job);
    const struct node_stat *before = &job->stat;
    uint32_t content[WORDS_MAX];
    struct node_stat after;
    if (record->committed != record->written)
        violated(job->cluster, job_loss_check(job), "%s has closed %u words, and the log has %u", job->name,
                 record->written, record->committed);
    const size_t bytes = read_named(mount_tree(job->mount), name, content, sizeof content, NULL);
    if (tag_of(job->cluster->files, content, bytes) != job->tag ||
        tag_of(job->cluster->files, content, task_peek(job->task, name, content, sizeof content)) != job->tag ||
        record->closed_us - record->first_us >= SECOND_US || !is_time_kept(record, before->mtime_ns) ||
        call_stat(job->task, name, &after) != ERR_OK)
        return;
    if (after.size != before->size || after.mtime_ns != before->mtime_ns || after.ctime_ns != before->ctime_ns)
        violated(job->cluster, "Times", "the close of %s has changed the size or a time of the file", job->name);
}

/* --- rewriting the document --- */

static int provide_document(struct job *job)
{
    return call_provide(job->task, DOCUMENT_NAME, 0644, (struct bytes){0});
}

static int provide_log(struct job *job)
{
    return call_provide(job->task, LOG_NAME, 0644, (struct bytes){0});
}

/* Two rewrites on one host mix once the wait for the first is over, and no check could judge the result. */
static bool would_overlap(const struct job *job)
{
    const struct job *jobs = job->cluster->files->jobs[job->mount->index];
    for (const struct job *other = jobs; other < jobs + JOBS; other++) {
        if (other->text != &rewrite_text || !task_flags(other->task, FILE_FD))
            continue;
        const struct record *its = record_of(other);
        if (job->cluster->now_us - (its->written ? its->first_us : its->opened_us) >= LAST_WRITE_US)
            return true;
    }
    return task_waited_ms(job->task) >= QUEUE_WAIT_MS;
}

static int open_log_to_append(struct job *job)
{
    begin_record(job);
    job->rounds = chance(job->cluster, 100);
    return chance(job->cluster, 500) ? call_open(job->task, LOG_FD, LOG_NAME, OPEN_WRITE | OPEN_APPEND) : ERR_OK;
}

static int empty_document(struct job *job)
{
    record_of(job)->opened_us = job->cluster->now_us;
    job->pause_us = chance(job->cluster, 300) ? spread(job->cluster, 400 * MS) : 0;
    return would_overlap(job) ? ERR_BUSY : call_open(job->task, FILE_FD, DOCUMENT_NAME, OPEN_WRITE | OPEN_TRUNCATE);
}

static int check_rewritten(struct job *job)
{
    check_closed(job, DOCUMENT_NAME);
    return task_flags(job->task, LOG_FD) ? call_close(job->task, LOG_FD, false) : ERR_OK;
}

static job_step *const rewrite_steps[] = {
    provide_document,   provide_log, open_log_to_append, empty_document,  write_piece, append_to_log,
    check_log_and_loop, linger,      close_version,      check_rewritten, NULL};
const struct program_text rewrite_text = {"rewrite", rewrite_steps, NULL};

/* --- publishing a new file by a rename, before or after its close --- */

static int create_file(struct job *job)
{
    begin_record(job);
    record_of(job)->opened_us = job->cluster->now_us;
    job->pause_us = chance(job->cluster, 50) ? SECOND_US + spread(job->cluster, 200 * MS) : 0;
    return call_create(job->task, FILE_FD, job->name, OPEN_WRITE | (chance(job->cluster, 300) ? OPEN_READ : 0));
}

static int write_all(struct job *job)
{
    struct record *record = record_of(job);
    record->is_late |= !record->written && job->cluster->now_us - record->opened_us >= SECOND_US;
    return has_more(job) ? job_repeat(job, write_piece(job)) : ERR_OK;
}

static int rename_open_file(struct job *job)
{
    job->rounds = chance(job->cluster, 600);
    if (!job->rounds)
        return ERR_OK;
    record_of(job)->closed_us = job->cluster->now_us; /* The rename commits the writes as a close does. */
    return call_rename(job->task, job->name, PUBLISHED_NAME);
}

static int rename_closed_file(struct job *job)
{
    check_closed(job, job->name);
    return job->rounds ? ERR_OK : call_rename(job->task, job->name, PUBLISHED_NAME);
}

static job_step *const publish_steps[] = {create_file,   write_all,          rename_open_file,
                                          close_version, rename_closed_file, NULL};
const struct program_text publish_text = {"fresh", publish_steps, NULL};

/* --- a daemon that keeps its status file open, and rewrites it after ftruncate or in place --- */

static int provide_status(struct job *job)
{
    job->ends_us = job->cluster->now_us + pick(job->cluster, 2500 * MS);
    return call_provide(job->task, job->name, 0644, (struct bytes){0});
}

static int open_status(struct job *job)
{
    return call_open(job->task, FILE_FD, job->name, OPEN_WRITE);
}

static int start_status(struct job *job)
{
    begin_record(job);
    record_of(job)->edited_us = job->cluster->now_us;
    const int code = job->pid % 2 ? call_ftruncate(job->task, FILE_FD, 0) : ERR_OK;
    return code != ERR_OK ? code : write_piece(job);
}

static int continue_status(struct job *job)
{
    struct record *record = record_of(job);
    record->is_slow = is_slow(job->cluster, record);
    record->edited_us = job->cluster->now_us;
    job->pause_us = pick(job->cluster, 10 * MS);
    if (has_more(job))
        return job_repeat(job, write_piece(job));
    const int code = call_ftruncate(job->task, FILE_FD, (uint64_t)record->written * WORD);
    if (code == ERR_OK)
        record->closed_us = job->cluster->now_us;
    job->pause_us = spread(job->cluster, 100 * MS);
    job->next -= job->cluster->now_us < job->ends_us ? 2 : 0;
    return code;
}

static job_step *const status_steps[] = {provide_status,  open_status,   start_status,
                                         continue_status, close_version, NULL};
const struct program_text status_text = {"status", status_steps, job_removes_file};

/* --- reading the document in pieces --- */

/* The time of an uncommitted version may change with its commit, if the host's clock is wrong. */
static void note_opened(struct job *job)
{
    uint32_t first = 0;
    job->reader.position = 0;
    job->reader.words = task_peek(job->task, DOCUMENT_NAME, job->reader.opened, sizeof job->reader.opened) / WORD;
    read_named(mount_tree(job->mount), DOCUMENT_NAME, &first, WORD, &job->stat);
    job->reader.is_committed = first == job->reader.opened[0] && host_faults(job->mount->host) == 0;
}

static void check_seen(struct job *job)
{
    const uint32_t tag = tag_of(job->cluster->files, job->reader.opened, job->reader.words * WORD);
    const struct record *record = tag ? &job->cluster->files->records[tag] : NULL;
    if (record && !record->closed_us && job->cluster->now_us - record->first_us < SECOND_US)
        violated(job->cluster, "Rewrite", "%s reads a rewrite before its close", job->name);
}

static int open_document(struct job *job)
{
    const int code =
        task_waited_ms(job->task) < QUEUE_WAIT_MS ? call_open(job->task, FILE_FD, DOCUMENT_NAME, OPEN_READ) : ERR_BUSY;
    if (code != ERR_OK)
        return code;
    note_opened(job);
    check_seen(job);
    job->rounds = (unsigned)pick(job->cluster, 2);
    return job->reader.words ? ERR_OK : ERR_NO_NODE;
}

/* If the version is no longer available, fstat cannot show its time, and the next read fails. */
static int stat_document(struct job *job)
{
    struct node_stat stat;
    if (chance(job->cluster, 500))
        return ERR_OK;
    call_fstat(job->task, FILE_FD, job->reader.position * WORD, &stat);
    job->reader.stat_differs =
        stat.size != job->reader.words * WORD || (job->reader.is_committed && stat.mtime_ns != job->stat.mtime_ns);
    return ERR_OK;
}

static int read_piece(struct job *job)
{
    uint32_t piece[WORDS_MAX];
    const size_t position = job->reader.position, asked = (size_t)pick_between(job->cluster, 1, WORDS_MAX / 2);
    const size_t expected = (size_t)number_min(asked, job->reader.words - position);
    size_t len = asked * WORD;
    const int code = call_read(job->task, FILE_FD, position * WORD, piece, &len);
    if (code != ERR_OK)
        return code;
    if (len != expected * WORD || memcmp(piece, job->reader.opened + position, len) != 0)
        violated(job->cluster, "Reader", "%s reads another version at word %zu", job->name, position);
    if (job->reader.stat_differs)
        violated(job->cluster, "Reader", "fstat shows %s another version than read", job->name);
    job->reader.position += expected;
    job->pause_us = spread(job->cluster, 100 * MS);
    if (job->reader.position < job->reader.words)
        job->next -= 2;
    return ERR_OK;
}

/* Many programs read once more after the end. */
static int read_end_twice(struct job *job)
{
    uint32_t word;
    for (int i = 0; i < 2; i++) {
        size_t len = WORD;
        const int code = call_read(job->task, FILE_FD, job->reader.words * WORD, &word, &len);
        if (code != ERR_OK)
            return code;
        if (len)
            violated(job->cluster, "Reader", "%s reads the end of another version", job->name);
    }
    return ERR_OK;
}

/* A second read of offset 0 begins the newest version. */
static int read_again(struct job *job)
{
    if (!job->rounds || task_waited_ms(job->task) >= QUEUE_WAIT_MS)
        return call_close(job->task, FILE_FD, false);
    note_opened(job);
    job->next -= 2;
    const int code = read_piece(job);
    if (code != ERR_OK)
        return code;
    check_seen(job);
    job->rounds--;
    return job->reader.words ? ERR_OK : ERR_NO_NODE;
}

static job_step *const reader_steps[] = {open_document, stat_document, read_piece, read_end_twice, read_again, NULL};
const struct program_text reader_text = {"reader", reader_steps, NULL};

/* --- following the log, as tail -f does --- */

static int open_log(struct job *job)
{
    job->rounds = (unsigned)pick_between(job->cluster, 2, 8);
    return call_open(job->task, LOG_FD, LOG_NAME, OPEN_READ);
}

static int read_to_end(struct job *job)
{
    uint32_t log[LOG_WORDS], piece[LOG_WORDS];
    const size_t from = job->reader.position,
                 size = read_named(mount_tree(job->mount), LOG_NAME, log, sizeof log, NULL);
    size_t len = sizeof piece;
    if (!job->rounds--)
        return call_close(job->task, LOG_FD, false);
    const int code = call_read(job->task, LOG_FD, from, piece, &len);
    if (code == ERR_OK && (from + len != size || memcmp(piece, log + from / WORD, len) != 0))
        violated(job->cluster, "Reader", "%s does not follow the appends to the log", job->name);
    job->reader.position = size;
    job->pause_us = spread(job->cluster, 100 * MS);
    return job_repeat(job, code);
}

static job_step *const follower_steps[] = {open_log, read_to_end, NULL};
const struct program_text follower_text = {"follower", follower_steps, NULL};
