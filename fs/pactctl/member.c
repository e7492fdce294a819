/* member: changes who the replicas of an ensemble are, and waits until the change has taken effect: a new replica has
 * to be fed before it can take its place. */
#include <string.h>
#include <time.h>

#include "fs/pactctl/pactctl.h"
#include "proto/codec.h"
#include "replica/net/clock.h"
#include "replica/state/membership.h"

enum {
    AGAIN_MS = 200,
    SETTLING_MS = 5,
    BUSY_MS = 10000,   /* another change is under way */
    ABSENT_MS = 30000, /* the new replica has not been there for so long */
};

struct wish {
    struct op_set_members op;
    const char *spec; /* as it was given */
    char place[MEMBER_PLACE_BYTES];
};

static void pause_ms(unsigned ms)
{
    nanosleep(&(struct timespec){.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000}, NULL);
}

/* --- words --- */

static int read_place(struct wish *wish, const char *place)
{
    struct member_place parts;
    char copy[MEMBER_PLACE_BYTES];
    size_t len = strlen(place);
    if (len >= sizeof copy)
        return usage("not ID=HOST:PEERPORT:CLIENTPORT: %s", wish->spec);
    memcpy(copy, place, len + 1);
    memcpy(wish->place, place, len + 1);
    if (!member_place_read(copy, &parts) || parts.peer_port == 0 || parts.client_port == 0)
        return usage("not ID=HOST:PEERPORT:CLIENTPORT: %s", wish->spec);
    wish->op.place = (struct bytes){wish->place, len};
    return EXIT_DONE;
}

static int read_member(struct wish *wish)
{
    char id[8];
    int64_t number;
    size_t digits = strcspn(wish->spec, "=");
    const bool placed = wish->spec[digits] == '=';
    snprintf(id, sizeof id, "%.*s", (int)digits, wish->spec);
    if (digits >= sizeof id || !parse_number(id, &number) || number == 0 || number > LIMIT_REPLICA_ID)
        return usage("not the id of a replica, 1 to %u: %.*s", LIMIT_REPLICA_ID, (int)digits, wish->spec);
    wish->op.id = (uint32_t)number;
    if (wish->op.change == MEMBER_REMOVE)
        return placed ? usage("remove takes an id alone: %s", wish->spec) : EXIT_DONE;
    return placed ? read_place(wish, wish->spec + digits + 1)
                  : usage("not ID=HOST:PEERPORT:CLIENTPORT: %s", wish->spec);
}

static int read_words(int count, char **words, struct wish *wish)
{
    static const char *const verbs[] = {[MEMBER_ADD] = "add", [MEMBER_REMOVE] = "remove", [MEMBER_REPLACE] = "replace"};
    const char *rest[2] = {NULL, NULL};
    size_t found = 0;
    *wish = (struct wish){0};
    for (int i = 1; i < count; i++) {
        if (strcmp(words[i], "--observer") == 0)
            wish->op.observes = true;
        else if (words[i][0] == '-' || found == 2)
            return usage("member: what is %s? See pactctl help member", words[i]);
        else
            rest[found++] = words[i];
    }
    for (int verb = MEMBER_ADD; found == 2 && verb <= MEMBER_REPLACE; verb++)
        if (strcmp(rest[0], verbs[verb]) == 0)
            wish->op.change = (enum member_change)verb;
    if (wish->op.change == 0)
        return usage("member takes add, remove or replace, and a member; see pactctl help member");
    if (wish->op.observes && wish->op.change != MEMBER_ADD)
        return usage("member: --observer goes with add");
    wish->spec = rest[1];
    return read_member(wish);
}

/* --- the change --- */

/* What a code means here. */
static const char *reason(const struct wish *wish, int code)
{
    switch (code) {
    case ERR_EXISTS:
        return "there is a member with this id: see replace and remove";
    case ERR_NO_NODE:
        return "there is no member with this id";
    case ERR_TOO_MANY:
        return "more members than an ensemble can have";
    case ERR_BUSY:
        return "another change of the members is under way";
    case ERR_NO_QUORUM:
        return "the others would be no majority: see pactctl status";
    case ERR_NOT_SUPPORTED:
        return "the leader has no port for other replicas in its --ensemble";
    case ERR_INVALID:
        return wish->op.change == MEMBER_ADD
                   ? "a port is taken by another member, or the ensemble is of an older version"
                   : "nobody would be left to vote, or the ensemble is of an older version";
    default:
        return error_text(code);
    }
}

/* Waits for a change that is under way; the code. */
static int ask_for_change(struct tool *tool, const struct wish *wish, unsigned again_ms)
{
    const struct request request = {.kind = OP_SET_MEMBERS, .set_members = wish->op};
    const uint64_t until_ms = clock_boot_ms() + BUSY_MS;
    struct result result;
    client_call(tool->client, &request, &result);
    while (result.code == ERR_BUSY && clock_boot_ms() < until_ms) {
        pause_ms(again_ms);
        client_call(tool->client, &request, &result);
    }
    return result.code;
}

static int submit(struct tool *tool, const struct wish *wish)
{
    int code = ask_for_change(tool, wish, AGAIN_MS);
    return code == ERR_OK ? EXIT_DONE : fail("member %s: %s", wish->spec, reason(wish, code));
}

/* The change is made; but a replica that begins anew may need those of before, too, until all know that it is
 * committed. Only then another change is taken: the same once more, which changes nothing. */
static int await_settled(struct tool *tool, const struct wish *wish)
{
    int code = ask_for_change(tool, wish, SETTLING_MS);
    bool done = code == ERR_OK || code == ERR_BUSY || (code == ERR_NO_NODE && wish->op.change == MEMBER_REMOVE);
    return done ? EXIT_DONE
                : fail("member %s: it is changed, but not known to all yet: %s", wish->spec, error_text(code));
}

/* --- its effect --- */

static const struct message_member *told_member(const struct message *message, uint32_t id)
{
    for (size_t i = 0; message->kind == MESSAGE_STATUS_REPLY && i < message->status.member_count; i++)
        if (message->status.members[i].id == id)
            return &message->status.members[i];
    return NULL;
}

/* At its new place, and in the role that it is to have. */
static bool is_there(const struct wish *wish, const struct message_member *member)
{
    char place[MEMBER_PLACE_BYTES], address[MEMBER_PLACE_BYTES];
    struct member_place parts;
    memcpy(place, wish->place, sizeof place);
    if (!member_place_read(place, &parts))
        return false;
    int len = snprintf(address, sizeof address, "%s:%u", parts.host, parts.client_port);
    if (member->address.len != (size_t)len || memcmp(member->address.at, address, member->address.len) != 0)
        return false;
    if (wish->op.change == MEMBER_ADD && wish->op.observes)
        return bytes_are(member->role, "observer");
    return bytes_are(member->role, "follower") || bytes_are(member->role, "leader") ||
           (wish->op.change == MEMBER_REPLACE && bytes_are(member->role, "observer"));
}

static int await(struct tool *tool, const struct wish *wish)
{
    struct message message;
    char text[256] = "";
    uint64_t seen_ms = clock_boot_ms();
    int code = EXIT_DONE;
    struct arena *arena = arena_new();
    for (;;) {
        code = status_ask(tool, arena, &message, text, sizeof text);
        const struct message_member *member = told_member(&message, wish->op.id);
        if (code != EXIT_DONE || (member && is_there(wish, member)))
            break;
        if (member && !bytes_are(member->role, "unreachable"))
            seen_ms = clock_boot_ms();
        if (clock_boot_ms() - seen_ms > ABSENT_MS) {
            code = fail("member %s: it is in the list, and takes its part once its pactd is there: it was not in the "
                        "last %d seconds",
                        wish->spec, ABSENT_MS / 1000);
            break;
        }
        pause_ms(AGAIN_MS);
    }
    arena_free(arena);
    return code;
}

int command_member(struct tool *tool, int count, char **words)
{
    struct wish wish;
    int code = read_words(count, words, &wish);
    if (code == EXIT_DONE)
        code = tool_open(tool, false);
    if (code == EXIT_DONE)
        code = submit(tool, &wish);
    if (code == EXIT_DONE && wish.op.change != MEMBER_REMOVE)
        code = await(tool, &wish);
    if (code == EXIT_DONE)
        code = await_settled(tool, &wish);
    return code;
}
