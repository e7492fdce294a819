/* member: changes the members of an ensemble, and waits until the change has taken effect. A new replica must copy the
 * data before it can take part. */
#include <semaphore.h>
#include <string.h>
#include <time.h>

#include "fs/pactctl/tool/ask.h"
#include "replica/os/clock.h"
#include "replica/state/base/membership.h"

enum {
    AGAIN_MS = 200,
    SETTLING_MS = 5,
    BUSY_MS = 10000,   /* How long to retry while another change is pending. */
    ABSENT_MS = 30000, /* How long to wait for a new replica that makes no progress. */
};

struct wish {
    struct op_set_members op;
    const char *spec; /* The member as the user wrote it. */
    struct member_place place;
};

static void pause_ms(unsigned ms)
{
    nanosleep(&(struct timespec){.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000}, NULL);
}

/* --- arguments --- */

static int read_place(struct wish *wish, const char *place)
{
    char copy[MEMBER_PLACE_BYTES];
    size_t len = strlen(place);
    if (len >= sizeof copy)
        return usage("not ID=HOST:PEERPORT:CLIENTPORT: %s", wish->spec);
    memcpy(copy, place, len + 1);
    if (!member_place_read(copy, &wish->place) || wish->place.peer_port == 0 || wish->place.client_port == 0)
        return usage("not ID=HOST:PEERPORT:CLIENTPORT: %s", wish->spec);
    wish->op.place = (struct bytes){place, len};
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

/* Explains an error code in terms of a change of members. */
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

/* Retries while another change is pending. Returns the code of the last answer. */
static int ask_for_change(struct tool *tool, const struct op_set_members *op, unsigned again_ms)
{
    const struct request request = {.kind = OP_SET_MEMBERS, .set_members = *op};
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
    int code = ask_for_change(tool, &wish->op, AGAIN_MS);
    if (code == ERR_NOT_PERMITTED)
        return fail("member %s: this needs a key with full access", wish->spec);
    return code == ERR_OK ? EXIT_DONE : fail("member %s: %s", wish->spec, reason(wish, code));
}

/* Waits until all replicas know that the change is committed, because a replica that restarts may need the former
 * members until then. The leader answers BUSY to every other change during that time, so a probe is sent. The probe is
 * invalid on purpose (its two ports are the same), since repeating our own change could undo another operator's. */
static int await_settled(struct tool *tool, const struct wish *wish)
{
    const struct op_set_members probe = {.change = MEMBER_ADD, .id = wish->op.id, .place = bytes_of_text("none:1:1")};
    int code = ask_for_change(tool, &probe, SETTLING_MS);
    if (code == ERR_INVALID || code == ERR_BUSY)
        return EXIT_DONE;
    return fail("member %s: it is changed, but not known to all yet: %s", wish->spec, error_text(code));
}

/* --- waiting for the change --- */

/* What the replica of our session reports of the new member. */
struct sighting {
    const struct wish *wish;
    sem_t answered;
    bool takes_part; /* It runs at its new address, in its intended role. */
    bool catches_up;
    char role[16]; /* The role that was last reported. */
};

static bool is_at_place(const struct message_member *member, const struct member_place *place)
{
    char address[MEMBER_PLACE_BYTES];
    snprintf(address, sizeof address, "%s:%u", place->host, place->client_port);
    return bytes_are(member->address, address);
}

static bool has_role(const struct wish *wish, struct bytes role)
{
    if (wish->op.observes)
        return bytes_are(role, "observer");
    return bytes_are(role, "follower") || bytes_are(role, "leader") ||
           (wish->op.change == MEMBER_REPLACE && bytes_are(role, "observer"));
}

static void take_status(void *arg, const struct message_status *status)
{
    struct sighting *seen = arg;
    seen->takes_part = seen->catches_up = false;
    for (size_t i = 0; status != NULL && status->leader != 0 && i < status->member_count; i++) {
        const struct message_member *member = &status->members[i];
        if (member->id != seen->wish->op.id || !is_at_place(member, &seen->wish->place))
            continue;
        seen->takes_part = has_role(seen->wish, member->role);
        seen->catches_up =
            bytes_are(member->role, "synchronising") || (bytes_are(member->role, "learner") && member->lag > 0);
        snprintf(seen->role, sizeof seen->role, "%.*s", (int)member->role.len, (const char *)member->role.at);
    }
    sem_post(&seen->answered);
}

static void look_at_status(struct tool *tool, struct sighting *seen)
{
    sem_init(&seen->answered, 0, 0);
    client_ask(tool->client, take_status, seen);
    while (sem_wait(&seen->answered) != 0)
        continue; /* A signal has interrupted the wait. */
    sem_destroy(&seen->answered);
}

/* Fails if another change has overtaken ours. Sets *is_named once the list has the member's data directory and has
 * given the member its vote, if it is to have one. */
static int check_listed(const struct wish *wish, const struct listed *listed, bool *is_named)
{
    if (listed == NULL)
        return fail("member %s: another command has removed replica %u meanwhile", wish->spec, wish->op.id);
    if (!member_is_same_place(&listed->place, &wish->place))
        return fail("member %s: another command has put replica %u at %s:%u:%u meanwhile", wish->spec, wish->op.id,
                    listed->place.host, listed->place.peer_port, listed->place.client_port);
    if (wish->op.observes && listed->vote != MEMBER_OBSERVES)
        return fail("member %s: another command has made replica %u a voter meanwhile", wish->spec, wish->op.id);
    *is_named = !listed->none && listed->vote != MEMBER_JOINS;
    return EXIT_DONE;
}

static int look_at_list(struct tool *tool, const struct wish *wish, bool *is_named)
{
    struct membership members;
    struct reply reply = {0};
    struct query_item item;
    int code = ask_or_copy(tool, QUERY_MEMBERS, false, &reply);
    *is_named = true; /* No list is logged if our change left the founding members as they were. */
    if (code == EXIT_DONE && reply_next(&reply, &item) && item.kind == ITEM_MEMBERS &&
        membership_read(item.members, &members) == ERR_OK)
        code = check_listed(wish, membership_find(&members, wish->op.id), is_named);
    reply_free(&reply);
    return code;
}

static int await(struct tool *tool, const struct wish *wish)
{
    struct sighting seen = {.wish = wish, .role = "unreachable"};
    for (uint64_t moved_ms = clock_boot_ms(); clock_boot_ms() - moved_ms <= ABSENT_MS; pause_ms(AGAIN_MS)) {
        bool is_named;
        const int code = look_at_list(tool, wish, &is_named);
        if (code != EXIT_DONE)
            return code;
        look_at_status(tool, &seen);
        if (is_named && seen.takes_part)
            return EXIT_DONE;
        if (seen.catches_up)
            moved_ms = clock_boot_ms();
    }
    if (strcmp(seen.role, "unreachable") != 0)
        return fail("member %s: it is in the list, but has not caught up in the last %d seconds: its role is \"%s\"",
                    wish->spec, ABSENT_MS / 1000, seen.role);
    return fail("member %s: it is in the list, and takes its part once its pactd is there: it was not in the "
                "last %d seconds",
                wish->spec, ABSENT_MS / 1000);
}

int command_member(struct tool *tool, int count, char **words)
{
    struct wish wish;
    int code = read_words(count, words, &wish);
    if (code == EXIT_DONE)
        code = tool_write(tool, NULL);
    if (code == EXIT_DONE)
        code = submit(tool, &wish);
    if (code == EXIT_DONE && wish.op.change != MEMBER_REMOVE)
        code = await(tool, &wish);
    if (code == EXIT_DONE)
        code = await_settled(tool, &wish);
    return code;
}
