/* offer.h - what a supervisor tells a successor about the mount, and whether that successor fits.
 *
 * The successor judges the offer, because the later release knows which earlier formats it can read. */
#ifndef PACT_OFFER_H
#define PACT_OFFER_H

#include "fs/pactfs/options.h"

enum { OFFER_WORD = 'O' };

/* The descriptors that come with an offer. Only a mount with -o versions has the last one. */
enum carried_offer_fd { OFFER_DEVICE, OFFER_HANDOVER, OFFER_CHECKPOINT, OFFER_VERSIONS, OFFER_FDS };

/* All zeros stand for no file. */
struct carried_file_id {
    uint64_t device, inode;
};

/* The first two fields are the same in every format. */
struct carried_offer {
    char word; /* OFFER_WORD. A refusal begins with a digit. */
    uint32_t format;
    /* The kernel's calls and the handover have pids, users and times of these namespaces. */
    struct carried_file_id pids, users;
    uint64_t clock_offsets;           /* A hash. Time namespaces with the same offsets have the same clocks. */
    struct carried_file_id directory; /* Of an embedded replica. */
    /* The kernel's caches and the open files depend on these options. */
    uint64_t root, flags; /* Both are hashes. */
    bool read_only, versioned, literal, linearizable, close_to_open, writes_through;
    /* These name the mount's record (fs/mount/processes/record.h). */
    char servers[2 * PATH_MAX], mountpoint[PATH_MAX];
};

/* Returns false with errno. */
bool offer_send(int successor, const struct options *options);
/* Checks a received message of `len` bytes. Returns ERR_OK if this process can continue that mount. */
int offer_check(const struct carried_offer *offer, size_t len, const struct options *options, char *text,
                size_t text_len);

#endif
