#include "replica/state/base/membership.h"

#include <stdio.h>
#include <string.h>

enum { PORT_MAX = 65535, HEX_DIGITS = 2 * INCARNATION_BYTES };

static const char *const votes[] = {
    [MEMBER_VOTES] = "voter", [MEMBER_JOINS] = "joining", [MEMBER_OBSERVES] = "observer"};

/* --- parts --- */

bool member_is_same_place(const struct member_place *a, const struct member_place *b)
{
    return a->peer_port == b->peer_port && a->client_port == b->client_port && strcmp(a->host, b->host) == 0;
}

/* An IPv6 address must be in brackets, to distinguish its colons from those before the ports. */
bool member_host_is_sane(const char *host)
{
    size_t len = strlen(host);
    if (len == 0 || len >= MEMBER_HOST_BYTES || host[strcspn(host, " \t/=,")] != '\0')
        return false;
    for (const char *at = host; *at != '\0'; at++)
        if ((unsigned char)*at < ' ')
            return false;
    if (host[0] == '[')
        return host[len - 1] == ']' && strchr(host, ':') != NULL;
    return host[strcspn(host, ":[]")] == '\0';
}

/* Parses a text that consists only of a decimal number. Returns false otherwise, or above `most`. */
static bool read_number(const char *text, uint32_t most, uint32_t *number)
{
    uint32_t value = 0;
    size_t digits = 0;
    for (; text[digits] >= '0' && text[digits] <= '9' && digits < 6; digits++)
        value = value * 10 + (uint32_t)(text[digits] - '0');
    *number = value;
    return digits > 0 && text[digits] == '\0' && value <= most;
}

/* Cuts the last ":PORT" off. */
static bool cut_port(char *text, uint16_t *port)
{
    uint32_t number;
    char *colon = strrchr(text, ':');
    if (colon == NULL || !read_number(colon + 1, PORT_MAX, &number))
        return false;
    *colon = '\0';
    *port = (uint16_t)number;
    return true;
}

bool member_place_read(char *text, struct member_place *place)
{
    if (!cut_port(text, &place->client_port) || !cut_port(text, &place->peer_port) || !member_host_is_sane(text))
        return false;
    snprintf(place->host, sizeof place->host, "%s", text);
    return true;
}

static int hex_digit(char digit)
{
    if (digit >= '0' && digit <= '9')
        return digit - '0';
    return digit >= 'a' && digit <= 'f' ? digit - 'a' + 10 : -1;
}

static bool read_incarnation(const char *text, struct listed *listed)
{
    listed->any = strcmp(text, "any") == 0;
    listed->none = strcmp(text, "none") == 0;
    if (listed->any || listed->none)
        return true;
    if (strlen(text) != HEX_DIGITS)
        return false;
    for (size_t i = 0; i < INCARNATION_BYTES; i++) {
        int high = hex_digit(text[2 * i]), low = hex_digit(text[2 * i + 1]);
        if (high < 0 || low < 0)
            return false;
        listed->incarnation[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}

static bool read_vote(const char *text, enum member_vote *vote)
{
    for (*vote = MEMBER_VOTES; *vote <= MEMBER_OBSERVES; ++*vote)
        if (strcmp(text, votes[*vote]) == 0)
            return true;
    return false;
}

/* --- the list --- */

static bool read_listed(char *text, struct listed *listed)
{
    *listed = (struct listed){0};
    char *place = strchr(text, '='), *vote = strchr(text, '/'), *incarnation = strrchr(text, '/');
    if (place == NULL || vote == NULL || incarnation == vote || vote < place)
        return false;
    *place++ = *vote++ = *incarnation++ = '\0';
    return read_number(text, LIMIT_REPLICA_ID, &listed->id) && listed->id > 0 &&
           member_place_read(place, &listed->place) && read_vote(vote, &listed->vote) &&
           read_incarnation(incarnation, listed);
}

int membership_read(struct bytes text, struct membership *members)
{
    char copy[LIMIT_ENSEMBLE_BYTES + 1];
    members->count = 0;
    if (text.len == 0 || text.len > LIMIT_ENSEMBLE_BYTES || memchr(text.at, '\0', text.len) != NULL)
        return ERR_INVALID;
    memcpy(copy, text.at, text.len);
    copy[text.len] = '\0';
    for (char *at = copy, *next; at != NULL; at = next) {
        struct listed *listed = &members->list[members->count];
        next = strchr(at, ',');
        if (next != NULL)
            *next++ = '\0';
        if (members->count == LIMIT_ENSEMBLE || !read_listed(at, listed) ||
            (members->count > 0 && listed->id <= listed[-1].id))
            return ERR_INVALID;
        members->count++;
    }
    size_t count = membership_votes(members);
    return count > 0 && count <= LIMIT_REPLICAS ? ERR_OK : ERR_INVALID;
}

static void write_incarnation(const struct listed *listed, char text[HEX_DIGITS + 1])
{
    snprintf(text, HEX_DIGITS + 1, "%s", listed->any ? "any" : "none");
    for (size_t i = 0; !listed->any && !listed->none && i < INCARNATION_BYTES; i++)
        snprintf(text + 2 * i, 3, "%02x", listed->incarnation[i]);
}

size_t membership_write(const struct membership *members, char text[LIMIT_ENSEMBLE_BYTES])
{
    size_t len = 0;
    for (size_t i = 0; i < members->count; i++) {
        const struct listed *listed = &members->list[i];
        char incarnation[HEX_DIGITS + 1];
        write_incarnation(listed, incarnation);
        int more = snprintf(text + len, LIMIT_ENSEMBLE_BYTES - len, "%s%u=%s:%u:%u/%s/%s", i > 0 ? "," : "", listed->id,
                            listed->place.host, listed->place.peer_port, listed->place.client_port, votes[listed->vote],
                            incarnation);
        len += (size_t)more;
        if (more < 0 || len >= LIMIT_ENSEMBLE_BYTES)
            return 0;
    }
    return len;
}

struct listed *membership_find(struct membership *members, uint32_t id)
{
    for (size_t i = 0; i < members->count; i++)
        if (members->list[i].id == id)
            return &members->list[i];
    return NULL;
}

bool membership_put(struct membership *members, const struct listed *listed)
{
    struct listed *known = membership_find(members, listed->id);
    size_t at = 0;
    if (known != NULL) {
        *known = *listed;
        return true;
    }
    if (members->count == LIMIT_ENSEMBLE)
        return false;
    while (at < members->count && members->list[at].id < listed->id)
        at++;
    memmove(&members->list[at + 1], &members->list[at], (members->count - at) * sizeof *listed);
    members->list[at] = *listed;
    members->count++;
    return true;
}

bool membership_remove(struct membership *members, uint32_t id)
{
    struct listed *listed = membership_find(members, id);
    if (listed == NULL)
        return false;
    size_t after = members->count - (size_t)(listed - members->list) - 1;
    memmove(listed, listed + 1, after * sizeof *listed);
    members->count--;
    return true;
}

size_t membership_votes(const struct membership *members)
{
    size_t count = 0;
    for (size_t i = 0; i < members->count; i++)
        count += members->list[i].vote == MEMBER_VOTES;
    return count;
}
