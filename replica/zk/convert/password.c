#include "replica/zk/convert/password.h"

#include "proto/base/little_endian.h"

/* The password is the beginning of the bytes of java.util.Random, whose seed is the id mixed with a constant. */
#define ZOOKEEPER_SEED    UINT64_C(0xb3415c00)
#define RANDOM_MULTIPLIER UINT64_C(0x5deece66d)
enum { RANDOM_INCREMENT = 11, RANDOM_DROPPED_BITS = 16 };

void password_derive(uint64_t session, uint8_t password[SESSION_SECRET_BYTES])
{
    uint64_t seed = session ^ ZOOKEEPER_SEED ^ RANDOM_MULTIPLIER;
    for (size_t at = 0; at < SESSION_SECRET_BYTES; at += sizeof(uint32_t)) {
        seed = seed * RANDOM_MULTIPLIER + RANDOM_INCREMENT;
        le_put(password + at, (uint32_t)(seed >> RANDOM_DROPPED_BITS), sizeof(uint32_t));
    }
}
