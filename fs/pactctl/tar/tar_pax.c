#include "fs/pactctl/tar/tar_pax.h"

#include <sodium.h>

#include "proto/base/memory.h"
#include "proto/base/text.h"

#define OWN_PREFIX "user.pact."

/* Splits *rest at the first `separator`, and returns the part before it. Returns false if there is no separator. */
static bool cut_at(struct bytes *rest, char separator, struct bytes *before)
{
    const char *at = rest->at, *end = rest->len == 0 ? NULL : memchr(at, separator, rest->len);
    if (end == NULL)
        return false;
    *before = (struct bytes){at, (size_t)(end - at)};
    *rest = (struct bytes){end + 1, rest->len - before->len - 1};
    return true;
}

static bool cut_prefix(struct bytes *text, const char *prefix)
{
    if (!bytes_begin_with(*text, prefix))
        return false;
    *text = (struct bytes){(const char *)text->at + strlen(prefix), text->len - strlen(prefix)};
    return true;
}

bool pax_next(struct bytes *records, struct bytes *key, struct bytes *value)
{
    const char *at = records->at;
    struct bytes rest = *records, digits;
    int64_t len;
    if (!cut_at(&rest, ' ', &digits) || !tar_get_decimal(digits, &len) || (uint64_t)len > records->len ||
        (size_t)len < digits.len + strlen(" =\n") || at[len - 1] != '\n')
        return false;
    *value = (struct bytes){rest.at, (size_t)len - digits.len - strlen(" \n")};
    if (!cut_at(value, '=', key))
        return false;
    *records = (struct bytes){at + len, records->len - (size_t)len};
    return true;
}

bool pax_is_sound(struct bytes records)
{
    struct bytes key, value;
    while (pax_next(&records, &key, &value))
        continue;
    return records.len == 0;
}

bool pax_find(struct bytes records, const char *key, struct bytes *value)
{
    struct bytes found, content;
    *value = (struct bytes){"", 0};
    while (pax_next(&records, &found, &content))
        if (bytes_are(found, key))
            *value = content;
    return value->len > 0;
}

/* --- times --- */

int64_t pax_ns(int64_t seconds, int64_t ns)
{
    int64_t sum;
    if (__builtin_mul_overflow(seconds, TAR_NS_PER_SECOND, &sum) || __builtin_add_overflow(sum, ns, &sum))
        return seconds < 0 ? INT64_MIN : INT64_MAX;
    return sum;
}

bool pax_time(struct bytes text, bool counts_forward, int64_t *ns)
{
    const bool is_negative = cut_prefix(&text, "-");
    struct bytes whole = text;
    int64_t seconds, fraction = 0, unit = TAR_NS_PER_SECOND;
    if (!cut_at(&text, '.', &whole))
        text.len = 0;
    for (size_t i = 0; i < text.len; i++) {
        const char digit = ((const char *)text.at)[i];
        if (digit < '0' || digit > '9')
            return false;
        unit /= 10;
        fraction += (digit - '0') * unit;
    }
    if (!tar_get_decimal(whole, &seconds))
        return false;
    *ns = pax_ns(is_negative ? -seconds : seconds, is_negative && !counts_forward ? -fraction : fraction);
    return true;
}

/* --- extended attributes --- */

/* GNU tar escapes only '%' and '=' in a name, whereas bsdtar and pactctl may escape any byte as %XX. Returns NULL if
 * the name contains a '\0'. */
static char *unescape_key(struct bytes key, bool any_byte)
{
    char *name = mem_copy(key.at, key.len), *to = name;
    for (const char *from = name; from < name + key.len; from++, to++) {
        const int high = *from == '%' ? text_hex_digit(from[1]) : -1, low = high < 0 ? -1 : text_hex_digit(from[2]);
        const int byte = high * 16 + low;
        *to = *from;
        if (low >= 0 && (any_byte || byte == '%' || byte == '=')) {
            *to = (char)byte;
            from += 2;
        }
    }
    *to = '\0';
    if (name + strlen(name) == to)
        return name;
    free(name);
    return NULL;
}

static bool decode_base64(struct bytes *value)
{
    const char *text = value->at;
    size_t len = value->len;
    while (len > 0 && text[len - 1] == '=')
        len--;
    uint8_t *bytes = mem_alloc(len + 1);
    value->at = bytes;
    return sodium_base642bin(bytes, len, text, len, NULL, &value->len, NULL,
                             sodium_base64_VARIANT_ORIGINAL_NO_PADDING) == 0;
}

/* Makes "comment=user.pact.NAME=VALUE" an attribute's name and value. */
static bool cut_comment(struct bytes *key, struct bytes *value)
{
    return bytes_are(*key, "comment") && bytes_begin_with(*value, OWN_PREFIX) && cut_at(value, '=', key);
}

/* bsdtar writes each attribute in both kinds of record, and only its own has an exact name. pactctl adds that record to
 * only a few attributes. */
static bool is_by_bsdtar(struct bytes records)
{
    struct bytes key, value;
    size_t common = 0, own = 0;
    while (pax_next(&records, &key, &value)) {
        common += bytes_begin_with(key, TAR_XATTR_KEY);
        own += bytes_begin_with(key, TAR_BSDTAR_XATTR_KEY);
    }
    return own > 0 && own >= common;
}

bool pax_xattrs(struct bytes records, struct tar_xattr **xattrs, size_t *count)
{
    struct bytes key, value;
    size_t capacity = *count;
    const bool by_bsdtar = is_by_bsdtar(records), by_pactctl = pax_find(records, TAR_XATTR_KEY TAR_STAT, &value);
    while (pax_next(&records, &key, &value)) {
        const bool is_comment = cut_comment(&key, &value);
        if (!is_comment && !cut_prefix(&key, by_bsdtar ? TAR_BSDTAR_XATTR_KEY : TAR_XATTR_KEY))
            continue;
        bool is_sound = true;
        if (by_bsdtar && !is_comment)
            is_sound = decode_base64(&value);
        else
            value.at = mem_copy(value.at, value.len);
        char *name = unescape_key(key, by_bsdtar || by_pactctl);
        *xattrs = mem_reserve(*xattrs, &capacity, *count + 1, sizeof **xattrs);
        (*xattrs)[(*count)++] = (struct tar_xattr){name, value, is_comment};
        if (!is_sound || name == NULL)
            return false;
    }
    return true;
}
