#include "replica/state/base/acl_index.h"

#include <assert.h>

#include "replica/state/base/acl.h"
#include "replica/state/base/address.h"
#include "replica/state/base/hash.h"

/* A slot has the offset of an id in the list, and above it some bits of the id's hash. An empty slot is 0. */
enum { OFFSET_BITS = 14, OFFSET_MASK = (1 << OFFSET_BITS) - 1, SLOTS_PER_ITEM = 2 };
static_assert(LIMIT_ACL_BYTES <= 1 << OFFSET_BITS, "an offset fits into a slot");

/* The sizes of networks are numbered: first the prefix lengths of IPv4, then those of IPv6. */
enum { FIRST_V6_SIZE = ADDRESS_V4_BYTES * 8 + 1, NETWORK_SIZES = FIRST_V6_SIZE + ADDRESS_V6_BYTES * 8 + 1 };

/* A hash table with linear probing. After the slots comes one byte for each size of network that the list has. */
struct acl_index {
    uint16_t slot_count;
    uint8_t everybody; /* the permissions of "world:anyone" */
    uint8_t size_count;
    uint16_t slots[];
};

struct ids_index {
    uint16_t count;
    bool super;
    struct id_key {
        uint32_t hash;
        uint16_t at, len; /* the position of the id in the list */
    } keys[];
};

/* --- hashes --- */

static bool id_network(struct bytes id, struct network *network)
{
    const size_t scheme = strlen("ip:");
    return bytes_begin_with(id, "ip:") &&
           network_parse((struct bytes){(const char *)id.at + scheme, id.len - scheme}, network);
}

static uint32_t network_hash(const struct network *network)
{
    return (uint32_t)hash_bytes(network, sizeof *network, 0);
}

/* A network is hashed by its value, so that it can be found from any of its addresses. */
static uint32_t id_hash(struct bytes id)
{
    struct network network;
    return id_network(id, &network) ? network_hash(&network) : (uint32_t)hash_bytes(id.at, id.len, 0);
}

static size_t first_slot(const struct acl_index *index, uint32_t hash)
{
    return (size_t)((uint64_t)hash * index->slot_count >> 32);
}

static size_t next_slot(const struct acl_index *index, size_t slot)
{
    return slot + 1 == index->slot_count ? 0 : slot + 1;
}

static uint16_t tag_of(uint32_t hash)
{
    return (uint16_t)(hash << OFFSET_BITS);
}

/* --- building --- */

static uint8_t size_number(const struct network *network)
{
    return (uint8_t)(network->len == ADDRESS_V4_BYTES ? network->bits : FIRST_V6_SIZE + network->bits);
}

struct blob *acl_blob_new(struct bytes acl)
{
    uint8_t sizes[NETWORK_SIZES];
    size_t slot_count = 0, size_count = 0;
    struct acl_item item;
    struct network network;
    if (acl.len == 0)
        return NULL;
    for (struct bytes rest = acl; acl_next(&rest, &item); slot_count += SLOTS_PER_ITEM)
        if (id_network(item.id, &network) && memchr(sizes, size_number(&network), size_count) == NULL)
            sizes[size_count++] = size_number(&network);
    struct blob *blob = blob_new_with_index(acl, sizeof(struct acl_index) + slot_count * sizeof(uint16_t) + size_count);
    struct acl_index *index = blob_index(blob);
    index->slot_count = (uint16_t)slot_count;
    index->everybody = (uint8_t)acl_of_everybody(acl);
    index->size_count = (uint8_t)size_count;
    memcpy(index->slots + slot_count, sizes, size_count);
    for (struct bytes rest = acl; acl_next(&rest, &item);) {
        const uint32_t hash = id_hash(item.id);
        size_t slot = first_slot(index, hash);
        while (index->slots[slot] != 0)
            slot = next_slot(index, slot);
        index->slots[slot] = (uint16_t)(tag_of(hash) | ((const char *)item.id.at - (const char *)acl.at));
    }
    return blob;
}

struct blob *ids_blob_new(struct bytes ids)
{
    size_t count = 0;
    struct bytes id;
    if (ids.len == 0)
        return NULL;
    for (struct bytes rest = ids; ids_next(&rest, &id);)
        count++;
    struct blob *blob = blob_new_with_index(ids, sizeof(struct ids_index) + count * sizeof(struct id_key));
    struct ids_index *index = blob_index(blob);
    for (struct bytes rest = ids; ids_next(&rest, &id);) {
        const uint16_t at = (uint16_t)((const char *)id.at - (const char *)ids.at);
        index->keys[index->count++] = (struct id_key){id_hash(id), at, (uint16_t)id.len};
        index->super |= bytes_begin_with(id, "super:");
    }
    return blob;
}

/* --- searching --- */

/* Returns whether an item with this hash gives any of `perms` to the id. The permissions precede the item's id. */
static bool item_allows(const struct blob *acl, uint32_t hash, struct bytes id, unsigned perms)
{
    const struct acl_index *index = blob_index(acl);
    for (size_t slot = first_slot(index, hash); index->slots[slot] != 0; slot = next_slot(index, slot)) {
        const uint8_t *granted = acl->bytes + (index->slots[slot] & OFFSET_MASK);
        if ((index->slots[slot] & ~OFFSET_MASK) == tag_of(hash) && (granted[-1] & perms) != 0 &&
            id_matches(id, bytes_of_text((const char *)granted)))
            return true;
    }
    return false;
}

/* Looks up the network of each size that would contain the id's address. */
static bool network_allows(const struct blob *acl, struct bytes id, unsigned perms)
{
    const struct acl_index *index = blob_index(acl);
    const uint8_t *sizes = (const uint8_t *)(index->slots + index->slot_count);
    struct network address;
    if (index->size_count == 0 || !id_network(id, &address))
        return false;
    for (size_t i = 0; i < index->size_count; i++) {
        const bool is_v4 = sizes[i] < FIRST_V6_SIZE;
        if (is_v4 != (address.len == ADDRESS_V4_BYTES))
            continue;
        const struct network network = network_around(&address, is_v4 ? sizes[i] : (unsigned)sizes[i] - FIRST_V6_SIZE);
        if (item_allows(acl, network_hash(&network), id, perms))
            return true;
    }
    return false;
}

bool acl_allows(const struct blob *acl, const struct blob *ids, unsigned perms)
{
    const struct acl_index *list = blob_index(acl);
    const struct ids_index *client = blob_index(ids);
    if ((list->everybody & perms) != 0)
        return true;
    for (const struct id_key *key = client->keys; key < client->keys + client->count; key++) {
        const struct bytes id = {ids->bytes + key->at, key->len};
        if (item_allows(acl, key->hash, id, perms) || network_allows(acl, id, perms))
            return true;
    }
    return false;
}

bool ids_are_super(const struct blob *ids)
{
    const struct ids_index *index = blob_index(ids);
    return index->super;
}
