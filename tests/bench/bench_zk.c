/* bench_zk OPERATION SERVERS ... - the same work as bench_mount and bench_bare on ZooKeeper, with its own C client.
 * SERVERS is a list of HOST:PORT with commas, and the clients take the servers in turn.
 *
 *   set|get|exists SERVERS PROCESSES SECONDS   one outstanding request each
 *   fresh SERVERS PROCESSES SECONDS            sync and get
 *   create|empty SERVERS PROCESSES SECONDS     create and delete, with a value or without
 *   lock SERVERS PROCESSES SECONDS             lock and unlock, by ZooKeeper's recipe
 *   produce|queue SERVERS PROCESSES SECONDS    see bench_queue: a sequential create; a get and a delete
 *   sequence SERVERS PROCESSES SECONDS         sequential creates without a value, below one new znode
 *   handover SERVERS COUNT                     from the call of unlock in one client to the lock in another
 *   pipe SERVERS OUTSTANDING SECONDS           sets by one client, that many outstanding
 *   ceiling SERVERS OUTSTANDING SECONDS        as pipe, but exists, which no server logs: the client's limit
 *   event SERVERS COUNT                        from the call of set in one client to the watch in another
 *   gap SERVERS SECONDS                        sets by one client of each server; prints the longest time in ms in
 *                                              which one of them got nothing done
 *   populate SERVERS COUNT                     znodes of 100 bytes, 1,000 in each directory
 *   first SERVERS                              tries a set until it is done */
#define THREADED
#include <semaphore.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include <zookeeper/zookeeper.h>

#include "tests/bench/bench.h"

static const char value[BENCH_VALUE_BYTES] = "v";

static void on_session(zhandle_t *zk, int type, int state, const char *path, void *context)
{
    (void)zk;
    (void)type;
    (void)state;
    (void)path;
    (void)context;
}

/* A connected client, or NULL if there is none within so many milliseconds. */
static zhandle_t *try_connect(const char *server, int timeout_ms)
{
    zoo_set_debug_level(0);
    zhandle_t *zk = zookeeper_init(server, on_session, 30000, NULL, NULL, 0);
    for (int i = 0; i < timeout_ms && zk != NULL && zoo_state(zk) != ZOO_CONNECTED_STATE; i++)
        usleep(1000);
    if (zk != NULL && zoo_state(zk) == ZOO_CONNECTED_STATE)
        return zk;
    zookeeper_close(zk);
    return NULL;
}

static zhandle_t *connect_to(const char *server)
{
    zhandle_t *zk = try_connect(server, 30000);
    if (zk == NULL)
        bench_fail("bench_zk: cannot connect to %s", server);
    /* By default, the client resolves its servers' names and reseeds its random numbers for each request. */
    zoo_set_servers_resolution_delay(zk, -1);
    return zk;
}

static void make(zhandle_t *zk, const char *path)
{
    int code = zoo_create(zk, path, value, sizeof value, &ZOO_OPEN_ACL_UNSAFE, 0, NULL, 0);
    if (code != ZOK && code != ZNODEEXISTS)
        bench_fail("bench_zk: create %s: %s", path, zerror(code));
}

struct place {
    zhandle_t *zk;
    char file[32], made[32];
    char ticket[32]; /* This is the path of the client's entry in the queue of the lock. */
};

static void *begin(const void *servers, unsigned process)
{
    struct place *place = calloc(1, sizeof *place);
    place->zk = connect_to(bench_server(servers, process));
    snprintf(place->file, sizeof place->file, "/p%d", getpid());
    snprintf(place->made, sizeof place->made, "/made%d", getpid());
    make(place->zk, place->file);
    return place;
}

static void end(void *context)
{
    struct place *place = context;
    zoo_delete(place->zk, place->file, -1);
    zookeeper_close(place->zk);
    free(place);
}

static int step_set(void *context)
{
    struct place *place = context;
    return zoo_set(place->zk, place->file, bench_value(), BENCH_VALUE_BYTES, -1);
}

static int step_get(void *context)
{
    struct place *place = context;
    char got[BENCH_VALUE_BYTES * 2];
    int len = sizeof got;
    return zoo_get(place->zk, place->file, 0, got, &len, NULL);
}

static int step_exists(void *context)
{
    struct place *place = context;
    struct Stat stat;
    return zoo_exists(place->zk, place->file, 0, &stat);
}

static void synced(int code, const char *path, const void *context)
{
    (void)path;
    (void)context;
    if (code != ZOK)
        bench_fail("bench_zk: sync: %s", zerror(code));
}

/* The server keeps the order of a session's requests, so the get need not wait for the answer to the sync. */
static int step_fresh(void *context)
{
    struct place *place = context;
    return zoo_async(place->zk, place->file, synced, NULL) != ZOK || step_get(place) != ZOK;
}

static int create_and_delete(struct place *place, int value_len)
{
    int code = zoo_create(place->zk, place->made, value, value_len, &ZOO_OPEN_ACL_UNSAFE, 0, NULL, 0);
    return code != ZOK ? code : zoo_delete(place->zk, place->made, -1);
}

static int step_create(void *context)
{
    return create_and_delete(context, sizeof value);
}

static int step_empty(void *context)
{
    return create_and_delete(context, 0);
}

/* The entries stay, so each run has its own parent. */
static void *begin_sequence(const void *servers, unsigned process)
{
    struct place *place = begin(servers, process);
    char line[24];
    snprintf(line, sizeof line, "/line-%d", getppid());
    make(place->zk, line);
    snprintf(place->made, sizeof place->made, "%s/job-", line);
    return place;
}

static int step_sequence(void *context)
{
    struct place *place = context;
    return zoo_create(place->zk, place->made, NULL, -1, &ZOO_OPEN_ACL_UNSAFE, ZOO_PERSISTENT_SEQUENTIAL, NULL, 0);
}

static int put_item(void *context, char name[BENCH_NAME_BYTES])
{
    return zoo_create(((struct place *)context)->zk, "/item-", bench_value(), BENCH_VALUE_BYTES, &ZOO_OPEN_ACL_UNSAFE,
                      ZOO_PERSISTENT_SEQUENTIAL, name, BENCH_NAME_BYTES);
}

static void got_item(int code, const char *data, int len, const struct Stat *stat, const void *context)
{
    (void)data;
    (void)stat;
    (void)context;
    if (code != ZOK || len != BENCH_VALUE_BYTES)
        bench_fail("bench_zk: get: %s", zerror(code));
}

/* The two requests are sent together. The consumer has its producer's server, so it needs no sync. */
static int take_item(void *context, const char *name)
{
    zhandle_t *zk = ((struct place *)context)->zk;
    return zoo_aget(zk, name, 0, got_item, NULL) != ZOK || zoo_delete(zk, name, -1) != ZOK;
}

/* --- many outstanding --- */

static sem_t room; /* how many more may be sent */

struct sent {
    double at_us;
    struct bench_latencies *latencies;
};

static void completed(int code, const void *context)
{
    struct sent *sent = (struct sent *)(uintptr_t)context;
    if (code != ZOK)
        bench_fail("bench_zk: %s", zerror(code));
    if (sent != NULL) {
        bench_add(sent->latencies, bench_now_us() - sent->at_us);
        free(sent);
    }
    sem_post(&room);
}

static void set_completed(int code, const struct Stat *stat, const void *context)
{
    (void)stat;
    completed(code, context);
}

static void create_completed(int code, const char *path, const void *context)
{
    (void)path;
    completed(code, context);
}

static void wait_all(int outstanding)
{
    for (int i = 0; i < outstanding; i++)
        sem_wait(&room);
}

static int pipe_requests(const char *server, int outstanding, double seconds, bool writes)
{
    zhandle_t *zk = connect_to(server);
    struct bench_latencies latencies = {0};
    make(zk, "/pipe");
    sem_init(&room, 0, (unsigned)outstanding);
    double begun = bench_now_us();
    while (bench_now_us() - begun < seconds * 1e6) {
        sem_wait(&room);
        struct sent *sent = malloc(sizeof *sent);
        *sent = (struct sent){bench_now_us(), &latencies};
        const int code = writes ? zoo_aset(zk, "/pipe", value, sizeof value, -1, set_completed, sent)
                                : zoo_aexists(zk, "/pipe", 0, set_completed, sent);
        if (code != ZOK)
            return 1;
    }
    wait_all(outstanding);
    bench_print(&latencies, (bench_now_us() - begun) / 1e6);
    return zookeeper_close(zk);
}

static int populate(const char *server, int count)
{
    zhandle_t *zk = connect_to(server);
    char path[64];
    make(zk, "/many");
    sem_init(&room, 0, 256);
    for (int i = 0; i < count; i++) {
        if (i % 1000 == 0) {
            snprintf(path, sizeof path, "/many/%d", i / 1000);
            make(zk, path);
        }
        snprintf(path, sizeof path, "/many/%d/node-%d", i / 1000, i);
        sem_wait(&room);
        if (zoo_acreate(zk, path, value, BENCH_ZNODE_BYTES, &ZOO_OPEN_ACL_UNSAFE, 0, create_completed, NULL) != ZOK)
            return 1;
    }
    wait_all(256);
    return zookeeper_close(zk);
}

/* --- watches --- */

static sem_t seen;
static double seen_us;

static void on_watch(zhandle_t *zk, int type, int state, const char *path, void *context)
{
    (void)zk;
    (void)type;
    (void)state;
    (void)path;
    (void)context;
    seen_us = bench_now_us();
    sem_post(&seen);
}

static int measure_events(const char *servers, int count)
{
    zhandle_t *writer = connect_to(bench_server(servers, 0)), *watcher = connect_to(bench_server(servers, 1));
    struct bench_latencies latencies = {0};
    char got[BENCH_VALUE_BYTES];
    make(watcher, "/event");
    double begun = bench_now_us();
    for (int i = 0; i < count; i++) {
        int len = sizeof got;
        int code = zoo_wget(watcher, "/event", on_watch, NULL, got, &len, NULL);
        double set = bench_now_us();
        code = code != ZOK ? code : zoo_set(writer, "/event", value, sizeof value, -1);
        if (code != ZOK)
            bench_fail("bench_zk: event: %s", zerror(code));
        sem_wait(&seen);
        bench_add(&latencies, seen_us - set);
    }
    bench_print(&latencies, (bench_now_us() - begun) / 1e6);
    zookeeper_close(watcher);
    return zookeeper_close(writer);
}

/* --- locks --- */

#define LOCK "/lock"

/* Writes the path of the entry before the client's own, or an empty text if the client's entry is the first. */
static int find_predecessor(const struct place *place, char *to, size_t to_len)
{
    struct String_vector names;
    const char *own = place->ticket + strlen(LOCK "/"), *found = "";
    const int code = zoo_get_children(place->zk, LOCK, 0, &names);
    if (code != ZOK)
        return code;
    for (int i = 0; i < names.count; i++)
        if (strcmp(names.data[i], own) < 0 && strcmp(names.data[i], found) > 0)
            found = names.data[i];
    snprintf(to, to_len, "%s%s", *found ? LOCK "/" : "", found);
    return deallocate_String_vector(&names);
}

static int lock(void *context)
{
    struct place *place = context;
    char before[sizeof place->ticket];
    if (!*place->ticket)
        make(place->zk, LOCK);
    int code = zoo_create(place->zk, LOCK "/", NULL, -1, &ZOO_OPEN_ACL_UNSAFE, ZOO_EPHEMERAL_SEQUENTIAL, place->ticket,
                          sizeof place->ticket);
    while (code == ZOK && (code = find_predecessor(place, before, sizeof before)) == ZOK && *before)
        if (zoo_wexists(place->zk, before, on_watch, NULL, NULL) == ZOK)
            sem_wait(&seen);
    return code;
}

static int unlock(void *context)
{
    struct place *place = context;
    return zoo_delete(place->zk, place->ticket, -1);
}

static int step_lock(void *context)
{
    return lock(context) != ZOK || unlock(context) != ZOK;
}

static bool has_waiter(void *context)
{
    struct Stat stat;
    const int code = zoo_exists(((struct place *)context)->zk, LOCK, 0, &stat);
    if (code != ZOK)
        bench_fail("bench_zk: exists: %s", zerror(code));
    return stat.numChildren > 1;
}

/* --- gaps --- */

/* Sets one after the other, until then; returns the longest time between two that were done. Its session may be gone.
 */
static double longest_gap_ms(const char *servers, double until_us)
{
    zhandle_t *zk = connect_to(servers);
    double longest_us = 0, done_us = bench_now_us();
    make(zk, "/gap");
    while (done_us < until_us) { /* A gap counts to its end. */
        if (bench_now_us() - done_us > 120e6)
            bench_fail("bench_zk: no write for two minutes");
        if (is_unrecoverable(zk) == ZINVALIDSTATE) {
            zookeeper_close(zk);
            zk = connect_to(servers);
        }
        if (zoo_set(zk, "/gap", value, sizeof value, -1) != ZOK)
            continue;
        const double now_us = bench_now_us();
        longest_us = now_us - done_us > longest_us ? now_us - done_us : longest_us;
        done_us = now_us;
    }
    zookeeper_close(zk);
    return longest_us / 1e3;
}

/* The servers beginning with that one; false: there are no more. */
static bool begin_with(const char *servers, int index, char *to, size_t to_len)
{
    const char *at = servers;
    for (; index > 0 && at != NULL; index--)
        at = strchr(at, ',') == NULL ? NULL : strchr(at, ',') + 1;
    if (at == NULL)
        return false;
    snprintf(to, to_len, at == servers ? "%s" : "%s,%.*s", at, (int)(at - servers - 1), servers);
    return true;
}

static int measure_gap(const char *servers, double seconds)
{
    const double until_us = bench_now_us() + seconds * 1e6;
    char list[256];
    int ends[2], status;
    double longest_ms = 0, one_ms;
    if (pipe(ends) != 0)
        return 1;
    zoo_deterministic_conn_order(1);
    for (int i = 0; begin_with(servers, i, list, sizeof list); i++)
        if (fork() == 0) {
            one_ms = longest_gap_ms(list, until_us);
            _exit(write(ends[1], &one_ms, sizeof one_ms) != sizeof one_ms);
        }
    close(ends[1]);
    while (read(ends[0], &one_ms, sizeof one_ms) == sizeof one_ms)
        longest_ms = one_ms > longest_ms ? one_ms : longest_ms;
    while (wait(&status) > 0)
        if (status != 0)
            return 1;
    return printf("%.1f\n", longest_ms) < 0;
}

/* A client that finds no server tries again after a pause that grows: a new one each time is faster. */
static int first_set(const char *server)
{
    for (int tries = 0; tries < 400; tries++) {
        zhandle_t *zk = try_connect(server, tries < 200 ? 20 : 2000); /* A far server needs several round trips. */
        if (zk == NULL)
            continue;
        make(zk, "/first");
        return zoo_set(zk, "/first", value, sizeof value, -1);
    }
    bench_fail("bench_zk: %s does not answer", server);
}

int main(int argc, char **argv)
{
    static const struct bench_step steps[] = {
        {"set", step_set},       {"get", step_get},     {"fresh", step_fresh}, {"exists", step_exists},
        {"create", step_create}, {"empty", step_empty}, {"lock", step_lock},   {NULL, NULL}};
    if (argc < 3 || argc > 5)
        bench_fail("usage: bench_zk OPERATION SERVERS ...");
    const char *name = argv[1], *servers = argv[2];
    const struct bench_work work = {.begin = begin, .step = bench_step(steps, name), .end = end, .arg = servers};
    sem_init(&seen, 0, 0);
    if (work.step != NULL && argc == 5)
        return bench_run(&work, (unsigned)atoi(argv[3]), atof(argv[4]));
    if (bench_is_queue(name) && argc == 5)
        return bench_queue(name, &work, &(struct bench_queue){put_item, take_item}, (unsigned)atoi(argv[3]),
                           atof(argv[4]));
    if (strcmp(name, "sequence") == 0 && argc == 5)
        return bench_run(&(struct bench_work){begin_sequence, step_sequence, end, servers}, (unsigned)atoi(argv[3]),
                         atof(argv[4]));
    if (strcmp(name, "handover") == 0 && argc == 4)
        return bench_handover(&work, &(struct bench_lock){lock, unlock, has_waiter}, atoi(argv[3]));
    if ((strcmp(name, "pipe") == 0 || strcmp(name, "ceiling") == 0) && argc == 5)
        return pipe_requests(bench_server(servers, 0), atoi(argv[3]), atof(argv[4]), strcmp(name, "pipe") == 0);
    if (strcmp(name, "event") == 0 && argc == 4)
        return measure_events(servers, atoi(argv[3]));
    if (strcmp(name, "gap") == 0 && argc == 4)
        return measure_gap(servers, atof(argv[3]));
    if (strcmp(name, "populate") == 0 && argc == 4)
        return populate(servers, atoi(argv[3]));
    if (strcmp(name, "first") == 0)
        return first_set(servers);
    bench_fail("bench_zk: no operation '%s' with %d arguments", name, argc - 2);
}
