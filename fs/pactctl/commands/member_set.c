/* member set: makes a list the ensemble's voters, for tools that know the wanted members but not the present ones. The
 * command does not wait for a new replica, so it can run before that replica exists. */
#include <string.h>

#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/commands/member.h"
#include "fs/pactctl/tool/connect.h"
#include "proto/base/memory.h"
#include "proto/codec.h"
#include "proto/health.h"

/* Members leave in this order, so that no step lowers the share of working voters, and one election is enough. */
enum removal_turn { TURN_FAILED, TURN_FOLLOWER, TURN_LEADER, TURNS };

struct removals {
    uint32_t ids[LIMIT_ENSEMBLE];
    size_t count;
    bool has_voter;
};

/* Modifies `entry`. */
static bool read_voter(char *entry, struct listed *voter)
{
    int64_t id;
    if (!parse_number(strsep(&entry, "="), &id) || id == 0 || id > LIMIT_REPLICA_ID || entry == NULL)
        return false;
    voter->id = (uint32_t)id;
    return member_place_read(entry, &voter->place) && voter->place.peer_port != 0 && voter->place.client_port != 0;
}

static int read_voters(const char *list, struct membership *wanted)
{
    char *copy = mem_text(list), *rest = copy;
    int code = EXIT_DONE;
    while (rest != NULL && code == EXIT_DONE) {
        struct listed voter = {.vote = MEMBER_VOTES};
        if (!read_voter(strsep(&rest, ","), &voter))
            code = usage("not a list of ID=HOST:PEERPORT:CLIENTPORT: %s", list);
        else if (membership_find(wanted, voter.id) != NULL)
            code = usage("member set: replica %u is listed twice", voter.id);
        else if (wanted->count == LIMIT_REPLICAS)
            code = usage("member set: at most %u members can vote", LIMIT_REPLICAS);
        else
            membership_put(wanted, &voter);
    }
    free(copy);
    return code;
}

/* Returns NULL if the status does not show the member. */
static const struct message_member *shown_member(const struct message_status *status, uint32_t id)
{
    for (size_t i = 0; i < status->member_count; i++)
        if (status->members[i].id == id)
            return &status->members[i];
    return NULL;
}

static enum removal_turn turn_of(const struct message_status *status, uint32_t id)
{
    const struct message_member *member = shown_member(status, id);
    if (id == status->leader)
        return TURN_LEADER;
    return member == NULL || member_problem(member) != NULL ? TURN_FAILED : TURN_FOLLOWER;
}

/* No list is logged until the members change. All founding members vote. */
static void add_founders(const struct message_status *status, struct membership *present)
{
    for (size_t i = 0; i < status->member_count; i++)
        membership_put(present, &(struct listed){.id = status->members[i].id, .vote = MEMBER_VOTES});
}

/* A status shows a change of members only after a delay, so the status decides only the order. */
static struct removals plan_removals(const struct message_status *status, struct membership *present,
                                     struct membership *wanted)
{
    struct removals removals = {0};
    if (present->count == 0)
        add_founders(status, present);
    for (enum removal_turn turn = TURN_FAILED; turn < TURNS; turn++) {
        for (size_t i = 0; i < present->count; i++) {
            const struct listed *member = &present->list[i];
            const bool stays = membership_find(wanted, member->id) != NULL || member->vote == MEMBER_OBSERVES;
            if (stays || turn_of(status, member->id) != turn)
                continue;
            removals.ids[removals.count++] = member->id;
            removals.has_voter |= member->vote == MEMBER_VOTES;
        }
    }
    return removals;
}

/* Returns why the replica is no healthy voter, or NULL. */
static const char *voter_problem(const struct message_status *status, uint32_t id)
{
    const struct message_member *member = shown_member(status, id);
    if (member == NULL)
        return "not a member";
    return member->without_vote ? "no vote" : member_problem(member);
}

/* The leader would accept a bare majority, and the next failure would then stop all writes. */
static int check_remaining(const struct message_status *status, const struct membership *wanted)
{
    for (size_t i = 0; i < wanted->count; i++) {
        const char *problem = voter_problem(status, wanted->list[i].id);
        if (problem != NULL)
            return fail("member set: no voter is removed while member %u needs attention (%s)", wanted->list[i].id,
                        problem);
    }
    return EXIT_DONE;
}

static int find_removals(struct tool *tool, struct membership *wanted, struct removals *removals)
{
    char text[256] = "";
    struct membership logged;
    struct message message;
    int code = member_list(tool, &logged);
    if (code != EXIT_DONE)
        return code;
    struct arena *arena = arena_new();
    status_query(tool, arena, &message, text, sizeof text);
    if (message.kind != MESSAGE_STATUS_REPLY || message.status.leader == 0)
        code = fail("member set: no replica knows a leader; see pactctl status");
    else
        *removals = plan_removals(&message.status, &logged, wanted);
    if (code == EXIT_DONE && removals->has_voter)
        code = check_remaining(&message.status, wanted);
    arena_free(arena);
    return code;
}

static int change_member(struct tool *tool, enum member_change change, uint32_t id, const struct member_place *place)
{
    const int code = member_request(tool, change, id, place);
    if (code == ERR_OK || (change == MEMBER_REMOVE && code == ERR_NO_NODE)) /* Another command was quicker. */
        return EXIT_DONE;
    return fail("member %u: %s", id, member_error_text(change, code));
}

int member_set(struct tool *tool, char **words)
{
    struct membership wanted = {0};
    struct removals removals = {0};
    int code = read_voters(words[0], &wanted);
    if (code == EXIT_DONE)
        code = connect_without_tree(tool, FOR_WRITES, NULL);
    if (code == EXIT_DONE)
        code = find_removals(tool, &wanted, &removals);
    /* Adding a present member only checks its address, so the list of another ensemble removes nobody. */
    for (size_t i = 0; code == EXIT_DONE && i < wanted.count; i++)
        code = change_member(tool, MEMBER_ADD, wanted.list[i].id, &wanted.list[i].place);
    for (size_t i = 0; code == EXIT_DONE && i < removals.count; i++)
        code = change_member(tool, MEMBER_REMOVE, removals.ids[i], NULL);
    return code == EXIT_DONE ? member_await_settled(tool, wanted.list[0].id) : code;
}
