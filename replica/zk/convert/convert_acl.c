#include "replica/zk/convert/convert_acl.h"

#include <string.h>

#include "replica/state/base/address.h"
#include "replica/state/base/text_set.h"
#include "replica/zk/convert/convert.h"

struct zk_id convert_id(struct bytes id)
{
    const char *at = id.at, *colon = memchr(at, ':', id.len);
    const size_t scheme = colon ? (size_t)(colon - at) : id.len;
    const size_t rest = colon ? id.len - scheme - 1 : 0;
    return (struct zk_id){{at, (int32_t)scheme}, {at + id.len - rest, (int32_t)rest}};
}

/* --- from a client --- */

/* Returns whether an id has the form USER:HASH. */
static bool is_digest(struct jute_bytes id)
{
    const char *colon = id.len > 0 ? memchr(id.at, ':', (size_t)id.len) : NULL;
    const char *end = id.len > 0 ? (const char *)id.at + id.len : NULL;
    return colon && colon + 1 < end && !memchr(colon + 1, ':', (size_t)(end - colon - 1));
}

/* Validates ADDRESS or ADDRESS/BITS. Every well-formed network contains its own address, so that is the test. */
static bool is_network(struct bytes id)
{
    const char *slash = id.len > 0 ? memchr(id.at, '/', id.len) : NULL;
    return address_within((struct bytes){id.at, slash ? (size_t)(slash - (const char *)id.at) : id.len}, id);
}

static bool is_known_id(const struct zk_id *who)
{
    if (bytes_are(convert_jute(who->scheme), "world"))
        return bytes_are(convert_jute(who->id), "anyone");
    if (bytes_are(convert_jute(who->scheme), "ip"))
        return is_network(convert_jute(who->id));
    if (bytes_are(convert_jute(who->scheme), "x509") || bytes_are(convert_jute(who->scheme), "sasl"))
        return who->id.len > 0;
    return bytes_are(convert_jute(who->scheme), "digest") && is_digest(who->id);
}

struct packing {
    uint8_t *to;
    size_t len;
    struct text_set items;
    uint32_t own_perms; /* a bit for each set of permissions for which "auth" was already expanded */
};

/* An item that the list has already is ignored. */
static bool add_item(struct packing *list, unsigned perms, struct zk_id who)
{
    const size_t before = list->len;
    if (!acl_add(list->to, &list->len, perms, convert_jute(who.scheme), convert_jute(who.id)))
        return false;
    if (!text_set_add(&list->items, (struct bytes){list->to + before, list->len - before}))
        list->len = before;
    return true;
}

/* Expands "auth" to the client's ids. Returns false if the client has not authenticated or the list is full. */
static bool add_own(struct packing *list, unsigned perms, struct bytes ids)
{
    if (list->own_perms & 1u << perms)
        return true;
    for (struct bytes id; ids_next(&ids, &id);) {
        struct zk_id own = convert_id(id);
        if (bytes_are(convert_jute(own.scheme), "ip") || bytes_are(convert_jute(own.scheme), "super"))
            continue;
        list->own_perms |= 1u << perms;
        if (!add_item(list, perms, own))
            return false;
    }
    return list->own_perms & 1u << perms;
}

/* Each item of the request gives one item, or one for each id. A packed item takes at least 4 bytes. */
static size_t most_items(struct jute_list from, struct bytes ids)
{
    const size_t most = from.count > 0 ? (size_t)from.count * (1 + ids.len / sizeof "a:") : 0;
    return most < LIMIT_ACL_BYTES / 4 ? most : LIMIT_ACL_BYTES / 4;
}

enum zk_error convert_acl(struct jute_list from, struct bytes ids, uint8_t to[LIMIT_ACL_BYTES], size_t *len)
{
    struct zk_acl item;
    struct packing list; /* not zeroed, since the set is large */
    list.to = to;
    list.len = *len = 0;
    list.own_perms = 0;
    text_set_init(&list.items, to, most_items(from, ids));
    while (jute_next_acl(&from, &item)) {
        const unsigned perms = (unsigned)item.perms & ZK_ALL;
        if (bytes_are(convert_jute(item.who.scheme), "auth")
                ? !add_own(&list, perms, ids)
                : !is_known_id(&item.who) || !add_item(&list, perms, item.who))
            return ZK_INVALIDACL;
    }
    *len = list.len;
    return *len > 0 ? ZK_OK : ZK_INVALIDACL;
}

/* --- to a client --- */

/* Turns USER:HASH into USER:x, and returns the length. */
static size_t hide_hash(char to[LIMIT_ACL_BYTES], struct jute_bytes id)
{
    const char *colon = memchr(id.at, ':', (size_t)id.len);
    const size_t user = colon ? (size_t)(colon - (const char *)id.at) : (size_t)id.len;
    memcpy(to, id.at, user);
    to[user] = ':';
    to[user + 1] = 'x';
    return user + 2;
}

int32_t convert_write_acl(struct jute_writer *writer, struct bytes acl, bool hide)
{
    int32_t count = 0;
    for (struct acl_item item; acl_next(&acl, &item); count++) {
        char hidden[LIMIT_ACL_BYTES];
        struct zk_acl to = {(int32_t)item.perms, convert_id(item.id)};
        if (hide && bytes_are(convert_jute(to.who.scheme), "digest"))
            to.who.id = (struct jute_bytes){hidden, (int32_t)hide_hash(hidden, to.who.id)};
        jute_write_acl(writer, &to);
    }
    return count;
}
