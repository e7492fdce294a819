/* bytes.h - a run of bytes that is borrowed from its owner and need not end with a '\0'. */
#ifndef PACT_BYTES_H
#define PACT_BYTES_H

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

struct bytes {
    const void *at;
    size_t len; /* bytes */
};

/* Borrows a text, without its '\0'. */
static inline struct bytes bytes_of_text(const char *text)
{
    return (struct bytes){text, strlen(text)};
}

static inline bool bytes_equal(struct bytes a, struct bytes b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.at, b.at, a.len) == 0);
}

static inline bool bytes_are(struct bytes bytes, const char *text)
{
    return bytes_equal(bytes, bytes_of_text(text));
}

static inline bool bytes_begin_with(struct bytes bytes, const char *prefix)
{
    const size_t len = strlen(prefix);
    return bytes.len >= len && bytes_equal((struct bytes){bytes.at, len}, bytes_of_text(prefix));
}

#endif
