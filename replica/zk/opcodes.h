/* opcodes.h - how each of ZooKeeper's opcodes is served. The table is in proto/jute/jute_opcodes.h. */
#ifndef PACT_ZK_OPCODES_H
#define PACT_ZK_OPCODES_H

#include "replica/zk/call.h"
#include "replica/zk/convert_request.h"

/* The kind says when the handler runs. */
enum opcode_kind {
    OPCODE_READ,  /* It is answered after all earlier requests. */
    OPCODE_WRITE, /* It is handled when it is submitted to the log. The reply is made from the applied entry. */
    OPCODE_SYNC,  /* like a read, once the replica has caught up with the leader */
    OPCODE_CLOSE, /* like a read, once the session is closed */
    OPCODE_PING,  /* on arrival, and the reply overtakes the others */
    OPCODE_AUTH,  /* on arrival, so that new ids count for the next request; the reply keeps its place */
    OPCODE_SASL,  /* likewise, but no further request is read until the port has checked the token */
};

struct opcode {
    int32_t op;
    const char *abbreviation;
    enum opcode_kind kind;
    convert_handler *convert; /* for OPCODE_WRITE */
    call_handler *handle;     /* for the other kinds */
};

/* Returns the row of an opcode. An unknown opcode gets a row whose handler answers ZK_UNIMPLEMENTED. */
const struct opcode *opcode_find(int32_t op);

#endif
