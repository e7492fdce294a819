/* bench_etcd OPERATION SERVERS ... - the same work as bench_mount and bench_bare on etcd, over gRPC (etcd.h).
 * SERVERS is a list of HOST:PORT with commas, and the clients take the servers in turn.
 *
 *   put|get|exists SERVERS PROCESSES SECONDS   one outstanding request each; the reads are serializable, so the
 *                                              client's own member answers; exists asks for the key alone
 *   fresh SERVERS PROCESSES SECONDS            a linearizable get
 *   create|empty SERVERS PROCESSES SECONDS     put and delete, with a value or without
 *   lock SERVERS PROCESSES SECONDS             lock and unlock, by etcd's lock service
 *   produce|queue SERVERS PROCESSES SECONDS    see bench_queue: a transaction; a delete that returns the value
 *   handover SERVERS COUNT                     from the call of unlock in one client to the lock in another
 *   pipe SERVERS OUTSTANDING SECONDS           puts by one client, that many outstanding
 *   event SERVERS COUNT                        from the call of put in one client to the watch in another
 *   populate SERVERS COUNT                     keys with 100 bytes
 *   first SERVERS                              returns once a first put is done; retries until then */
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/bench/bench.h"
#include "tests/bench/etcd.h"

enum { PUT_KEY = 1, PUT_VALUE = 2, DELETE_KEY = 1, TXN_SUCCESS = 2, OP_PUT = 2, WATCH_CREATE = 1, WATCH_KEY = 1 };
enum {
    RANGE_KEY = 1,
    RANGE_END = 2,
    RANGE_SERIALIZABLE = 7,
    RANGE_KEYS_ONLY = 8,
    RANGE_COUNT_ONLY = 9,
    RANGED_COUNT = 4
};
enum { LEASE_TTL = 1, LEASE_ID = 2, LOCK_NAME = 1, LOCK_LEASE = 2, UNLOCK_KEY = 1 };

static struct etcd *connect_to(const char *servers, unsigned client)
{
    const char *server = bench_server(servers, client);
    struct etcd *etcd = etcd_connect(server);
    if (etcd == NULL)
        bench_fail("bench_etcd: cannot connect to %s", server);
    return etcd;
}

static void turn(struct etcd *etcd)
{
    if (!etcd_turn(etcd))
        bench_fail("bench_etcd: the connection broke");
}

static void set_status(void *arg, const uint8_t *at, size_t len, int status)
{
    (void)len;
    if (at == NULL)
        *(int *)arg = status;
}

static int call_and_wait(struct etcd *etcd, const char *method, const struct etcd_message *message)
{
    int status = INT32_MAX;
    etcd_call(etcd, method, message, false, set_status, &status);
    while (status == INT32_MAX)
        turn(etcd);
    return status;
}

static void put_message(struct etcd_message *message, const char *key, size_t value_len)
{
    message->len = 0;
    etcd_bytes(message, PUT_KEY, key, strlen(key));
    etcd_bytes(message, PUT_VALUE, bench_value(), value_len);
}

struct place {
    struct etcd *etcd;
    struct etcd_message message;
    char file[32], made[32];
    unsigned lease; /* The first lock sets this id. */
};

static int put(struct place *place, const char *key, size_t value_len)
{
    put_message(&place->message, key, value_len);
    return call_and_wait(place->etcd, "etcdserverpb.KV/Put", &place->message);
}

static int delete_key(struct place *place, const char *key)
{
    place->message.len = 0;
    etcd_bytes(&place->message, DELETE_KEY, key, strlen(key));
    return call_and_wait(place->etcd, "etcdserverpb.KV/DeleteRange", &place->message);
}

static void *begin(const void *servers, unsigned process)
{
    struct place *place = calloc(1, sizeof *place);
    place->etcd = connect_to(servers, process);
    snprintf(place->file, sizeof place->file, "/p%u", process);
    snprintf(place->made, sizeof place->made, "/made%u", process);
    if (put(place, place->file, BENCH_VALUE_BYTES) != 0)
        return NULL;
    return place;
}

static void end(void *context)
{
    struct place *place = context;
    delete_key(place, place->file);
    etcd_close(place->etcd);
    free(place);
}

static int step_put(void *context)
{
    struct place *place = context;
    return put(place, place->file, BENCH_VALUE_BYTES);
}

static int range(struct place *place, bool serializable, bool keys_only)
{
    place->message.len = 0;
    etcd_bytes(&place->message, RANGE_KEY, place->file, strlen(place->file));
    etcd_number(&place->message, RANGE_SERIALIZABLE, serializable);
    etcd_number(&place->message, RANGE_KEYS_ONLY, keys_only);
    return call_and_wait(place->etcd, "etcdserverpb.KV/Range", &place->message);
}

static int step_get(void *context)
{
    return range(context, true, false);
}

static int step_fresh(void *context)
{
    return range(context, false, false);
}

static int step_exists(void *context)
{
    return range(context, true, true);
}

static int put_and_delete(struct place *place, size_t value_len)
{
    return put(place, place->made, value_len) != 0 || delete_key(place, place->made) != 0;
}

static int step_create(void *context)
{
    return put_and_delete(context, BENCH_VALUE_BYTES);
}

static int step_empty(void *context)
{
    return put_and_delete(context, 0);
}

/* As in etcd's own recipe, the key is put only if it is new, and its revision gives its place in the queue. */
static int put_item(void *context, char name[BENCH_NAME_BYTES])
{
    enum { TXN_COMPARE = 1, COMPARE_KEY = 3, COMPARE_VERSION = 4 };
    static struct etcd_message part, operation;
    static unsigned items;
    struct place *place = context;
    snprintf(name, BENCH_NAME_BYTES, "/item-%d-%u", getpid(), items++);
    place->message.len = part.len = operation.len = 0;
    etcd_bytes(&part, COMPARE_KEY, name, strlen(name));
    etcd_number(&part, COMPARE_VERSION, 0);
    etcd_bytes(&place->message, TXN_COMPARE, part.at, part.len);
    put_message(&part, name, BENCH_VALUE_BYTES);
    etcd_bytes(&operation, OP_PUT, part.at, part.len);
    etcd_bytes(&place->message, TXN_SUCCESS, operation.at, operation.len);
    return call_and_wait(place->etcd, "etcdserverpb.KV/Txn", &place->message);
}

static void set_taken(void *arg, const uint8_t *at, size_t len, int status)
{
    if (at != NULL && len < BENCH_VALUE_BYTES)
        bench_fail("bench_etcd: an item is missing");
    set_status(arg, at, len, status);
}

static int take_item(void *context, const char *name)
{
    enum { DELETE_PREVIOUS = 3 };
    struct place *place = context;
    int status = INT32_MAX;
    place->message.len = 0;
    etcd_bytes(&place->message, DELETE_KEY, name, strlen(name));
    etcd_number(&place->message, DELETE_PREVIOUS, 1);
    etcd_call(place->etcd, "etcdserverpb.KV/DeleteRange", &place->message, false, set_taken, &status);
    while (status == INT32_MAX)
        turn(place->etcd);
    return status;
}

/* --- locks --- */

#define LOCK "/lock"

static int grant_lease(struct place *place)
{
    place->lease = (unsigned)getpid();
    place->message.len = 0;
    etcd_number(&place->message, LEASE_TTL, 600);
    etcd_number(&place->message, LEASE_ID, place->lease);
    return call_and_wait(place->etcd, "etcdserverpb.Lease/LeaseGrant", &place->message);
}

static int lock(void *context)
{
    struct place *place = context;
    if (place->lease == 0 && grant_lease(place) != 0)
        return 1;
    place->message.len = 0;
    etcd_bytes(&place->message, LOCK_NAME, LOCK, strlen(LOCK));
    etcd_number(&place->message, LOCK_LEASE, place->lease);
    return call_and_wait(place->etcd, "v3lockpb.Lock/Lock", &place->message);
}

/* The service names the key of a holder or a waiter after the lease. */
static int unlock(void *context)
{
    struct place *place = context;
    char key[32];
    snprintf(key, sizeof key, LOCK "/%x", place->lease);
    place->message.len = 0;
    etcd_bytes(&place->message, UNLOCK_KEY, key, strlen(key));
    return call_and_wait(place->etcd, "v3lockpb.Lock/Unlock", &place->message);
}

static int step_lock(void *context)
{
    return lock(context) != 0 || unlock(context) != 0;
}

/* The count is the last field of the answer. The holder has a key, so the field is never left out. */
static void set_count(void *arg, const uint8_t *at, size_t len, int status)
{
    if (status != 0)
        bench_fail("bench_etcd: gRPC status %d", status);
    if (at != NULL)
        *(int *)arg = len >= 2 && at[len - 2] == RANGED_COUNT << 3 ? at[len - 1] : 0;
}

static bool has_waiter(void *context)
{
    struct place *place = context;
    int count = -1;
    place->message.len = 0;
    etcd_bytes(&place->message, RANGE_KEY, LOCK "/", strlen(LOCK "/"));
    etcd_bytes(&place->message, RANGE_END, LOCK "0", strlen(LOCK "0"));
    etcd_number(&place->message, RANGE_COUNT_ONLY, 1);
    etcd_call(place->etcd, "etcdserverpb.KV/Range", &place->message, false, set_count, &count);
    while (count < 0)
        turn(place->etcd);
    return count > 1;
}

/* --- many outstanding --- */

struct window {
    int outstanding;
    struct bench_latencies latencies;
};

struct sent {
    struct window *window;
    double at_us;
};

static void completed(void *arg, const uint8_t *at, size_t len, int status)
{
    struct sent *sent = arg;
    (void)len;
    if (at != NULL)
        return;
    if (status != 0)
        bench_fail("bench_etcd: gRPC status %d", status);
    bench_add(&sent->window->latencies, bench_now_us() - sent->at_us);
    sent->window->outstanding--;
    free(sent);
}

static void send_one(struct etcd *etcd, struct window *window, const char *method, const struct etcd_message *message)
{
    struct sent *sent = malloc(sizeof *sent);
    *sent = (struct sent){window, bench_now_us()};
    etcd_call(etcd, method, message, false, completed, sent);
    window->outstanding++;
}

static int pipe_puts(const char *servers, int outstanding, double seconds)
{
    static struct window window;
    static struct etcd_message message;
    struct etcd *etcd = connect_to(servers, 0);
    double begun = bench_now_us();
    put_message(&message, "/pipe", BENCH_VALUE_BYTES);
    while (bench_now_us() - begun < seconds * 1e6) {
        while (window.outstanding < outstanding)
            send_one(etcd, &window, "etcdserverpb.KV/Put", &message);
        turn(etcd);
    }
    while (window.outstanding > 0)
        turn(etcd);
    bench_print(&window.latencies, (bench_now_us() - begun) / 1e6);
    etcd_close(etcd);
    return 0;
}

/* In transactions of 100 keys, 16 outstanding: the memory is measured, not the time. */
static int populate(const char *servers, int count)
{
    static struct window window;
    static struct etcd_message message, one, operation;
    struct etcd *etcd = connect_to(servers, 0);
    char key[64];
    for (int i = 0; i < count;) {
        message.len = 0;
        for (int end = i + 100; i < end && i < count; i++) {
            snprintf(key, sizeof key, "/many/%d/node-%d", i / 1000, i);
            put_message(&one, key, BENCH_ZNODE_BYTES);
            operation.len = 0;
            etcd_bytes(&operation, OP_PUT, one.at, one.len);
            etcd_bytes(&message, TXN_SUCCESS, operation.at, operation.len);
        }
        send_one(etcd, &window, "etcdserverpb.KV/Txn", &message);
        while (window.outstanding >= 16)
            turn(etcd);
    }
    while (window.outstanding > 0)
        turn(etcd);
    etcd_close(etcd);
    return 0;
}

/* --- watches --- */

struct watch {
    struct etcd *etcd;
    unsigned messages;
    sem_t seen;
    double seen_us;
};

static void on_watch(void *arg, const uint8_t *at, size_t len, int status)
{
    struct watch *watch = arg;
    (void)len;
    if (at == NULL)
        bench_fail("bench_etcd: the watch ended with gRPC status %d", status);
    watch->seen_us = bench_now_us();
    sem_post(&watch->seen);
}

static void *run_watch(void *arg)
{
    struct watch *watch = arg;
    while (etcd_turn(watch->etcd))
        ;
    return NULL;
}

static int measure_events(const char *servers, int count)
{
    static struct place place;
    static struct watch watch;
    struct bench_latencies latencies = {0};
    pthread_t thread;
    place.etcd = connect_to(servers, 0);
    watch.etcd = connect_to(servers, 1);
    sem_init(&watch.seen, 0, 0);
    struct etcd_message *create = &place.message;
    uint8_t key[] = {WATCH_KEY << 3 | 2, 6, '/', 'e', 'v', 'e', 'n', 't'};
    etcd_bytes(create, WATCH_CREATE, key, sizeof key);
    etcd_call(watch.etcd, "etcdserverpb.Watch/Watch", create, true, on_watch, &watch);
    pthread_create(&thread, NULL, run_watch, &watch);
    sem_wait(&watch.seen); /* its first message says that it is there */
    double begun = bench_now_us();
    for (int i = 0; i < count; i++) {
        double called = bench_now_us();
        if (put(&place, "/event", BENCH_VALUE_BYTES) != 0)
            return 1;
        sem_wait(&watch.seen);
        bench_add(&latencies, watch.seen_us - called);
    }
    bench_print(&latencies, (bench_now_us() - begun) / 1e6);
    return 0;
}

static int first_put(const char *server)
{
    static struct place place;
    for (int tries = 0; tries < 60000; tries++) {
        place.etcd = etcd_connect(server);
        if (place.etcd != NULL)
            return put(&place, "/first", BENCH_VALUE_BYTES);
        usleep(1000);
    }
    bench_fail("bench_etcd: %s does not answer", server);
}

int main(int argc, char **argv)
{
    static const struct bench_step steps[] = {
        {"put", step_put},       {"get", step_get},     {"fresh", step_fresh}, {"exists", step_exists},
        {"create", step_create}, {"empty", step_empty}, {"lock", step_lock},   {NULL, NULL}};
    if (argc < 3 || argc > 5)
        bench_fail("usage: bench_etcd OPERATION SERVERS ...");
    const char *name = argv[1], *servers = argv[2];
    const struct bench_work work = {.begin = begin, .step = bench_step(steps, name), .end = end, .arg = servers};
    if (work.step != NULL && argc == 5)
        return bench_run(&work, (unsigned)atoi(argv[3]), atof(argv[4]));
    if (bench_is_queue(name) && argc == 5)
        return bench_queue(name, &work, &(struct bench_queue){put_item, take_item}, (unsigned)atoi(argv[3]),
                           atof(argv[4]));
    if (strcmp(name, "handover") == 0 && argc == 4)
        return bench_handover(&work, &(struct bench_lock){lock, unlock, has_waiter}, atoi(argv[3]));
    if (strcmp(name, "pipe") == 0 && argc == 5)
        return pipe_puts(servers, atoi(argv[3]), atof(argv[4]));
    if (strcmp(name, "event") == 0 && argc == 4)
        return measure_events(servers, atoi(argv[3]));
    if (strcmp(name, "populate") == 0 && argc == 4)
        return populate(servers, atoi(argv[3]));
    if (strcmp(name, "first") == 0)
        return first_put(bench_server(servers, 0));
    bench_fail("bench_etcd: no operation '%s' with %d arguments", name, argc - 2);
}
