#include "fs/pactctl/zookeeper/zk_values.h"

#include "replica/zk/convert/convert.h"

bool zk_pack_acl(struct jute_list list, uint8_t acl[LIMIT_ACL_BYTES], size_t *len)
{
    *len = 0;
    for (struct zk_acl entry; jute_next_acl(&list, &entry);)
        if (!acl_add(acl, len, (unsigned)entry.perms & ACL_ALL, convert_jute(entry.who.scheme),
                     convert_jute(entry.who.id)))
            return false;
    return true;
}

uint32_t zk_mode_of_acl(struct bytes acl)
{
    return acl_of_everybody(acl) & ACL_READ ? 0755 : 0750;
}

int64_t zk_time_ns(int64_t ms)
{
    const int64_t most = INT64_MAX / ZK_NS_PER_MS;
    return (ms > most ? most : ms < -most ? -most : ms) * ZK_NS_PER_MS;
}
