/* snapshot_parts.h - sample states, and their snapshots taken apart into records. */
#ifndef PACT_SNAPSHOT_PARTS_H
#define PACT_SNAPSHOT_PARTS_H

#include "tests/support/state_client.h"

/* The caller frees each of these three with story_free. */
/* A small state with everything that version 1 knows: all kinds, sessions with results, owners and xattrs. */
struct story *sample_first_version(void);
struct story *sample_rich(void);       /* The same in the newest version, with members and locks. */
struct story *sample_of_clients(void); /* Znodes with ACL lists, and the session of a ZooKeeper client. */
void story_set_member(struct story *story, uint32_t id, uint8_t incarnation);

enum { SNAPSHOT_PARTS = 64 };

struct snapshot_parts {
    struct bytes records[SNAPSHOT_PARTS]; /* Each includes its frame, and points into `bytes`. */
    size_t count;
    uint8_t *bytes; /* The caller frees this. */
    size_t len;
};

struct snapshot_parts parts_take(struct state *state);
void parts_put_number(uint8_t *at, size_t len, uint64_t value); /* little endian */
/* These two return the loader's code. A state that loads must pass state_check, and gives *digest. */
int load_in_steps(const void *bytes, size_t len, size_t step, uint64_t *digest);
int parts_load(const struct snapshot_parts *parts, uint64_t *digest);

#endif
