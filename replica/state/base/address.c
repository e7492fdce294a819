#include "replica/state/base/address.h"

#include <string.h>

static int digit_value(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

/* Consumes a number of at most `digits` digits. Returns false if there is no number or if it exceeds `max`. */
static bool take_number(struct bytes *text, int base, size_t digits, unsigned max, unsigned *number)
{
    const char *at = text->at;
    size_t len = 0;
    *number = 0;
    for (; len < text->len && len < digits; len++) {
        int value = digit_value(at[len]);
        if (value < 0 || value >= base)
            break;
        *number = *number * (unsigned)base + (unsigned)value;
    }
    *text = (struct bytes){at + len, text->len - len};
    return len > 0 && *number <= max;
}

static bool take_char(struct bytes *text, char c)
{
    if (text->len == 0 || *(const char *)text->at != c)
        return false;
    *text = (struct bytes){(const char *)text->at + 1, text->len - 1};
    return true;
}

static bool parse_v4(struct bytes text, uint8_t to[ADDRESS_V4_BYTES])
{
    for (size_t i = 0; i < ADDRESS_V4_BYTES; i++) {
        unsigned number;
        if ((i > 0 && !take_char(&text, '.')) || !take_number(&text, 10, 3, 255, &number))
            return false;
        to[i] = (uint8_t)number;
    }
    return text.len == 0;
}

/*
 * Parses groups of two bytes that are separated by colons. The last two groups may be written as an IPv4 address. A
 * single "::" stands for all missing zeros.
 */
static bool parse_v6(struct bytes text, uint8_t to[ADDRESS_V6_BYTES])
{
    size_t len = 0, gap = ADDRESS_V6_BYTES; /* `gap` is the offset of "::", or ADDRESS_V6_BYTES if there is none. */
    if (take_char(&text, ':') && (text.len == 0 || *(const char *)text.at != ':'))
        return false;
    while (text.len > 0) {
        unsigned group;
        if (take_char(&text, ':')) {
            if (gap != ADDRESS_V6_BYTES)
                return false;
            gap = len;
            continue;
        }
        if (len <= ADDRESS_V6_BYTES - ADDRESS_V4_BYTES && parse_v4(text, to + len)) {
            len += ADDRESS_V4_BYTES;
            break;
        }
        if (len == ADDRESS_V6_BYTES || !take_number(&text, 16, 4, 0xffff, &group))
            return false;
        to[len++] = (uint8_t)(group >> 8);
        to[len++] = (uint8_t)group;
        if (text.len > 0 && (!take_char(&text, ':') || text.len == 0))
            return false;
    }
    if (gap == ADDRESS_V6_BYTES || len == ADDRESS_V6_BYTES)
        return gap == ADDRESS_V6_BYTES && len == ADDRESS_V6_BYTES;
    memmove(to + ADDRESS_V6_BYTES - (len - gap), to + gap, len - gap);
    memset(to + gap, 0, ADDRESS_V6_BYTES - len);
    return true;
}

/* Returns the length of the address in bytes, or 0 if the text is malformed. */
static size_t parse(struct bytes text, uint8_t to[ADDRESS_V6_BYTES])
{
    if (parse_v4(text, to))
        return ADDRESS_V4_BYTES;
    return parse_v6(text, to) ? ADDRESS_V6_BYTES : 0;
}

/* Removes a prefix length such as "/8" from a network. Returns false if that length is not a valid number of bits. */
static bool split_bits(struct bytes *network, bool *given, unsigned *bits)
{
    const char *slash = network->len == 0 ? NULL : memchr(network->at, '/', network->len);
    *given = slash != NULL;
    if (slash == NULL)
        return true;
    size_t before = (size_t)(slash - (const char *)network->at);
    struct bytes number = {slash + 1, network->len - before - 1};
    network->len = before;
    return take_number(&number, 10, 3, ADDRESS_V6_BYTES * 8, bits) && number.len == 0;
}

struct network network_around(const struct network *address, unsigned bits)
{
    struct network network = {.len = address->len, .bits = (uint8_t)bits};
    memcpy(network.address, address->address, bits / 8);
    if (bits % 8 != 0)
        network.address[bits / 8] = (uint8_t)(address->address[bits / 8] & 0xff00 >> bits % 8);
    return network;
}

bool network_parse(struct bytes text, struct network *network)
{
    struct network address = {0};
    unsigned bits = 0;
    bool given;
    if (!split_bits(&text, &given, &bits))
        return false;
    address.len = (uint8_t)parse(text, address.address);
    if (address.len == 0 || bits > address.len * 8u)
        return false;
    *network = network_around(&address, given ? bits : address.len * 8u);
    return true;
}

bool address_within(struct bytes address, struct bytes network)
{
    struct network inner = {0}, outer;
    inner.len = (uint8_t)parse(address, inner.address);
    if (!network_parse(network, &outer) || inner.len != outer.len)
        return false;
    inner = network_around(&inner, outer.bits);
    return memcmp(inner.address, outer.address, sizeof inner.address) == 0;
}
