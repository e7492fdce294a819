#include "replica/runtime/embedded.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "proto/base/memory.h"
#include "proto/net/embedded_files.h"
#include "proto/os/report.h"
#include "proto/os/signals.h"
#include "replica/runtime/replica.h"
#include "replica/store/disk.h"
#include "replica/store/store.h"

struct embedded {
    struct replica *replica;
    pthread_t thread;
    char *directory;
    void (*failed)(void *arg, int code);
    void *arg;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool ready, ended;
    int code;      /* once it has ended */
    uint16_t port; /* on loopback, for other processes */
};

/* --- the thread --- */

static void on_ready(void *arg, uint16_t port)
{
    struct embedded *embedded = arg;
    pthread_mutex_lock(&embedded->lock);
    embedded->ready = true;
    embedded->port = port;
    pthread_cond_signal(&embedded->changed);
    pthread_mutex_unlock(&embedded->lock);
}

/* Wakes start_thread when the replica ends. If the replica was already serving, an error goes to `failed`. */
static void on_end(struct embedded *embedded, int code)
{
    pthread_mutex_lock(&embedded->lock);
    bool served = embedded->ready;
    embedded->ended = true;
    embedded->code = code;
    pthread_cond_signal(&embedded->changed);
    pthread_mutex_unlock(&embedded->lock);
    if (served && code != ERR_OK && embedded->failed)
        embedded->failed(embedded->arg, code);
}

static void *run(void *arg)
{
    struct embedded *embedded = arg;
    on_end(embedded, replica_run(embedded->replica));
    return NULL;
}

/* Returns ERR_OK once the replica serves. On an error the thread has ended. */
static int start_thread(struct embedded *embedded, char *text, size_t text_len)
{
    const bool started = thread_start_unsignalled(&embedded->thread, run, embedded);
    assert(started);
    pthread_mutex_lock(&embedded->lock);
    while (!embedded->ready && !embedded->ended)
        pthread_cond_wait(&embedded->changed, &embedded->lock);
    bool served = embedded->ready;
    pthread_mutex_unlock(&embedded->lock);
    if (served)
        return ERR_OK;
    pthread_join(embedded->thread, NULL);
    return error_say(embedded->code, text, text_len, "%s: the replica does not start: %s", embedded->directory,
                     error_text(embedded->code));
}

/* --- starting and stopping --- */

/* Refuses a pactd's directory: pactd keeps its data in DIR itself, so DIR/data would silently start an empty
 * namespace. */
static int refuse_pactd(const char *directory, const char *data, char *text, size_t text_len)
{
    if (store_is_in(data) || !store_is_in(directory))
        return ERR_OK;
    return error_say(ERR_EXISTS, text, text_len,
                     "%s itself holds a replica's data: start pactd --data %s, and mount its HOST:CLIENTPORT",
                     directory, directory);
}

static int open_replica(struct embedded *embedded, const char *name, const struct embedded_options *given, char *text,
                        size_t text_len)
{
    char data[PATH_MAX];
    int code = embedded_path(data, sizeof data, embedded->directory, "data", text, text_len);
    if (code == ERR_OK)
        code = refuse_pactd(embedded->directory, data, text, text_len);
    if (code != ERR_OK)
        return code;
    char own[32];
    snprintf(own, sizeof own, "127.0.0.1:%u", embedded_previous_port(embedded->directory));
    const char *const addresses[] = {name, own};
    const struct replica_member alone = {.id = 1, .address = "embedded", .peer_address = "embedded"};
    struct replica_options options = {.id = 1,
                                      .data = data,
                                      .addresses = addresses,
                                      .address_count = 2,
                                      .members = &alone,
                                      .member_count = 1,
                                      .ends_quickly = true,
                                      .watches_memory = true,
                                      .zookeeper = {.address = given->zookeeper},
                                      .history = given->history,
                                      .ready = on_ready,
                                      .ready_arg = embedded};
    code = embedded_read_keys(embedded->directory, "replica.key", &options.keys, text, text_len);
    if (code == ERR_OK)
        code = replica_open(&options, &embedded->replica, text, text_len);
    sodium_memzero(&options.keys, sizeof options.keys);
    return code;
}

static void free_embedded(struct embedded *embedded)
{
    replica_free(embedded->replica);
    pthread_mutex_destroy(&embedded->lock);
    pthread_cond_destroy(&embedded->changed);
    free(embedded->directory);
    free(embedded);
}

int embedded_start(const char *directory, const struct embedded_options *options, void (*failed)(void *arg, int code),
                   void *arg, struct embedded **out, char *address, size_t address_len, struct link_keys *keys,
                   char *text, size_t text_len)
{
    static atomic_uint instances;
    *out = NULL;
    errno = -disk_make_directory(directory);
    if (errno != 0)
        return embedded_failure(text, text_len, directory);
    struct embedded *embedded = mem_new(sizeof *embedded);
    embedded->directory = mem_text(directory);
    embedded->failed = failed;
    embedded->arg = arg;
    pthread_mutex_init(&embedded->lock, NULL);
    pthread_cond_init(&embedded->changed, NULL);
    int len = snprintf(address, address_len, "inproc:pactfs-%d-%u", (int)getpid(), atomic_fetch_add(&instances, 1));
    assert(len > 0 && (size_t)len < address_len);
    int code = open_replica(embedded, address, options, text, text_len);
    if (code == ERR_OK)
        code = embedded_read_keys(directory, "mount.key", keys, text, text_len);
    if (code == ERR_OK)
        code = start_thread(embedded, text, text_len);
    if (code != ERR_OK) {
        free_embedded(embedded);
        return code;
    }
    *out = embedded;
    code = embedded_write_address(directory, embedded->port, text, text_len);
    if (code != ERR_OK) {
        embedded_stop(embedded);
        *out = NULL;
    }
    return code;
}

void embedded_stop(struct embedded *embedded)
{
    replica_stop(embedded->replica);
    pthread_join(embedded->thread, NULL);
    embedded_remove_address(embedded->directory); /* while we own the directory, so a successor's address stays */
    free_embedded(embedded);
}
