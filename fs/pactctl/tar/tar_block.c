#include "fs/pactctl/tar/tar_block.h"

#include <string.h>

enum { BINARY_MARK = 0x80, BINARY_SIGN = 0x40 };

/* The number is in two's complement, below the bit that marks it. */
static bool get_binary(const uint8_t *field, size_t len, int64_t *number)
{
    *number = (*field & (BINARY_SIGN - 1)) - (*field & BINARY_SIGN);
    for (size_t i = 1; i < len; i++)
        if (__builtin_mul_overflow(*number, 256, number) || __builtin_add_overflow(*number, field[i], number))
            return false;
    return true;
}

bool tar_get_number(const char *field, size_t len, int64_t *number)
{
    size_t i = 0;
    if (((uint8_t)*field & BINARY_MARK) != 0)
        return get_binary((const uint8_t *)field, len, number);
    while (i < len && field[i] == ' ')
        i++;
    for (*number = 0; i < len && field[i] >= '0' && field[i] <= '7'; i++)
        *number = *number * 8 + (field[i] - '0'); /* No field has more than twelve digits. */
    return i == len || field[i] == ' ' || field[i] == '\0';
}

bool tar_get_decimal(struct bytes text, int64_t *number)
{
    const char *at = text.at;
    *number = 0;
    for (size_t i = 0; i < text.len; i++)
        if (at[i] < '0' || at[i] > '9' || __builtin_mul_overflow(*number, 10, number) ||
            __builtin_add_overflow(*number, at[i] - '0', number))
            return false;
    return text.len > 0;
}

/* The checksum's own field counts as blanks. Some old programs add the bytes as signed numbers. */
static int sum_block(const struct tar_block *block, bool is_signed)
{
    struct tar_block copy = *block;
    const uint8_t *at = (const uint8_t *)&copy;
    int sum = 0;
    memset(copy.checksum, ' ', sizeof copy.checksum);
    for (size_t i = 0; i < sizeof copy; i++)
        sum += is_signed && at[i] > INT8_MAX ? at[i] - 256 : at[i];
    return sum;
}

void tar_set_checksum(struct tar_block *block)
{
    snprintf(block->checksum, sizeof block->checksum, "%06o", (unsigned)sum_block(block, false) & 0777777);
    block->checksum[sizeof block->checksum - 1] = ' ';
}

bool tar_is_header(const struct tar_block *block)
{
    int64_t sum;
    return tar_get_number(block->checksum, sizeof block->checksum, &sum) && sum > 0 &&
           (sum == sum_block(block, false) || sum == sum_block(block, true));
}

bool tar_is_zeros(const struct tar_block *block)
{
    static const uint8_t zeros[TAR_BLOCK_BYTES];
    const void *bytes = block;
    return memcmp(bytes, zeros, sizeof zeros) == 0;
}

size_t tar_padding(uint64_t len)
{
    return (size_t)(-len % TAR_BLOCK_BYTES);
}
