#include "fs/mount/ops/common/inherit.h"

#include <sys/stat.h>

int inherit_from_parent(struct mount *mount, struct tokens *tokens, struct op_create *create)
{
    struct tokens policy = {0};
    struct node_stat parent;
    int code = ERR_NO_NODE;
    const struct state *state = client_lock(mount->client);
    const struct node *node = state_node(state, create->at.id);
    if (node) {
        node_stat(node, &parent);
        code = token_policy(node_policy(node), &policy);
    }
    client_unlock(mount->client);
    if (code != ERR_OK)
        return code;
    code = token_combine(tokens, create->at.path.len, policy, create->kind);
    if (code != ERR_OK)
        return code;
    create->lifetime = tokens->lifetime;
    if (parent.mode & S_ISGID) {
        create->gid = parent.gid;
        create->mode |= create->kind == KIND_DIRECTORY ? S_ISGID : 0;
    }
    return ERR_OK;
}
