#include "fs/recipes/upstream.h"

#include "fs/job/message.h"
#include "fs/job/runner.h"
#include "fs/recipes/base/name_set.h"
#include "fs/recipes/base/outage.h"
#include "fs/recipes/base/quote.h"
#include "fs/recipes/registry.h"
#include "fs/recipes/upstream_address.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"

#define BLANKS " \t\r\n"

struct upstream_server {
    char *name, *address;
    enum upstream_role role;
    ino_t inode;
    uint64_t found_ms;   /* When the entry with that inode was first seen. */
    uint64_t missing_ms; /* Since when the entry is missing, or NO_LIMIT_MS. */
    UT_hash_handle hh;
};

static char *trimmed_address(const struct file_data *content)
{
    char *stored = registry_address(content);
    const char *start = stored + strspn(stored, BLANKS);
    size_t len = strlen(start);
    while (len > 0 && strchr(BLANKS, start[len - 1]) != NULL)
        len--;
    char *address = mem_copy(start, len);
    free(stored);
    return address;
}

static void insert_server(struct upstream *upstream, struct upstream_server *server)
{
    HASH_ADD_KEYPTR(hh, upstream->servers, server->name, (unsigned)strlen(server->name), server);
}

static void note_registry_entry(struct upstream *upstream, const struct scan_entry *entry, uint64_t now_ms)
{
    const char *name = basename(entry->path);
    struct upstream_server *server;
    HASH_FIND_STR(upstream->servers, name, server);
    if (server == NULL) {
        server = mem_new(sizeof *server);
        server->name = mem_text(name);
        insert_server(upstream, server);
    }
    if (server->inode != entry->state.status.st_ino)
        server->found_ms = now_ms;
    server->inode = entry->state.status.st_ino;
    server->missing_ms = NO_LIMIT_MS;
    char *address = trimmed_address(&entry->state.content);
    server->role = upstream_address_check(address);
    if (server->role == UPSTREAM_MALFORMED && (server->address == NULL || strcmp(server->address, address) != 0))
        fail("warning: %s is left out, because its address is malformed: '%.200s'", entry->path, address);
    free(server->address);
    server->address = address;
}

static uint64_t listed_until_ms(const struct upstream_server *server, uint64_t outage_ms)
{
    if (server->missing_ms == NO_LIMIT_MS)
        return NO_LIMIT_MS;
    return server->found_ms <= outage_ms ? outage_return_deadline(outage_ms, server->missing_ms) : 0;
}

/* Returns when the next server expires. */
static uint64_t drop_expired_servers(struct upstream *upstream, uint64_t outage_ms, uint64_t now_ms)
{
    uint64_t next_ms = NO_LIMIT_MS;
    struct upstream_server *server = upstream->servers;
    HASH_CLEAR(hh, upstream->servers);
    for (struct upstream_server *next; server != NULL; server = next) {
        const uint64_t until_ms = listed_until_ms(server, outage_ms);
        next = server->hh.next;
        if (now_ms < until_ms) {
            insert_server(upstream, server);
            next_ms = number_min(next_ms, until_ms);
            continue;
        }
        free(server->name);
        free(server->address);
        free(server);
    }
    return next_ms;
}

static int collate_servers(const struct upstream_server *a, const struct upstream_server *b)
{
    return name_collate(a->name, b->name);
}

uint64_t upstream_update(struct upstream *upstream, const struct scan *scan, uint64_t outage_ms, uint64_t now_ms)
{
    for (struct upstream_server *server = upstream->servers; server != NULL; server = server->hh.next)
        server->missing_ms = number_min(server->missing_ms, now_ms);
    /* An entry is empty between its creation and its first commit. */
    for (const struct scan_entry *entry = scan->entries; entry != NULL; entry = entry->hh.next)
        if (entry->state.content.len > 0)
            note_registry_entry(upstream, entry, now_ms);
    HASH_SORT(upstream->servers, collate_servers);
    return drop_expired_servers(upstream, outage_ms, now_ms);
}

char *upstream_format(const struct upstream *upstream)
{
    char *text = NULL;
    size_t len;
    bool has_primary = false, has_backup = false;
    FILE *to = mem_check(open_memstream(&text, &len));
    for (const struct upstream_server *server = upstream->servers; server != NULL; server = server->hh.next) {
        if (server->role == UPSTREAM_MALFORMED)
            continue;
        char *name = quote_unprintable(server->name);
        fprintf(to, "server %s; # %s\n", server->address, name);
        free(name);
        has_primary |= server->role == UPSTREAM_PRIMARY;
        has_backup |= server->role == UPSTREAM_BACKUP;
    }
    /* nginx refuses an upstream without a primary server. It never connects to a server that is marked as down. */
    if (!has_primary)
        fprintf(to, "server 127.0.0.1:1 down; # the registry %s\n", has_backup ? "has only backups" : "is empty");
    return mem_check(fclose(to) == 0 ? text : NULL);
}

void upstream_clear(struct upstream *upstream)
{
    drop_expired_servers(upstream, 0, NO_LIMIT_MS);
}
