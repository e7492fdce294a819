#include "replica/zk/convert/short_name.h"

#include <sodium.h>

#include "replica/state/base/path.h"

/* A shortened name has at most 203 bytes, which leaves room for the suffixes that editors and rsync add. */
enum { PREFIX_BYTES = 160, PREFIX_MIN_BYTES = PREFIX_BYTES - 3, HASH_DIGITS = 32 };

static const char hex_digits[] = "0123456789abcdef";

/* Returns the ten digits at the end of a name, or no bytes. */
static struct bytes number_at_end(struct bytes name)
{
    const char *end = (const char *)name.at + name.len;
    size_t count = 0;
    while (count < SEQUENCE_DIGITS && count < name.len && *(end - count - 1) >= '0' && *(end - count - 1) <= '9')
        count++;
    return count == SEQUENCE_DIGITS ? (struct bytes){end - count, count} : (struct bytes){"", 0};
}

struct bytes short_name(struct bytes name, bool sequential, char room[LIMIT_NAME_BYTES])
{
    const uint8_t *at = name.at;
    const size_t final_len = name.len + (sequential ? SEQUENCE_DIGITS : 0);
    uint8_t hash[crypto_hash_sha256_BYTES];
    size_t len = PREFIX_BYTES;
    if (final_len <= LIMIT_NAME_BYTES || final_len > LIMIT_LONG_NAME_BYTES)
        return name;
    const struct bytes number = sequential ? (struct bytes){"", 0} : number_at_end(name);
    crypto_hash_sha256(hash, at, name.len - number.len);
    while (len > PREFIX_MIN_BYTES && (at[len] & 0xc0) == 0x80)
        len--; /* The prefix ends with a whole character of UTF-8. */
    memcpy(room, at, len);
    room[len++] = '~';
    for (size_t i = 0; i < HASH_DIGITS / 2; i++) {
        room[len++] = hex_digits[hash[i] >> 4];
        room[len++] = hex_digits[hash[i] & 0xf];
    }
    memcpy(room + len, number.at, number.len);
    return (struct bytes){room, len + number.len};
}

struct bytes short_path(struct bytes path, bool sequential, char *room)
{
    size_t len = 0;
    if (path.len <= LIMIT_NAME_BYTES - SEQUENCE_DIGITS)
        return path;
    for (const char *at = path.at, *end = at + path.len; at < end;) {
        char shortened[LIMIT_NAME_BYTES];
        const char *slash = memchr(at, '/', (size_t)(end - at)), *stop = slash ? slash : end;
        const struct bytes name = short_name((struct bytes){at, (size_t)(stop - at)}, sequential && !slash, shortened);
        memcpy(room + len, name.at, name.len);
        len += name.len;
        if (slash)
            room[len++] = '/';
        at = slash ? slash + 1 : end;
    }
    return (struct bytes){room, len};
}

void short_name_create(struct op_create *create, char *room)
{
    struct bytes above, asked, kept;
    path_split(create->at.path, &above, &asked);
    create->at.path = short_path(create->at.path, create->lifetime.sequential, room);
    path_split(create->at.path, &above, &kept);
    if (kept.len == asked.len)
        return;
    create->long_name = asked;
    if (create->lifetime.sequential)
        create->lifetime.sequence_at = (uint32_t)kept.len;
}

static bool has_hash_at(const char *at)
{
    size_t count = 0;
    while (count < HASH_DIGITS && memchr(hex_digits, at[1 + count], sizeof hex_digits - 1))
        count++;
    return *at == '~' && count == HASH_DIGITS;
}

bool short_name_has_form(struct bytes name)
{
    for (size_t prefix = PREFIX_MIN_BYTES; prefix <= PREFIX_BYTES; prefix++) {
        const size_t stem = prefix + 1 + HASH_DIGITS;
        if ((name.len == stem || name.len == stem + SEQUENCE_DIGITS) && has_hash_at((const char *)name.at + prefix))
            return true;
    }
    return false;
}

/* A user can set the attribute to any bytes, so a name that would read as a path does not count. */
struct bytes short_name_expand(struct bytes name, struct bytes long_name)
{
    char room[LIMIT_NAME_BYTES];
    const bool counts = long_name.len > LIMIT_NAME_BYTES && !memchr(long_name.at, '/', long_name.len) &&
                        !memchr(long_name.at, '\0', long_name.len) &&
                        bytes_equal(short_name(long_name, false, room), name);
    return counts ? long_name : name;
}

struct bytes short_name_number(struct bytes asked, struct bytes made)
{
    char room[LIMIT_NAME_BYTES];
    const struct bytes stem = short_name(asked, true, room);
    const bool is_numbered = made.len == stem.len + SEQUENCE_DIGITS && memcmp(made.at, stem.at, stem.len) == 0;
    return is_numbered ? number_at_end(made) : (struct bytes){"", 0};
}
