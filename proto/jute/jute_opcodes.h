/*
 * jute_opcodes.h - the one table of ZooKeeper's opcodes. To support another opcode, add a row and write its handler.
 *
 *     X(NAME, number, abbreviation, kind, multi, handler, request, reply)
 *
 * NAME, number    define ZK_OP_NAME in enum zk_op.
 * abbreviation    is what the four-letter command `cons` shows for the opcode.
 * kind, handler   say when and how a replica serves the request. replica/zk/opcodes.h explains the kinds. Only
 *                 replica/zk/opcodes.c uses these two columns.
 * multi           is the request that may contain the opcode: MULTI, MULTI_READ, or ALONE for neither.
 * request, reply  list the fields on the wire. jute_fields.c maps them to struct zk_request and struct zk_reply.
 */
#ifndef PACT_JUTE_OPCODES_H
#define PACT_JUTE_OPCODES_H

#define ZK_OPCODE_TABLE(X)                                                                                             \
    X(CREATE, 1, "CREA", WRITE, MULTI, convert_create, (PATH, DATA, ACL, FLAGS), (PATH))                               \
    X(DELETE, 2, "DELE", WRITE, MULTI, convert_delete, (PATH, VERSION), (NONE))                                        \
    X(EXISTS, 3, "EXIS", READ, ALONE, read_stat, (PATH, WATCH), (STAT))                                                \
    X(GET_DATA, 4, "GETD", READ, MULTI_READ, read_data, (PATH, WATCH), (DATA, STAT))                                   \
    X(SET_DATA, 5, "SETD", WRITE, MULTI, convert_set_data, (PATH, DATA, VERSION), (STAT))                              \
    X(GET_ACL, 6, "GETA", READ, ALONE, read_acl_list, (PATH), (ACL, STAT))                                             \
    X(SET_ACL, 7, "SETA", WRITE, ALONE, convert_set_acl, (PATH, ACL, VERSION), (STAT))                                 \
    X(GET_CHILDREN, 8, "GETC", READ, MULTI_READ, read_children, (PATH, WATCH), (TEXTS))                                \
    X(SYNC, 9, "SYNC", SYNC, ALONE, read_sync, (PATH), (PATH))                                                         \
    X(PING, 11, "PING", PING, ALONE, read_nothing, (NONE), (NONE))                                                     \
    X(GET_CHILDREN2, 12, "GETC", READ, ALONE, read_children, (PATH, WATCH), (TEXTS, STAT))                             \
    X(CHECK, 13, "CHEC", WRITE, MULTI, convert_check, (PATH, VERSION), (STAT))                                         \
    X(MULTI, 14, "MULT", WRITE, ALONE, convert_multi, (NONE), (NONE))                                                  \
    X(CREATE2, 15, "CREA", WRITE, MULTI, convert_create, (PATH, DATA, ACL, FLAGS), (PATH, STAT))                       \
    X(RECONFIG, 16, "NA", READ, ALONE, refuse_reconfig, (JOINING, LEAVING, MEMBERS, CONFIG), (DATA, STAT))             \
    X(CHECK_WATCHES, 17, "CHKW", READ, ALONE, watch_check, (PATH, KIND), (NONE))                                       \
    X(REMOVE_WATCHES, 18, "REMW", READ, ALONE, watch_cancel, (PATH, KIND), (NONE))                                     \
    X(CREATE_CONTAINER, 19, "CREA", WRITE, MULTI, convert_create, (PATH, DATA, ACL, FLAGS), (PATH, STAT))              \
    X(CREATE_TTL, 21, "CREA", WRITE, MULTI, convert_create, (PATH, DATA, ACL, FLAGS, TTL), (PATH, STAT))               \
    X(MULTI_READ, 22, "MLTR", READ, ALONE, read_multi, (NONE), (RESULTS))                                              \
    X(AUTH, 100, "NA", AUTH, ALONE, auth_add, (KIND, SCHEME, DATA), (NONE))                                            \
    X(SET_WATCHES, 101, "SETW", READ, ALONE, watch_restore, (SEEN, ONE_TIME), (NONE))                                  \
    X(SASL, 102, "NA", SASL, ALONE, auth_sasl, (DATA), (DATA))                                                         \
    X(GET_EPHEMERALS, 103, "GETE", READ, ALONE, read_ephemerals, (PATH), (TEXTS))                                      \
    X(GET_ALL_CHILDREN_NUMBER, 104, "NA", READ, ALONE, read_descendants, (PATH), (NUMBER))                             \
    X(SET_WATCHES2, 105, "STW2", READ, ALONE, watch_restore, (SEEN, ONE_TIME, PERSISTENT), (NONE))                     \
    X(ADD_WATCH, 106, "ADDW", READ, ALONE, watch_persistently, (PATH, KIND), (NUMBER))                                 \
    X(WHO_AM_I, 107, "NA", READ, ALONE, read_identity, (NONE), (IDS))                                                  \
    X(CLOSE_SESSION, -11, "CLOS", CLOSE, ALONE, read_nothing, (NONE), (NONE))

#endif
