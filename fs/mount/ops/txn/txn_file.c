#include "fs/mount/ops/txn/txn_file.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "fs/client/ranked_lock.h"
#include "fs/client/txn/txn.h"
#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/log.h"
#include "fs/mount/base/request_id.h"
#include "fs/mount/ops/common/access.h"
#include "fs/mount/ops/common/pause.h"
#include "fs/mount/ops/common/rules.h"
#include "fs/mount/ops/txn/txn_run.h"
#include "fs/mount/processes/claim.h"
#include "fs/mount/processes/fence.h"
#include "fs/mount/processes/inquiry.h"
#include "fs/mount/processes/process.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"

/* No handle has such a number. The other bits are the kernel's number of the open, which no later worker sees again. */
#define TXN_FH (1ULL << 61)

enum txn_state {
    TXN_COLLECTS, /* The text is the input so far. */
    TXN_REFUSED,  /* The text is a refusal that nobody has read. The rest of the input is refused too. */
    TXN_RUNS,     /* A read waits for the commit, and there is no text. */
    TXN_ANSWERS,  /* The text is the result. A write begins the next transaction. */
};

struct txn_file {
    uint64_t fh;
    enum txn_state state;
    /* A privileged program that inherits the descriptor must not lend its rights to the opener's text. */
    uid_t uid;
    gid_t gid;
    pid_t opener; /* A thread. */
    pid_t writer; /* The process that has written last. */
    bool has_fenced_writer;
    char *text;
    size_t len, room;
    int code;          /* What a read at the end of the result fails with, or ERR_OK. */
    uint64_t base;     /* The offset at which the result begins. */
    size_t read_bytes; /* The size of the read that waits. */
    UT_hash_handle hh;
};

static const struct fuse_lowlevel_ops *others;

/* A process serves one mount. No other lock is taken under this one. */
static struct mutex lock = {PTHREAD_MUTEX_INITIALIZER, RANK_TXN_FILES};
static struct txn_file *files;
static size_t text_bytes; /* The sum of `len`, which includes the texts that are being committed. */

/* --- under the lock --- */

static struct txn_file *find_txn(uint64_t fh)
{
    struct txn_file *file;
    HASH_FIND(hh, files, &fh, sizeof fh, file);
    return file;
}

static struct txn_file *add_txn(fuse_req_t req, uint64_t fh)
{
    struct txn_file *file = mem_new(sizeof *file);
    *file = (struct txn_file){
        .fh = fh, .uid = fuse_req_ctx(req)->uid, .gid = fuse_req_ctx(req)->gid, .opener = fuse_req_ctx(req)->pid};
    HASH_ADD(hh, files, fh, sizeof file->fh, file);
    return file;
}

/* Takes over the text, which may be NULL. */
static void enter_state(struct txn_file *file, enum txn_state state, int code, char *text)
{
    text_bytes -= file->len;
    free(file->text);
    file->state = state;
    file->code = code;
    file->has_fenced_writer = false;
    file->text = text;
    file->room = file->len = text ? strlen(text) : 0;
    text_bytes += file->len;
}

/* The text of a descriptor from an earlier worker is lost, and so is any result but that of a read under way. */
static struct txn_file *txn_of(fuse_req_t req, uint64_t fh)
{
    struct txn_file *file = find_txn(fh);
    struct result result = {.code = ERR_OUTCOME_UNKNOWN};
    if (file)
        return file;
    file = add_txn(req, fh);
    file->uid = (uid_t)-1;
    (void)request_resumed(mount_of(req), request_unique() | REQUEST_INDIRECT, &result);
    enter_state(file, TXN_REFUSED, result.code, txn_resumed_text(&result));
    return file;
}

static int may_use(fuse_req_t req, const struct txn_file *file, bool writes)
{
    if (file->uid == (uid_t)-1)
        return writes ? ERR_SESSION_EXPIRED : ERR_OK;
    if (file->uid != fuse_req_ctx(req)->uid || file->gid != fuse_req_ctx(req)->gid)
        return ERR_ACCESS;
    return file->state == TXN_RUNS ? ERR_BUSY : ERR_OK;
}

static void refuse_input(struct txn_file *file, size_t more_lines, int code, const char *reason)
{
    if (file->state == TXN_COLLECTS)
        enter_state(file, TXN_REFUSED, code,
                    txn_failure_text(txn_count_newlines(file->text, file->len) + more_lines + 1, code, reason));
}

static int collect_text(struct txn_file *file, const char *at, size_t len)
{
    if (file->state == TXN_ANSWERS)
        enter_state(file, TXN_COLLECTS, ERR_OK, NULL);
    if (file->state == TXN_COLLECTS && len > LIMIT_TXN_TEXT_BYTES - file->len)
        refuse_input(file, txn_count_newlines(at, LIMIT_TXN_TEXT_BYTES - file->len), ERR_TOO_BIG, NULL);
    else if (text_bytes + len > LIMIT_TXN_MOUNT_BYTES)
        refuse_input(file, 0, ERR_NO_SPACE, "the open transactions of this mount have too much text");
    if (file->state == TXN_REFUSED)
        return file->code;
    file->text = mem_reserve(file->text, &file->room, file->len + len + 1, 1);
    memcpy(file->text + file->len, at, len);
    file->len += len;
    text_bytes += len;
    return ERR_OK;
}

/* Gives up the lock. A reader may begin where its writes have ended, or seek to the start. */
static void reply_result(fuse_req_t req, struct txn_file *file, uint64_t offset, size_t size)
{
    assert(file->state == TXN_ANSWERS);
    file->base = number_min(file->base, offset);
    const size_t from = (size_t)number_min(offset - file->base, file->len),
                 len = (size_t)number_min(size, file->len - from);
    char *piece = len ? mem_copy(file->text + from, len) : NULL;
    const int code = len ? ERR_OK : file->code;
    mutex_unlock(&lock);
    if (code != ERR_OK)
        reply_code(req, code);
    else
        send_reply_buf(req, piece, len);
    free(piece);
}

/* --- the handlers --- */

static bool is_txn(fuse_ino_t ino)
{
    return control_is(ino) && control_kind(ino) == CONTROL_TXN;
}

static void forget_txn(uint64_t fh)
{
    mutex_lock(&lock);
    struct txn_file *file = find_txn(fh);
    const bool is_unread = file && file->state == TXN_COLLECTS && file->len;
    if (file) {
        enter_state(file, TXN_COLLECTS, ERR_OK, NULL);
        HASH_DEL(files, file);
    }
    mutex_unlock(&lock);
    static _Atomic bool has_warned;
    if (is_unread && !atomic_exchange(&has_warned, true))
        log_line("process %d wrote a transaction that was not committed: flush the text, and then read the result",
                 file->writer);
    free(file);
}

static void open_txn_after_pause(struct call *call);

/* A descriptor that cannot read could never commit. */
static void open_txn(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    if (!is_txn(ino)) {
        others->open(req, ino, fi);
        return;
    }
    if ((access_of_flags(fi->flags) & W_OK) && pause_is_due(req, PAUSE_THROUGHOUT)) {
        pause_await(call_opening(call_new_resuming(req, open_txn_after_pause), ino, fi), PAUSE_THROUGHOUT);
        return;
    }
    int code = access_of_flags(fi->flags) & W_OK ? mount_may_claim(req, CLAIM_ANY) : ERR_OK;
    if (code == ERR_OK && !(access_of_flags(fi->flags) & R_OK))
        code = ERR_INVALID;
    fi->fh = TXN_FH | request_unique();
    fi->direct_io = 1;
    mutex_lock(&lock);
    if (HASH_COUNT(files) >= LIMIT_HANDLES)
        code = ERR_TOO_MANY;
    if (code == ERR_OK)
        (void)add_txn(req, fi->fh);
    mutex_unlock(&lock);
    if (code != ERR_OK)
        reply_code(req, code);
    else if (send_reply_open(req, fi))
        forget_txn(fi->fh);
}

static void open_txn_after_pause(struct call *call)
{
    open_txn(call->req, call->ino, call->copy);
}

static void write_txn(fuse_req_t req, fuse_ino_t ino, const char *at, size_t len, off_t offset,
                      struct fuse_file_info *fi)
{
    if (!is_txn(ino)) {
        others->write(req, ino, at, len, offset, fi);
        return;
    }
    const pid_t writer = process_of(fuse_req_ctx(req)->pid);
    const bool is_fenced = fence_check(req) != ERR_OK;
    int code = is_fenced ? fence_check_claim(req, CLAIM_ANY) : ERR_OK;
    mutex_lock(&lock);
    struct txn_file *file = txn_of(req, fi->fh);
    if (code == ERR_OK)
        code = may_use(req, file, true);
    if (code != ERR_OK && file->state == TXN_ANSWERS) /* The last result must not pass for that of this text. */
        enter_state(file, TXN_COLLECTS, ERR_OK, NULL);
    if (code == ERR_OK)
        code = collect_text(file, at, len);
    else
        refuse_input(file, 0, code, NULL);
    file->writer = writer;
    file->has_fenced_writer |= is_fenced;
    mutex_unlock(&lock);
    reply_written(req, code, len);
}

/* The kernel releases no file while a read of it is under way. */
static void finish_txn(fuse_req_t req, void *arg, int code, char *result)
{
    struct txn_file *file = arg;
    mutex_lock(&lock);
    assert(file->state == TXN_RUNS);
    enter_state(file, TXN_ANSWERS, code, result);
    reply_result(req, file, file->base, file->read_bytes);
}

/* Gives up the lock. */
static void commit_text(fuse_req_t req, struct txn_file *file, uint64_t directory, size_t read_bytes)
{
    const struct txn_input input = {directory, file->text, file->len, file->has_fenced_writer};
    file->text = NULL;
    file->state = TXN_RUNS;
    file->read_bytes = read_bytes;
    mutex_unlock(&lock);
    txn_run(req, &input, finish_txn, file);
}

static void read_txn(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
    if (!is_txn(ino)) {
        others->read(req, ino, size, offset, fi);
        return;
    }
    mutex_lock(&lock);
    struct txn_file *file = txn_of(req, fi->fh);
    const int code = fi->lock_owner ? may_use(req, file, false) : ERR_INVALID; /* All descriptors share the pages. */
    if (code != ERR_OK) {
        mutex_unlock(&lock);
        reply_code(req, code);
        return;
    }
    if (file->state != TXN_ANSWERS)
        file->base = (uint64_t)offset;
    if (file->state == TXN_COLLECTS && file->len) {
        commit_text(req, file, control_id(ino), size);
        return;
    }
    file->state = TXN_ANSWERS;
    reply_result(req, file, (uint64_t)offset, size);
}

/* The shell that has started a killed writer may still read. But if the opener gives up its own text unread, it must
 * learn that nothing was committed. */
static void flush_txn(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    if (!is_txn(ino)) {
        others->flush(req, ino, fi);
        return;
    }
    const pid_t tid = fuse_req_ctx(req)->pid, pid = process_of(tid);
    mutex_lock(&lock);
    struct txn_file *file = find_txn(fi->fh);
    const bool has_written = file && file->state == TXN_COLLECTS && file->len && file->writer == pid;
    const bool is_opener = has_written && file->opener == tid;
    mutex_unlock(&lock);
    if (has_written && inquire_killed(mount_of(req)->fdtables, pid, tid) == ANSWER_YES) {
        mutex_lock(&lock);
        refuse_input(file, 0, ERR_ROLLED_BACK, "the writer was killed");
        mutex_unlock(&lock);
    }
    struct sought_file sought = {
        .ino = ino, .device = mount_of(req)->device, .place.number = NO_NUMBER, .last_seen = NO_NUMBER};
    const bool gives_up = is_opener && inquire_holds(mount_of(req)->fdtables, pid, tid, &sought) == ANSWER_NO;
    reply_code(req, gives_up ? ERR_ROLLED_BACK : ERR_OK);
}

static void release_txn(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    if (!is_txn(ino)) {
        others->release(req, ino, fi);
        return;
    }
    forget_txn(fi->fh);
    reply_code(req, ERR_OK);
}

struct fuse_lowlevel_ops txn_route(const struct fuse_lowlevel_ops *operations)
{
    struct fuse_lowlevel_ops routed = *operations;
    others = operations;
    routed.open = open_txn;
    routed.write = write_txn;
    routed.read = read_txn;
    routed.flush = flush_txn;
    routed.release = release_txn;
    return routed;
}

/* --- a reload --- */

/* The text follows in the next record. */
struct carried_txn {
    uint64_t fh, base;
    enum txn_state state;
    uid_t uid;
    gid_t gid;
    pid_t opener, writer;
    bool has_fenced_writer;
    int code;
};

void txn_files_export(struct checkpoint *checkpoint)
{
    mutex_lock(&lock);
    for (const struct txn_file *file = files; file; file = file->hh.next) {
        const struct carried_txn record = {.fh = file->fh,
                                           .state = file->state,
                                           .uid = file->uid,
                                           .gid = file->gid,
                                           .opener = file->opener,
                                           .writer = file->writer,
                                           .has_fenced_writer = file->has_fenced_writer,
                                           .code = file->code,
                                           .base = file->base};
        checkpoint_put(checkpoint, &record, sizeof record);
        checkpoint_put(checkpoint, file->text, file->len);
    }
    mutex_unlock(&lock);
    checkpoint_end_list(checkpoint);
}

void txn_files_import(struct checkpoint *checkpoint)
{
    mutex_lock(&lock);
    for (struct carried_txn record; checkpoint_next(checkpoint, &record, sizeof record);) {
        struct txn_file *file = mem_alloc(sizeof *file);
        *file = (struct txn_file){.fh = record.fh,
                                  .state = record.state,
                                  .uid = record.uid,
                                  .gid = record.gid,
                                  .opener = record.opener,
                                  .writer = record.writer,
                                  .has_fenced_writer = record.has_fenced_writer,
                                  .code = record.code,
                                  .base = record.base};
        file->text = checkpoint_get_copy(checkpoint, &file->len);
        file->room = file->len + 1;
        text_bytes += file->len;
        HASH_ADD(hh, files, fh, sizeof file->fh, file);
    }
    mutex_unlock(&lock);
}

bool txn_files_run(void)
{
    const struct txn_file *file;
    mutex_lock(&lock);
    for (file = files; file && file->state != TXN_RUNS;)
        file = file->hh.next;
    mutex_unlock(&lock);
    return file;
}
