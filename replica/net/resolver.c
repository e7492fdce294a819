#include "replica/net/resolver.h"

#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "proto/base/memory.h"
#include "replica/os/clock.h"

struct host { /* as long as the process: a thread may be asking for it */
    struct host *next;
    char name[RESOLVER_HOST_BYTES];
    struct places places; /* as found last */
    bool asking;
    time_t asked_s; /* when that began, of CLOCK_MONOTONIC */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* over the hosts; not held while somebody asks */
static struct host *hosts;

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
static void ask(struct host *host)
{
    struct places places;
    const bool found = look_up(host->name, 0, &places);
    pthread_mutex_lock(&mutex);
    if (found) {
        keep_order(&places, &host->places);
        host->places = places;
    }
    host->asking = false;
    pthread_mutex_unlock(&mutex);
}

static void *ask_in_background(void *arg)
{
    ask(arg);
    return NULL;
}

/* --- what is known, with the mutex held --- */

static struct host *known(const char *name)
{
    struct host *host = hosts;
    while (host != NULL && strcmp(host->name, name) != 0)
        host = host->next;
    return host;
}

static struct host *add(const char *name, time_t now_s)
{
    struct host *host = mem_new(sizeof *host);
    *host = (struct host){.next = hosts, .asking = true, .asked_s = now_s};
    snprintf(host->name, sizeof host->name, "%s", name);
    return hosts = host;
}

/* Nobody waits for the thread's end, which may take long. */
static void ask_again(struct host *host, time_t now_s)
{
    pthread_t thread;
    if (host->asking || now_s - host->asked_s < RESOLVER_AGAIN_S)
        return;
    host->asked_s = now_s;
    host->asking = pthread_create(&thread, NULL, ask_in_background, host) == 0;
    if (host->asking)
        pthread_detach(thread);
}

bool resolver_find(const char *name, struct places *places)
{
    if (look_up(name, AI_NUMERICHOST, places))
        return true;
    const time_t now_s = (time_t)(clock_ms() / 1000);
    pthread_mutex_lock(&mutex);
    struct host *host = known(name);
    const bool first = host == NULL;
    if (first)
        host = add(name, now_s);
    else
        ask_again(host, now_s);
    if (first) {
        pthread_mutex_unlock(&mutex);
        ask(host);
        pthread_mutex_lock(&mutex);
    }
    *places = host->places;
    pthread_mutex_unlock(&mutex);
    return places->count > 0;
}

void resolver_expect(const char *name)
{
    struct places places;
    if (look_up(name, AI_NUMERICHOST, &places))
        return;
    const time_t now_s = (time_t)(clock_ms() / 1000);
    pthread_mutex_lock(&mutex);
    if (known(name) == NULL) {
        struct host *host = add(name, now_s - RESOLVER_AGAIN_S);
        host->asking = false;
        ask_again(host, now_s);
    }
    pthread_mutex_unlock(&mutex);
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
