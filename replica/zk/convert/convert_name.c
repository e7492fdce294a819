/*
 * convert_name.c - converts between the tree's names and the names that ZooKeeper clients see.
 *
 * Mounts may use any byte but '/' and NUL in a name. A client that receives invalid UTF-8, or a character that
 * ZooKeeper forbids, fails on the whole listing. In such a name those bytes are therefore shown as %XX, and '%' as %25.
 * Clients also have longer names than the tree (short_name.h).
 */
#include <stdio.h>
#include <string.h>

#include "proto/base/text.h"
#include "replica/state/apply/long_name.h"
#include "replica/zk/convert/convert.h"
#include "replica/zk/convert/short_name.h"

/* ZooKeeper forbids control characters, surrogates, the private use area and U+FFF0 to U+FFFF. */
static bool is_allowed(uint32_t character)
{
    return character > 0x1f && !(character >= 0x7f && character <= 0x9f) &&
           !(character >= 0xd800 && character <= 0xf8ff) && !(character >= 0xfff0 && character <= 0xffff);
}

bool convert_is_text(struct bytes name)
{
    const uint8_t *at = name.at;
    for (size_t done = 0, len; done < name.len; done += len) {
        uint32_t character = at[done];
        len = character < 0x80 ? 1 : text_character(at + done, name.len - done, &character);
        if (len == 0 || !is_allowed(character))
            return false;
    }
    return true;
}

/* --- to clients --- */

size_t convert_name(struct bytes name, char to[SHOWN_NAME_BYTES])
{
    const uint8_t *at = name.at;
    size_t len = 0, next;
    if (convert_is_text(name)) {
        memcpy(to, at, name.len);
        return name.len;
    }
    for (size_t done = 0; done < name.len; done += next) {
        uint32_t character = 0;
        next = text_character(at + done, name.len - done, &character);
        const bool plain = next > 0 && is_allowed(character) && character != '%';
        next = next ? next : 1;
        for (size_t i = 0; i < next; i++)
            len += (size_t)snprintf(to + len, SHOWN_NAME_BYTES - len, plain ? "%c" : "%%%02X", at[done + i]);
    }
    return len;
}

struct bytes convert_full_name(struct bytes name, struct bytes long_name, char room[SHOWN_NAME_BYTES])
{
    const struct bytes full = short_name_expand(name, long_name);
    return full.len > name.len && convert_is_text(full) ? full : (struct bytes){room, convert_name(name, room)};
}

struct bytes convert_node_name(const struct node *node, char room[SHOWN_NAME_BYTES])
{
    const struct bytes name = node_name(node);
    return convert_full_name(name, short_name_has_form(name) ? node_long_name(node) : (struct bytes){"", 0}, room);
}

/* --- from clients --- */

bool convert_shown_name(struct bytes shown, uint8_t name[LIMIT_NAME_BYTES], size_t *len)
{
    const char *at = shown.at;
    char again[SHOWN_NAME_BYTES];
    *len = 0;
    for (size_t i = 0; i < shown.len; i++) {
        const int high = i + 2 < shown.len ? text_hex_digit(at[i + 1]) : -1,
                  low = i + 2 < shown.len ? text_hex_digit(at[i + 2]) : -1;
        const bool escaped = at[i] == '%' && high >= 0 && low >= 0;
        if (*len == LIMIT_NAME_BYTES)
            return false;
        name[(*len)++] = (uint8_t)(escaped ? high << 4 | low : at[i]);
        i += escaped ? 2 : 0;
    }
    return convert_name((struct bytes){name, *len}, again) == shown.len && memcmp(again, at, shown.len) == 0;
}

/* Returns the stored name for a name from a client. An exact match takes precedence over an unescaped one. */
static struct bytes real_name(const struct state *state, const struct node *parent, struct bytes shown,
                              char shortened[LIMIT_NAME_BYTES], uint8_t unescaped[LIMIT_NAME_BYTES])
{
    size_t len;
    const struct bytes exact = short_name(shown, false, shortened);
    const bool other = parent && memchr(shown.at, '%', shown.len) && !node_child(state, parent, exact.at, exact.len) &&
                       convert_shown_name(shown, unescaped, &len) && node_child(state, parent, unescaped, len);
    return other ? (struct bytes){unescaped, len} : exact;
}

bool convert_path_is_plain(struct jute_bytes path)
{
    return (size_t)path.len <= LIMIT_NAME_BYTES && !memchr(path.at, '%', (size_t)path.len);
}

struct where convert_path(const struct state *state, struct jute_bytes path, char *room)
{
    const char *at = (const char *)path.at + 1, *end = (const char *)path.at + path.len;
    const struct node *node = state_node(state, ROOT_ID);
    size_t len = 0;
    if (convert_path_is_plain(path))
        return (struct where){ROOT_ID, {at, (size_t)(end - at)}};
    while (at < end) {
        char shortened[LIMIT_NAME_BYTES];
        uint8_t unescaped[LIMIT_NAME_BYTES] = {0};
        const char *slash = memchr(at, '/', (size_t)(end - at)), *stop = slash ? slash : end;
        const struct bytes real = real_name(state, node, (struct bytes){at, (size_t)(stop - at)}, shortened, unescaped);
        memcpy(room + len, real.at, real.len);
        len += real.len;
        if (slash)
            room[len++] = '/';
        node = node ? node_child(state, node, real.at, real.len) : NULL;
        at = slash ? slash + 1 : end;
    }
    return (struct where){ROOT_ID, {room, len}};
}
