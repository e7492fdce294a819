#include "fs/mount/worker/loop.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/base/crowds.h"
#include "fs/mount/base/log.h"
#include "fs/mount/base/pages.h"
#include "fs/mount/base/request_id.h"
#include "fs/mount/control/calls.h"
#include "fs/mount/ops/commit/syncfs.h"
#include "fs/mount/worker/interrupts.h"
#include "fs/mount/worker/resend.h"
#include "proto/os/clock.h"

enum { WAKE_MS = 10 };

/* --- replies --- */

static struct kernel_request *before_reply(struct mount *mount, fuse_req_t req)
{
    struct serving *serving = (struct serving *)mount;
    uint64_t unique;
    struct kernel_request *request = inflow_answering(serving->inflow, req, &unique);
    pages_note_reply(mount->pages, unique);
    crowds_note_reply(mount->crowds, unique & ~REQUEST_RESENT, clock_ms());
    readers_replying(&serving->readers);
    return request;
}

static void after_reply(struct mount *mount, struct kernel_request *request)
{
    inflow_answered(((struct serving *)mount)->inflow, request);
}

/* --- requests --- */

/* The requests that have waited for the first tree, or in the previous worker, come before the kernel's. */
static ssize_t next_request(struct serving *serving, struct request_buffer *buffer)
{
    size_t got = inflow_take_imported(serving->inflow, buffer->at, buffer->cap);
    if (got)
        resume_imported(&serving->mount, buffer->at);
    else
        got = early_take(serving->early, buffer->at, buffer->cap);
    return got ? (ssize_t)got : resume_receive(&serving->mount, buffer);
}

/* libfuse 3.14 does not know SYNCFS. Returns the new length. */
static size_t translate_syncfs(struct fuse_in_header *in)
{
    const struct fuse_fsync_in body = {.fh = SYNCFS_FH};
    memcpy(in + 1, &body, sizeof body);
    in->opcode = FUSE_FSYNCDIR;
    in->len = sizeof *in + sizeof body;
    return in->len;
}

static void handle_request(struct serving *serving, struct fuse_in_header *in, size_t len)
{
    struct mount *mount = &serving->mount;
    readers_received(&serving->readers, in->pid);
    calls_count(mount->calls, in, len);
    pages_note_request(mount->pages, in, len);
    if (in->opcode == FUSE_INTERRUPT)
        interrupts_repeat(mount, in->unique);
    if (in->opcode == FUSE_SYNCFS)
        len = translate_syncfs(in);
    fuse_session_process_buf(mount->session, &(struct fuse_buf){.size = len, .mem = in});
}

/* Returns false if the loop has to end. */
static bool serve_request(struct serving *serving, struct request_buffer *buffer)
{
    readers_await(&serving->readers, serving->mount.fuse_fd);
    inflow_await(serving->inflow);
    if (atomic_load(&serving->mount.has_ended))
        return false;
    const ssize_t got = next_request(serving, buffer);
    const int error = got < 0 ? errno : 0;
    inflow_received(serving->inflow, error ? NULL : buffer->at);
    if (!error)
        handle_request(serving, buffer->at, (size_t)got);
    else if (error != EAGAIN && error != ENODEV)
        log_line("cannot read the kernel's requests: %s", strerror(error));
    inflow_handled(serving->inflow);
    return !error || error == EAGAIN;
}

/* --- the threads --- */

static void end_loop(struct serving *serving)
{
    if (!atomic_exchange(&serving->mount.has_ended, true))
        serving->options->ended(serving->options->arg);
}

static void *run_thread(void *arg)
{
    struct request_buffer buffer = request_buffer_new();
    thread_serves_kernel();
    while (serve_request(arg, &buffer))
        continue;
    free(buffer.at);
    end_loop(arg);
    return NULL;
}

/* The signal only interrupts a wait. */
static void on_wake(int number)
{
    (void)number;
}

bool loop_start(struct serving *serving)
{
    sigaction(INFLOW_WAKE_SIGNAL, &(struct sigaction){.sa_handler = on_wake}, NULL);
    serving->mount.reply_hooks = (struct reply_hooks){before_reply, after_reply};
    readers_init(&serving->readers);
    for (; serving->thread_count < LOOP_THREADS; serving->thread_count++)
        if (pthread_create(&serving->threads[serving->thread_count], NULL, run_thread, serving))
            return false;
    return true;
}

/* A thread misses a signal that comes just before its wait, so the signal is repeated. */
static void join_thread(pthread_t thread)
{
    struct timespec until;
    do {
        until = clock_at_ns((uint64_t)clock_wall_ns() + WAKE_MS * UINT64_C(1000000));
        pthread_kill(thread, INFLOW_WAKE_SIGNAL);
    } while (pthread_timedjoin_np(thread, NULL, &until));
}

void loop_stop(struct serving *serving)
{
    if (serving->thread_count)
        end_loop(serving);
    while (serving->thread_count)
        join_thread(serving->threads[--serving->thread_count]);
}
