#include "fs/mount/locks/line.h"

#include <ctype.h>
#include <stdio.h>

#include "fs/mount/base/log.h"

enum { NO_SEQUENCE = -1 };

/* Returns the highest number below `limit` that ten consecutive digits of a name spell. A dot file has none. */
static int64_t number_below(struct bytes name, int64_t limit)
{
    const unsigned char *text = name.at;
    int64_t number = 0, highest = NO_SEQUENCE;
    for (size_t i = 0, digits = 0; i < name.len && text[0] != '.'; i++) {
        digits = isdigit(text[i]) ? digits + 1 : 0;
        number = digits ? (number * 10 + (text[i] - '0')) % ((int64_t)LIMIT_SEQUENCE + 1) : 0;
        if (digits >= SEQUENCE_DIGITS && number < limit && number > highest)
            highest = number;
    }
    return highest;
}

static bool is_ahead(const struct node *node, const struct node_stat *own, int64_t number, struct node_stat *stat)
{
    node_stat(node, stat);
    const bool is_earlier = stat->czxid != own->czxid ? stat->czxid < own->czxid : stat->id < own->id;
    return is_earlier && number_below(node_name(node), number) != NO_SEQUENCE;
}

/* Names mostly reach the view in the order of their creation. So the search ends at its first step, unless the entry is
 * the first. */
int line_find_ahead(const struct state *state, uint64_t id, struct node_stat *ahead)
{
    const struct node *entry = state_node(state, id), *directory = entry ? node_parent(state, entry) : NULL;
    struct node_stat own, parent;
    *ahead = (struct node_stat){0};
    if (!directory)
        return ERR_NO_NODE;
    node_stat(entry, &own);
    node_stat(directory, &parent);
    if (parent.partial)
        return ERR_ACCESS;
    const int64_t number = number_below(node_name(entry), (int64_t)parent.sequence);
    if (number == NO_SEQUENCE)
        return ERR_NOT_PERMITTED;
    for (const struct node *node = entry; (node = node_previous_sibling(node));)
        if (is_ahead(node, &own, number, ahead))
            return ERR_OK;
    for (const struct node *node = entry; (node = node_next_sibling(node));)
        if (is_ahead(node, &own, number, ahead))
            return ERR_OK;
    *ahead = (struct node_stat){0};
    return ERR_OK;
}

void line_log_refusal(struct mount *mount, uint64_t id, const char *reason)
{
    char name[LIMIT_NAME_BYTES + 1];
    if (!log_admits_refusal())
        return;
    const struct node *node = state_node(client_lock(mount->client), id);
    snprintf(name, sizeof name, "%s", node ? (const char *)node_name(node).at : "?");
    client_unlock(mount->client);
    log_line("the lock on %s/.pact/turn is refused: %s", name, reason);
}
