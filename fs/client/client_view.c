#include "fs/client/client_view.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "fs/client/client_internal.h"
#include "proto/memory.h"
#include "replica/net/clock.h"

enum { LISTING_STEP_BYTES = 4096 }; /* a step of this size that changes nothing is part of a listing */

/* --- opening --- */

void client_view_open(struct client *client, const struct client_options *options)
{
    size_t count = 0;
    if (options->view == NULL)
        return;
    while (options->keep != NULL && options->keep[count] != NULL)
        count++;
    client->view.root = mem_text(options->view);
    client->view.keep = mem_array(count + 1, sizeof(char *));
    client->view.known = mem_copy(options->known, options->known_count * sizeof *options->known);
    client->view.known_count = options->known_count;
    for (size_t i = 0; i < count; i++) {
        client->view.keep[i] = mem_text(options->keep[i]);
    }
}

void client_view_close(struct client *client)
{
    client_view_stop(client);
    for (size_t i = 0; client->view.keep != NULL && client->view.keep[i] != NULL; i++)
        free(client->view.keep[i]);
    free(client->view.keep);
    free(client->view.root);
    free(client->view.known);
    free(client->view.kept);
    view_bytes_free(&client->view.pending);
    view_step_free(&client->view.step);
}

void client_view_stop(struct client *client)
{
    state_free(client->view.loading);
    client->view.loading = NULL;
    client->view.pending.len = 0;
}

/* --- who waits --- */

void hold_waits_tell(struct hold_wait *taken, int code)
{
    while (taken != NULL) {
        struct hold_wait *wait = taken;
        taken = wait->next;
        if (wait->done != NULL)
            wait->done(wait->arg, &(struct result){.code = code});
        free(wait);
    }
}

uint64_t hold_waits_deadline(const struct hold_wait *waits)
{
    return waits != NULL ? waits->until_ms : UINT64_MAX;
}

/* The first waits up to this number. */
static struct hold_wait *take_waits(struct client_view *view, uint64_t last_number)
{
    struct hold_wait *taken = view->waits, **end = &view->waits;
    while (*end != NULL && (*end)->ask.number <= last_number)
        end = &(*end)->next;
    if (end == &view->waits)
        return NULL;
    view->waits = *end;
    *end = NULL;
    return taken;
}

struct hold_wait *client_view_late(struct client *client, bool all)
{
    const uint64_t now_ms = clock_boot_ms();
    const struct hold_wait *last = NULL;
    for (const struct hold_wait *wait = client->view.waits; wait != NULL; wait = wait->next)
        if (all || wait->until_ms <= now_ms)
            last = wait;
    return last == NULL ? NULL : take_waits(&client->view, last->ask.number);
}

bool nobody_answers(const struct client *client)
{
    return learner_no_leader(client->learner) && !learner_reads(client->learner);
}

/* The next three need the mutex. */
static struct hold_wait *find_listing(const struct client_view *view, uint64_t id)
{
    struct hold_wait *wait = view->waits;
    while (wait != NULL && (!wait->joinable || wait->ask.id != id))
        wait = wait->next;
    return wait;
}

static struct hold_wait *ask_to_hold(struct client *client, enum hold_kind kind, uint64_t id)
{
    struct client_view *view = &client->view;
    struct hold_wait *wait = mem_alloc(sizeof *wait);
    *wait = (struct hold_wait){.ask = {.kind = kind, .id = id, .path = {"", 0}, .number = ++view->asked},
                               .until_ms = clock_boot_ms() + client->op_timeout_ms,
                               .joinable = kind == HOLD_NAMES};
    LL_APPEND(view->waits, wait);
    if (view->attached)
        client_send(client, &(struct message){.kind = MESSAGE_HOLD, .hold = {&wait->ask, 1}});
    client_wake(client);
    return wait;
}

/* Waits for the same answer as `first`: each ask would have the replica send the whole directory again. */
static struct hold_wait *join_listing(struct hold_wait *first)
{
    struct hold_wait *wait = mem_alloc(sizeof *wait);
    *wait = *first;
    first->next = wait;
    return wait;
}

void client_hold(struct client *client, enum hold_kind kind, uint64_t id, client_done done, void *arg)
{
    pthread_mutex_lock(&client->mutex);
    bool refused = nobody_answers(client) || learner_closed(client->learner);
    if (!refused) {
        struct hold_wait *wait = kind == HOLD_NAMES ? find_listing(&client->view, id) : NULL;
        wait = wait != NULL ? join_listing(wait) : ask_to_hold(client, kind, id);
        wait->done = done;
        wait->arg = arg;
    }
    pthread_mutex_unlock(&client->mutex);
    if (refused)
        done(arg, &(struct result){.code = ERR_OUTCOME_UNKNOWN});
}

void client_hold_ahead(struct client *client, uint64_t id)
{
    pthread_mutex_lock(&client->mutex);
    if (client->view.attached && !nobody_answers(client) && !learner_closed(client->learner) &&
        find_listing(&client->view, id) == NULL)
        ask_to_hold(client, HOLD_NAMES, id);
    pthread_mutex_unlock(&client->mutex);
}

static bool is_kept(const struct client_view *view, const struct state *state, const struct node *node)
{
    for (; node != NULL; node = node_parent(state, node))
        for (size_t i = 0; i < view->kept_count; i++)
            if (view->kept[i] == node_own_id(node))
                return true;
    return false;
}

/* Whether the view is told of a znode for its own sake. */
static bool is_held(const struct state *state, const struct node *node)
{
    const struct node *above = node_parent(state, node);
    return (node_has_names(node) && !node_is_partial(node)) || (above != NULL && node_is_partial(above));
}

/* Whoever needs one of these znodes from now on must ask behind this message, which undoes earlier requests. So it is
 * sent before anybody reads the tree again, and nobody may join what was asked for before. */
static void send_let_go(struct client *client, const uint64_t *ids, size_t count)
{
    pthread_mutex_lock(&client->mutex);
    for (struct hold_wait *wait = client->view.waits; wait != NULL; wait = wait->next)
        wait->joinable = false;
    if (client->view.attached)
        client_send(client, &(struct message){.kind = MESSAGE_LET_GO, .let_go = {ids, count}});
    pthread_mutex_unlock(&client->mutex);
}

/* As long as the next view is on its way nothing is let go: it will have what this one has. */
void client_let_go(struct client *client, const uint64_t *ids, size_t count, bool (*unused)(void *arg, uint64_t id),
                   void *arg)
{
    struct state *view = client->tree.state;
    uint64_t *gone = mem_array(count + 1, sizeof *gone);
    size_t gone_count = 0;
    if (!state_is_view(view) || client->view.loading != NULL) {
        free(gone);
        return;
    }
    if (client->events.changing != NULL)
        client->events.changing(client->events.arg);
    for (size_t i = 0; i < count && gone_count < LIMIT_HOLDS; i++) {
        const struct node *node = state_entry(view, ids[i]);
        if (node == NULL || !is_held(view, node) || is_kept(&client->view, view, node) || !unused(arg, ids[i]))
            continue;
        pthread_rwlock_wrlock(&client->tree.lock);
        view_leave(view, ids[i]);
        pthread_rwlock_unlock(&client->tree.lock);
        gone[gone_count++] = ids[i];
    }
    if (gone_count > 0)
        send_let_go(client, gone, gone_count);
    if (client->events.changed != NULL)
        client->events.changed(client->events.arg, NULL);
    free(gone);
}

/* --- what a new link is asked for --- */

struct asks {
    struct hold_ask *list;
    size_t count, capacity;
};

static void add_ask(struct asks *asks, enum hold_kind kind, uint64_t id, const char *path)
{
    asks->list = mem_reserve(asks->list, &asks->capacity, asks->count + 1, sizeof *asks->list);
    path += strspn(path, "/"); /* further slashes mean nothing, as anywhere */
    size_t len = strlen(path);
    while (len > 0 && path[len - 1] == '/')
        len--;
    asks->list[asks->count++] = (struct hold_ask){.kind = kind, .id = id, .path = {path, len}};
}

/* A directory of which all names are here; and what is here by itself, not for the sake of what is below it. */
static void ask_for_node(struct asks *asks, const struct state *state, const struct node *node)
{
    const struct node *above = node_parent(state, node);
    bool directory = node_has_names(node), partial = node_is_partial(node);
    if (directory && !partial)
        add_ask(asks, HOLD_NAMES, node_own_id(node), "");
    else if (above != NULL && node_is_partial(above) && node_first_child(node) == NULL && !node_is_further(node))
        add_ask(asks, HOLD_NODE, node_own_id(node), "");
}

static void find_asks(struct client *client, struct asks *asks)
{
    const struct state *state = client->tree.state;
    const struct node *node;
    if (state_zxid(state) == 0) {
        if (*client->view.root != '\0')
            add_ask(asks, HOLD_NAMES, ROOT_ID, client->view.root);
        for (size_t i = 0; i < client->view.known_count; i++)
            add_ask(asks, HOLD_NAMES, client->view.known[i], "");
    }
    for (uint64_t cursor = 0; state_is_view(state) && (node = state_each_name(state, &cursor)) != NULL;)
        ask_for_node(asks, state, node);
    if ((state_zxid(state) > 0 && !state_is_view(state)) || asks->count > LIMIT_HOLDS / 2) {
        asks->count = 0;
        add_ask(asks, HOLD_ALL, ROOT_ID, "");
    }
    client->view.all = false;
    for (size_t i = 0; i < asks->count; i++)
        client->view.all |= asks->list[i].kind == HOLD_ALL;
    for (char **path = client->view.keep; *path != NULL; path++)
        add_ask(asks, HOLD_ALL, ROOT_ID, *path);
}

/* What was asked for as a whole is never let go. */
static void note_kept(struct client *client, const struct state *loaded)
{
    struct client_view *view = &client->view;
    struct asks asks = {0};
    int code;
    if (view->all)
        add_ask(&asks, HOLD_ALL, ROOT_ID, "");
    for (char **path = view->keep; *path != NULL; path++)
        add_ask(&asks, HOLD_ALL, ROOT_ID, *path);
    free(view->kept);
    view->kept = mem_array(asks.count + 1, sizeof *view->kept);
    view->kept_count = 0;
    for (size_t i = 0; i < asks.count; i++) {
        const struct node *node = state_find(loaded, (struct where){ROOT_ID, asks.list[i].path}, &code);
        if (node != NULL)
            view->kept[view->kept_count++] = node_own_id(node);
    }
    free(asks.list);
}

void client_view_begin(struct client *client)
{
    struct client_view *view = &client->view;
    struct asks asks = {0};
    client_view_stop(client);
    view->loading = view_new();
    find_asks(client, &asks);
    pthread_mutex_lock(&client->mutex);
    for (const struct hold_wait *wait = view->waits; wait != NULL; wait = wait->next) {
        if (wait->next != NULL && wait->next->ask.number == wait->ask.number)
            continue;
        add_ask(&asks, wait->ask.kind, wait->ask.id, "");
        asks.list[asks.count - 1].number = wait->ask.number;
    }
    add_ask(&asks, HOLD_NODE, ROOT_ID, "");
    asks.list[asks.count - 1].number = view->last_number = ++view->asked;
    view->attached = true;
    client_send(client, &(struct message){.kind = MESSAGE_HOLD, .hold = {asks.list, asks.count}});
    pthread_mutex_unlock(&client->mutex);
    free(asks.list);
}

/* --- what comes --- */

static void tell_answered(struct client *client, uint64_t last_number)
{
    pthread_mutex_lock(&client->mutex);
    struct hold_wait *taken = take_waits(&client->view, last_number);
    pthread_mutex_unlock(&client->mutex);
    hold_waits_tell(taken, ERR_OK);
}

/* What an entry has told of it, in the order in which a client that applies it does: client_thread.c. */
static void announce_step(struct client *client)
{
    struct view_step *step = &client->view.step;
    const struct state *state = client->tree.state;
    const struct client_events *events = &client->events;
    struct result result = {.none = true};
    if (step->changes.count > 0 && events->changes != NULL)
        events->changes(events->arg, &step->changes);
    pthread_mutex_lock(&client->mutex);
    struct entry entry = {.zxid = state_zxid(state), .stamp_ns = state_stamp_ns(state), .request.kind = OP_NOOP};
    if (step->answered) {
        struct client_identity identity;
        learner_identity(client->learner, &identity);
        entry.session = identity.session;
        entry.number = step->number;
        result = step->result;
    }
    learner_applied(client->learner, clock_boot_ms(), &entry, &result, &client->output);
    client_finish_call(client);
    if (step->answer_count > 0)
        tell_answered(client, step->answers[step->answer_count - 1]);
    if (step->changes.count > 0 && events->told != NULL)
        events->told(events->arg);
}

/* The replica lists in the order in which it was asked, so nobody has waited in vain as long as names keep coming. */
static void prolong_waits(struct client *client)
{
    const uint64_t until_ms = clock_boot_ms() + client->op_timeout_ms;
    pthread_mutex_lock(&client->mutex);
    for (struct hold_wait *wait = client->view.waits; wait != NULL; wait = wait->next)
        wait->until_ms = until_ms;
    pthread_mutex_unlock(&client->mutex);
}

static int take_live_step(struct client *client, struct bytes records)
{
    struct view_step *step = &client->view.step;
    const struct client_events *events = &client->events;
    if (events->changing != NULL)
        events->changing(events->arg);
    pthread_rwlock_wrlock(&client->tree.lock);
    int code = view_install(client->tree.state, records, step);
    pthread_rwlock_unlock(&client->tree.lock);
    if (events->changed != NULL)
        events->changed(events->arg, code == ERR_OK && step->changes.count > 0 ? &step->changes : NULL);
    if (code == ERR_OK)
        announce_step(client);
    return code;
}

static int take_loading_step(struct client *client, struct bytes records)
{
    struct client_view *view = &client->view;
    int code = view_install(view->loading, records, &view->step);
    if (code == ERR_OK)
        client_note_progress(client, state_names_here(view->loading), 0);
    if (code != ERR_OK || view->step.answer_count == 0 ||
        view->step.answers[view->step.answer_count - 1] < view->last_number)
        return code;
    struct state *loaded = view->loading;
    note_kept(client, loaded);
    view->loading = NULL;
    client_show(client, loaded);
    tell_answered(client, view->last_number);
    return ERR_OK;
}

/* Takes the first step off, if it is there whole. */
static int take_step(struct client *client, struct bytes *records, size_t *len)
{
    int code = view_step_len(*records, len);
    if (code != ERR_OK || *len == 0)
        return code;
    const struct bytes step = {records->at, *len};
    code = client->view.loading != NULL ? take_loading_step(client, step) : take_live_step(client, step);
    if (client->view.step.changes.count == 0 && *len >= LISTING_STEP_BYTES)
        prolong_waits(client);
    *records = (struct bytes){(const uint8_t *)records->at + *len, records->len - *len};
    return code;
}

void client_view_take(struct client *client, struct bytes records)
{
    struct view_bytes *pending = &client->view.pending;
    bool waits = pending->len > 0;
    int code = ERR_OK;
    if (waits) {
        view_append(pending, records);
        records = (struct bytes){pending->at, pending->len};
    }
    for (size_t len = 1; len > 0 && code == ERR_OK;)
        code = take_step(client, &records, &len);
    if (waits)
        memmove(pending->at, records.at, records.len);
    else if (code == ERR_OK && records.len > 0)
        view_append(pending, records);
    if (waits)
        pending->len = records.len;
    if (code != ERR_OK)
        client_broken(client, code);
}
