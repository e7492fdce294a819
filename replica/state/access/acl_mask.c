#include "replica/state/access/acl_mask.h"

#include "replica/state/access/access.h"
#include "replica/state/principal.h"

bool acl_is_masked(const struct state *state, uint64_t principal, const struct node *node)
{
    struct bytes acl = node_acl(node);
    if (acl.len == 0 || principal_may_all(state, principal))
        return false;
    for (struct acl_item item; acl_next(&acl, &item);)
        if (id_public_len(item.id) < item.id.len)
            return !principal_may(state, principal, node, ACL_ADMIN);
    return false;
}
