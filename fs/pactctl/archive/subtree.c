#include "fs/pactctl/archive/subtree.h"

#include "fs/client/text/moment.h"
#include "fs/pactctl/archive/archive.h"
#include "fs/pactctl/tool/connect.h"

/* Fails if the key may not read some znode, because a copy without that znode would look complete. */
static int check_whole(const struct state *state)
{
    const struct node *node;
    struct node_stat stat;
    for (uint64_t cursor = 0; (node = state_each_node(state, &cursor)) != NULL;) {
        node_stat(node, &stat);
        if (stat.withheld)
            return fail("permission denied: %s", (const char *)node_name(node).at);
    }
    return EXIT_DONE;
}

/* A zxid in the future means the present. But a decimal number may be a time, such as milliseconds since 1970. */
static int check_reached(const struct tree_load *load, const char *when)
{
    if (when != NULL && moment_is_decimal(when) && load->moment->zxid >> 32 > state_zxid(load->copy) >> 32)
        return fail("zxid %s is in the future; write a time as @SECONDS or 2026-12-24T18:00", when);
    return EXIT_DONE;
}

int subtree_load(struct tool *tool, struct subtree *subtree)
{
    struct moment moment = {0};
    struct tree_load load = {.path = subtree->path, .moment = &moment, .may_be_missing = subtree->may_be_missing};
    int code = subtree->when != NULL ? parse_moment(subtree->when, &moment) : EXIT_DONE;
    if (code == EXIT_DONE)
        code = subtree->backup != NULL ? backup_load(subtree->backup, &load.copy) : connect_and_load_tree(tool, &load);
    if (code != EXIT_DONE || load.copy == NULL)
        return code;
    subtree->state = load.copy;
    if (subtree->backup != NULL && find_node(load.copy, load.path, &code) == NULL && code == ERR_NO_NODE)
        return fail("%s: no such znode in the backup %s", subtree->path, subtree->backup);
    subtree->top = find_or_fail(load.copy, load.path);
    if (subtree->top == NULL || check_reached(&load, subtree->when) != EXIT_DONE)
        return EXIT_FAILED;
    return check_whole(load.copy);
}

int subtree_as_tar(const struct subtree *subtree, struct tar *tar)
{
    char text[PATH_MAX];
    struct node_stat stat;
    if (subtree->top == NULL)
        return EXIT_DONE;
    node_stat(subtree->top, &stat);
    if (stat.ephemeral_owner != 0)
        return fail("%s was ephemeral, and cannot come back without its session", subtree->path);
    if (!tar_of_tree(subtree->top, tar, text, sizeof text))
        return fail("%s", text);
    tar_place(tar, subtree->path[1] != '\0' ? subtree->path : "");
    return EXIT_DONE;
}
