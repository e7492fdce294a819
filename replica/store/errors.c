/* errors.c - the store's texts of errors, and the failures that are final. */
#include "replica/store/internal.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

int store_fail(struct store *store, int code, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(store->text, sizeof store->text, format, args);
    va_end(args);
    return code;
}

int disk_error(char *text, int64_t rc, const char *name, const char *format, ...)
{
    char what[64];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(what, sizeof what, format, args);
    va_end(args);
    (void)snprintf(text, TEXT_BYTES, "%s: %s: %s", name, what, strerror((int)-rc));
    const bool full = rc == -ENOSPC || rc == -EDQUOT || rc == -EFBIG; /* the last: a limit on the size of files */
    return full ? ERR_NO_SPACE : ERR_IO;
}

int store_final(struct store *store, int code)
{
    if (code == ERR_IO)
        store->dead = true;
    return code;
}

int store_alive(struct store *store)
{
    if (store->writer_dead)
        return store_fail(store, ERR_IO, "%s", store->writer_text);
    return store->dead ? ERR_IO : ERR_OK; /* the text still tells of the failure */
}

void store_note(struct store *store, const char *format, ...)
{
    if (store->notice[0] != '\0')
        return;
    va_list args;
    va_start(args, format);
    (void)vsnprintf(store->notice, sizeof store->notice, format, args);
    va_end(args);
}

const char *store_error(const struct store *store)
{
    return store->text;
}

const char *store_writer_error(const struct store *store)
{
    return store->writer_text;
}

const char *store_notice(const struct store *store)
{
    return store->notice;
}

void history_lost(struct store *store, const char *cause)
{
    store->losses++;
    (void)snprintf(store->loss_text, sizeof store->loss_text, "%s", cause);
}
