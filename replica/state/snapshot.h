/* snapshot.h - the form of a snapshot: GLOBALS, then MEMBER, PRINCIPAL, SESSION, LOCK and NODE records in any
 * order, but that the locks of one znode come in their order, then END.
 *
 * A record is u32 length of its payload, u8 kind, payload; all numbers are little-endian. GLOBALS: magic, u32 format,
 * record_globals. MEMBER (from state version 2 on): record_member. MEMBERSHIP (from state version 8 on, at most one):
 * record_membership, the list's text. NODE: record_node, its xattrs' bytes, its ACL
 * list, its data. SESSION: record_session, its ids, its results. LOCK (from state version 3 on): record_lock.
 * PRINCIPAL (from state version 8 on): record_principal. LIMITS (from state version 12 on, at most one):
 * tree_limit_record. FILE_LIMIT (from state version 13 on, at most one): file_limit_record. DRAFT (from state version
 * 13 on, after its session): draft_record, the draft's bytes. END: u64 znodes, u64 digest. */
#ifndef PACT_SNAPSHOT_H
#define PACT_SNAPSHOT_H

#include "proto/base/limits.h"
#include "replica/state/base/wire.h"

enum record_kind {
    RECORD_GLOBALS = 1,
    RECORD_NODE = 2,
    RECORD_SESSION = 3,
    RECORD_END = 4,
    RECORD_MEMBER = 5,
    RECORD_LOCK = 6,
    RECORD_PRINCIPAL = 7,
    RECORD_MEMBERSHIP = 8,
    RECORD_TIME_BASE = 9, /* from state version 12 on, at most one: record_time_base */
    RECORD_LIMITS = 10,
    RECORD_FILE_LIMIT = 11,
    RECORD_DRAFT = 12,
    RECORD_CREDENTIAL = 13, /* from state version 14 on: record_credential */
    RECORD_ZK_ORIGIN = 14   /* from state version 17 on, at most one, before sessions and keys: record_zk_origin */
};

#define SNAPSHOT_MAGIC "pactsnap"
enum { SNAPSHOT_MAGIC_BYTES = 8, SNAPSHOT_FORMAT = 1 };
/* The largest payload is a draft with its head. A znode with its xattrs and data is smaller. */
enum { RECORD_MAX_BYTES = 4096 + LIMIT_DRAFT_BYTES };

#endif
