#include "proto/net/resolver.h"

#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proto/base/limits.h"
#include "proto/os/clock.h"
#include "proto/os/signals.h"

struct host {
    char name[RESOLVER_HOST_BYTES]; /* It does not change while a lookup runs. */
    enum resolver_answer answer;
    struct places places; /* as found last */
    pid_t asker;          /* the process in which a lookup runs, or 0 */
    uint64_t due_ms;      /* the earliest time for the next lookup */
    uint64_t used_ms;
};

struct hosts {
    struct host list[LIMIT_HOST_NAMES];
    size_t count;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* It guards the hosts, and is not held during a lookup. */
static pthread_cond_t answered = PTHREAD_COND_INITIALIZER;
static struct hosts own_hosts, *hosts = &own_hosts;

/* --- lists of addresses --- */

static bool is_same(const struct sockaddr_storage *a, const struct sockaddr_storage *b)
{
    if (a->ss_family != b->ss_family)
        return false;
    if (a->ss_family == AF_INET)
        return ((const struct sockaddr_in *)(const void *)a)->sin_addr.s_addr ==
               ((const struct sockaddr_in *)(const void *)b)->sin_addr.s_addr;
    return memcmp(&((const struct sockaddr_in6 *)(const void *)a)->sin6_addr,
                  &((const struct sockaddr_in6 *)(const void *)b)->sin6_addr, sizeof(struct in6_addr)) == 0;
}

/* Its index; `count`: it is not there. */
static size_t find_place(const struct places *places, const struct sockaddr_storage *at)
{
    size_t i = 0;
    while (i < places->count && !is_same(&places->list[i].at, at))
        i++;
    return i;
}

static void add_place(struct places *places, const struct sockaddr *at, socklen_t len)
{
    struct place place = {.len = len};
    memcpy(&place.at, at, len);
    if (places->count < RESOLVER_PLACES && find_place(places, &place.at) == places->count)
        places->list[places->count++] = place;
}

/* What is still there keeps its order: name servers like to change it, and who does not answer was put last. */
static void keep_order(struct places *found, const struct places *before)
{
    struct places ordered = {0};
    for (size_t i = 0; i < before->count; i++)
        if (find_place(found, &before->list[i].at) < found->count)
            ordered.list[ordered.count++] = before->list[i];
    for (size_t i = 0; i < found->count; i++)
        add_place(&ordered, (const struct sockaddr *)&found->list[i].at, found->list[i].len);
    *found = ordered;
}

/* --- asking --- */

static bool look_up(const char *name, int flags, struct places *places)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags};
    static const int families[] = {AF_INET, AF_INET6};
    struct addrinfo *found;
    *places = (struct places){0};
    if (getaddrinfo(name, NULL, &hints, &found) != 0)
        return false;
    for (size_t i = 0; i < 2; i++)
        for (const struct addrinfo *at = found; at != NULL; at = at->ai_next)
            if (at->ai_family == families[i])
                add_place(places, at->ai_addr, at->ai_addrlen);
    freeaddrinfo(found);
    return places->count > 0;
}

/* A name that has no address any more keeps the last ones: its host may come back, or the name server. */
static void *ask(void *arg)
{
    struct host *host = arg;
    struct places places;
    const bool found = look_up(host->name, 0, &places);
    pthread_mutex_lock(&mutex);
    if (found) {
        keep_order(&places, &host->places);
        host->places = places;
    }
    host->answer = host->places.count > 0 ? RESOLVER_FOUND : RESOLVER_UNKNOWN;
    host->asker = 0;
    pthread_cond_broadcast(&answered);
    pthread_mutex_unlock(&mutex);
    return NULL;
}

/* --- what is known, with the mutex held --- */

/* The lookup of an earlier process has ended with that process. */
static bool is_being_asked(const struct host *host)
{
    return host->asker == getpid();
}

static struct host *known(const char *name)
{
    for (struct host *host = hosts->list; host < hosts->list + hosts->count; host++)
        if (strcmp(host->name, name) == 0)
            return host;
    return NULL;
}

/* A full table gives up the name that was used longest ago. Returns NULL if all its names are being looked up. */
static struct host *find_free_host(void)
{
    struct host *oldest = NULL;
    if (hosts->count < LIMIT_HOST_NAMES)
        return &hosts->list[hosts->count++];
    for (struct host *host = hosts->list; host < hosts->list + hosts->count; host++)
        if (!is_being_asked(host) && (oldest == NULL || host->used_ms < oldest->used_ms))
            oldest = host;
    return oldest;
}

/* Returns the entry of a name, or NULL if there is no room for a new one. */
static struct host *use_host(const char *name)
{
    struct host *host = known(name);
    if (host == NULL && (host = find_free_host()) != NULL) {
        *host = (struct host){.answer = RESOLVER_PENDING};
        snprintf(host->name, sizeof host->name, "%s", name);
    }
    if (host != NULL)
        host->used_ms = clock_ms();
    return host;
}

static bool is_pending(const struct host *host)
{
    return host == NULL || host->answer == RESOLVER_PENDING;
}

static void begin_lookup(struct host *host)
{
    host->asker = getpid();
    host->due_ms = clock_ms() + RESOLVER_AGAIN_MS;
}

/* Nobody waits for the thread's end, which may take long. */
static void ask_if_due(struct host *host)
{
    pthread_t thread;
    if (host == NULL || is_being_asked(host) || clock_ms() < host->due_ms)
        return;
    begin_lookup(host);
    if (thread_start_unsignalled(&thread, ask, host))
        pthread_detach(thread);
    else
        host->asker = 0;
}

static enum resolver_answer answer_and_unlock(const struct host *host, struct places *places)
{
    const enum resolver_answer answer = host != NULL ? host->answer : RESOLVER_PENDING;
    *places = answer == RESOLVER_FOUND ? host->places : (struct places){0};
    pthread_mutex_unlock(&mutex);
    return answer;
}

/* --- the calls --- */

enum resolver_answer resolver_find(const char *name, uint64_t until_ms, struct places *places)
{
    if (look_up(name, AI_NUMERICHOST, places))
        return RESOLVER_FOUND;
    const struct timespec until = clock_at_ms(until_ms);
    pthread_mutex_lock(&mutex);
    for (;;) {
        struct host *host = use_host(name);
        ask_if_due(host);
        if (!is_pending(host) || clock_ms() >= until_ms)
            return answer_and_unlock(host, places);
        pthread_cond_clockwait(&answered, &mutex, CLOCK_MONOTONIC, &until);
    }
}

enum resolver_answer resolver_await(const char *name, struct places *places)
{
    struct host *host;
    if (look_up(name, AI_NUMERICHOST, places))
        return RESOLVER_FOUND;
    pthread_mutex_lock(&mutex);
    while (is_pending(host = use_host(name))) {
        if (host == NULL || is_being_asked(host)) {
            pthread_cond_wait(&answered, &mutex);
            continue;
        }
        begin_lookup(host);
        pthread_mutex_unlock(&mutex);
        ask(host);
        pthread_mutex_lock(&mutex);
    }
    return answer_and_unlock(host, places);
}

void resolver_put_last(const char *name, const struct sockaddr_storage *at)
{
    pthread_mutex_lock(&mutex);
    struct host *host = known(name);
    struct places *places = host != NULL ? &host->places : &(struct places){0};
    const size_t i = find_place(places, at);
    if (i < places->count) {
        const struct place place = places->list[i];
        memmove(&places->list[i], &places->list[i + 1], (places->count - i - 1) * sizeof place);
        places->list[places->count - 1] = place;
    }
    pthread_mutex_unlock(&mutex);
}

/* A child that is killed during a change may leave wrong addresses for one name. The next lookup replaces them. */
bool resolver_share(void)
{
    struct hosts *shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED)
        return false;
    shared->count = hosts->count;
    memcpy(shared->list, hosts->list, hosts->count * sizeof hosts->list[0]);
    hosts = shared;
    return true;
}
