#include "replica/state/acl_mask.h"

#include "replica/state/principal.h"
#include "replica/state/wire.h"

/* Returns how many bytes of an id come before its digest; all of them if it has none. */
static size_t public_len(struct bytes id)
{
    static const char scheme[] = "digest:";
    const size_t user = sizeof scheme - 1;
    const char *colon = bytes_begin_with(id, scheme) ? memchr((const char *)id.at + user, ':', id.len - user) : NULL;
    return colon == NULL ? id.len : (size_t)(colon + 1 - (const char *)id.at);
}

bool acl_is_masked(const struct state *state, uint64_t principal, const struct node *node)
{
    struct bytes acl = node_acl(node);
    if (acl.len == 0 || principal_may_all(state, principal))
        return false;
    for (struct acl_item item; acl_next(&acl, &item);)
        if (public_len(item.id) < item.id.len)
            return !principal_may(state, principal, node, ACL_ADMIN);
    return false;
}

struct bytes acl_mask(struct bytes acl, uint8_t room[LIMIT_ACL_BYTES])
{
    struct writer out = {room};
    for (struct acl_item item; acl_next(&acl, &item);) {
        const size_t len = public_len(item.id);
        put_u8(&out, (uint8_t)item.perms);
        put_bytes(&out, item.id.at, len);
        if (len < item.id.len)
            put_u8(&out, 'x');
        put_u8(&out, 0);
    }
    return (struct bytes){room, (size_t)(out.at - room)};
}
