/* jute_fields.h - which fields each of ZooKeeper's records has, in order. Internal to proto/jute*.c: reading and
 * writing go by the same table. */
#ifndef PACT_JUTE_FIELDS_H
#define PACT_JUTE_FIELDS_H

#include "proto/jute/jute.h"

enum jute_field_type {
    FIELD_END,
    FIELD_INT,
    FIELD_LONG,
    FIELD_FLAG,
    FIELD_BYTES,
    FIELD_TEXTS,
    FIELD_ACLS,
    FIELD_IDS,
    FIELD_STAT,
    FIELD_RESULTS,
};

struct jute_field {
    enum jute_field_type type;
    size_t offset; /* in the struct */
};

/* The header before each operation or result of a multi. `done` marks the end of the list. */
struct jute_multi_head {
    int32_t op;
    bool done;
    int32_t error;
};

/* Each ends with FIELD_END. */
extern const struct jute_field jute_stat_fields[];
extern const struct jute_field jute_connect_fields[];
extern const struct jute_field jute_connected_fields[];
extern const struct jute_field jute_request_header_fields[];
extern const struct jute_field jute_reply_header_fields[];
extern const struct jute_field jute_event_fields[];

/*
 * These return the fields of an operation's request (in struct zk_request), of its reply, and of its result in a multi
 * (both in struct zk_reply). They return NULL for an unknown operation.
 */
const struct jute_field *jute_request_fields(int32_t op);
const struct jute_field *jute_reply_fields(int32_t op);
const struct jute_field *jute_result_fields(int32_t op);
/* Returns whether `multi`, which is ZK_OP_MULTI or ZK_OP_MULTI_READ, may contain the operation. */
bool jute_multi_has(int32_t multi, int32_t op);

#endif
