/* A remembered result of static_keys.h equals that of libsodium, whichever keys came before. */
#include "proto/net/link/noise.h"
#include "proto/net/link/static_keys.h"

#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { KEYS = 3, PAIRS = KEYS * KEYS };

/* The first secret is zeros, as that of a link without a key. */
static const uint8_t secrets[KEYS][NOISE_KEY_BYTES] = {{0}, {0, 1}, {[NOISE_KEY_BYTES - 2] = 1}};

static void check_pair(int pair)
{
    const uint8_t *own = secrets[pair / KEYS], *other = secrets[pair % KEYS];
    uint8_t public_key[NOISE_KEY_BYTES], expected[NOISE_KEY_BYTES], shared[NOISE_KEY_BYTES];
    static_public_key(other, public_key);
    assert_int_equal(crypto_scalarmult_curve25519_base(expected, other), 0);
    assert_memory_equal(public_key, expected, sizeof expected);
    assert_true(static_shared_secret(own, public_key, shared));
    assert_int_equal(crypto_scalarmult_curve25519(expected, own, public_key), 0);
    assert_memory_equal(shared, expected, sizeof expected);
}

static void each_pair_can_follow_each_other(void **unused)
{
    (void)unused;
    for (int first = 0; first < PAIRS; first++) {
        for (int second = 0; second < PAIRS; second++) {
            check_pair(first);
            check_pair(second);
        }
    }
}

static void a_key_of_low_order_is_refused_each_time(void **unused)
{
    static const uint8_t low_order[NOISE_KEY_BYTES] = {0};
    uint8_t shared[NOISE_KEY_BYTES];
    (void)unused;
    assert_false(static_shared_secret(secrets[0], low_order, shared));
    check_pair(0);
    assert_false(static_shared_secret(secrets[0], low_order, shared));
    assert_false(static_shared_secret(secrets[0], low_order, shared));
    check_pair(0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_of_low_order_is_refused_each_time),
        cmocka_unit_test(each_pair_can_follow_each_other),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
