/* kv_export.h - reads the keys of a key-value store from the JSON of `etcdctl get -w json` or `consul kv export`. */
#ifndef PACT_KV_EXPORT_H
#define PACT_KV_EXPORT_H

#include <stdint.h>

#include "fs/pactctl/tar/tar_input.h"
#include "proto/base/bytes.h"

struct kv_key {
    struct bytes name, value; /* Any bytes, with a '\0' behind them. */
    bool is_leased;
    bool has_inexact_flags; /* `flags` is 0 then. */
    uint64_t flags;         /* Consul's number for applications. */
};

/* It owns the keys' names and values. */
struct kv_export {
    struct kv_key *keys;
    size_t count;
};

/* Returns whether the input begins as JSON does. It takes no bytes. */
bool kv_export_is_in(struct tar_input *input);
/* Reads the whole input. On failure, returns false, and `text` says what is wrong and where. An export without keys, or
 * with only a part of them, is refused. Call kv_export_free even then. */
bool kv_export_read(struct tar_input *input, struct kv_export *exported, char *text, size_t text_len);
void kv_export_free(struct kv_export *exported);

#endif
