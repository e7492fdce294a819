/* switch_journal.h - the files in a data directory on which a replica agrees with `pactctl from-zookeeper` and
 * `pactctl to-zookeeper`. fs/pactctl/switch/switch.h explains the procedure.
 *
 * The journal is named switch.PHASE. A rename changes the phase, so an abort needs no free space. The content is text:
 *
 *     pactfs-switch 1
 *     attempt TIME      when the command began, in seconds since 1970
 *     server, votes, quorum, voters, keys-zxid     a line for each field of struct zk_seat, as a decimal number
 *     directory PATH    ZooKeeper's version-2
 *
 * The file SWITCH_GIVEN_BACK keeps a replica from using the store beside that file. */
#ifndef PACT_SWITCH_JOURNAL_H
#define PACT_SWITCH_JOURNAL_H

#include <limits.h>

#include "proto/message.h"

#define SWITCH_PREFIX     "switch."
#define SWITCH_GIVEN_BACK "given-to-zookeeper"

/* A replica starts only in the first phase and in the last. */
enum switch_phase {
    SWITCH_NONE,       /* There is no journal. */
    SWITCH_CONVERTING, /* ZooKeeper may be fenced. The former store is in place. */
    SWITCH_CLEARING,   /* The new store is complete. The directory may have files of the former store. */
    SWITCH_INSTALLING, /* The former store is set aside. The directory may have files of the new store. */
    SWITCH_DONE,       /* The new store is in place. */
};

struct switch_journal {
    enum switch_phase phase;
    uint64_t attempt;
    struct zk_seat seat;
    char directory[PATH_MAX];
};

/* Returns the journal's file name in a phase other than SWITCH_NONE. */
const char *switch_journal_name(enum switch_phase phase);
/* Returns the journal's content, which the caller frees. */
char *switch_journal_format(const struct switch_journal *journal);
/* Gives zeros if the data directory has no journal. Returns ERR_OK, or an error with a message in `text`. */
int switch_journal_read(const char *data, struct switch_journal *journal, char *text, size_t text_len);

/* Returns ERR_OK and fills *seat if a replica may use the directory, which the caller has locked. Otherwise `text` says
 * what the operator can do. */
int switch_admit_replica(const char *data, struct zk_seat *seat, char *text, size_t text_len);

#endif
