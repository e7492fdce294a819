/* zab_logs.h - all logs that the replicas of zab_shell.h have ever had, as one tree of entries.
 *
 * A log is the number of its last entry, and 0 is the empty log. Equal logs have the same number. So a replica's log
 * can be copied and compared like an integer, which the exhaustive search needs. Entries are never removed. */
#ifndef PACT_TEST_ZAB_LOGS_H
#define PACT_TEST_ZAB_LOGS_H

#include "replica/zab/zab.h"

enum {
    SHELL_IDS = LIMIT_REPLICAS + 1, /* Ids begin at 1, so an array by id has this many elements. */
    NO_DISK = 0,                    /* The member's data directory has not been named yet. */
    ANY_DISK = UINT8_MAX,           /* The member votes with any data directory. */
};
#define ID_BIT(id) (1u << (id))

struct logs_members {
    uint8_t voters;           /* a set of ID_BIT */
    uint8_t disks[SHELL_IDS]; /* the named data directory of each member */
};

enum logs_kind {
    ENTRY_WRITE,
    ENTRY_NAME, /* OP_SET_MEMBER names a data directory, in an ensemble that has logged no list. */
    ENTRY_LIST, /* OP_SET_MEMBERS */
};

struct logs_content {
    uint64_t zxid;
    enum logs_kind kind;
    uint32_t proposer;
    char text[24];
    struct logs_members members; /* from this entry on; an ENTRY_WRITE gets those of the entry before */
};

struct logs_entry {
    struct logs_content content;
    uint32_t parent, length;
    uint32_t list;   /* the last ENTRY_LIST up to here; 0: there is none */
    uint32_t change; /* the last ENTRY_LIST that differed from the one before */
    uint32_t child, sibling;
};

struct logs {
    struct logs_entry *at; /* by number; logs_append moves the array */
    size_t count, capacity;
};

void logs_init(struct logs *logs, uint8_t founders);
void logs_free(struct logs *logs);
/* Returns the log that continues `log` with this entry. */
uint32_t logs_append(struct logs *logs, uint32_t log, struct logs_content content);

static inline uint64_t logs_zxid(const struct logs *logs, uint32_t log)
{
    return logs->at[log].content.zxid;
}

static inline uint32_t logs_length(const struct logs *logs, uint32_t log)
{
    return logs->at[log].length;
}

/* These three return a beginning of `log`, which may be all of that log. */
uint32_t logs_up_to(const struct logs *logs, uint32_t log, uint64_t zxid);
uint32_t logs_first(const struct logs *logs, uint32_t log, uint32_t length);
uint32_t logs_common(const struct logs *logs, uint32_t log, uint32_t other);
bool logs_begins_with(const struct logs *logs, uint32_t log, uint32_t beginning);

#endif
