#include "fs/mount/ops/common/call.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/base/request_id.h"
#include "fs/mount/cache/read_ahead.h"
#include "fs/mount/control/calls.h"
#include "fs/mount/files/closes.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/processes/author.h"
#include "fs/mount/processes/fence.h"
#include "fs/mount/processes/process.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

struct call *call_new_own(struct mount *mount, void (*finish)(struct call *call, const struct result *result))
{
    struct call *call = mem_new(sizeof *call);
    call->mount = mount;
    call->finish = finish;
    call->refs = 1;
    return call;
}

struct call *call_new(fuse_req_t req, void (*finish)(struct call *call, const struct result *result))
{
    struct call *call = call_new_own(mount_of(req), finish);
    call->req = req;
    call->unique = request_unique();
    call->interruptible = true;
    return call;
}

void call_resume(struct call *call, const struct result *result)
{
    if (result->code == ERR_OK)
        call->again(call);
    else
        reply_code(call->req, result->code);
}

struct call *call_new_resuming(fuse_req_t req, void (*again)(struct call *call))
{
    struct call *call = call_new(req, call_resume);
    call->again = again;
    return call;
}

struct call *call_with(struct call *call, const void *state, size_t size)
{
    call->copy = mem_copy(state, size);
    return call;
}

struct call *call_opening(struct call *call, fuse_ino_t ino, const struct fuse_file_info *fi)
{
    call->fi = *fi;
    call->fi.fh = ino;
    return call;
}

void call_set_name(struct call *call, const char *name)
{
    call->name = mem_text(name);
}

void call_finish(struct call *call, const struct result *result)
{
    const uint64_t outer = request_unique();
    request_set_unique(call->unique);
    call->finish(call, result);
    request_set_unique(outer);
}

void call_drop_handle(struct call *call)
{
    if (call->handle)
        handle_unref(call->handle);
    call->handle = NULL;
}

void call_free(struct call *call)
{
    call_drop_handle(call);
    data_unref(call->linked);
    free(call->copy);
    free(call->name);
    free(call);
}

static void unref(struct call *call)
{
    if (atomic_fetch_sub(&call->refs, 1) == 1)
        call_free(call);
}

static void on_interrupt(fuse_req_t req, void *arg)
{
    struct call *call = arg;
    if (!process_is_interrupted(fuse_req_ctx(req)->pid))
        return;
    atomic_store(&call->interrupted, true);
    uint64_t ticket = atomic_load(&call->ticket);
    if (ticket)
        client_withdraw(call->mount->client, ticket);
}

/* Returns whether `done` is called a second time after ERR_OUTCOME_UNKNOWN. */
static bool waits_for_outcome(const struct call *call)
{
    return call->owning.key || call->late;
}

static void done(void *arg, const struct result *result)
{
    struct call *call = arg;
    if (call->answered) { /* after "outcome unknown": a node created after all must still end with its process */
        owner_settle(call->mount, &call->owning, result);
        if (call->late && result->code == ERR_OK && result->id)
            call->late(call->mount, result->id);
        unref(call);
        return;
    }
    /* Waits for an on_interrupt that is running, so that none meets a freed call. */
    if (call->interruptible)
        fuse_req_interrupt_func(call->req, NULL, NULL);
    if (call->submitted_ns)
        calls_wrote(call->mount->calls, clock_ns() - call->submitted_ns);
    if (call->submitted_ns && result->zxid)
        files_compare_clocks(call->mount, result->zxid, call->submitted_ns);
    bool again = waits_for_outcome(call) && result->code == ERR_OUTCOME_UNKNOWN;
    if (call->owning.makes && !again) /* The next call of the process must find it as the owner. */
        owner_settle(call->mount, &call->owning, result);
    call_finish(call, result);
    call->answered = true;
    if (again)
        return;
    owner_settle(call->mount, &call->owning, result);
    unref(call);
}

/* Checks that a request may be sent, and sets the session to send it under. Unlocks pass even if the caller is
 * fenced. */
static int look_at_session(const struct call *call, const struct request *request, uint64_t *session)
{
    *session = atomic_load(&call->mount->own_session);
    if (!*session || (call->session && call->session != *session))
        return ERR_SESSION_EXPIRED;
    return request->kind == OP_UNLOCK || call->is_commit || !call->req ? ERR_OK
                                                                       : fence_check_claim(call->req, call->claim);
}

/* Returns true, and finishes the call, if the kernel resent it and the previous worker had already submitted it. The
 * request must not run twice. */
static bool is_resumed(struct call *call)
{
    struct result result;
    if (!request_resumed(call->mount, call->unique, &result))
        return false;
    call->interruptible = false;
    call->late = NULL;
    if (result.code == ERR_OUTCOME_UNKNOWN)
        owner_settle(call->mount, &call->owning, &result); /* nobody will hear more */
    done(call, &result);
    return true;
}

/* A call waits for the results of the commits that it must follow (ops/commit/announce.c), so it needs no place in the
 * client's queue. Only a change of attributes can go without waiting. It must not overtake a commit of its own file,
 * which could undo the change. */
static bool may_overtake(const struct call *call, const struct request *request)
{
    const bool is_multi = request->kind == OP_MULTI;
    const struct request *ops = is_multi ? request->multi.ops : request;
    bool may_be_undone = false, writes = false;
    for (size_t i = 0; i < (is_multi ? request->multi.count : 1); i++) {
        writes |= ops[i].kind == OP_WRITE;
        may_be_undone |= ops[i].kind == OP_SET_ATTR &&
                         files_in_flux(call->mount->files, inode_of(call->mount, ops[i].set_attr.at.id));
    }
    return writes || !may_be_undone;
}

void call_submit(struct call *call, const struct request *request)
{
    struct client_terms terms = {.late = waits_for_outcome(call),
                                 .overtakes = may_overtake(call, request),
                                 .is_patient = call->is_patient || call->is_commit,
                                 .tag = call->unique};
    if (is_resumed(call))
        return;
    int code = look_at_session(call, request, &terms.session);
    if (code != ERR_OK) {
        call->interruptible = false;
        done(call, &(struct result){.code = code});
        return;
    }
    terms.author = call->author.pid || call->handle || !call->req ? call->author : author_of(call->req);
    closes_flush(call->mount->closes);
    call->submitted_ns = clock_ns();
    atomic_fetch_add(&call->refs, 1);
    if (call->interruptible)
        fuse_req_interrupt_func(call->req, on_interrupt, call);
    uint64_t ticket = client_submit_on(call->mount->client, request, &terms, done, call);
    /* Handles an interrupt that arrived before the ticket was known. */
    atomic_store(&call->ticket, ticket);
    if (atomic_load(&call->interrupted))
        client_withdraw(call->mount->client, ticket);
    unref(call);
}

void call_subscribe(struct call *call, enum subscription_kind kind, uint64_t id)
{
    call->interruptible = false;
    struct mount *mount = call->mount;
    const bool is_miss = kind != SUBSCRIBE_SUMS && kind != SUBSCRIBE_NEXT_CONTENT && !client_awaits(mount->client, id);
    client_subscribe(mount->client, kind, id, done, call);
    if (is_miss)
        read_ahead_missed(mount, id);
}

/* A sync only reads, so it times out without a majority. EROFS is for changes, such as an open for writing. */
static void synced(void *arg, const struct result *result)
{
    const struct call *call = arg;
    const bool reads = (call->fi.flags & O_ACCMODE) == O_RDONLY;
    const struct result timed_out = {.code = ERR_OUTCOME_UNKNOWN};
    done(arg, reads && result->code == ERR_NO_QUORUM ? &timed_out : result);
}

void call_sync(struct call *call)
{
    call->interruptible = false;
    client_sync(call->mount->client, synced, call);
}

void call_sync_or_give_up(struct call *call)
{
    call->interruptible = false;
    client_sync(call->mount->client, done, call);
}

void call_reply_code(struct call *call, const struct result *result)
{
    reply_code(call->req, result->code);
}
