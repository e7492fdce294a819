/* policy.h - the operator's rules for ZooKeeper clients. A struct of zeros has the defaults. */
#ifndef PACT_ZK_POLICY_H
#define PACT_ZK_POLICY_H

#include <stdint.h>

#include "proto/base/bytes.h"

/* The lists have commas between their items, and no blanks. */
struct zk_policy {
    char *words;     /* the four-letter commands that other hosts may also use, or "*" for all; may be NULL */
    char *ensembles; /* the names that addAuth("ensemble", NAME) may give; NULL allows every name */
    char *supers;    /* the digests of the superusers, with one USER:HASH on each line; may be NULL */
    struct authenticator *sasl; /* NULL if SASL is not configured */
    bool requires_sasl;         /* Clients must authenticate by SASL before any other request. */
    bool keeps_way_back;        /* New sessions get the passwords that ZooKeeper accepts. */
    bool awaits_switch;         /* Only a tree that has come from ZooKeeper is served. */
    uint64_t max_write_bytes;   /* of a request that writes, without its length prefix; 0 sets no further limit */
};

/* Returns whether a list, which may be NULL, has this item. */
static inline bool policy_lists(const char *list, struct bytes item)
{
    for (size_t len; list && *list; list += len + (list[len] == ',')) {
        len = strcspn(list, ",");
        if (bytes_equal(item, (struct bytes){list, len}))
            return true;
    }
    return false;
}

#endif
