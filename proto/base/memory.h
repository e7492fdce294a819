/* memory.h - allocation for code that cannot go on without it: if memory runs out, the process aborts. A replica that
 * skipped part of an entry would differ from the others, whereas one that ends is restarted and loses nothing.
 *
 * No function returns NULL. The caller frees each result with free(). */
#ifndef PACT_MEMORY_H
#define PACT_MEMORY_H

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Checks what another allocator has returned. */
static inline void *mem_check(void *memory)
{
    if (memory == NULL)
        abort();
    return memory;
}

/* These two return zeroed memory. */
static inline void *mem_new(size_t bytes)
{
    return mem_check(calloc(1, bytes));
}

static inline void *mem_array(size_t count, size_t size)
{
    return mem_check(calloc(count, size));
}

/* These two leave new bytes undefined. */
static inline void *mem_alloc(size_t bytes)
{
    return mem_check(malloc(bytes));
}

static inline void *mem_grow(void *old, size_t bytes)
{
    return mem_check(realloc(old, bytes));
}

static inline char *mem_text(const char *text)
{
    return mem_check(strdup(text));
}

/* Returns a copy with a '\0' behind it. `at` may be NULL if `len` is 0. */
static inline void *mem_copy(const void *at, size_t len)
{
    char *copy = mem_alloc(len + 1);
    if (len > 0)
        memcpy(copy, at, len);
    copy[len] = '\0';
    return copy;
}

__attribute__((format(printf, 1, 2))) static inline char *mem_format(const char *format, ...)
{
    char *text;
    va_list arguments;
    va_start(arguments, format);
    const int len = vasprintf(&text, format, arguments);
    va_end(arguments);
    return mem_check(len < 0 ? NULL : text);
}

/* Returns the array with room for `count` elements of `size` bytes. It at least doubles when it grows, and `*capacity`
 * is updated. An array begins as NULL with capacity 0, and stays so while `count` is 0. */
static inline void *mem_reserve(void *array, size_t *capacity, size_t count, size_t size)
{
    if (count <= *capacity)
        return array;
    *capacity = count > 2 * *capacity + 8 ? count : 2 * *capacity + 8;
    return mem_check(reallocarray(array, *capacity, size));
}

/* The struct that holds `member` at `pointer`. */
#define CONTAINER_OF(pointer, type, member) ((type *)(void *)((char *)(pointer)-offsetof(type, member)))

#endif
