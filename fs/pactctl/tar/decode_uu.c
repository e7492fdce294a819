/* decode_uu.c - decodes what uuencode writes, in its own alphabet or in base64. Text may precede the line "begin". */
#include "fs/pactctl/tar/decoders.h"

#include <sodium.h>

#include "proto/base/memory.h"

enum uu_part { UU_BEFORE, UU_PLAIN, UU_BASE64 };

static bool starts_with(struct bytes line, const char *start)
{
    return line.len >= strlen(start) && memcmp(line.at, start, strlen(start)) == 0;
}

/* Returns the part that follows a line of the text before the data. */
static enum uu_part part_after(struct bytes line)
{
    const bool is_base64 = starts_with(line, "begin-base64 ");
    const size_t mode_at = strlen(is_base64 ? "begin-base64 " : "begin ");
    if ((!is_base64 && !starts_with(line, "begin ")) || line.len == mode_at)
        return UU_BEFORE;
    const char digit = ((const char *)line.at)[mode_at];
    return digit < '0' || digit > '7' ? UU_BEFORE : is_base64 ? UU_BASE64 : UU_PLAIN;
}

/* Removes the first line from *text, and returns it without its end. */
static struct bytes cut_line(struct bytes *text)
{
    const char *at = text->at, *end = memchr(at, '\n', text->len);
    const size_t len = end != NULL ? (size_t)(end - at) : text->len, taken = len + (end != NULL);
    *text = (struct bytes){at + taken, text->len - taken};
    return (struct bytes){at, len > 0 && at[len - 1] == '\r' ? len - 1 : len};
}

static bool is_uu(struct layer *from)
{
    for (struct bytes text = layer_peek(from, LAYER_PEEK_BYTES); text.len > 0;)
        if (part_after(cut_line(&text)) != UU_BEFORE)
            return true;
    return false;
}

static void *open_uu(void)
{
    return mem_new(sizeof(enum uu_part));
}

/* Each character stands for six bits. The first character of a line counts the line's bytes. */
static enum decoded decode_plain_line(struct bytes line, uint8_t *to, size_t *len)
{
    const uint8_t *at = line.at;
    const size_t count = line.len > 0 ? (at[0] - (size_t)' ') & 63 : 0;
    if (line.len > 0 && (line.len - 1) * 6 < count * 8)
        return DECODED_DAMAGED;
    for (uint32_t i = 1, bits = 0, held = 0; *len < count; i++) {
        if (at[i] < ' ' || at[i] > '`')
            return DECODED_DAMAGED;
        bits = (bits << 6 & 0xffff) | ((at[i] - (uint32_t)' ') & 63);
        held += 6;
        if (held >= 8) {
            held -= 8;
            to[(*len)++] = (uint8_t)(bits >> held);
        }
    }
    return DECODED_MORE;
}

static enum decoded decode_uu(void *state, struct layer *from, uint8_t *to, size_t *len)
{
    enum uu_part *part = state;
    const size_t room = *len;
    struct bytes text = layer_peek(from, LAYER_PEEK_BYTES);
    const size_t before = text.len;
    const struct bytes line = cut_line(&text);
    layer_skip(from, before - text.len);
    *len = 0;
    if (*part == UU_BEFORE) {
        *part = part_after(line);
        return DECODED_MORE;
    }
    if (starts_with(line, *part == UU_PLAIN ? "end" : "===="))
        return DECODED_END;
    if (*part == UU_PLAIN)
        return decode_plain_line(line, to, len);
    const int code = sodium_base642bin(to, room, line.at, line.len, NULL, len, NULL, sodium_base64_VARIANT_ORIGINAL);
    return code == 0 ? DECODED_MORE : DECODED_DAMAGED;
}

const struct decoder uu_decoder = {is_uu, open_uu, decode_uu, free};
