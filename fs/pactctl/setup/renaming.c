#include "fs/pactctl/setup/renaming.h"

#include "fs/pactctl/setup/place.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"

/* Returns whether the text begins with this host or address, and not just with a part of a longer one. */
static bool begins_with_address(const char *text, const char *address)
{
    const size_t len = strlen(address);
    return strncmp(text, address, len) == 0 && strchr(":, \t\r\n", text[len]) != NULL;
}

const struct renaming *renamings_find(const struct renamings *renamings, const char *text)
{
    for (size_t i = 0; i < renamings->count; i++)
        if (begins_with_address(text, renamings->list[i].from))
            return &renamings->list[i];
    return NULL;
}

/* --- the arguments --- */

static int read_host(const char *text, char host[MEMBER_PLACE_BYTES])
{
    struct member_place place;
    if (place_parse(text, &place) != EXIT_DONE)
        return EXIT_USAGE;
    snprintf(host, MEMBER_PLACE_BYTES, "%s", place.host);
    return strstr(host, text) != NULL ? EXIT_DONE : usage("host renumber takes hosts without ports: %s", text);
}

static int read_renaming(struct renamings *renamings, char *pair)
{
    const char *from = strsep(&pair, "=");
    struct renaming renaming;
    if (pair == NULL || renamings->count == LIMIT_ENSEMBLE)
        return usage("host renumber takes up to %u pairs of hosts, each as OLD=NEW", (unsigned)LIMIT_ENSEMBLE);
    if (read_host(from, renaming.from) != EXIT_DONE || read_host(pair, renaming.to) != EXIT_DONE)
        return EXIT_USAGE;
    if (renamings_find(renamings, renaming.from) != NULL)
        return usage("host renumber: %s is given twice", from);
    renamings->list[renamings->count++] = renaming;
    return EXIT_DONE;
}

int renamings_parse(struct renamings *renamings, size_t count, char **pairs)
{
    renamings->count = 0;
    for (size_t i = 0; i < count; i++)
        if (read_renaming(renamings, pairs[i]) != EXIT_DONE)
            return EXIT_USAGE;
    return EXIT_DONE;
}

/* --- the file `servers` --- */

bool servers_have(const char *servers, const char *address)
{
    for (const char *at = servers; at != NULL; at = strpbrk(at, ",\n")) {
        at += strspn(at, ", \t\n");
        if (begins_with_address(at, address))
            return true;
    }
    return false;
}

/* Two servers must not become one, as they would by half of a swap. `port` is what follows the renamed part. */
static bool is_taken(const char *servers, const struct renamings *renamings, const char *to, const char *port)
{
    char *address = mem_format("%s%.*s", to, (int)strcspn(port, ", \t\r\n"), port);
    const bool taken = servers_have(servers, address) && renamings_find(renamings, address) == NULL;
    free(address);
    return taken;
}

/* The comments stay, because the first one lets the mounts update the file. */
char *servers_renamed(const char *servers, const struct renamings *renamings)
{
    char *text = NULL;
    size_t text_len;
    FILE *to = mem_check(open_memstream(&text, &text_len));
    for (const char *at = servers; *at != '\0';) {
        const struct renaming *renaming = renamings_find(renamings, at);
        if (renaming != NULL && !is_taken(servers, renamings, renaming->to, at + strlen(renaming->from))) {
            fputs(renaming->to, to);
            at += strlen(renaming->from);
        }
        size_t len = strcspn(at, *at == '#' ? "\n" : ", \t\n");
        len += at[len] != '\0';
        fwrite(at, 1, len, to);
        at += len;
    }
    fclose(to);
    return mem_check(text);
}
