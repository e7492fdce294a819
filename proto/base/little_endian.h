/* little_endian.h - numbers of 1 to 8 bytes at fixed places of a frame or a page. */
#ifndef PACT_LITTLE_ENDIAN_H
#define PACT_LITTLE_ENDIAN_H

#include <stddef.h>
#include <stdint.h>

static inline void le_put(uint8_t *to, uint64_t value, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        to[i] = (uint8_t)(value >> (8 * i));
}

static inline uint64_t le_get(const uint8_t *from, size_t bytes)
{
    uint64_t value = 0;
    for (size_t i = 0; i < bytes; i++)
        value |= (uint64_t)from[i] << (8 * i);
    return value;
}

#endif
