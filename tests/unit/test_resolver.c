/* No loop waits for a name server, and a name keeps its last addresses. The linker puts a mock in place of getaddrinfo,
 * which the resolver's threads (pthread_create) call. */
#include "fs/client/servers.h"
#include "proto/net/address.h"
#include "tests/support/meshes.h"
#include "tests/support/ports.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static const char silent[] = "silent", unknown[] = "unknown";

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static const char *reply;        /* for every name: silent, unknown or a numeric address */
static const char *counted = ""; /* An earlier test may still be looking up its own names. */
static unsigned lookups;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): The linker chooses these names. */
int __real_getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **to);
int __wrap_getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **to);

int __wrap_getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **to)
{
    if (hints->ai_flags & AI_NUMERICHOST)
        return __real_getaddrinfo(name, service, hints, to);
    pthread_mutex_lock(&mutex);
    lookups += strstr(name, counted) != NULL;
    while (reply == silent)
        pthread_cond_wait(&changed, &mutex);
    const char *address = reply;
    pthread_mutex_unlock(&mutex);
    return address == unknown ? EAI_NONAME : __real_getaddrinfo(address, service, hints, to);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void reply_with(const char *address)
{
    pthread_mutex_lock(&mutex);
    reply = address;
    lookups = 0;
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&mutex);
}

static void count_only(const char *domain)
{
    pthread_mutex_lock(&mutex);
    counted = domain;
    pthread_mutex_unlock(&mutex);
}

static unsigned count_lookups(void)
{
    pthread_mutex_lock(&mutex);
    const unsigned count = lookups;
    pthread_mutex_unlock(&mutex);
    return count;
}

static bool is_at(const char *name, const char *address)
{
    struct places places;
    return resolver_find(name, 0, &places) == RESOLVER_FOUND &&
           ((const struct sockaddr_in *)(const void *)&places.list[0].at)->sin_addr.s_addr == inet_addr(address);
}

/* --- the tests --- */

/* This test comes first, because it forks. */
static void a_child_knows_the_addresses_of_the_child_before(void **state)
{
    (void)state;
    struct places places;
    const char *const replies[] = {"127.0.0.2", unknown};
    assert_true(resolver_share());
    for (size_t i = 0; i < 2; i++) {
        int status;
        reply_with(replies[i]);
        const pid_t child = fork();
        if (child == 0)
            _exit(resolver_await("inherited.test", &places) != RESOLVER_FOUND);
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(status, 0);
    }
}

static void a_dial_connects_when_the_lookup_ends(void **state)
{
    (void)state;
    static struct loop_server server;
    static struct loop_client client;
    char address[64];
    count_only("dial.test");
    loop_serve(&server, "127.0.0.1:0");
    snprintf(address, sizeof address, "dial.test:%u", port_number(server.port));
    reply_with(silent);
    loop_dial(&client, address, &loop_no_keys);
    loop_watch(&server, &client);
    UNTIL(count_lookups() == 1);
    loop_turn();
    assert_int_equal(client.ups, 0);
    reply_with("127.0.0.1");
    UNTIL(client.ups == 1);
    loop_watch(NULL, NULL);
    dial_close(client.dial);
    port_close(server.port);
}

static void a_mesh_works_while_a_new_peer_is_looked_up(void **state)
{
    (void)state;
    char address[64], text[256];
    count_only("peer.test");
    meshes_start(3, &loop_no_keys);
    UNTIL_MESH(meshes_all_up());
    snprintf(address, sizeof address, "peer.test:%u", port_in(meshes[3].address));
    mesh_remove(meshes[1].mesh, 3);
    reply_with(silent);
    assert_int_equal(mesh_add(meshes[1].mesh, &(struct mesh_peer){3, address}, text, sizeof text), ERR_OK);
    UNTIL_MESH(count_lookups() == 1);
    UNTIL_MESH(meshes[2].ends[1].messages > 0 || (meshes_say(1, 2, 0, sizeof(uint64_t)), false));
    assert_false(mesh_is_up(meshes[1].mesh, 3));
    reply_with("127.0.0.1");
    UNTIL_MESH(meshes_up(1, 3));
    meshes_stop();
}

static void count_unresolved(void *arg, const char *address)
{
    assert_string_equal(address, "nobody.test:1");
    ++*(unsigned *)arg;
}

static void a_name_without_an_address_is_reported_once(void **state)
{
    (void)state;
    unsigned reports = 0;
    const struct mesh_events events = {.arg = &reports, .unresolved = count_unresolved};
    const struct mesh_options options = {1, "127.0.0.1:0", &(struct mesh_peer){2, "nobody.test:1"}, 1, loop_no_keys};
    struct mesh *mesh;
    char text[256];
    bool more;
    count_only("nobody.test");
    reply_with(unknown);
    assert_int_equal(mesh_open(&options, &events, &mesh, text, sizeof text), ERR_OK);
    UNTIL((mesh_run(mesh, loop_now_ms(), 0, &more), reports > 0 && count_lookups() >= 2));
    assert_int_equal(reports, 1);
    struct dial *dial;
    assert_int_equal(dial_open("nobody.test:1", &loop_no_keys, &(struct link_events){0}, &dial, text, sizeof text),
                     ERR_UNREACHABLE);
    assert_string_equal(text, "nobody.test:1: no such host");
    mesh_close(mesh);
}

static void a_name_keeps_its_address_until_it_has_another(void **state)
{
    (void)state;
    struct places places;
    count_only("kept.test");
    reply_with("127.0.0.2");
    assert_int_equal(resolver_await("kept.test", &places), RESOLVER_FOUND);
    reply_with(silent);
    UNTIL((assert_true(is_at("kept.test", "127.0.0.2")), count_lookups() == 1));
    assert_int_equal(resolver_await("kept.test", &places), RESOLVER_FOUND);
    reply_with(unknown);
    UNTIL((assert_true(is_at("kept.test", "127.0.0.2")), count_lookups() >= 1));
    reply_with("127.0.0.3");
    UNTIL(is_at("kept.test", "127.0.0.3"));
}

static void servers_are_looked_up_at_once_and_awaited_for_a_limited_time(void **state)
{
    (void)state;
    struct servers servers;
    char text[256];
    count_only("list.test");
    reply_with(silent);
    assert_int_equal(servers_read(&servers, "a.list.test:1,b.list.test:1,c.list.test:1", 0, text, sizeof text), ERR_OK);
    assert_int_equal(count_lookups(), 0);
    servers_expect(&servers);
    UNTIL(count_lookups() == 3);
    assert_int_equal(servers_resolve(&servers, loop_now_ms() + 10, text, sizeof text), ERR_UNREACHABLE);
    assert_string_equal(text, "the name server has not answered yet: 'c.list.test:1'");
    assert_false(servers_any_listens(&servers, LOOP_PATIENCE_MS));
    reply_with("127.0.0.1");
    *text = '\0';
    assert_int_equal(servers_resolve(&servers, ADDRESS_NO_LIMIT, text, sizeof text), ERR_OK);
    assert_string_equal(text, "");
}

static void a_full_table_forgets_the_oldest_name(void **state)
{
    (void)state;
    struct places places;
    char name[32];
    reply_with("127.0.0.1");
    assert_int_equal(resolver_await("old.test", &places), RESOLVER_FOUND);
    const uint64_t used_ms = loop_now_ms();
    UNTIL(loop_now_ms() > used_ms);
    for (unsigned i = 0; i < LIMIT_HOST_NAMES; i++) {
        snprintf(name, sizeof name, "%u.test", i);
        assert_int_equal(resolver_await(name, &places), RESOLVER_FOUND);
    }
    reply_with(unknown);
    assert_int_equal(resolver_await(name, &places), RESOLVER_FOUND);
    assert_int_equal(resolver_await("old.test", &places), RESOLVER_UNKNOWN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_child_knows_the_addresses_of_the_child_before),
        cmocka_unit_test(a_dial_connects_when_the_lookup_ends),
        cmocka_unit_test(a_mesh_works_while_a_new_peer_is_looked_up),
        cmocka_unit_test(a_name_keeps_its_address_until_it_has_another),
        cmocka_unit_test(servers_are_looked_up_at_once_and_awaited_for_a_limited_time),
        cmocka_unit_test(a_name_without_an_address_is_reported_once),
        cmocka_unit_test(a_full_table_forgets_the_oldest_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
