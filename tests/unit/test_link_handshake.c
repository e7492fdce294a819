/* Which HELLO a replica answers, what a REJECT tells, and when the secrets of a handshake are erased. */
#include "proto/net/link/link_internal.h"
#include "tests/support/keys.h"

#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { START_MS = 1000, SENT_MAX = 4, AT_TYPE = 3, AT_SEQUENCE = 12 };

struct sent {
    uint8_t at[FRAME_HELLO_BYTES];
    size_t len;
};

struct end {
    struct link *link;
    struct sent sent[SENT_MAX]; /* These frames are not delivered yet. */
    size_t count;
    int code;
    const uint8_t *cluster;
};

static struct end client, replica;
static struct link_keys no_key, mount_key, replica_key, owner_key, team_key, foreign_key;
static uint8_t team_public_key[LINK_KEY_BYTES];
static bool is_team_revoked;

static void on_send(void *arg, const void *frame, size_t len)
{
    struct end *end = arg;
    assert_true(end->count < SENT_MAX && len <= FRAME_HELLO_BYTES);
    memcpy(end->sent[end->count].at, frame, len);
    end->sent[end->count++].len = len;
}

static void on_up(void *arg)
{
    (void)arg;
}

static void on_down(void *arg, int code)
{
    ((struct end *)arg)->code = code;
}

static int on_key(void *arg, uint64_t name, uint8_t public_key[LINK_KEY_BYTES])
{
    (void)arg;
    memcpy(public_key, team_public_key, LINK_KEY_BYTES);
    return name <= KEY_OF_REPLICA || (name == team_key.name && !is_team_revoked) ? ERR_OK : ERR_BAD_KEY;
}

static const uint8_t *on_cluster(void *arg)
{
    return ((const struct end *)arg)->cluster;
}

/* A client has sent its HELLO when this returns. */
static void open_end(struct end *end, const struct link_keys *keys)
{
    const struct link_events events = {end, on_send, on_up, on_down, NULL, on_key, on_cluster};
    link_free(end->link);
    *end = (struct end){.link = link_new(end == &client ? LINK_CLIENT : LINK_REPLICA, keys, &events)};
    link_tick(end->link, START_MS);
}

static void open_both(const struct link_keys *keys)
{
    open_end(&client, keys);
    open_end(&replica, keys->present ? &replica_key : &no_key);
}

static void deliver(struct end *from, const struct end *to)
{
    for (size_t i = 0; i < from->count; i++)
        link_receive(to->link, from->sent[i].at, from->sent[i].len, START_MS);
    from->count = 0;
}

/* Returns whether the replica has accepted the link. */
static bool shake_hands(void)
{
    deliver(&client, &replica);
    deliver(&replica, &client);
    deliver(&client, &replica);
    return link_state(replica.link) == LINK_UP;
}

static bool has_no_handshake(const struct end *end)
{
    return sodium_is_zero((const uint8_t *)&end->link->pending, sizeof end->link->pending) != 0;
}

static const struct link_keys *const all_keys[] = {&no_key, &mount_key, &owner_key, &team_key};
enum { KEY_KINDS = 4 };

/* --- versions --- */

static void each_key_opens_a_link_with_one_hello(void **state)
{
    (void)state;
    for (size_t kind = 0; kind < KEY_KINDS; kind++) {
        open_both(all_keys[kind]);
        assert_int_equal(client.count, 1);
        assert_true(shake_hands());
        assert_int_equal(link_key(replica.link), all_keys[kind]->name);
        assert_int_equal(client.code | replica.code, ERR_OK);
    }
}

/* Gives the replica a HELLO of protocol version 2. Its body is never read. */
static void receive_version_2(uint64_t sequence)
{
    uint8_t hello[96] = {0};
    frame_write(hello, &(struct frame){.version = 2, .type = FRAME_HELLO, .sequence = sequence});
    frame_put_checksum(hello, sizeof hello);
    link_receive(replica.link, hello, sizeof hello, START_MS);
}

static void a_client_before_1_8_is_refused(void **state)
{
    (void)state;
    struct frame reject;
    open_both(&mount_key);
    receive_version_2(0);
    assert_true(frame_read(replica.sent[0].at, replica.sent[0].len, &reject));
    assert_true(reject.type == FRAME_REJECT && reject.version == 2);
    assert_int_equal(reject.rest, ERR_BAD_FORMAT);
    assert_int_equal(replica.code, ERR_BAD_FORMAT);
}

static void the_two_hellos_of_1_8_get_one_answer(void **state)
{
    (void)state;
    open_both(&mount_key);
    client.sent[0].at[AT_TYPE] = FRAME_QUIET_HELLO;
    frame_put_checksum(client.sent[0].at, client.sent[0].len);
    deliver(&client, &replica);
    receive_version_2(PROTOCOL_VERSION);
    assert_int_equal(replica.count, 1);
    assert_true(shake_hands());
    assert_int_equal(replica.code, ERR_OK);
}

/* --- damage and refusals --- */

static void no_altered_byte_of_a_handshake_opens_a_link(void **state)
{
    (void)state;
    for (size_t at = FRAME_HEADER_BYTES; at < FRAME_ACK_BYTES + FRAME_HELLO_BYTES - FRAME_HEADER_BYTES; at++) {
        const bool is_in_hello = at < FRAME_HELLO_BYTES;
        open_both(&team_key);
        struct sent *hello = &client.sent[0], *ack = &replica.sent[0];
        if (is_in_hello) { /* The hint and the checksum are no protection, so they are made to fit. */
            uint8_t hint[crypto_generichash_BYTES_MIN];
            hello->at[at] ^= 0x80;
            crypto_generichash(hint, sizeof hint, hello->at + FRAME_HEADER_BYTES, hello->len - FRAME_HEADER_BYTES,
                               team_key.public_key, LINK_KEY_BYTES);
            memcpy(hello->at + AT_SEQUENCE, hint, sizeof(uint64_t));
            frame_put_checksum(hello->at, hello->len);
        }
        deliver(&client, &replica);
        if (!is_in_hello) {
            ack->at[at - FRAME_HELLO_BYTES + FRAME_HEADER_BYTES] ^= 0x80;
            frame_put_checksum(ack->at, ack->len);
        }
        assert_false(shake_hands());
        assert_int_equal(is_in_hello ? replica.code : client.code, ERR_BAD_KEY);
    }
}

static void a_reject_for_no_hello_is_ignored(void **state)
{
    (void)state;
    uint8_t reject[FRAME_REJECT_BYTES];
    open_both(&mount_key);
    reject_write(reject, NULL, 0, ERR_BAD_KEY, NULL);
    link_receive(client.link, reject, sizeof reject, START_MS);
    assert_int_equal(client.code, ERR_OK);
    assert_true(shake_hands());
}

static int refusal_of(const struct link_keys *keys, const uint8_t *client_cluster, const uint8_t *replica_cluster)
{
    open_both(keys);
    client.cluster = client_cluster;
    replica.cluster = replica_cluster;
    assert_false(shake_hands());
    return client.code;
}

static void only_a_stranger_counts_as_another_cluster(void **state)
{
    (void)state;
    static const uint8_t ours[CLUSTER_ID_BYTES] = {1}, theirs[CLUSTER_ID_BYTES] = {2}, unnamed[CLUSTER_ID_BYTES];
    assert_int_equal(refusal_of(&foreign_key, ours, theirs), ERR_OTHER_CLUSTER);
    assert_int_equal(refusal_of(&foreign_key, ours, unnamed), ERR_OTHER_CLUSTER);
    assert_int_equal(refusal_of(&foreign_key, ours, ours), ERR_BAD_KEY); /* The cluster has a new replica.key. */
    assert_int_equal(refusal_of(&foreign_key, NULL, theirs), ERR_BAD_KEY);
    assert_int_equal(refusal_of(&foreign_key, ours, NULL), ERR_BAD_KEY);
    is_team_revoked = true;
    assert_int_equal(refusal_of(&team_key, ours, theirs), ERR_BAD_KEY); /* The cluster was restored. */
    is_team_revoked = false;
}

/* --- erasing --- */

static void secrets_are_erased_however_a_handshake_ends(void **state)
{
    (void)state;
    open_both(&team_key);
    assert_true(shake_hands() && has_no_handshake(&client) && has_no_handshake(&replica));
    link_close(client.link, START_MS);
    deliver(&client, &replica);
    assert_true(sodium_is_zero((const uint8_t *)&client.link->seal, sizeof client.link->seal));
    assert_true(sodium_is_zero((const uint8_t *)&replica.link->seal, sizeof replica.link->seal));

    open_both(&foreign_key);
    assert_true(!shake_hands() && has_no_handshake(&client) && has_no_handshake(&replica));

    for (unsigned ending = 0; ending < 3; ending++) {
        open_both(&team_key);
        deliver(&client, &replica);
        assert_false(has_no_handshake(&client) || has_no_handshake(&replica));
        link_close(client.link, START_MS);
        if (ending == 0)
            link_tick(replica.link, START_MS + LINK_HANDSHAKE_MS);
        else if (ending == 1)
            link_set_keys(replica.link, &replica_key, START_MS);
        else
            link_close(replica.link, START_MS);
        assert_true(has_no_handshake(&client) && has_no_handshake(&replica));
    }
}

static int set_up(void **state)
{
    (void)state;
    char content[KEY_FILE_BYTES];
    make_keys(&foreign_key, &replica_key);
    make_keys(&mount_key, &replica_key);
    assert_true(keys_come_as_replica(&replica_key, &owner_key));
    assert_int_equal(keys_make_content(NULL, mount_key.public_key, content, team_public_key), ERR_OK);
    return keys_parse(content, &team_key);
}

static int tear_down(void **state)
{
    (void)state;
    link_free(client.link);
    link_free(replica.link);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_key_opens_a_link_with_one_hello),
        cmocka_unit_test(a_client_before_1_8_is_refused),
        cmocka_unit_test(the_two_hellos_of_1_8_get_one_answer),
        cmocka_unit_test(no_altered_byte_of_a_handshake_opens_a_link),
        cmocka_unit_test(a_reject_for_no_hello_is_ignored),
        cmocka_unit_test(only_a_stranger_counts_as_another_cluster),
        cmocka_unit_test(secrets_are_erased_however_a_handshake_ends),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
