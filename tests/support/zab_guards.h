/* zab_guards.h - drives one core of Zab by single events. The core is replica 2 of the voters 1 to 3, and replica 4
 * observes. Each test that uses this file fails without a rule of replica/zab on which safety depends, and which no
 * scenario needs. The mutants of tests/search/mutants have shown those rules. */
#ifndef PACT_TESTS_ZAB_GUARDS_H
#define PACT_TESTS_ZAB_GUARDS_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/zab/history.h"

enum { FOLLOWER = 1, SELF = 2, OTHER = 3, LEADER = 3, OBSERVER = 4, STRANGER = 9, TERM = 2, ATTEMPT = 1 };
#define LAST  ZXID(1, 5)
#define FIRST ZXID(TERM, 1) /* the first entry of the term */

#define MESSAGE(type, ...) ((struct zab_message){.kind = ZAB_##type, .voter = true, __VA_ARGS__})
#define EVENT(type, ...)   ((struct zab_event){.kind = ZAB_##type, __VA_ARGS__})

static struct zab *core;
static struct zab_update actions; /* of the last step */
static struct zab_message own_vote;
static uint64_t clock_now_ms;

/* --- steps --- */

static inline void report(struct zab_event event)
{
    event.now_ms = clock_now_ms;
    actions.count = 0;
    zab_step(core, &event, &actions);
    for (const struct zab_action *action = actions.list; action < actions.list + actions.count; action++)
        if (action->kind == ZAB_SEND && action->message.kind == ZAB_VOTE)
            own_vote = action->message;
}

static inline void receive(uint32_t peer, struct zab_message message)
{
    report(EVENT(RECEIVE, .peer = peer, .message = &message));
}

static inline struct zab_message without_vote(struct zab_message message)
{
    message.voter = false;
    return message;
}

static inline const struct zab_action *find_action(enum zab_action_kind kind)
{
    for (size_t i = 0; i < actions.count; i++)
        if (actions.list[i].kind == kind)
            return &actions.list[i];
    return NULL;
}

static inline bool has_sent(uint32_t peer, enum zab_message_kind kind)
{
    for (size_t i = 0; i < actions.count; i++)
        if (actions.list[i].kind == ZAB_SEND && actions.list[i].peer == peer && actions.list[i].message.kind == kind)
            return true;
    return false;
}

#define expect_ignored(peer, message) (receive(peer, message), assert_int_equal(actions.count, 0))
#define expect_refused(peer, message) (receive(peer, message), assert_non_null(find_action(ZAB_DROP)))

static inline void wait_for_votes(void)
{
    for (const uint64_t until_ms = clock_now_ms + ZAB_VOTE_MS + 1; clock_now_ms < until_ms; clock_now_ms++)
        report(EVENT(TICK, .peer = 0));
}

/* --- starts --- */

static inline struct zab_options usual_options(void)
{
    static const uint32_t voters[] = {FOLLOWER, SELF, OTHER};
    static const struct zab_run log = {1, 1, ZXID_COUNTER(LAST)};
    return (struct zab_options){.id = SELF,
                                .members = voters,
                                .member_count = 3,
                                .epochs = {.accepted = 1, .current = 1, .voter = true},
                                .runs = &log,
                                .run_count = 1};
}

static inline struct zab_options empty_options(void)
{
    return (struct zab_options){.id = SELF, .members = usual_options().members, .member_count = 3};
}

/* The whole history is a snapshot. */
static inline struct zab_options purged_options(void)
{
    struct zab_options options = usual_options();
    options.base = options.purged = LAST;
    options.run_count = 0;
    return options;
}

static inline void create(struct zab_options options)
{
    zab_free(core);
    core = zab_new(&options, clock_now_ms);
}

/* The tag of each peer's directory is the peer's id. */
static inline void start(struct zab_options options)
{
    create(options);
    for (uint32_t peer = FOLLOWER; peer <= OBSERVER; peer++)
        if (peer != SELF)
            report(EVENT(LINK_UP, .peer = peer, .token = peer));
    report(EVENT(TICK, .peer = 0));
}

static inline int free_all(void **unused)
{
    (void)unused;
    zab_free(core);
    core = NULL;
    zab_update_free(&actions);
    return 0;
}

static inline struct zab_message vote(uint32_t candidate)
{
    const uint64_t last = zab_last(core);
    return MESSAGE(VOTE, .role = ZAB_LOOKING, .round = own_vote.round, .vote = {candidate, ZXID_EPOCH(last), last});
}

/* --- the core leads --- */

#define INFO      MESSAGE(FOLLOWER_INFO, .epoch = 1, .round = ATTEMPT, .zxid = LAST)
#define PROMISE   MESSAGE(ACK_EPOCH, .epoch = 1, .round = ATTEMPT, .zxid = LAST, .fresh = true)
#define IN_SYNC   MESSAGE(ACK_NEW_LEADER, .epoch = TERM, .zxid = LAST)
#define ACK(last) MESSAGE(ACK, .epoch = TERM, .zxid = (last))

static inline void become_candidate(struct zab_options options)
{
    start(options);
    receive(FOLLOWER, vote(SELF));
    wait_for_votes();
    assert_int_equal(zab_role(core), ZAB_LEADING);
}

static inline void begin_to_synchronise(uint32_t peer)
{
    receive(peer, INFO);
    receive(peer, PROMISE);
    assert_true(has_sent(peer, ZAB_NEW_LEADER));
}

static inline void synchronise(uint32_t peer)
{
    begin_to_synchronise(peer);
    receive(peer, IN_SYNC);
    assert_true(has_sent(peer, ZAB_UP_TO_DATE));
}

static inline void lead(void)
{
    become_candidate(usual_options());
    synchronise(FOLLOWER);
}

static inline int try_to_propose(void)
{
    uint64_t zxid;
    int64_t stamp_ns;
    return zab_propose(core, (struct zab_clocks){0}, &zxid, &stamp_ns);
}

/* With `voters`, the entry makes those the list. */
static inline void write_entry(const struct zab_list *voters)
{
    assert_int_equal(try_to_propose(), ERR_OK);
    if (voters != NULL)
        zab_set_list(core, zab_last(core), voters);
    report(EVENT(DURABLE, .zxid = zab_last(core)));
}

/* Returns the number of the barrier's ping. */
static inline uint64_t ask_barrier(void)
{
    report(EVENT(BARRIER, .token = 1));
    assert_true(has_sent(FOLLOWER, ZAB_PING));
    return find_action(ZAB_SEND)->message.round;
}

/* --- the core follows --- */

#define NEW_EPOCH       MESSAGE(NEW_EPOCH, .epoch = TERM, .round = ATTEMPT)
#define SYNC(how, to)   MESSAGE(SYNC, .epoch = TERM, .round = ATTEMPT, .sync = ZAB_##how, .zxid = (to))
#define NEW_LEADER(end) MESSAGE(NEW_LEADER, .epoch = TERM, .zxid = (end))
#define UP_TO_DATE      MESSAGE(UP_TO_DATE, .epoch = TERM)
#define ENTRIES(after, from, to, n)                                                                                    \
    MESSAGE(ENTRIES, .epoch = TERM, .previous = (after), .first = (from), .last = (to), .count = (n))

static inline void become_follower(struct zab_options options)
{
    start(options);
    receive(FOLLOWER, vote(LEADER));
    receive(LEADER, vote(LEADER));
    wait_for_votes();
    assert_int_equal(zab_leader(core), LEADER);
}

static inline void accept_epoch(struct zab_options options)
{
    become_follower(options);
    receive(LEADER, NEW_EPOCH);
    assert_true(has_sent(LEADER, ZAB_ACK_EPOCH));
}

static inline void follow(struct zab_options options)
{
    accept_epoch(options);
    receive(LEADER, SYNC(DIFF, LAST));
    receive(LEADER, NEW_LEADER(LAST));
    receive(LEADER, UP_TO_DATE);
    assert_int_equal(zab_phase(core), ZAB_BROADCAST);
}

static inline struct zab_options voteless_options(void)
{
    struct zab_options options = usual_options();
    options.epochs.voter = false;
    return options;
}

static inline void stall_disk(void)
{
    zab_set_progress(core,
                     &(struct zab_progress){.sync_ms = SLOWER_MS, .syncing_ms = SLOWER_MS, .tolerates_stall = true});
}

#endif
