/* The start of a client with client_options.defers_changes. For its owner, that start is one replacement of the tree
 * (client_show), with a pause in the middle. The owner restores its tables during the pause. */
#include <assert.h>

#include "fs/client/client_internal.h"

void client_start_open(struct client *client, const struct client_options *options)
{
    struct client_start *start = &client->start;
    client->events = start->events = options->events;
    start->phase = !options->defers_changes ? START_OVER : options->saved != NULL ? START_HELD : START_LOADS;
    start->wanted = start->phase;
    if (start->phase != START_LOADS)
        return;
    struct client_events *events = &client->events;
    events->changing = events->replaced = events->told = NULL;
    events->changed = events->changes = NULL;
    events->relinked = NULL;
    events->last_content = NULL;
    events->resync = NULL;
}

/* --- the owner's thread --- */

bool client_hold(struct client *client)
{
    rank_assert_none();
    mutex_lock(&client->mutex);
    assert(client->start.wanted != START_OVER);
    client->start.wanted = START_HELD;
    client_wake_idle(client);
    while (client->start.phase != START_HELD)
        mutex_wait(&client->mutex, &client->moved, NULL);
    mutex_unlock(&client->mutex);
    return client->missed.complete;
}

void client_resume(struct client *client)
{
    mutex_lock(&client->mutex);
    assert(client->start.phase == START_HELD);
    client->start.wanted = START_OVER;
    mutex_unlock(&client->mutex);
    client_wake_idle(client);
}

/* --- the client thread --- */

static void enter_phase(struct client *client, enum start_phase phase)
{
    mutex_lock(&client->mutex);
    client->start.phase = phase;
    pthread_cond_broadcast(&client->moved);
    mutex_unlock(&client->mutex);
}

void client_start_advance(struct client *client)
{
    struct client_start *start = &client->start;
    if (start->phase == START_OVER)
        return;
    mutex_lock(&client->mutex);
    const enum start_phase wanted = start->wanted;
    mutex_unlock(&client->mutex);
    if (wanted == start->phase)
        return;
    if (wanted == START_HELD) {
        client->events = start->events;
        client_replace(client, NULL);
    } else {
        client_resync(client, NULL);
    }
    enter_phase(client, wanted);
}

/* SYNCED waits too, because its caller expects that the callbacks have told all earlier changes. */
static bool follows_tree(enum message_kind kind)
{
    return kind == MESSAGE_RECORDS || kind == MESSAGE_ENTRIES || kind == MESSAGE_SNAPSHOT_BEGIN ||
           kind == MESSAGE_SNAPSHOT_CHUNK || kind == MESSAGE_SNAPSHOT_END || kind == MESSAGE_SYNCED;
}

/* Dropping the link loses nothing, because the next link brings a new view and the missed changes. */
bool client_start_defers(struct client *client, enum message_kind kind, const struct inbox_item *item,
                         struct bytes encoded)
{
    struct inbox *deferred = &client->start.deferred;
    if (client->start.phase != START_HELD || !follows_tree(kind))
        return false;
    if (deferred->len + encoded.len <= LIMIT_MISSED_BYTES)
        inbox_add(deferred, item, encoded.at);
    else
        client_redial(client);
    return true;
}
