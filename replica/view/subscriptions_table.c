/* subscriptions_table.c - the table of subscriptions, and each subscriber's unsent records. See subscriptions.h. */
#include <assert.h>
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/principal.h"
#include "replica/view/subscriptions_internal.h"

/* --- the table --- */

struct holds *holds_new(void)
{
    return mem_new(sizeof(struct holds));
}

void holds_free(struct holds *holds)
{
    assert(!holds->holders);
    holds_forget_past(holds);
    changes_free(&holds->shown);
    touches_free(&holds->touches);
    view_bytes_free(&holds->record);
    free(holds->told);
    free(holds->spans);
    free(holds->order);
    free(holds->stepping);
    free(holds);
}

struct touches *holds_touches(struct holds *holds)
{
    return &holds->touches;
}

size_t holds_count(const struct holds *holds)
{
    return holds->count;
}

struct held *held_find(const struct holds *holds, uint64_t id)
{
    struct held *held;
    HASH_FIND(hh, holds->nodes, &id, sizeof id, held);
    return held;
}

struct hold *hold_find(const struct holder *holder, uint64_t id)
{
    struct hold *hold;
    HASH_FIND(hh, holder->holds, &id, sizeof id, hold);
    return hold;
}

void hold_add(struct holds *holds, struct holder *holder, uint64_t id, enum hold_kind kind)
{
    struct hold *hold = hold_find(holder, id);
    struct held *held = held_find(holds, id);
    if (hold) {
        holds->all += kind == HOLD_ALL && hold->kind != HOLD_ALL;
        hold->kind = kind > hold->kind ? kind : hold->kind;
        return;
    }
    if (!held) {
        held = mem_new(sizeof *held);
        held->id = id;
        HASH_ADD(hh, holds->nodes, id, sizeof held->id, held);
    }
    hold = mem_new(sizeof *hold);
    *hold = (struct hold){.id = id, .kind = kind, .holder = holder};
    HASH_ADD(hh, holder->holds, id, sizeof hold->id, hold);
    DL_APPEND(held->list, hold);
    holder->count++;
    holds->count++;
    holds->all += kind == HOLD_ALL;
}

void hold_remove(struct holds *holds, struct hold *hold)
{
    struct held *held = held_find(holds, hold->id);
    DL_DELETE(held->list, hold);
    if (hold->prev_indirect)
        DL_DELETE2(holds->indirect, hold, prev_indirect, next_indirect);
    HASH_DELETE(hh, hold->holder->holds, hold);
    hold->holder->count--;
    holds->count--;
    holds->all -= hold->kind == HOLD_ALL;
    free(hold);
    if (held->list)
        return;
    HASH_DELETE(hh, holds->nodes, held);
    free(held);
}

/* --- holders --- */

struct holder *holder_new(struct holds *holds, const struct state *state, uint64_t session, uint32_t version,
                          void (*wake)(void *arg), void *arg)
{
    struct holder *holder = mem_new(sizeof *holder), *before;
    holder->home = holds;
    holder->session = session;
    holder->version = version;
    holder->told_room = TREE_ROOM_ANY;
    holder->wake = wake;
    holder->arg = arg;
    HASH_FIND(hh, holds->by_session, &session, sizeof session, before);
    if (before) /* The session's previous link is closing. */
        HASH_DELETE(hh, holds->by_session, before);
    if (session)
        HASH_ADD(hh, holds->by_session, session, sizeof holder->session, holder);
    holds->holders++;
    view_write_globals(&holder->owed, state);
    view_write_session(&holder->owed, state, session, version);
    holder_write_room(holder, state);
    view_write_position(&holder->owed, state, 0, 0);
    holds->owed += holder->owed.len;
    return holder;
}

void holder_free(struct holds *holds, struct holder *holder)
{
    struct hold *hold, *next;
    struct holder *listed;
    HASH_ITER(hh, holder->holds, hold, next)
    hold_remove(holds, hold);
    HASH_FIND(hh, holds->by_session, &holder->session, sizeof holder->session, listed);
    if (listed == holder)
        HASH_DELETE(hh, holds->by_session, holder);
    holder_drop_jobs(holder);
    holder_drop_interests(holder);
    holder_forget_files(holder);
    holds->owed -= holder->owed.len;
    holds->holders--;
    holds->limited -= holder->limited;
    view_bytes_free(&holder->owed);
    free(holder);
}

void holder_set_principal(struct holder *holder, uint64_t principal)
{
    holder->principal = principal;
}

void holder_limit(struct holder *holder, uint64_t principal, bool knows_withheld)
{
    holder->home->limited += !holder->limited;
    holder->limited = true;
    holder->knows_withheld = knows_withheld;
    holder->principal = principal;
}

void holder_allow_absent(struct holder *holder)
{
    holder->knows_content = true;
}

bool holder_must_restart(const struct holder *holder)
{
    return holder->must_restart;
}

bool holder_rests(const struct holder *holder)
{
    return !holder->jobs && !holder->must_restart && holder->sent == holder->owed.len;
}

struct bytes holder_owed(const struct holder *holder)
{
    return (struct bytes){holder->owed.at + holder->sent, holder->owed.len - holder->sent};
}

void holder_sent(struct holds *holds, struct holder *holder, size_t len)
{
    enum { ROOM_KEPT = 64 * 1024 };
    holder->sent += len;
    if (holder->sent < holder->owed.len)
        return;
    holds->owed -= holder->owed.len;
    holder->owed_from += holder->owed.len;
    holder->owed.len = holder->sent = holder->missed_bytes = 0;
    if (holder->owed.capacity > ROOM_KEPT)
        view_bytes_free(&holder->owed);
}

bool holder_lags(const struct holds *holds, const struct holder *holder)
{
    size_t waits = holder->owed.len - holder->sent;
    return waits > HOLDER_OWED_BYTES + holder->missed_bytes ||
           (holds->owed > HOLDS_OWED_BYTES && waits > HOLDS_OWED_BYTES / LIMIT_LINKS);
}

/* --- steps --- */

struct view_bytes *holder_step(struct holds *holds, struct holder *holder)
{
    if (holder->stepping)
        return &holder->owed;
    holds->stepping =
        mem_reserve(holds->stepping, &holds->stepping_capacity, holds->stepping_count + 1, sizeof(struct holder *));
    holder->stepping = true;
    holder->way = 0;
    if (holder->wake)
        holder->wake(holder->arg);
    holder->step_from = holder->owed.len;
    holds->stepping[holds->stepping_count++] = holder;
    return &holder->owed;
}

void holder_write_shared(struct holds *holds, struct holder *holder, const struct node *node, enum view_content content,
                         const struct touched *touched)
{
    if (holds->record_of != touched || holds->record_content != content) {
        holds->record.len = 0;
        view_write_node(&holds->record, node, content, touched->before);
        holds->record_of = touched;
        holds->record_content = content;
    }
    view_append(holder_step(holds, holder), (struct bytes){holds->record.at, holds->record.len});
}

void holds_end_steps(struct holds *holds, const struct state *state, uint64_t session, uint64_t number)
{
    for (size_t i = 0; i < holds->stepping_count; i++) {
        struct holder *holder = holds->stepping[i];
        holder_write_room(holder, state);
        view_write_position(&holder->owed, state, session, number);
        holder->told_zxid = state_zxid(state);
        holder->stepping = false;
        holds->owed += holder->owed.len - holder->step_from;
    }
    holds->stepping_count = 0;
}

void holder_tell_position(struct holds *holds, struct holder *holder, const struct state *state)
{
    if (holder->told_zxid >= state_zxid(state) || holder->must_restart)
        return;
    holder_step(holds, holder);
    holds_end_steps(holds, state, 0, 0);
}

void holder_tell_principal(struct holds *holds, struct holder *holder, const struct state *state, uint64_t principal)
{
    struct principal_info info;
    if (!state_principal(state, principal, &info) || !info.grant_count)
        return;
    view_write_principal(holder_step(holds, holder), &info);
    holds_end_steps(holds, state, 0, 0);
}

/* --- what a mount knows --- */

/* A listing for a fixed user does not descend below a directory that the user may not list. */
bool holder_covers(const struct holds *holds, const struct state *state, const struct holder *holder,
                   const struct node *directory)
{
    const bool user = holds->all && holder_is_user(holder, state);
    for (const struct node *at = directory; holds->all && at; at = node_parent(state, at)) {
        const struct hold *hold = hold_find(holder, node_own_id(at));
        if (user && at != directory && holder_may_not_read(holder, state, at))
            return false;
        if (hold && hold->kind == HOLD_ALL)
            return true;
    }
    return false;
}

bool holder_keeps(const struct holds *holds, const struct state *state, const struct holder *holder,
                  const struct node *node)
{
    for (; holds->all && node; node = node_parent(state, node)) {
        const struct hold *hold = hold_find(holder, node_own_id(node));
        if (hold && hold->keeps)
            return true;
    }
    return false;
}

bool holder_told_below(const struct holds *holds, const struct state *state, const struct holder *holder,
                       const struct node *directory)
{
    const struct hold *hold = hold_find(holder, node_own_id(directory));
    return ((hold && hold->kind >= HOLD_NAMES) || holder_covers(holds, state, holder, directory)) &&
           !holder_may_not_read(holder, state, directory);
}

void holder_make_known(struct holds *holds, struct holder *holder, const struct state *state,
                       const struct node *directory)
{
    if (!directory || hold_find(holder, node_own_id(directory)))
        return;
    /* A holder that acts as a user is not told the contents of a directory it may not list, whatever it holds. */
    const bool user = holder_is_user(holder, state);
    if (!user && holder_covers(holds, state, holder, directory)) {
        holder_write_way(holds, holder, state, directory);
        return;
    }
    const struct node *above = node_parent(state, directory);
    holder_make_known(holds, holder, state, above);
    if (!above || user || holder->jobs || !holder_told_below(holds, state, holder, above))
        holder_write_whole(holds, holder, state, directory);
    hold_add(holds, holder, node_own_id(directory), HOLD_NODE);
}
