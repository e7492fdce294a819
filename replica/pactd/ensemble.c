#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/base/text.h"
#include "replica/pactd/options.h"
#include "replica/state/base/membership.h"

enum { PART_BYTES = 320 };

bool number_parse(const char *spec, uint32_t low, uint32_t high, uint32_t *number)
{
    uint64_t value = 0;
    size_t digits = 0;
    for (; spec[digits] >= '0' && spec[digits] <= '9' && digits < 10; digits++)
        value = value * 10 + (uint64_t)(spec[digits] - '0');
    if (digits == 0 || spec[digits] != '\0' || value < low || value > high)
        return false;
    *number = (uint32_t)value;
    return true;
}

bool host_parse(const char *spec, char host[HOST_BYTES])
{
    const char *colon = strchr(spec, ':');
    const bool bare_v6 = spec[0] != '[' && colon && strchr(colon + 1, ':');
    const int len = snprintf(host, HOST_BYTES, bare_v6 ? "[%s]" : "%s", spec);
    return len < HOST_BYTES && member_host_is_sane(host);
}

static bool parse_member(char *part, struct member *member)
{
    struct member_place place;
    char *at = strchr(part, '=');
    if (!at)
        return false;
    *at++ = '\0';
    if (!number_parse(part, 1, LIMIT_REPLICA_ID, &member->id) || !member_place_read(at, &place))
        return false;
    member->peer_port = place.peer_port;
    member->client_port = place.client_port;
    snprintf(member->host, sizeof member->host, "%s", place.host);
    return true;
}

/* Returns a port that both members would listen on, or 0. Port 0 means any free port, so it never conflicts. */
static uint16_t shared_port(const struct member *a, const struct member *b)
{
    const uint16_t ports[] = {a->peer_port, a->client_port};
    if (strcasecmp(a->host, b->host) != 0)
        return 0;
    for (size_t i = 0; i < 2; i++)
        if (ports[i] != 0 && (ports[i] == b->peer_port || ports[i] == b->client_port))
            return ports[i];
    return 0;
}

/* Checks that the last of `count` members does not conflict with itself or with the others. */
static int check_last(const struct member *members, size_t count, char *text, size_t text_len)
{
    const struct member *last = &members[count - 1];
    uint16_t port = last->peer_port;
    if (port != 0 && port == last->client_port)
        return error_say(ERR_INVALID, text, text_len, "member %u has port %u for its peers and for its clients",
                         last->id, port);
    for (const struct member *other = members; other < last; other++) {
        if (other->id == last->id)
            return error_say(ERR_INVALID, text, text_len, "member %u is there twice", last->id);
        port = shared_port(other, last);
        if (port != 0)
            return error_say(ERR_INVALID, text, text_len, "members %u and %u are both at %s:%u", other->id, last->id,
                             last->host, port);
    }
    return ERR_OK;
}

int ensemble_parse(const char *spec, struct member *members, size_t *count, char *text, size_t text_len)
{
    *count = 0;
    for (const char *at = spec;; at++) {
        char part[PART_BYTES];
        size_t len = strcspn(at, ",");
        struct member *member = &members[*count];
        if (*count == ENSEMBLE_MAX)
            return error_say(ERR_INVALID, text, text_len, "more than %d members", ENSEMBLE_MAX);
        snprintf(part, sizeof part, "%.*s", (int)(len < sizeof part ? len : sizeof part - 1), at);
        text_tighten(part, "=:");
        if (len >= sizeof part || !parse_member(part, member))
            return error_say(ERR_INVALID, text, text_len, "not ID=HOST:PEERPORT:CLIENTPORT: %.*s",
                             (int)(len < 100 ? len : 100), at);
        int code = check_last(members, ++*count, text, text_len);
        if (code != ERR_OK)
            return code;
        at += len;
        if (*at == '\0')
            return ERR_OK;
    }
}
