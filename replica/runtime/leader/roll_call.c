#include "replica/runtime/leader/roll_call.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/errors.h"

#define WAITS "the switch from ZooKeeper waits"

static int check_presence(const struct roll_answer *answers, size_t count, char *text, size_t text_len)
{
    char missing[LIMIT_ENSEMBLE * sizeof " 255"] = "";
    size_t len = 0;
    for (size_t i = 0; i < count; i++)
        if (!answers[i].brought.is_pending || answers[i].brought.seat.quorum == 0)
            len += (size_t)snprintf(missing + len, sizeof missing - len, " %" PRIu32, answers[i].id);
    if (len == 0)
        return ERR_OK;
    return error_say(ERR_NO_QUORUM, text, text_len,
                     WAITS " for these members:%s. Run pactctl from-zookeeper there, and start pactd. "
                           "pactctl to-zookeeper aborts the switch",
                     missing);
}

static int check_pair(const struct roll_answer *a, const struct roll_answer *b, char *text, size_t text_len)
{
    const struct zk_seat *first = &a->brought.seat, *second = &b->brought.seat;
    if (first->voters != second->voters || first->quorum != second->quorum)
        return error_say(ERR_INVALID, text, text_len,
                         WAITS ": the zoo.cfg of members %" PRIu32 " and %" PRIu32 " had different voters. "
                               "Run pactctl to-zookeeper on the outdated member, and convert it again",
                         a->id, b->id);
    if (first->server == second->server)
        return error_say(ERR_INVALID, text, text_len,
                         WAITS ": members %" PRIu32 " and %" PRIu32
                               " both have the files of ZooKeeper's server %" PRIu64
                               ". Each member needs a server of its own",
                         a->id, b->id, first->server);
    return ERR_OK;
}

static int check_quorum(const struct roll_answer *answers, size_t count, char *text, size_t text_len)
{
    uint32_t votes = 0;
    for (size_t i = 0; i < count; i++) {
        votes += answers[i].brought.seat.votes;
        for (size_t j = 0; j < i; j++)
            if (check_pair(&answers[j], &answers[i], text, text_len) != ERR_OK)
                return ERR_INVALID;
    }
    if (votes >= answers[0].brought.seat.quorum)
        return ERR_OK;
    return error_say(ERR_NO_QUORUM, text, text_len,
                     WAITS ": the members are %" PRIu32 " of ZooKeeper's voters, but a majority needs %" PRIu32
                           ". pactctl to-zookeeper aborts the switch",
                     votes, answers[0].brought.seat.quorum);
}

static const struct roll_answer *find_winner(const struct roll_answer *answers, size_t count)
{
    const struct roll_answer *best = answers;
    for (const struct roll_answer *each = answers; each < answers + count; each++)
        if (each->zxid > best->zxid ||
            (each->zxid == best->zxid && each->brought.seat.keys_zxid >= best->brought.seat.keys_zxid))
            best = each;
    return best;
}

static bool would_lose_keys(const struct roll_answer *member, const struct roll_answer *winner)
{
    const struct peer_switch *lost = &member->brought, *kept = &winner->brought;
    if (lost->cluster_hash != kept->cluster_hash)
        return lost->cluster_hash != 0;
    return lost->seat.keys_zxid > kept->seat.keys_zxid && lost->keys_digest != kept->keys_digest;
}

struct roll_verdict roll_call(const struct roll_answer *answers, size_t count, char *text, size_t text_len)
{
    if (check_presence(answers, count, text, text_len) != ERR_OK ||
        check_quorum(answers, count, text, text_len) != ERR_OK)
        return (struct roll_verdict){0};
    const struct roll_answer *winner = find_winner(answers, count);
    struct roll_verdict verdict = {winner->id, winner->zxid, true};
    for (const struct roll_answer *each = answers; each < answers + count; each++) {
        if (would_lose_keys(each, winner)) {
            snprintf(text, text_len,
                     WAITS ": member %u has the newest znodes, but lacks the keys of member %u. "
                           "Abort with pactctl to-zookeeper on all members, and next time convert member %u first",
                     winner->id, each->id, winner->id);
            return (struct roll_verdict){0};
        }
        verdict.all_voted &= each->brought.seat.votes;
        if (each->zxid == winner->zxid && each->brought.digest != winner->brought.digest)
            verdict.zxid = winner->zxid + 1;
    }
    return verdict;
}
